#include "actors/host/agent/agent_core.hpp"

#include "messages/causes.hpp"
#include "messages/checks.hpp"

namespace custos::host {

host_status agent_core::status() const {
  auto out = status_;
  if (out.state == "attested" && !has_token()) {
    out.state = "failed";
    if (out.error.empty())
      out.error = "the token has expired";
  }
  return out;
}

async<host_status> agent_core::attest() {
  return requests_.wait<result<host_status>>([this](reply<host_status> done) {
    waiting_.push_back(std::move(done));
    policy_.begin_anew();
    begin();
  });
}

async<next_boot_answer> agent_core::announce(predicted_boot next) {
  return requests_.wait<result<next_boot_answer>>(
      [this, next = std::move(next)](reply<next_boot_answer> done) mutable {
        next_boot_ = std::move(next);
        announcers_.push_back(std::move(done));
        policy_.begin_anew();
        attempt_.cancel(); // it may have sent its evidence already
        begin();
      });
}

void agent_core::stop() {
  const auto stopping = make_error(errc::cancelled, "the agent is stopping");
  for (const auto& done : std::exchange(waiting_, {}))
    done(stopping);
  answer_announcement(stopping);
  release_held(stopping);
  attempt_.cancel();
  requests_.cancel();
}

void agent_core::schedule(std::int64_t after_s) {
  clock_.plan(deps_.now(), after_s);
  sleep();
}

void agent_core::sleep() {
  status_.next_attempt = clock_.due();
  actor_.set_timer(std::chrono::seconds(clock_.sleep(deps_.now())), ++timer_);
}

void agent_core::on_timer(std::uint64_t id) {
  if (id != timer_)
    return;
  if (clock_.woke(deps_.now(), crypto::random_bytes(1)[0]))
    return begin();
  sleep();
}

void agent_core::begin() {
  if (attesters().empty()) {
    status_.state = "unconfigured";
    status_.error = "no attestation service is configured";
    status_.cause.reset();
    return settle();
  }
  if (attempt_.is_waiting())
    return;
  if (token_.empty() && status_.check.empty()) // a refusal stands until it is taken back
    status_.state = "attesting";
  start(attempt(), [this](const result<void>& outcome) {
    if (!outcome)
      return fail(outcome.failure());
    settle();
  });
}

void agent_core::fail(const error& e) {
  // What was judged before counts no more: another policy, a node that does not know of it. The
  // log is sent from its start, at once, but not again and again.
  if (e.check == checks::ima_log && e.retryable && std::exchange(judged_, {}).entries != 0 &&
      !std::exchange(sent_anew_, true))
    return begin();
  sent_anew_ = false;
  const auto then = policy_.failed(e, crypto::random_bytes(1)[0]);
  if (then.forget_enrolment)
    forget_enrolment();
  if (then.drop_token)
    drop_token();
  // Key requests are waiting, and a new enrolment cures this. The policy limits the quick attempts.
  if (replacing_token_ && e.check == checks::ak_certificate && then.wait_s == 1)
    return begin();
  status_.state = has_token() ? status_.state : "failed";
  set_error(e);
  schedule(then.wait_s);
  settle();
}

/// Reports the status and continues everything that waits for the end of an attempt.
void agent_core::settle() {
  report();
  for (const auto& done : std::exchange(waiting_, {}))
    done(status_);
  release_held();
  answer_announcement(make_error(errc::unavailable, "the host is not attested: " + status_.error));
}

void agent_core::answer_announcement(const result<next_boot_answer>& answer) {
  next_boot_.reset();
  for (const auto& done : std::exchange(announcers_, {}))
    done(answer);
}

void agent_core::set_error(const error& e) {
  status_.error = e.message;
  status_.check = e.check;
  status_.cause = stated_cause_of(e);
  status_.pcr = e.pcr;
  status_.event = e.event;
  status_.retryable = e.retryable;
}

void agent_core::drop_token() {
  token_.clear();
  token_expires_ = 0;
  if (deps_.publish)
    deps_.publish({});
}

void agent_core::report() {
  if (deps_.report)
    deps_.report(status_);
}

} // namespace custos::host
