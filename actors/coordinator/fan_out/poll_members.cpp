#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/coordinator_api.hpp"
#include "actors/coordinator/history/host_history.hpp"
#include "actors/coordinator/hosts/admission.hpp"
#include "actors/coordinator/images/image_retirement.hpp"
#include "actors/coordinator/people/credentials.hpp"
#include "actors/coordinator/rekey/new_authority.hpp"
#include "adapters/http/encoding.hpp"
#include "adapters/json/member.hpp"

namespace custos::coordinator {

namespace {

/// Whether they answer is noted where they are called.
later<void> look_at_nodes(const rooms& in, std::vector<member> nodes) {
  co_await in.calls.all(nullptr, std::move(nodes), {"GET", "/config/v1/status"});
}

later<void> look_at_verdicts(const rooms& in, std::vector<member> nodes) {
  const auto verdicts = co_await all_judged_hosts(cluster_nodes(in.calls, nodes));
  in.events->hosts_listed(nodes, verdicts.hosts, in.now());
}

later<void> look_at_certificates(const rooms& in) {
  auto told = co_await list_certificates(in, nullptr);
  in.events->certificates_listed(json::take_objects(told, "certificates"), in.now());
}

/// The nodes may have been away when a key was withdrawn, or may have been restored since. The
/// removal has reported a failure, and the next round tries again.
later<void> repeat_withdrawals(const rooms& in) {
  [[maybe_unused]] const auto sent = co_await send_withdrawn_keys(in);
}

/// The route for the state of a rekey makes the same attempt, and reports a failure.
later<void> follow_rekey(const rooms& in) {
  [[maybe_unused]] const auto adopted = co_await adopt_new_authority(in);
}

later<void> fetch_own_successor(const rooms& in,
                                std::function<void(result<crypto::certificate>)> done) {
  auto next = co_await ask_for_successor(in, in.client_certificate);
  co_await return_to_disk(in.disk);
  done(std::move(next));
}

} // namespace

void coordinator_api::retire_images() const {
  for (const auto& cluster : in_.authorities.ids())
    start(retire_unused_images(in_, cluster));
}

later<void> coordinator_api::run_binding_round() const {
  for (const auto& cluster : in_.authorities.ids())
    co_await record_further_keys(in_, cluster, hosts_with_all_keys_[cluster]);
  completes_bindings_ = false;
}

void coordinator_api::complete_bindings() const {
  if (!completes_bindings_.exchange(true))
    start(run_binding_round());
}

void coordinator_api::follow_nodes() const {
  for (const auto& cluster : in_.known->clusters())
    start(in_.following.catch_up(cluster.id));
  // Unlike poll_members(), this function is also called while no client is listening.
  start(sample_host_states(in_));
  start(repeat_withdrawals(in_));
  start(follow_rekey(in_));
}

void coordinator_api::renew_certificate(
    std::function<void(result<crypto::certificate>)> done) const {
  start(fetch_own_successor(in_, std::move(done)));
}

void coordinator_api::poll_members() const {
  if (in_.events->wants_certificates(in_.now()))
    start(look_at_certificates(in_));
  for (const auto& cluster : in_.known->clusters()) {
    const auto members = in_.known->members(cluster.id);
    if (members.empty())
      continue;
    if (cluster.type == cluster_type::trusted) {
      start(in_.hosts.ask_hosts(cluster.id));
      continue;
    }
    start(look_at_nodes(in_, members));
    start(look_at_verdicts(in_, members));
  }
}

} // namespace custos::coordinator
