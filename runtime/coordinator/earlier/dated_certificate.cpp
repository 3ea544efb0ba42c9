#include "runtime/coordinator/earlier/dated_certificate.hpp"

#include "actors/coordinator/people/credentials.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

void dated_certificate::replace(const coordinator::rooms& in) {
  if (!protocol::needs_successor(own_))
    return;
  if (stored_successor(options_, own_))
    restart_if_due(in.now());
  else
    start(fetch_successor(in));
}

later<void> dated_certificate::fetch_successor(const coordinator::rooms& in) {
  const auto next = co_await coordinator::ask_for_successor(in, own_);
  const auto stored = next ? store_successor(options_, *next) : next.failure();
  if (stored)
    restart_if_due(in.now());
  else if (!std::exchange(has_logged_failure_, true))
    log_warning("coordinator.dated_certificate", {{"detail", stored.failure().message}});
}

void dated_certificate::restart_if_due(std::int64_t now) const {
  constexpr std::int64_t margin_s = std::int64_t{45} * 24 * 3600; // Warnings begin at 30 days.
  if (now < own_.not_before() || now + margin_s > own_.not_after())
    restart_();
}

} // namespace custos::runtime
