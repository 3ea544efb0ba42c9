#include "messages/protocol/software/catalogue.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/text/strings.hpp"
#include "messages/protocol/group_members.hpp"

#include <algorithm>

namespace custos::protocol {

bool is_software_word(std::string_view text) {
  return !text.empty() && text.size() <= software_word_bytes_max &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

std::optional<code_digest> read_file_digest(std::string_view hex) {
  if (!text::is_lower_hex(hex, 2 * sizeof(code_digest)))
    return std::nullopt;
  code_digest out{};
  std::ranges::copy(crypto::from_hex(hex).value(), out.begin());
  return out;
}

digest_prefix digest_of_path(std::string_view path) {
  if (path.starts_with("/usr/")) // Packages may still name /bin and /lib, which are links.
    path.remove_prefix(std::string_view("/usr").size());
  return shortened_digest(crypto::sha256(as_bytes(path)));
}

bool uses_catalogue(const config_snapshot& config) {
  return !config.software_sources.empty() || !config.software_packages.empty();
}

bool covers(const software_source& source, const software_package& package) {
  return (source.origin.empty() || source.origin == package.origin) &&
         std::ranges::count(source.codenames, package.codename) != 0 &&
         std::ranges::find_first_of(package.signers, source.signers) != package.signers.end();
}

bool has_trusted_origin(const software_package& package, const config_snapshot& config) {
  return package.signers.empty() ||
         std::any_of(config.software_sources.begin(), config.software_sources.end(),
                     [&](const auto& named) { return covers(named.second, package); });
}

bool is_banned_by(const software_ban& ban, const software_package& package) {
  return (ban.package == package.package || ban.package == package.family) &&
         (ban.version.empty() || ban.version == package.version ||
          ban.version == package.family_version);
}

bool is_banned(const software_package& package, const config_snapshot& config) {
  return std::any_of(config.software_bans.begin(), config.software_bans.end(),
                     [&](const auto& named) { return is_banned_by(named.second, package); });
}

std::string allowance_name(const allowance_scope& scope) {
  return crypto::hex(scope.digest) + (scope.group.empty() ? "" : "." + scope.group);
}

std::optional<allowance_scope> read_allowance_name(std::string_view name) {
  const auto dot = name.find('.');
  const auto digest = read_file_digest(name.substr(0, dot));
  if (!digest || *digest == code_digest{} || dot + 1 == name.size())
    return std::nullopt;
  return allowance_scope{*digest, dot == name.npos ? "" : std::string(name.substr(dot + 1))};
}

bool is_allowed(const code_digest& digest, const std::string& host, const config_snapshot& config) {
  const auto& all = config.software_allowances;
  if (all.empty() || digest == code_digest{})
    return false;
  const auto name = crypto::hex(digest);
  return all.contains(name) ||
         std::any_of(config.host_groups.begin(), config.host_groups.end(), [&](const auto& group) {
           return all.contains(name + "." + group.first) && is_member(group.second, host);
         });
}

} // namespace custos::protocol
