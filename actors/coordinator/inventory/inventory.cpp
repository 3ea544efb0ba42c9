#include "actors/coordinator/inventory/inventory.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/people/accounts.hpp"
#include "actors/coordinator/servers/site_history.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/protocol/host_join.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::size_t list_max = 4096;
constexpr std::size_t inventory_document_bytes_max = 1U << 20U;
constexpr std::string_view self_key = "coordinator/self";
constexpr std::size_t coordinator_id_bytes = 16;
/// Earlier releases refuse unknown kinds of entries, and may take over during an upgrade. They read
/// these entries as the empty desired state of a cluster that cannot exist.
constexpr std::string_view last_tpm_prefix = "desired/removed-host/";

std::string type_text(service_type t) {
  return t == service_type::attestation ? "attestation" : "kms";
}

bj::array array_of(const std::vector<std::string>& list) {
  bj::array out;
  for (const auto& s : list)
    out.emplace_back(s);
  return out;
}

std::string document(const cluster_info& c) {
  bj::object out{{"id", c.id}, {"type", static_cast<int>(c.type)}};
  if (!c.own_id.empty())
    out["own_id"] = c.own_id;
  return bj::serialize(out);
}
std::string document(const member& m) {
  return bj::serialize(bj::object{
      {"id", m.id}, {"cluster", m.cluster}, {"url", m.url}, {"certificate", m.certificate}});
}
std::string document(const service_info& s) {
  return bj::serialize(bj::object{{"id", s.id},
                                  {"type", static_cast<int>(s.type)},
                                  {"hostname", s.hostname},
                                  {"port", s.port},
                                  {"trusted_ca", array_of(s.trusted_ca)},
                                  {"group", s.group},
                                  {"trust_authority_cluster", s.trust_authority_cluster}});
}
std::string document(const desired_services& d) {
  bj::object out{{"revision", d.revision},
                 {"attestation", array_of(d.attestation)},
                 {"kms", array_of(d.kms)},
                 {"task", d.task}};
  if (!d.follows.empty())
    out["follows"] = d.follows;
  if (d.minimum_revision != 0)
    out["minimum_revision"] = d.minimum_revision;
  return bj::serialize(out);
}

result<cluster_info> stored_cluster(json::object o) {
  cluster_info c;
  CUSTOS_TRY(c.id, o.string("id", text_bytes_max));
  CUSTOS_TRY(const auto type, o.integer("type", 1, 2));
  c.type = static_cast<cluster_type>(type);
  CUSTOS_TRY(auto own_id, o.optional_string("own_id", text_bytes_max));
  c.own_id = std::move(own_id).value_or("");
  return c;
}
result<member> stored_member(json::object o) {
  member m;
  CUSTOS_TRY(m.id, o.string("id", text_bytes_max));
  CUSTOS_TRY(m.cluster, o.string("cluster", text_bytes_max));
  CUSTOS_TRY(m.url, o.string("url", text_bytes_max));
  CUSTOS_TRY(m.certificate, o.string("certificate", pem_bytes_max));
  return m;
}
result<service_info> stored_service(json::object o) {
  service_info s;
  CUSTOS_TRY(s.id, o.string("id", text_bytes_max));
  CUSTOS_TRY(const auto type, o.integer("type", 1, 2));
  s.type = static_cast<service_type>(type);
  CUSTOS_TRY(s.hostname, o.string("hostname", text_bytes_max));
  CUSTOS_TRY(const auto port, o.integer("port", 1, 65535));
  s.port = static_cast<std::uint16_t>(port);
  CUSTOS_TRY(s.trusted_ca, read_texts(o, "trusted_ca", list_max, pem_bytes_max));
  CUSTOS_TRY(s.group, o.string("group", text_bytes_max));
  CUSTOS_TRY(s.trust_authority_cluster, o.string("trust_authority_cluster", text_bytes_max));
  return s;
}
result<desired_services> stored_desired(json::object o) {
  desired_services d;
  CUSTOS_TRY(const auto revision, o.integer("revision", 0, INT64_MAX));
  d.revision = static_cast<std::uint64_t>(revision);
  CUSTOS_TRY(d.attestation, read_texts(o, "attestation", list_max, text_bytes_max));
  CUSTOS_TRY(d.kms, read_texts(o, "kms", list_max, text_bytes_max));
  CUSTOS_TRY(auto task, o.optional_string("task", text_bytes_max));
  d.task = std::move(task).value_or("");
  CUSTOS_TRY(auto follows, o.optional_string("follows", text_bytes_max));
  d.follows = std::move(follows).value_or("");
  CUSTOS_TRY(const auto minimum, o.optional_integer("minimum_revision", 0, INT64_MAX));
  d.minimum_revision = static_cast<std::uint64_t>(minimum.value_or(0));
  return d;
}

error exists(const char* what) {
  return field_error(errc::already_exists, what, "there is one of that name already");
}

std::string join(std::string_view a, std::string_view b) {
  return std::string(a) + "/" + std::string(b);
}

std::string digest_key(std::string_view certificate) {
  return std::string(as_text(crypto::sha256(as_bytes(certificate))));
}

bool has_own_certificate(const member& host) {
  const auto shown = crypto::certificates_from_pem(as_bytes(host.certificate));
  return shown && shown->size() == 1 && !shown->front().is_ca();
}

result<std::string> last_tpm_key(const member& host) {
  CUSTOS_TRY(const auto shown, crypto::certificates_from_pem(as_bytes(host.certificate)));
  return std::string(last_tpm_prefix) + crypto::hex(shown.front().fingerprint());
}

} // namespace

result<member> member_named(const std::vector<member>& members, std::string_view id) {
  const auto found =
      std::find_if(members.begin(), members.end(), [id](const member& m) { return m.id == id; });
  if (found == members.end())
    return no_such("member");
  return *found;
}

bool is_same_host(const member& a, const member& b) {
  return a.certificate == b.certificate && (a.url == b.url || has_own_certificate(a));
}

result<std::unique_ptr<inventory>> inventory::open(std::shared_ptr<rocksdb::kv_store> store) {
  std::unique_ptr<inventory> out(new inventory(std::move(store)));
  CUSTOS_CHECK(out->load());
  return out;
}

result<void> inventory::load_one(state& into, const rocksdb::kv_entry& entry) {
  CUSTOS_TRY(auto o, json::parse_object(as_text(entry.value), inventory_document_bytes_max));
  const std::string_view key(entry.key);
  const auto slash = key.find('/');
  if (slash == std::string_view::npos)
    return field_error(errc::corrupted, "key", "expected KIND/NAME");
  const auto kind = key.substr(0, slash);
  const auto name = std::string(key.substr(slash + 1));
  if (kind == "cluster") {
    CUSTOS_TRY(into.clusters[name], stored_cluster(std::move(o)));
  } else if (kind == "member") {
    CUSTOS_TRY(const auto m, stored_member(std::move(o)));
    enter(into, m);
  } else if (kind == "service") {
    CUSTOS_TRY(into.services[name], stored_service(std::move(o)));
  } else if (kind == "desired") {
    CUSTOS_TRY(into.desired[name], stored_desired(std::move(o)));
  } else if (key == self_key) {
    CUSTOS_TRY(into.id, o.string("id", text_bytes_max));
    const auto whole = json::parsed_object(as_text(entry.value)).value_or(bj::object());
    const auto servers = json::texts_of(whole, "secret_on");
    into.recovery = {json::text_of(whole, "recovery_key"), {servers.begin(), servers.end()}};
    into.recovery.former_secret_on.insert_range(json::texts_of(whole, "former_secret_on"));
    into.recovery.requires_code = json::is_true(whole, "requires_code");
    into.recovery.destination = json::text_of(whole, "destination");
    into.recovery.sealed_destination = json::text_of(whole, "sealed_destination");
    into.recovery.last_copy = json::number_of(whole, "last_copy");
    into.recovery.last_rehearsal =
        protocol::decode<protocol::backup_rehearsal>(json::object_of(whole, "last_rehearsal"));
    into.recovery.sign_in =
        protocol::decode<protocol::sign_in_setting>(json::object_of(whole, "sign_in"));
    into.recovery.sealed_client_secret = json::text_of(whole, "sealed_client_secret");
    for (const auto& item : json::array_of(whole, "nights")) {
      const auto night = protocol::decode<protocol::backup_night>(json::object_in(item));
      into.recovery.nights[night.server] = night;
    }
  } else {
    // Of a later version, perhaps: going on would forget it at the next change.
    return field_error(errc::corrupted, "key",
                       "expected cluster, member, service, desired or coordinator");
  }
  return {};
}

result<void> inventory::load() {
  CUSTOS_TRY(const auto entries, store_->scan(""));
  state loaded;
  for (const auto& entry : entries)
    if (auto one = is_account_key(entry.key) || entry.key == latest_rekey_key ||
                           entry.key == former_names_key || entry.key.starts_with(last_tpm_prefix)
                       ? result<void>()
                       : load_one(loaded, entry);
        !one)
      return make_error(errc::corrupted, "inventory object " + entry.key + ": " +
                                             one.failure().field + ": " + one.failure().message);
  state_.change([&](state& s) { s = std::move(loaded); });
  return {};
}

result<std::vector<rocksdb::kv_entry>> inventory::entries() const {
  return store_->scan("");
}

result<void> inventory::save(const std::string& key, std::string_view text) {
  rocksdb::write_batch batch;
  batch.put(key, text);
  return store_->write(batch);
}

result<void> inventory::add_cluster(cluster_info c) {
  if (state_.load()->clusters.contains(c.id))
    return exists("cluster");
  CUSTOS_CHECK(save("cluster/" + c.id, document(c)));
  state_.change([&](state& s) { s.clusters[c.id] = c; });
  return {};
}

result<void> inventory::set_own_id(std::string_view cluster, std::string own_id) {
  if (own_id.size() > text_bytes_max) // it would not be read again
    return field_error(errc::too_large, "cluster_id", "expected the id of a cluster");
  const auto now = state_.load();
  if (!now->clusters.contains(cluster))
    return no_such("cluster");
  auto next = now->clusters.at(cluster);
  next.own_id = std::move(own_id);
  CUSTOS_CHECK(save("cluster/" + next.id, document(next)));
  state_.change([&](state& s) { s.clusters[next.id] = next; });
  return {};
}

result<void> inventory::check_url(const member& m) const {
  if (m.url == protocol::outbound_url && !cluster(m.cluster, cluster_type::trusted))
    return field_error(errc::invalid_argument, "/url", "a node needs https://host:port");
  return {};
}

void inventory::enter(state& into, const member& m) {
  into.members[m.cluster][m.id] = m;
  certificates_.emplace(crypto::sha256(as_bytes(m.certificate)), m.id);
  if (m.url != protocol::outbound_url)
    return;
  ++into.outbound[digest_key(m.certificate)];
  ++into.outbound_count;
}

void inventory::erase(state& from, const member& m) {
  from.members[m.cluster].erase(m.id);
  certificates_.extract({crypto::sha256(as_bytes(m.certificate)), m.id});
  if (m.url != protocol::outbound_url)
    return;
  if (const auto key = digest_key(m.certificate); --from.outbound[key] == 0)
    from.outbound.erase(key);
  --from.outbound_count;
}

std::string inventory::other_with_certificate(const member& host) const {
  const auto digest = crypto::sha256(as_bytes(host.certificate));
  for (auto at = certificates_.lower_bound({digest, ""});
       at != certificates_.end() && at->first == digest; ++at)
    if (at->second != host.id)
      return at->second;
  return {};
}

bool inventory::has_outbound_host(std::string_view certificate) const {
  return state_.load()->outbound.contains(digest_key(certificate));
}

std::size_t inventory::outbound_host_count() const {
  return state_.load()->outbound_count;
}

result<void> inventory::add_member(member m) {
  std::vector<member> one;
  one.push_back(std::move(m));
  return add_members(std::move(one));
}

result<void> inventory::add_members(std::vector<member> added, bool again) {
  rocksdb::write_batch batch;
  std::map<std::string, member, std::less<>> fresh;
  for (auto& m : added) {
    if (!state_.load()->clusters.contains(m.cluster))
      return no_such("cluster");
    CUSTOS_CHECK(check_url(m));
    auto key = join(m.cluster, m.id);
    if (again && has(m))
      continue;
    if (find_member(m.cluster, m.id) || fresh.contains(key))
      return field_error(errc::already_exists, added.size() == 1 ? "member" : "member " + m.id,
                         "there is one of that name already");
    batch.put("member/" + key, document(m));
    fresh.emplace(std::move(key), std::move(m));
  }
  if (!batch.empty())
    CUSTOS_CHECK(store_->write(batch));
  state_.change([&](state& s) {
    for (const auto& one : fresh)
      enter(s, one.second);
  });
  for (const auto& one : fresh)
    changed_(one.second, true);
  return {};
}

result<void> inventory::change_member(const member& m) {
  const auto found = find_member(m.cluster, m.id);
  if (!found)
    return no_such("member");
  CUSTOS_CHECK(check_url(m));
  CUSTOS_CHECK(save("member/" + join(m.cluster, m.id), document(m)));
  state_.change([&](state& s) {
    erase(s, *found);
    enter(s, m);
  });
  return {};
}

result<void> inventory::rename_member(std::string_view cluster, std::string_view id,
                                      const std::string& to) {
  const auto found = find_member(cluster, id);
  if (!found)
    return no_such("member");
  if (find_member(cluster, to))
    return exists("member");
  auto next = *found;
  next.id = to;
  rocksdb::write_batch batch;
  batch.erase("member/" + join(cluster, id));
  batch.put("member/" + join(cluster, to), document(next));
  CUSTOS_CHECK(store_->write(batch));
  state_.change([&](state& s) {
    erase(s, *found);
    enter(s, next);
  });
  changed_(*found, false);
  changed_(next, true);
  return {};
}

result<void> inventory::remove_member(std::string_view cluster, std::string_view id) {
  const auto found = find_member(cluster, id);
  if (!found)
    return no_such("member");
  rocksdb::write_batch batch;
  batch.erase("member/" + join(cluster, id));
  CUSTOS_CHECK(store_->write(batch));
  state_.change([&](state& s) { erase(s, *found); });
  changed_(*found, false);
  return {};
}

result<void> inventory::keep_last_tpm(const member& host, const std::string& ek_spki_sha256) {
  if (ek_spki_sha256.empty() || !has_own_certificate(host))
    return {};
  CUSTOS_TRY(const auto key, last_tpm_key(host));
  const bj::object entry{{"ek_spki_sha256", ek_spki_sha256},
                         {"revision", 0},
                         {"attestation", bj::array()},
                         {"kms", bj::array()}};
  return save(key, bj::serialize(entry));
}

result<std::string> inventory::last_tpm(const member& host) const {
  if (!has_own_certificate(host))
    return std::string();
  CUSTOS_TRY(const auto key, last_tpm_key(host));
  CUSTOS_TRY(const auto stored, store_->get(key));
  if (!stored)
    return std::string();
  CUSTOS_TRY(auto entry, json::parse_object(as_text(*stored), inventory_document_bytes_max));
  return entry.string("ek_spki_sha256", text_bytes_max);
}

result<cluster_info> inventory::cluster(std::string_view id, cluster_type type) const {
  const auto now = state_.load();
  const auto found = now->clusters.find(id);
  if (found == now->clusters.end() || found->second.type != type)
    return no_such("cluster");
  return found->second;
}

std::vector<cluster_info> inventory::clusters() const {
  const auto now = state_.load();
  std::vector<cluster_info> out;
  for (const auto& [id, c] : now->clusters)
    out.push_back(c);
  return out;
}

std::vector<member> inventory::members(std::string_view cluster) const {
  const auto now = state_.load();
  if (!now->members.contains(cluster))
    return {};
  const auto& all = now->members.at(cluster);
  std::vector<member> out;
  out.reserve(all.size());
  for (const auto& [id, m] : all)
    out.push_back(m);
  std::ranges::sort(out, {}, &member::id);
  return out;
}

std::optional<member> inventory::find_member(std::string_view cluster, std::string_view id) const {
  const auto now = state_.load();
  if (!now->members.contains(cluster) || !now->members.at(cluster).contains(id))
    return std::nullopt;
  return now->members.at(cluster).at(id);
}

bool inventory::has(const member& m) const {
  const auto found = find_member(m.cluster, m.id);
  return found && found->url == m.url && found->certificate == m.certificate;
}

result<void> inventory::add_service(service_info s) {
  const auto now = state_.load();
  const auto key = join(type_text(s.type), s.id);
  for (const auto& [other_key, other] : now->services)
    if (other.type == s.type && other.hostname == s.hostname && other.port == s.port)
      return field_error(errc::already_exists, "address",
                         "a service of that address is registered: " + other.id);
  if (now->services.contains(key))
    return exists("service");
  CUSTOS_CHECK(save("service/" + key, document(s)));
  state_.change([&](state& next) { next.services[key] = std::move(s); });
  return {};
}

result<void> inventory::change_service(const service_info& s) {
  const auto key = join(type_text(s.type), s.id);
  if (!state_.load()->services.contains(key))
    return no_such("service");
  CUSTOS_CHECK(save("service/" + key, document(s)));
  state_.change([&](state& next) { next.services[key] = s; });
  return {};
}

result<void> inventory::remove_service(service_type type, std::string_view id) {
  const auto now = state_.load();
  const auto key = join(type_text(type), id);
  if (!now->services.contains(key))
    return no_such("service");
  for (const auto& [cluster, d] : now->desired) {
    const auto& used = type == service_type::attestation ? d.attestation : d.kms;
    for (const auto& one : used)
      if (one == id)
        return field_error(errc::revision_conflict, "service",
                           "the trusted cluster " + cluster + " uses it");
  }
  rocksdb::write_batch batch;
  batch.erase("service/" + key);
  CUSTOS_CHECK(store_->write(batch));
  state_.change([&](state& s) { s.services.erase(key); });
  return {};
}

result<service_info> inventory::service(service_type type, std::string_view id) const {
  const auto now = state_.load();
  const auto found = now->services.find(join(type_text(type), id));
  if (found == now->services.end())
    return no_such("service");
  return found->second;
}

std::vector<service_info> inventory::services(service_type type) const {
  const auto now = state_.load();
  std::vector<service_info> out;
  for (const auto& [key, s] : now->services)
    if (s.type == type)
      out.push_back(s);
  return out;
}

desired_services inventory::desired(std::string_view cluster) const {
  const auto now = state_.load();
  return now->desired.contains(cluster) ? now->desired.at(cluster) : desired_services{};
}

result<desired_services> inventory::set_desired(std::string_view cluster, desired_services d,
                                                std::int64_t now) {
  const auto before = state_.load();
  d.revision = static_cast<std::uint64_t>(std::max<std::int64_t>(now, 1));
  for (const auto& [name, other] : before->desired)
    d.revision = std::max(d.revision, other.revision + 1);
  rocksdb::write_batch batch;
  auto id = before->id;
  if (id.empty()) {
    id = crypto::hex(crypto::random_bytes(coordinator_id_bytes));
    batch.put(std::string(self_key), bj::serialize(bj::object{{"id", id}}));
  }
  batch.put("desired/" + std::string(cluster), document(d));
  CUSTOS_CHECK(store_->write(batch));
  state_.change([&](state& s) {
    s.id = id;
    s.desired[std::string(cluster)] = d;
  });
  return d;
}

std::string inventory::id() const {
  return state_.load()->id;
}

/// Earlier releases ignore unknown members of this entry, but refuse unknown entries.
result<void> inventory::save_self(const std::string& id, recovery_setting recovery) {
  const auto kept_id = id.empty() ? crypto::hex(crypto::random_bytes(coordinator_id_bytes)) : id;
  bj::array nights;
  for (const auto& [server, night] : recovery.nights)
    nights.push_back(protocol::encode(night));
  const bj::object self{
      {"id", kept_id},
      {"requires_code", recovery.requires_code},
      {"nights", std::move(nights)},
      {"destination", recovery.destination},
      {"sealed_destination", recovery.sealed_destination},
      {"last_copy", recovery.last_copy},
      {"last_rehearsal", protocol::encode(recovery.last_rehearsal)},
      {"sign_in", protocol::encode(recovery.sign_in)},
      {"sealed_client_secret", recovery.sealed_client_secret},
      {"recovery_key", recovery.public_key},
      {"former_secret_on",
       bj::array(recovery.former_secret_on.begin(), recovery.former_secret_on.end())},
      {"secret_on", bj::array(recovery.secret_on.begin(), recovery.secret_on.end())}};
  CUSTOS_CHECK(save(std::string(self_key), bj::serialize(self)));
  state_.change([&](state& s) {
    s.id = kept_id;
    s.recovery = std::move(recovery);
  });
  return {};
}

result<void> inventory::change_id() {
  return save_self({}, recovery());
}

recovery_setting inventory::recovery() const {
  return state_.load()->recovery;
}

result<void> inventory::change_recovery(const std::function<void(recovery_setting&)>& change) {
  auto next = recovery();
  change(next);
  return next == recovery() ? result<void>() : save_self(id(), std::move(next));
}

} // namespace custos::coordinator
