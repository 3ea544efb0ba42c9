#include "runtime/host/host_managers.hpp"

#include "adapters/crypto/succession.hpp"
#include "adapters/json/json.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "runtime/program/log.hpp"

#include <algorithm>
#include <boost/algorithm/string/split.hpp>
#include <boost/json.hpp>

namespace custos::runtime {

namespace bj = boost::json;

namespace {

constexpr std::string_view key = "membership";
/// This has its own key, because earlier releases refuse a membership with unknown members.
constexpr std::string_view outbound_key = "outbound";
constexpr std::string_view kept_name_key = "name";
constexpr std::string_view token_digest_key = "joined-with";
constexpr std::string_view coordinators_key = "coordinators";
constexpr std::string_view withdrawn_key = "withdrawn-keys";
constexpr std::string_view ca_links_key = "ca-links";
constexpr std::size_t followed_links_max = 1024;

result<host_membership> read_membership(const bytes& document) {
  CUSTOS_TRY(auto o, json::parse_object(as_text(document)));
  host_membership m;
  CUSTOS_TRY(m.cluster, o.string("cluster", membership_text_bytes_max));
  CUSTOS_TRY(m.coordinator, o.string("coordinator", membership_text_bytes_max));
  CUSTOS_TRY(m.management_ca, o.string("management_ca", membership_pem_bytes_max));
  CUSTOS_TRY(m.manager, o.string("manager", membership_text_bytes_max));
  CUSTOS_CHECK(o.finish());
  return m;
}

} // namespace

result<std::unique_ptr<host_managers>>
host_managers::open(std::shared_ptr<rocksdb::kv_store> store, const std::string& configured_ca,
                    std::vector<std::string> configured_names, std::string moved_to) {
  std::unique_ptr<host_managers> out(new host_managers(std::move(store)));
  out->moved_to_ = std::move(moved_to);
  CUSTOS_TRY(const auto coordinators, out->store_->get(coordinators_key));
  if (coordinators)
    out->coordinators_ = as_text(*coordinators);
  CUSTOS_TRY(const auto withdrawn, out->store_->get(withdrawn_key));
  if (withdrawn)
    out->withdrawn_ = as_text(*withdrawn);
  CUSTOS_TRY(const auto links, out->store_->get(ca_links_key));
  if (links) {
    CUSTOS_TRY(out->links_, crypto::certificates_from_pem(*links, followed_links_max));
  }
  if (!configured_ca.empty()) {
    auto anchors = crypto::certificates_from_pem(as_bytes(configured_ca));
    if (!anchors)
      return field_error(errc::invalid_argument, "--management-ca", anchors.failure().message);
    out->configured_ = true;
    out->change_to({*std::move(anchors), std::move(configured_names), std::nullopt});
    return out;
  }
  CUSTOS_TRY(const auto kept, out->store_->get(key));
  if (!kept)
    return out;
  CUSTOS_TRY(const auto outbound, out->store_->get(outbound_key));
  auto read = read_membership(*kept);
  if (read)
    read->is_outbound = outbound.has_value();
  auto good = read ? standing_in(*std::move(read)) : result<standing>(read.failure());
  if (!good)
    return make_error(errc::corrupted,
                      "what is kept of the coordinator does not read: " + good.failure().message);
  out->change_to(*std::move(good));
  return out;
}

result<host_managers::standing> host_managers::standing_in(host_membership m) {
  CUSTOS_TRY(auto anchors, crypto::certificates_from_pem(as_bytes(m.management_ca)));
  return standing{std::move(anchors), {m.manager}, std::move(m)};
}

std::shared_ptr<const host_managers::standing> host_managers::current() const {
  const std::lock_guard guard(mutex_);
  return present_;
}

void host_managers::change_to(standing next) {
  next.anchors = crypto::follow_links(std::move(next.anchors), links_);
  auto made = std::make_shared<const standing>(std::move(next));
  const std::lock_guard guard(mutex_);
  present_.swap(made);
}

result<void> host_managers::check(const crypto::certificate& peer, crypto::unix_seconds now) const {
  return check_against(*current(), peer, now);
}

result<void> host_managers::accept(const crypto::certificate& peer,
                                   const std::vector<crypto::certificate>& links,
                                   crypto::unix_seconds now) {
  auto known = check(peer, now);
  if (known || links.empty())
    return known;
  const std::lock_guard one_at_a_time(changing_);
  auto next = *current();
  auto all = links_;
  // The oldest link comes last, and only those that move an anchor are stored.
  for (auto link = links.rbegin(); link != links.rend(); ++link) {
    auto moved = crypto::follow_links(next.anchors, {*link});
    if (crypto::pem_of_all(moved) != crypto::pem_of_all(next.anchors))
      all.push_back(*link);
    next.anchors = std::move(moved);
  }
  CUSTOS_CHECK(check_against(next, peer, now));
  if (all.size() == links_.size()) // Another call has just done the work.
    return {};
  if (all.size() > followed_links_max)
    return make_error(errc::too_large, "this host has followed too many rekeys. Join it again");
  rocksdb::write_batch batch;
  batch.put(std::string(ca_links_key), crypto::pem_of_all(all));
  CUSTOS_CHECK(store_->write(batch));
  links_ = std::move(all);
  change_to(std::move(next));
  log_info("host.management_ca_replaced", {{"issuer", peer.issuer()}});
  return {};
}

result<void> host_managers::check_against(const standing& by, const crypto::certificate& peer,
                                          crypto::unix_seconds now) const {
  constexpr const char* field = "client certificate";
  if (by.anchors.empty())
    return field_error(errc::forbidden, field,
                       "this host has no coordinator yet: custos-host join, or --management-ca");
  if (!peer)
    return field_error(errc::unauthenticated, field, "expected a certificate of the management CA");
  crypto::verify_options o;
  o.use = crypto::purpose::tls_client;
  o.now = now;
  if (!crypto::verify_chain(peer, {}, by.anchors, o))
    return field_error(errc::forbidden, field, "expected a certificate of the management CA");
  if (std::find(by.names.begin(), by.names.end(), peer.common_name()) == by.names.end())
    return field_error(errc::forbidden, field, "the common name is not one of the managers");
  const std::lock_guard guard(mutex_);
  if (!withdrawn_.empty() && withdrawn_.find(protocol::key_id_of(peer)) != std::string::npos)
    return field_error(errc::forbidden, field,
                       "this key belongs to a coordinator that was removed");
  return {};
}

std::optional<host_membership> host_managers::joined() const {
  return current()->joined;
}

result<void> host_managers::may_join(const std::string& coordinator) const {
  if (configured_)
    return field_error(errc::already_exists, "--management-ca",
                       "its configuration says who manages this host: it joins nobody else");
  const auto now = joined();
  if (now && now->coordinator != coordinator && moved_to_ != coordinator &&
      std::ranges::count(coordinators(), coordinator) == 0)
    return make_error(errc::already_exists,
                      "this host is a member of the cluster " + now->cluster + " of " +
                          now->coordinator +
                          "; `custos host remove` it there first, or set coordinator = \"" +
                          coordinator + "\" in host.toml and restart the agent");
  return {};
}

result<void> host_managers::join(host_membership m) {
  const std::lock_guard one_at_a_time(changing_);
  CUSTOS_CHECK(may_join(m.coordinator));
  rocksdb::write_batch batch;
  batch.put(std::string(key), json::canonical(bj::object{{"cluster", m.cluster},
                                                         {"coordinator", m.coordinator},
                                                         {"management_ca", m.management_ca},
                                                         {"manager", m.manager}}));
  if (m.is_outbound)
    batch.put(std::string(outbound_key), std::string_view("{}"));
  else
    batch.erase(std::string(outbound_key));
  CUSTOS_TRY(auto next, standing_in(std::move(m)));
  batch.erase(std::string(withdrawn_key)); // The coordinator that was joined sends its own list.
  batch.erase(std::string(ca_links_key));
  CUSTOS_CHECK(store_->write(batch));
  links_.clear();
  change_to(std::move(next));
  const std::lock_guard guard(mutex_);
  withdrawn_.clear();
  return {};
}

result<std::string> host_managers::kept_name() const {
  CUSTOS_TRY(const auto found, store_->get(kept_name_key));
  return found ? std::string(as_text(*found)) : std::string();
}

result<void> host_managers::keep_name(const std::string& name) {
  CUSTOS_TRY(const auto before, kept_name());
  if (name == before)
    return {};
  rocksdb::write_batch batch;
  batch.put(std::string(kept_name_key), name);
  return store_->write(batch);
}

bool host_managers::has_joined_with(const std::string& digest) const {
  const auto found = store_->get(token_digest_key);
  return found && *found && as_text(**found) == digest;
}

result<void> host_managers::keep_token_digest(const std::string& digest) {
  rocksdb::write_batch batch;
  batch.put(std::string(token_digest_key), digest);
  return store_->write(batch);
}

result<void> host_managers::leave() {
  CUSTOS_CHECK(keep_name(""));
  if (configured_)
    return {};
  const std::lock_guard one_at_a_time(changing_);
  rocksdb::write_batch batch;
  batch.erase(std::string(key));
  batch.erase(std::string(outbound_key));
  batch.erase(std::string(coordinators_key));
  batch.erase(std::string(token_digest_key));
  CUSTOS_CHECK(store_->write(batch));
  change_to({});
  const std::lock_guard guard(mutex_);
  coordinators_.clear();
  return {};
}

std::vector<std::string> host_managers::coordinators() const {
  std::vector<std::string> out;
  const std::lock_guard guard(mutex_);
  if (!coordinators_.empty())
    boost::split(out, coordinators_, [](char c) { return c == ','; });
  return out;
}

result<void> host_managers::learn_coordinators(std::string_view list) {
  if (const std::lock_guard guard(mutex_); list == coordinators_)
    return {};
  const std::lock_guard one_at_a_time(changing_);
  rocksdb::write_batch batch;
  batch.put(std::string(coordinators_key), list);
  CUSTOS_CHECK(store_->write(batch));
  log_info("host.coordinators", {{"urls", std::string(list)}});
  const std::lock_guard guard(mutex_);
  coordinators_ = list;
  return {};
}

result<void> host_managers::learn_withdrawn_keys(std::string_view list) {
  constexpr std::size_t id_chars = 64;
  const auto merged = [this, list]() -> std::optional<std::string> {
    const std::lock_guard guard(mutex_);
    auto all = withdrawn_;
    for (std::size_t at = 0; at + id_chars <= list.size(); at += id_chars + 1)
      if (const auto id = list.substr(at, id_chars); all.find(id) == std::string::npos)
        all.append(id).append(",");
    return all == withdrawn_ ? std::nullopt : std::optional(all);
  };
  if (!merged())
    return {};
  const std::lock_guard one_at_a_time(changing_);
  const auto all = merged();
  if (!all)
    return {};
  if (all->size() > withdrawn_keys_max * (id_chars + 1))
    return make_error(errc::too_large, "the list of withdrawn keys is full. Join this host again");
  rocksdb::write_batch batch;
  batch.put(std::string(withdrawn_key), *all);
  CUSTOS_CHECK(store_->write(batch));
  const std::lock_guard guard(mutex_);
  withdrawn_ = *all;
  return {};
}

} // namespace custos::runtime
