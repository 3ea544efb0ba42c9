#pragma once
// What a node keeps of a host's software, and its binary form in records and receipts. Pure.

#include "messages/error.hpp"
#include "messages/software.hpp"

namespace custos::attestation {

bytes encode_software_state(const software_state& state);
/// Fails if the bytes are damaged, or of a later release.
result<software_state> decode_software_state(byte_view stored);
bytes encode_software_record(const software_record& record);
/// Fails in the same cases.
result<software_record> decode_software_record(byte_view stored);

/// Returns the record after accepted evidence, whose state is null if it had no log. `before` may
/// be null, and so is the result if the host has never sent a log.
std::shared_ptr<const software_record> next_record(std::shared_ptr<const software_record> before,
                                                   std::shared_ptr<const software_state> state,
                                                   std::int64_t boot, std::int64_t at);

} // namespace custos::attestation
