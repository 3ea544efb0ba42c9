#include "actors/coordinator/rounds.hpp"

#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/history/host_history.hpp"
#include "actors/coordinator/hosts/admission.hpp"
#include "actors/coordinator/images/image_retirement.hpp"
#include "actors/coordinator/keys/unowned_keys.hpp"
#include "actors/coordinator/people/credentials.hpp"
#include "actors/coordinator/people/key_list_calls.hpp"
#include "actors/coordinator/people/key_list_closing.hpp"
#include "actors/coordinator/rekey/new_authority.hpp"
#include "actors/coordinator/servers/open_enrolment.hpp"
#include "actors/coordinator/status/finding_board.hpp"
#include "actors/coordinator/status/overview_routes.hpp"
#include "adapters/http/encoding.hpp"
#include "adapters/json/member.hpp"

#include <utility>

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

later<void> publish_findings(const rooms& in) {
  const auto everything = *built_in_privileges(trusted_admin_role);
  auto site = co_await site_overview(in, everything, std::chrono::milliseconds(0));
  in.judged->publish(*std::move(site.findings), in.now());
}

/// The route for the state of a rekey makes the same attempt, and reports a failure.
later<void> follow_rekey(const rooms& in) {
  [[maybe_unused]] const auto adopted = co_await adopt_new_authority(in);
}

/// Unused images are looked for once an hour.
constexpr unsigned rounds_per_retirement = 240;
constexpr std::int64_t binding_round_interval_s = 3600;
constexpr std::int64_t owner_round_interval_s = 3600;
/// Metrics alone do not need the members to be asked as often as listeners to events do.
constexpr std::int64_t poll_for_metrics_interval_s = 60;

} // namespace

void retire_images(const rooms& in) {
  for (const auto& cluster : in.authorities.ids())
    start_on_actor(in, retire_unused_images(in, cluster));
}

void poll_members(const rooms& in) {
  if (in.events->wants_certificates(in.now()))
    start_reading(in, look_at_certificates(in));
  for (const auto& cluster : in.known->clusters()) {
    const auto members = in.known->members(cluster.id);
    if (members.empty())
      continue;
    if (cluster.type == cluster_type::trusted) {
      start_reading(in, in.hosts.ask_hosts(cluster.id));
      continue;
    }
    start_reading(in, look_at_nodes(in, members));
    start_reading(in, look_at_verdicts(in, members));
  }
}

void member_watch::run() {
  const auto now = in_.now();
  in_.events->hub().beat();
  const bool for_metrics =
      std::abs(now - scraped_at_) >= poll_for_metrics_interval_s && audience_.take_scrape();
  if (for_metrics || audience_.has_webhook || in_.events->hub().readers() != 0)
    poll_members(in_);
  if (!for_metrics)
    return;
  scraped_at_ = now;
  if (in_.judged)
    start_reading(in_, publish_findings(in_));
}

void rounds::run() {
  const auto now = in_.now();
  for (const auto& cluster : in_.known->clusters())
    start_on_actor(in_, in_.following.catch_up(cluster.id));
  start_reading(in_, sample_host_states(in_));
  start_on_actor(in_, repeat_withdrawal(in_.own->connection_name));
  start_on_actor(in_, repeat_listed_withdrawals());
  start_on_actor(in_, close_due_key_lists(in_));
  start_reading(in_, follow_rekey(in_));
  start_on_actor(in_, close_unneeded_enrolments(in_));
  if (++count_ % rounds_per_retirement == 0)
    retire_images(in_);
  if (std::abs(now - bindings_completed_at_) >= binding_round_interval_s) {
    bindings_completed_at_ = now;
    if (!std::exchange(is_completing_bindings_, true))
      start_on_actor(in_, complete_bindings());
  }
  if (std::abs(now - owners_followed_at_) >= owner_round_interval_s &&
      !std::exchange(is_following_owners_, true)) {
    owners_followed_at_ = now;
    start_on_actor(in_, follow_owners());
  }
}

/// The nodes may have been away when a key was withdrawn, or may have been restored since. Every
/// round tries again, so only the first of a series of failures gets a record.
later<void> rounds::repeat_withdrawal(std::string name) {
  const auto sent = co_await send_withdrawn_keys(in_, name);
  if (sent)
    failed_withdrawals_.erase(name);
  else if (failed_withdrawals_.insert(name).second)
    in_.audit(
        audit_record{"coordinator", "", "custos:Coordinators.repeatWithdrawal", name, "", ""}.ended(
            sent));
}

later<void> rounds::repeat_listed_withdrawals() {
  const auto owners = co_await follow_key_lists(in_);
  for (const auto& owner : owners)
    co_await repeat_withdrawal(owner);
}

later<void> rounds::follow_owners() {
  for (const auto& cluster : in_.authorities.ids())
    co_await close_unowned_keys(in_, cluster);
  is_following_owners_ = false;
}

later<void> rounds::complete_bindings() {
  for (const auto& cluster : in_.authorities.ids())
    co_await record_further_keys(in_, cluster, hosts_with_all_keys_[cluster]);
  is_completing_bindings_ = false;
}

} // namespace custos::coordinator
