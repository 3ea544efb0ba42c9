#include "messages/protocol/rekey/service_rekey.hpp"

#include "adapters/crypto/succession.hpp"

#include <algorithm>

namespace custos::protocol {

std::int64_t rekey_number_of(const host_services& services) {
  std::int64_t out = 0;
  for (const auto& service : services.kms)
    for (const auto& pem : service.trusted_ca)
      if (const auto ca = crypto::certificate_from_pem(as_bytes(pem)))
        out = std::max(out, crypto::rekey_number(*ca));
  return out;
}

} // namespace custos::protocol
