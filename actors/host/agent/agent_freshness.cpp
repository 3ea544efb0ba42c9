// Attestations that keep claims about the running system true. The gate does not depend on them: it
// refuses old evidence, whatever the agent does.

#include "actors/host/agent/agent_core.hpp"
#include "messages/checks.hpp"

namespace custos::host {

namespace {

constexpr std::chrono::seconds ima_look_interval{1};
/// A log that grows all the time causes one attestation in this time.
constexpr std::chrono::seconds ima_attempt_interval{10};
/// The gate accepts evidence for a minute.
constexpr std::chrono::seconds recent_token_age_max{45};

} // namespace

void agent_core::watch_ima_log(bool is_judged) {
  watches_ima_ = is_judged && deps_.ima_growth;
  if (watches_ima_ && !std::exchange(has_ima_timer_, true))
    actor_.run_after(ima_look_interval, [this] { look_at_ima_log(); });
}

void agent_core::look_at_ima_log() {
  has_ima_timer_ = false;
  watch_ima_log(watches_ima_);
  // After a failure, the next attempt is already scheduled.
  if (watches_ima_ && has_token() && status_.error.empty() &&
      actor_.now() - challenged_at_ >= ima_attempt_interval && deps_.ima_growth() != quoted_growth_)
    begin();
}

void agent_core::refresh_before(const std::string& path) {
  if (paths_for_recent_tokens_.contains(path) && has_token() && status_.error.empty() &&
      actor_.now() - token_challenged_at_ > recent_token_age_max &&
      !std::exchange(replacing_token_, true))
    begin();
}

bool agent_core::refresh_after(const std::string& path, const error& refusal,
                               const std::string& token) {
  if (refusal.check != checks::gate_recent && refusal.check != checks::gate_software)
    return false;
  paths_for_recent_tokens_.insert(path);
  if (token == token_ && !std::exchange(replacing_token_, true))
    begin();
  return true;
}

} // namespace custos::host
