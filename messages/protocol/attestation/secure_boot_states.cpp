#include "messages/protocol/attestation/secure_boot_states.hpp"

#include "adapters/eventlog/writer.hpp"

#include <algorithm>
#include <map>

namespace custos::attestation {
namespace {

/// The digests of the events with which firmware and shim record whether they verify programs.
struct state_digests {
  bytes enabled;
  std::array<bytes, 3> disabled;
};

const state_digests& state_digests_of(crypto::hash_alg bank) {
  static const auto all = [] {
    std::map<crypto::hash_alg, state_digests> out;
    for (const auto alg : crypto::hash_algs) {
      const auto of = [alg](const eventlog::efi_guid& vendor, std::string_view name,
                            const bytes& value) {
        return crypto::digest(alg, {eventlog::make_uefi_variable(vendor, name, value)});
      };
      out[alg] = {of(global_variable_guid, "SecureBoot", {1}),
                  {of(global_variable_guid, "SecureBoot", {}),
                   of(global_variable_guid, "SecureBoot", {0}),
                   of(shim_lock_guid, "MokSBState", {1})}};
    }
    return out;
  }();
  return all.at(bank);
}

} // namespace

bool enables_verification(byte_view digest, crypto::hash_alg bank) {
  return std::ranges::equal(digest, state_digests_of(bank).enabled);
}

bool disables_verification(byte_view digest, crypto::hash_alg bank) {
  return std::ranges::any_of(state_digests_of(bank).disabled, [digest](const bytes& one) {
    return std::ranges::equal(digest, one);
  });
}

} // namespace custos::attestation
