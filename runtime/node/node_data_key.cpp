// A node's part in rotating the cluster's data key.

#include "adapters/async/scope.hpp"
#include "runtime/node/node_cluster.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

namespace {

std::vector<std::uint64_t> member_ids(const std::vector<cluster::replica::known_member>& members) {
  std::vector<std::uint64_t> out;
  out.reserve(members.size());
  for (const auto& one : members)
    out.push_back(one.id);
  return out;
}

} // namespace

void node_cluster::watch_members(std::function<void(std::vector<std::uint64_t>)> changed) {
  const std::lock_guard guard(mutex_);
  members_watcher_ = std::move(changed);
  members_watcher_(member_ids(members_));
}

void node_cluster::on_change(const config_ptr& state,
                             const std::vector<cluster::replica::known_member>& members,
                             bool leads) {
  std::vector<cluster::key_recipient> recipients;
  for (const auto& m : members)
    if (auto key = crypto::public_key_from_spki(m.info.public_key))
      recipients.push_back({m.info.name, *std::move(key)});
    else
      log_error("cluster.member_key", {{"node", m.info.name}, {"detail", key.failure().message}});
  // Before the services see what may be sealed under a new key, the node has that key.
  for (const auto& problem : deps_.store->follow_data_keys(*state, recipients))
    log_warning("cluster.data_key", {{"detail", problem.message}});
  follow_rekey(*state);
  {
    const std::lock_guard guard(mutex_);
    recipients_ = std::move(recipients);
    if (members_watcher_ && member_ids(members) != member_ids(members_))
      members_watcher_(member_ids(members));
    members_ = members;
    leads_ = leads;
    if (!leads || state->data_keys.begin() == state->data_keys.end())
      return;
    rotation_due_ = state;
  }
  go_on_rotating();
}

void node_cluster::go_on_rotating() {
  {
    const std::lock_guard guard(mutex_);
    if (stopped_ || calls_ == nullptr || !rotation_due_ || std::exchange(rotating_, true))
      return;
  }
  // Not on the ConfigStore's thread: sealing takes its time.
  calls_->run([this] { start_unguarded(rotate()); });
}

/// One step after another, as long as this node leads and there is one.
later<void> node_cluster::rotate() {
  while (true) {
    config_ptr state;
    std::vector<cluster::key_recipient> recipients;
    {
      const std::lock_guard guard(mutex_);
      state = std::exchange(rotation_due_, nullptr);
      if (!state || !leads_ || stopped_) {
        rotating_ = false;
        co_return;
      }
      recipients = recipients_;
    }
    auto plan = cluster::rotation_step(*state, recipients, *deps_.store->seals());
    for (const auto& problem : plan.problems)
      log_warning("cluster.data_key", {{"detail", problem.message}});
    if (!plan.next)
      continue;
    const auto applied = co_await call<config_applied>(*std::move(plan.next));
    // What it changed, or what somebody else changed before it, is due by then.
    if (applied || !may_succeed_later(applied.failure()))
      continue;
    log_warning("cluster.data_key", {{"detail", applied.failure().message}});
    const std::lock_guard guard(mutex_);
    if (!rotation_due_)
      rotation_due_ = state; // to be looked at again after a while
    rotating_ = false;
    co_return;
  }
}

async<std::string> node_cluster::rotate_data_key() {
  std::vector<cluster::key_recipient> recipients;
  {
    const std::lock_guard guard(mutex_);
    recipients = recipients_;
  }
  CUSTOS_CO_TRY(const auto made, cluster::make_data_key(*deps_.config->load(), recipients,
                                                        *deps_.store->seals(), deps_.now()));
  auto command = cluster::create_command(made.object);
  CUSTOS_CO_CHECK(co_await call<config_applied>(std::move(command)));
  co_return made.object.name;
}

} // namespace custos::runtime
