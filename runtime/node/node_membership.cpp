// A node's part in changes of the membership: its own address and certificate, and the nodes that
// join, leave or take the lead.

#include "adapters/async/scope.hpp"
#include "adapters/net/probe.hpp"
#include "cluster/link/hello.hpp"
#include "cluster/replica/member_change.hpp"
#include "messages/checks.hpp"
#include "runtime/node/node_cluster.hpp"
#include "runtime/program/log.hpp"
#include "runtime/program/machine_name.hpp"

#include <boost/asio/io_context.hpp>

namespace custos::runtime {

namespace {

using cluster::replica::member_info;

/// This is long enough for the resolver to ask a second name server.
constexpr std::chrono::seconds address_check_timeout{12};

async<> check_reachable(http::io_pool& pool, const member_info& node) {
  const auto begin = [&](auto done) {
    net::probe(pool.context().get_executor(), node.host, node.port, address_check_timeout,
               [done](const net::error_code& why) { done(why ? why.message() : ""); });
  };
  const auto failed = co_await called_back<std::string>(begin);
  if (failed.empty())
    co_return result<void>();
  co_return field_error(errc::invalid_argument, "--address",
                        "the cluster cannot reach this server at " + node.host + ", port " +
                            std::to_string(node.port) + ": " + failed +
                            ". Correct the name server or the firewall, or give another --address. "
                            "The token is still valid");
}

/// Returns the node's names with `first` in front, or nullopt if its certificate has that name.
std::optional<cluster::node_request> with_name(const cluster::node_identity& node,
                                               const std::string& first) {
  cluster::node_request out;
  out.name = node.name;
  auto names = node.certificate.dns_names();
  std::ranges::copy(node.certificate.ip_addresses(), std::back_inserter(names));
  if (std::ranges::find(names, first) != names.end())
    return std::nullopt;
  names.insert(names.begin(), first);
  sort_addresses(names, out.dns_names, out.ip_addresses);
  return out;
}

} // namespace

async<membership_changed> node_cluster::change(membership_action action, const member_info& info) {
  return call<membership_changed>(change_membership{action, write_member_info(info)});
}

async<membership_changed> node_cluster::change_after_handover(membership_action action,
                                                              member_info info) {
  const auto set_leaving = [this, &info](bool is_leaving) {
    return called_back<bool>([this, &info, is_leaving](const auto& done) {
      deps_.set_leaving(info.name, is_leaving, [done] { done(true); });
    });
  };
  co_await set_leaving(true);
  auto changed = co_await change(action, info);
  // If the change may still take effect, the node has to find out for itself that it stays.
  if (!changed && changed.failure().code != errc::timeout &&
      changed.failure().check != checks::cluster_outcome_unknown)
    co_await set_leaving(false);
  co_return changed;
}

result<cluster::replica::link_address> node_cluster::own_address() const {
  if (!wanted_address_.empty())
    return cluster::replica::parse_link_address(wanted_address_);
  const std::lock_guard guard(mutex_);
  if (!address_)
    return make_error(errc::unavailable, "the membership does not name this node");
  auto out = *address_;
  if (!wanted_name_.empty())
    out.host = wanted_name_;
  return out;
}

member_info node_cluster::info_of(const cluster::node_identity& identity,
                                  const cluster::replica::link_address& address) const {
  auto out = member_info_of(identity, address);
  out.url = cluster::replica::api_url(
      identity.certificate, wanted_name_.empty() ? address.host : wanted_name_, api_port_);
  return out;
}

/// Addresses and certificate as they are now; nothing happens where the membership has them.
later<void> node_cluster::introduce() {
  for (bool again = true; again;) {
    const auto address = own_address();
    {
      // It would take back the new certificate of a renewal, which ends with an introduction.
      const std::lock_guard guard(mutex_);
      if (!address || stopped_ || renewing_)
        co_return;
      // One at a time: each goes on for as long as there is no leader.
      introduction_due_ = introducing_;
      if (std::exchange(introducing_, true))
        co_return;
    }
    const auto info = info_of(deps_.store->identity(), *address);
    const auto changed = co_await change(membership_action::update, info);
    {
      const std::lock_guard guard(mutex_);
      introducing_ = false;
      again = introduction_due_ || (!changed && may_succeed_later(changed.failure()));
    }
    if (!again && !changed)
      log_warning("cluster.introduction", {{"detail", changed.failure().message}});
  }
}

later<void> node_cluster::follow_wanted_name() {
  const auto wanted =
      wanted_name_.empty() ? std::nullopt : with_name(deps_.store->identity(), wanted_name_);
  if (!wanted)
    co_return;
  const identity_maker make = [&wanted](const cluster::node_store& node) {
    return cluster::make_node_identity(*node.keys(), *wanted);
  };
  const auto changed = co_await change_identity(make);
  if (!changed)
    log_warning("cluster.new_address", {{"detail", changed.failure().message}});
}

async<cluster_status> node_cluster::renew_certificate() {
  return change_identity(cluster::renewed_identity);
}

/// First all members know the new certificate beside the old one, then the node has it, then the
/// old one is forgotten: at no moment is the node a stranger.
async<cluster_status> node_cluster::change_identity(identity_maker make) {
  {
    const std::lock_guard guard(mutex_);
    if (std::exchange(renewing_, true))
      co_return make_error(errc::revision_conflict, "the certificate is being renewed already");
  }
  auto switched = co_await announce_and_switch(make);
  {
    const std::lock_guard guard(mutex_);
    renewing_ = false;
  }
  // with the one certificate that the node has now, the new or the old
  start_unguarded(introduce());
  co_return switched;
}

async<cluster_status> node_cluster::announce_and_switch(identity_maker make) {
  const auto current = deps_.store->identity().certificate;
  // The leader would refuse, too, but only after the membership has changed.
  for (const auto& peer : link_->status())
    if (peer.state != cluster::link::link_state::up)
      co_return cluster::replica::member_away(peer.peer.name);
  CUSTOS_CO_TRY(const auto next, make(*deps_.store));
  CUSTOS_CO_TRY(const auto address, own_address());
  auto both = info_of(next, address);
  both.certificates.push_back(current.fingerprint());
  CUSTOS_CO_CHECK(co_await change(membership_action::update, both));
  CUSTOS_CO_CHECK(deps_.store->replace_identity(next));
  CUSTOS_CO_CHECK(link_->set_identity(cluster::link::identity_of(*deps_.store->keys(), next)));
  const auto served = co_await deps_.identity_changed(next);
  if (!served)
    log_error("node.certificate", {{"detail", served.failure().message}});
  log_info("cluster.certificate_renewed", {{"serial", next.certificate.serial_hex()}});
  co_return co_await status();
}

async<std::string> node_cluster::join(std::string_view request, bool checks_address) {
  CUSTOS_CO_CHECK(cluster::revoke_orphaned_tokens(*deps_.store, *deps_.config->load()));
  CUSTOS_CO_TRY(const auto admitted, cluster::admit_node(*deps_.store, request, deps_.now()));
  if (checks_address)
    if (const auto reached = co_await check_reachable(*deps_.pool, admitted.info); !reached) {
      CUSTOS_CO_CHECK(cluster::give_back_token(*deps_.store, admitted));
      co_return reached.failure();
    }
  auto changing = admitted.replaces
                      ? change_after_handover(membership_action::replace, admitted.info)
                      : change(membership_action::add, admitted.info);
  const auto changed = co_await std::move(changing);
  if (!changed) {
    // It is known not to have happened: the token can be used again.
    if (changed.failure().code == errc::already_exists)
      if (auto back = cluster::give_back_token(*deps_.store, admitted); !back)
        log_error("cluster.join_token", {{"detail", back.failure().message}});
    co_return changed.failure();
  }
  auto answer = cluster::answer_join(*deps_.store, admitted, changed->id, changed->members);
  if (answer)
    log_info("cluster.joined", {{"node", admitted.info.name}});
  co_return answer;
}

async<cluster_status> node_cluster::remove(std::string node) {
  if (!cluster::link::is_node_name(node))
    co_return field_error(errc::invalid_argument, "node", "expected the name of a node");
  member_info info;
  info.name = std::move(node);
  info.host = "-"; // only the name counts
  info.port = 1;
  CUSTOS_CO_CHECK(co_await change_after_handover(membership_action::remove, info));
  co_return co_await status();
}

async<cluster_status> node_cluster::transfer(std::string to) {
  const transfer_leadership request{std::move(to)};
  CUSTOS_CO_CHECK(co_await call<config_status>(request));
  co_return co_await status();
}

async<cluster_status> node_cluster::move_log(log_move wanted, bool only_checks) {
  CUSTOS_CO_TRY(const auto before, co_await status());
  if (wanted.to_etcd && (wanted.recovers || before.log_era % 2 == 0)) {
    if (!etcd_)
      co_return cluster::no_store_configured();
    const auto check = [this, era = cluster::next_store_era(before.log_era)](auto done) {
      etcd_->check_unused(era, std::move(done));
    };
    CUSTOS_CO_CHECK(co_await called_back<result<void>>(check));
  }
  if (!only_checks)
    CUSTOS_CO_CHECK(co_await call<config_status>(wanted));
  co_return co_await status();
}

std::vector<std::string> node_cluster::other_urls() const {
  const auto own = deps_.store->identity().name;
  std::map<std::pair<bool, std::string>, std::string> ordered;
  const std::lock_guard guard(mutex_);
  for (const auto& m : members_)
    if (m.info.name != own && !m.info.url.empty())
      ordered[{m.info.name < own, m.info.name}] = m.info.url;
  std::vector<std::string> out;
  out.reserve(ordered.size());
  for (auto& [place, url] : ordered)
    out.push_back(std::move(url));
  return out;
}

std::string node_cluster::member_with(const crypto::certificate& certificate) const {
  const auto fingerprint = certificate.fingerprint();
  const std::lock_guard guard(mutex_);
  for (const auto& m : members_)
    if (std::ranges::find(m.info.certificates, fingerprint) != m.info.certificates.end())
      return m.info.name;
  return {};
}

} // namespace custos::runtime
