#include "messages/host_identity.hpp"

#include <algorithm>

namespace custos {

result<void> check_new_host_name(std::string_view name, const std::string& field) {
  constexpr std::array reserved{"admin",   "administrator", "anonymous",
                                "cluster", "coordinator",   "new-server",
                                "restore", "root",          removed_host_name};
  const bool is_option = name.starts_with('-');
  if (!is_option && !name.ends_with(".former") &&
      std::ranges::find(reserved, name) == reserved.end())
    return {};
  return field_error(
      errc::invalid_argument, field,
      "the name " + std::string(name) +
          (is_option ? " would read as an option" : " is reserved for Custos itself") +
          ". Choose another one, for example with `name` in host.toml");
}

std::vector<bytes> keys_of(const host_binding& binding) {
  auto out = binding.other_keys;
  out.insert(out.begin(), binding.ek_spki_sha256);
  return out;
}

bool has_tpm(const config_snapshot& config, std::string_view host, byte_view ek_spki_sha256) {
  if (ek_spki_sha256.empty())
    return true;
  const auto bound = config.hosts.find(host);
  const auto is_that = [ek_spki_sha256](const bytes& key) {
    return std::ranges::equal(key, ek_spki_sha256);
  };
  return bound != config.hosts.end() && (is_that(bound->second.ek_spki_sha256) ||
                                         std::ranges::any_of(bound->second.other_keys, is_that));
}

const host_binding* host_with_key(const config_snapshot& config, byte_view ek_spki_sha256) {
  const auto found = config.hosts_by_key.find(as_text(ek_spki_sha256));
  return found == config.hosts_by_key.end() ? nullptr : found.shared().get();
}

const host_quarantine* quarantine_of(const config_snapshot& config, std::string_view host,
                                     byte_view ek_spki_sha256) {
  if (const auto found = config.quarantines_by_key.find(as_text(ek_spki_sha256));
      found != config.quarantines_by_key.end())
    return found.shared().get();
  const auto found = config.quarantines.find(host);
  return found == config.quarantines.end() ? nullptr : found.shared().get();
}

std::string_view current_name(const config_snapshot& config, std::string_view claimed,
                              byte_view ek_spki_sha256) {
  const auto* const owner = host_with_key(config, ek_spki_sha256);
  if (owner != nullptr &&
      std::ranges::find(owner->former_names, claimed) != owner->former_names.end())
    return owner->host;
  return claimed;
}

host_exclusion exclusion_of(const config_snapshot& config, std::string_view host) {
  using enum host_exclusion;
  if (const auto bound = config.hosts.find(host); bound != config.hosts.end()) {
    if (!bound->second.quarantined)
      return none;
    return bound->second.removed ? removed : quarantined;
  }
  const auto found = config.quarantines.find(host);
  if (found == config.quarantines.end())
    return none;
  return found->second.removed ? removed : quarantined;
}

} // namespace custos
