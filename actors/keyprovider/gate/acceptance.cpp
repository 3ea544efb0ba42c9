#include "actors/keyprovider/gate/acceptance.hpp"

#include "actors/keyprovider/gate/host_access.hpp"

namespace custos::keyprovider {

result<void> acceptance_check::check(const host_record& host, std::int64_t now) {
  if (host.last.accepted)
    return check_accepted(host, now);
  if (!host.earlier_acceptance || host.failed_since != 0)
    return {};
  auto earlier = host;
  earlier.last = *host.earlier_acceptance;
  return check_accepted(earlier, now);
}

result<void> acceptance_check::check_accepted(const host_record& host, std::int64_t now) {
  auto token = last_token(host, *in_.config, nullptr);
  CUSTOS_CHECK(check_token_of(host, token, *in_.config, *in_.trust, now));
  // A node's own records are of its own history, so the same revision has the same fingerprint.
  token.config_fingerprint = in_.config->fingerprint;
  std::uint64_t never_passed = 0;
  return revocations_.check(token, in_.config, in_.trust, now, never_passed);
}

} // namespace custos::keyprovider
