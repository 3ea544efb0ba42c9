#pragma once
// Which format a data directory has: that of a node, a coordinator or a host, with its stores and
// all files beside them.

#include "messages/error.hpp"

#include <cstdint>
#include <filesystem>
#include <string_view>

namespace custos::rocksdb {

/// What these programs read and write. A release that changes it puts the new number, in decimal,
/// into the file `format` of the data directory, before it changes anything else there. Format 1
/// has no such file.
inline constexpr std::uint32_t data_format = 1;

/// A coordinator's directory has this format while it belongs to a group.
inline constexpr std::uint32_t data_format_of_group = 2;

/// The check that refuses data of a later format: programs end with "configuration" then.
inline constexpr std::string_view data_format_check = "data-format";

/// Before anything in the directory is opened: opening a store writes to it. errc::unsupported,
/// with this check and what to do, if a later release wrote it; errc::corrupted if the file says no
/// number.
result<void> check_data_format(const std::filesystem::path& data_dir,
                               std::uint32_t newest = data_format);

} // namespace custos::rocksdb
