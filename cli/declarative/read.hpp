#pragma once
// The file of `custos apply` (changes.md). Pure: files come in through a reader.

#include "adapters/yaml/yaml.hpp"
#include "cli/declarative/objects.hpp"
#include "messages/error.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace custos::declarative {

inline constexpr std::int64_t file_version = 1;
/// Holds the 262,144 endorsement keys that a cluster may have, with their certificates.
inline constexpr std::size_t file_bytes_max = std::size_t{1} << 30;

/// Gives the content of a file that the document names, relative to the document.
using file_reader = std::function<result<std::string>(const std::string& name, std::size_t max)>;

/// Errors: malformed, invalid_argument, too_large, and those of the reader; their field begins with
/// "line L, column C" and names the member by JSON pointer.
result<configuration> read_configuration(std::string_view text, const file_reader& files);

} // namespace custos::declarative
