#pragma once
// Shows a coordinator the endorsement keys of this machine's TPM, and proves that it has them.

#include "adapters/async/async.hpp"
#include "messages/interfaces.hpp"
#include "messages/protocol/host_join.hpp"
#include "runtime/server/bridge.hpp"

namespace custos::runtime {

/// Returns the key that the agent attests with, and each other one that has a certificate.
/// Further RSA keys that the TPM would have to make are left out, unless `makes_slow_keys` is set.
async<protocol::shown_tpm> show_tpm(bridge& calls, managed_tpm_api tpm, bool makes_slow_keys);

/// Has the TPM decrypt a challenge, and returns the proof for this certificate in base64url.
async<std::string> answer_challenge(bridge& calls, managed_tpm_api tpm,
                                    protocol::key_challenge challenge,
                                    crypto::sha256_digest certificate);

} // namespace custos::runtime
