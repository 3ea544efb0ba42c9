#pragma once
// How many calls of each kind may be in flight at a node.

#include "actors/gateway/node_ports.hpp"
#include "adapters/worker/admission.hpp"

#include <cstddef>
#include <utility>

namespace custos::gateway {

struct in_flight_limits {
  std::size_t attestations_max = 0; ///< Each of the three kinds of attestation has this limit.
  std::size_t key_requests_max = 0;
  std::size_t admin_requests_max = 0;
};

/// Counts the calls in flight, whether a fast path or an actor serves them. It is thread-safe.
struct call_limits {
  explicit call_limits(const in_flight_limits& sizes)
      : attestations(sizes.attestations_max), first_attestations(sizes.attestations_max),
        attestation_keys(sizes.attestations_max), key_requests(sizes.key_requests_max),
        admin_requests(sizes.admin_requests_max) {}

  admission attestations; ///< Hosts that are bound wait only for a processor.
  /// Other hosts wait for a majority of the cluster, for seconds if there is none.
  admission first_attestations;
  admission attestation_keys; ///< Anyone who knows the public part of a TPM may ask for these.
  admission key_requests;
  admission admin_requests;
};

/// Returns the refusal of a call that is over its limit.
inline error too_many_calls() {
  return overloaded("the service has all the requests in hand that it takes");
}

/// Returns a callback that releases the place before it calls `done`, because the caller's next
/// request may come at once.
template <class Answer>
callback<Answer> holding(admission::permit place, callback<Answer> done) {
  return [place = std::move(place), done = std::move(done)](result<Answer> r) mutable {
    place.reset();
    done(std::move(r));
  };
}

} // namespace custos::gateway
