#pragma once
// custos image firmware: the firmware and the parts that all hosts of an image may have.

#include "cli/session.hpp"
#include "messages/protocol/host_documents.hpp"

namespace custos::cli {

/// Returns the host's firmware from the evidence that the nodes have verified.
result<protocol::firmware_offer> read_firmware_offer(session& s, const std::string& host);

/// Returns a sentence about what approve_firmware() would accept.
std::string describe_offer(const protocol::firmware_offer& offer);

/// Adds the firmware to all versions of its image.
result<void> approve_firmware(session& s, const protocol::firmware_offer& offer);

void add_image_firmware(command_set& commands, CLI::App* group);

} // namespace custos::cli
