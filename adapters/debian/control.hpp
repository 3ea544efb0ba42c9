#pragma once
// Control files (Debian Policy, chapter 5), and the two kinds of index that repositories have.
// Pure.

#include "messages/error.hpp"
#include "messages/software.hpp"

#include <optional>
#include <string_view>

namespace custos::debian {

/// Removes the first paragraph from `rest` and returns it. It is empty at the end of the text.
std::string_view take_paragraph(std::string_view& rest);
/// Returns the value of a field with its continuation lines, or an empty text if it is missing.
std::string_view field_of(std::string_view paragraph, std::string_view name);
/// Returns "PACKAGE VERSION ARCHITECTURE".
std::string full_name_in(std::string_view paragraph);

struct listed_file {
  code_digest digest{};
  std::uint64_t size = 0;
};
/// Returns the package's file in a paragraph of Packages, or nullopt if it has no SHA-256 or size.
std::optional<listed_file> file_in(std::string_view paragraph);
/// Returns the files of all packages in an index, sorted by their digests.
std::vector<listed_file> files_in_index(std::string_view packages);

struct release {
  std::string origin, codename; ///< The suite stands in for a missing codename.
  std::int64_t date = 0;
  std::optional<std::int64_t> valid_until;
  std::vector<listed_file> indexes; ///< The uncompressed files with the name Packages.
};
/// Reads the verified text of InRelease. Fails if it lacks a codename, or has a wrong date.
result<release> read_release(std::string_view text);

} // namespace custos::debian
