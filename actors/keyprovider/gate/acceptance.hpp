#pragma once
// Decides with the gate's own checks whether a node's last acceptance of a host is still valid.

#include "actors/keyprovider/gate/impact.hpp"
#include "actors/keyprovider/gate/revocation.hpp"

namespace custos::keyprovider {

/// Judges many hosts under one configuration. It is not thread-safe.
class acceptance_check {
public:
  explicit acceptance_check(indexed_config in) : in_(std::move(in)) {}

  /// Fails as the gate would for the token that the host got last. Succeeds if it has none.
  result<void> check(const host_record& host, std::int64_t now);

private:
  result<void> check_accepted(const host_record& host, std::int64_t now);

  indexed_config in_;
  revocation_check revocations_;
};

} // namespace custos::keyprovider
