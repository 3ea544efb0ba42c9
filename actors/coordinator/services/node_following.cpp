#include "actors/coordinator/services/node_following.hpp"

#include "actors/coordinator/services/service_documents.hpp"
#include "adapters/crypto/x509.hpp"
#include "messages/protocol/host/services.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

/// `custos services register` uses the same group by default.
constexpr const char* followed_group = "custos";

/// Returns both services of every node. A node that the inventory knows only by its own certificate
/// is left out, because hosts need a CA.
result<std::vector<service_info>> services_of_nodes(const inventory& known,
                                                    const std::string& authority) {
  std::vector<service_info> out;
  for (const auto& node : known.members(authority)) {
    CUSTOS_TRY(const auto url, http::parse_url(node.url));
    CUSTOS_TRY(const auto certificates, crypto::certificates_from_pem(as_bytes(node.certificate)));
    std::vector<std::string> anchors;
    for (const auto& one : certificates)
      if (one.is_ca())
        anchors.push_back(one.pem());
    if (anchors.empty())
      continue;
    for (const auto type : service_types)
      out.push_back({service_id(type, {url.host, url.port}), type, url.host, url.port, anchors,
                     followed_group, authority});
  }
  if (out.empty())
    return field_error(errc::not_found, "/trust_authority_cluster",
                       "the inventory has no node of " + authority +
                           " with its cluster's CA. Add one with `custos inventory add-member`");
  return out;
}

/// Returns `desired` with the services of `authority` replaced by those of its current nodes.
result<desired_services> with_nodes(const inventory& known, desired_services desired,
                                    const std::string& authority,
                                    const std::vector<service_info>& nodes) {
  for (const auto type : service_types) {
    auto& ids = type == service_type::attestation ? desired.attestation : desired.kms;
    std::erase_if(ids, [&](const std::string& id) {
      const auto service = known.service(type, id);
      return service && service->trust_authority_cluster == authority &&
             std::ranges::find(nodes, id, &service_info::id) == nodes.end();
    });
    for (const auto& node : nodes)
      if (node.type == type && std::ranges::find(ids, node.id) == ids.end())
        ids.push_back(node.id);
    if (ids.size() > host::services_max)
      return make_error(errc::too_large, "the cluster would use more than 64 services of a kind. "
                                         "Remove some with `custos services leave`");
  }
  return desired;
}

bool has_same_services(const desired_services& a, const desired_services& b) {
  return a.attestation == b.attestation && a.kms == b.kms;
}

bool is_kept_current(const desired_services& desired) {
  return !desired.follows.empty() || desired.minimum_revision != 0;
}

/// Registers the services of the nodes, and makes `desired` use them.
result<void> adopt_nodes(inventory& known, desired_services& desired,
                         const std::string& authority) {
  CUSTOS_TRY(const auto nodes, services_of_nodes(known, authority));
  for (const auto& service : nodes)
    if (!known.service(service.type, service.id))
      CUSTOS_CHECK(known.add_service(service));
  CUSTOS_TRY(desired, with_nodes(known, desired, authority, nodes));
  return {};
}

/// Deletes the services that a cluster has stopped using from the registry.
result<void> forget_dropped(inventory& known, const desired_services& before,
                            const desired_services& after) {
  for (const auto type : service_types) {
    const bool attests = type == service_type::attestation;
    const auto& kept = attests ? after.attestation : after.kms;
    for (const auto& id : attests ? before.attestation : before.kms) {
      if (std::ranges::find(kept, id) != kept.end())
        continue;
      // A conflict means that another cluster still uses the service.
      if (auto removed = known.remove_service(type, id);
          !removed && removed.failure().code == errc::storage_failure)
        return removed;
    }
  }
  return {};
}

} // namespace

async<target_outcomes> node_following::begin(task_ptr run, std::string cluster,
                                             std::string authority) const {
  co_await authorities_.look_at(nullptr, authority);
  // If nothing changes, a new revision is needed only for a host that refuses the current one.
  auto& known = *ports_.known;
  if (const auto before = known.desired(cluster); before.follows == authority) {
    CUSTOS_CO_TRY(const auto nodes, services_of_nodes(known, authority));
    CUSTOS_CO_TRY(const auto wanted, with_nodes(known, before, authority, nodes));
    if (has_same_services(before, wanted)) {
      CUSTOS_CO_TRY(auto answers, co_await trusted_.resend(cluster, known.members(cluster)));
      if (std::ranges::all_of(answers, [](const auto& one) { return one.ok || one.status == 0; }))
        co_return answers;
    }
  }
  const std::function<result<void>(desired_services&)> follow = [&](desired_services& desired) {
    desired.follows = authority;
    return adopt_nodes(*ports_.known, desired, authority);
  };
  co_return co_await trusted_.change(run, cluster, follow);
}

result<void> node_following::end(const std::string& cluster) const {
  if (!is_kept_current(ports_.known->desired(cluster)))
    return {};
  CUSTOS_CHECK(trusted_.renew(nullptr, cluster, [](desired_services& desired) {
    desired.follows.clear();
    desired.minimum_revision = 0;
    return result<void>();
  }));
  return {};
}

async<> node_following::update_services(std::string cluster, std::string authority) const {
  co_await authorities_.look_at(nullptr, authority);
  auto& known = *ports_.known;
  const auto before = known.desired(cluster);
  CUSTOS_CO_TRY(const auto nodes, services_of_nodes(known, authority));
  CUSTOS_CO_TRY(const auto wanted, with_nodes(known, before, authority, nodes));
  if (has_same_services(before, wanted))
    co_return result<void>();
  const std::function<result<void>(desired_services&)> adopt = [&](desired_services& desired) {
    // An administrator may have ended the following in the meantime.
    return desired.follows == authority ? adopt_nodes(known, desired, authority) : result<void>();
  };
  CUSTOS_CO_TRY(const auto after, trusted_.renew(nullptr, cluster, adopt));
  ports_.audit(
      {"coordinator", "", "custos:Services.follow", cluster, "ok",
       "the hosts now use " + std::to_string(nodes.size() / 2) + " nodes of " + authority});
  co_return forget_dropped(known, before, after);
}

async<> node_following::update_hosts(std::string cluster, progress& state) const {
  auto desired = ports_.known->desired(cluster);
  if (!is_kept_current(desired))
    co_return result<void>();
  const bool follows = !desired.follows.empty();
  if (desired.minimum_revision != state.sent.minimum_revision ||
      desired.follows != state.sent.follows || (follows && !has_same_services(desired, state.sent)))
    state.current_hosts.clear();
  state.sent = std::move(desired);
  auto hosts = ports_.known->members(cluster);
  std::set<std::string> current;
  std::erase_if(hosts, [&](const member& host) {
    return state.current_hosts.contains(host.id) && current.insert(host.id).second;
  });
  state.current_hosts = std::move(current); // This forgets the hosts that were removed.
  if (!follows && !hosts.empty()) {
    const auto revisions = co_await trusted_.revisions_of(hosts);
    std::erase_if(hosts, [&](const member& host) {
      const auto found = revisions.find(host.id);
      return found == revisions.end() || (found->second >= state.sent.minimum_revision &&
                                          state.current_hosts.insert(host.id).second);
    });
  }
  // An administrator may have stripped the hosts in the meantime.
  if (hosts.empty() || !is_kept_current(ports_.known->desired(cluster)))
    co_return result<void>();
  CUSTOS_CO_TRY(const auto answers, co_await trusted_.resend(cluster, std::move(hosts)));
  for (const auto& answer : answers)
    if (answer.ok)
      state.current_hosts.insert(answer.target);
  co_return result<void>();
}

later<void> node_following::catch_up(std::string cluster) const {
  const auto desired = ports_.known->desired(cluster);
  if (!is_kept_current(desired))
    co_return;
  auto* const state = &progress_[cluster];
  if (std::exchange(state->is_running, true))
    co_return;
  result<void> services;
  if (!desired.follows.empty())
    services = co_await update_services(cluster, desired.follows);
  const auto hosts = co_await update_hosts(cluster, *state);
  const auto& outcome = services ? hosts : services;
  const auto failure = outcome ? std::string() : outcome.failure().message;
  if (std::exchange(state->last_failure, failure) != failure && !outcome) {
    audit_record record{"coordinator", "", "custos:Services.follow", cluster, "", ""};
    ports_.audit(record.ended(outcome));
  }
  state->is_running = false;
}

} // namespace custos::coordinator
