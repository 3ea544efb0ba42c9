#pragma once
// Reads the names by which people know a machine and its volumes. Nothing proves them.

#include "messages/protocol/host_report.hpp"

#include <filesystem>

namespace custos::runtime {

/// Returns the maker and product from DMI, or the model from the device tree. Returns nullopt if
/// the machine has neither.
std::optional<std::string> machine_model(const std::filesystem::path& sys = "/sys");

/// Returns the first protocol::reported_volumes_max open LUKS2 volumes, by name.
std::vector<protocol::reported_volume> open_volumes(const std::filesystem::path& sys = "/sys");

} // namespace custos::runtime
