#pragma once
// Which packages and files a configuration trusts. Pure.

#include "messages/config.hpp"

#include <optional>
#include <string_view>

namespace custos::protocol {

inline constexpr std::size_t software_word_bytes_max = 128;
inline constexpr std::size_t source_signers_max = 64;
inline constexpr std::size_t keyring_bytes_max = 1U << 20U;

/// Returns whether the text can be a package's name, version or architecture, or a codename.
bool is_software_word(std::string_view text);
/// Returns the digest that this hex stands for, or nullopt if it is none.
std::optional<code_digest> read_file_digest(std::string_view hex);
digest_prefix digest_of_path(std::string_view path);

/// Returns whether the site has a catalogue. Until then, nodes judge no software.
bool uses_catalogue(const config_snapshot& config);

/// Returns whether the source trusts the index that has listed the package.
bool covers(const software_source& source, const software_package& package);
/// Returns whether an administrator has added the package, or one of the sources covers it.
bool has_trusted_origin(const software_package& package, const config_snapshot& config);
/// Returns whether the ban names the package, or what it was built from.
bool is_banned_by(const software_ban& ban, const software_package& package);
bool is_banned(const software_package& package, const config_snapshot& config);

struct allowance_scope {
  code_digest digest{};
  std::string group = {}; ///< If this is empty, the file is allowed on all hosts.
};
std::string allowance_name(const allowance_scope& scope);
/// Returns nullopt if the text is not such a name.
std::optional<allowance_scope> read_allowance_name(std::string_view name);
bool is_allowed(const code_digest& digest, const std::string& host, const config_snapshot& config);

} // namespace custos::protocol
