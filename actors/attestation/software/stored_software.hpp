#pragma once
// The stored state of a host's software, and its binary form in records and receipts.

#include "messages/error.hpp"
#include "messages/software.hpp"

namespace custos::attestation {

bytes encode_software_state(const software_state& state);
/// Fails if the bytes are damaged, or of a later release.
result<software_state> decode_software_state(byte_view stored);
bytes encode_software_record(const software_record& record);
/// Fails in the same cases.
result<software_record> decode_software_record(byte_view stored);

/// Returns all files that the state has.
std::vector<digest_prefix> files_of(const software_state& state);
/// Returns the record after accepted evidence with this state. `before` may be null, and is itself
/// returned after a renewal.
std::shared_ptr<const software_record> next_record(std::shared_ptr<const software_record> before,
                                                   std::shared_ptr<const software_state> state,
                                                   std::int64_t boot);

} // namespace custos::attestation
