#pragma once
// The text of `custos host show`. Pure but for the time zone of the process.

#include "messages/protocol/host_details.hpp"

#include <string>

namespace custos::cli {

/// Returns lines in which every untrusted text is printable. `now` is in unix seconds.
std::string details_in_words(const protocol::host_details& host, std::int64_t now);

} // namespace custos::cli
