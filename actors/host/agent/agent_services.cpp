// The services that the agent uses: storing them, and what a change means for token and attempt.

#include "actors/host/agent/agent_core.hpp"

namespace custos::host {

void agent_core::restore() {
  reset_status();
  judged_ = load_judged_ima(*deps_.store);
  auto kept = load_applied(*deps_.store);
  if (!kept)
    fail(kept.failure());
  else if (kept->applications != 0)
    use(*std::move(kept));
}

result<services_applied> agent_core::apply(apply_host_services asked) {
  CUSTOS_TRY(auto to, application_of(applied_, std::move(asked), deps_.now()));
  const auto& next = to.next.services;
  if (next.attestation.empty() && next.kms.empty())
    CUSTOS_CHECK(erase_enrolment(*deps_.store));
  const auto& now = applied_.services;
  if (to.changed || next.revision != now.revision || next.coordinator != now.coordinator)
    CUSTOS_CHECK(save_applied(*deps_.store, to.next));
  if (to.changed) {
    use(std::move(to.next));
  } else {
    applied_ = std::move(to.next);
    show_applied();
  }
  return services_applied{applied_.services.revision, applied_.fingerprint, to.changed};
}

result<services_applied> agent_core::clear() {
  for (const auto erase : {&erase_enrolment, &erase_judged_ima, &erase_applied})
    CUSTOS_CHECK(erase(*deps_.store));
  const bool changed = applied_.fingerprint != applied_services{}.fingerprint;
  applied_ = {};
  be_unconfigured();
  return services_applied{0, applied_.fingerprint, changed};
}

void agent_core::use(applied_services next) {
  const bool attests_as_before = next.services.attestation == attesters();
  applied_ = std::move(next);
  if (attesters().empty() && applied_.services.kms.empty())
    return be_unconfigured();
  show_applied();
  if (attests_as_before && !attesters().empty())
    return report(); // other key services take the same token
  attempt_.cancel();
  clients_.renew(); // other anchors, another connection, another key
  if (enrolled_ && enrolled_->authority != authority())
    enrolled_.reset(); // the certificate is of another trust authority
  replacing_token_ = replacing_token_ || has_token(); // Key requests wait for the new one.
  drop_token();
  status_.state = "attesting";
  policy_ = {};
  schedule(0);
}

void agent_core::be_unconfigured() {
  attempt_.cancel();
  clients_.renew();
  drop_token();
  enrolled_.reset();
  judged_ = {};
  ++timer_;
  reset_status();
  settle(); // answers the requests that wait for an attempt, because there will be none
}

void agent_core::reset_status() {
  status_ = {};
  status_.host = deps_.host;
  status_.state = "unconfigured";
  show_applied();
}

void agent_core::show_applied() {
  status_.services_revision = applied_.services.revision;
  status_.services_fingerprint = applied_.fingerprint;
}

} // namespace custos::host
