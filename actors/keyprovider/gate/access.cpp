#include "actors/keyprovider/gate/access.hpp"

#include "actors/attestation/software/standing.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/text.hpp"
#include "messages/host_identity.hpp"

#include <algorithm>

namespace custos::keyprovider {

namespace {

bool has(const std::vector<std::string>& list, std::string_view name) {
  return std::ranges::find(list, name) != list.end();
}

bool fits_one(const std::vector<std::string>& patterns, std::string_view host) {
  return std::ranges::any_of(
      patterns, [host](const auto& pattern) { return text::matches_pattern(host, pattern); });
}

bool is_among(const access_rule& rule, const object_index<host_group>& groups,
              const std::string& host) {
  if (rule.hosts.empty() && rule.host_patterns.empty() && rule.host_groups.empty())
    return true;
  return has(rule.hosts, host) || fits_one(rule.host_patterns, host) ||
         std::ranges::any_of(rule.host_groups, [&](const auto& name) {
           const auto found = groups.find(name);
           return found != groups.end() && protocol::is_member(found->second, host);
         });
}

/// A token names the object of its image; only the configuration knows what that is a version of.
bool names_image(const access_rule& rule, const object_index<base_image>& images,
                 const std::string& image) {
  if (rule.images.empty() || has(rule.images, image))
    return true;
  const auto found = images.find(image);
  if (found == images.end())
    return false;
  if (has(rule.images, image_name(found->second)))
    return true;
  // The first version is stored without its number. Another image may have taken that name.
  const auto numbered = numbered_name(found->second);
  return has(rule.images, numbered) &&
         std::none_of(images.begin(), images.end(), [&](const auto& other) {
           return other.first == numbered || other.second.version_of == numbered;
         });
}

/// Returns why the host's TPM is trusted, or nothing for a token of an early release.
std::string_view trust_in_tpm(const token_facts& facts, const config_snapshot& config) {
  if (!facts.basis)
    return {};
  if (!facts.basis->tpm.anchor.empty())
    return "maker";
  return config.endorsement_keys.contains(vouched_key_name(crypto::hex(facts.ek_spki_sha256)))
             ? "token"
             : "listed";
}

/// Returns the token's verdict on the host's software, or the one that a prediction expects.
std::string_view software_of(const token_facts& facts, const config_snapshot& config) {
  if (!facts.loaded_software)
    return facts.software;
  const auto state = attestation::software_judge(config, attestation::config_origin::maybe_preview)
                         .standing_of(*facts.loaded_software, facts.host)
                         .state;
  for (const auto known :
       {software_states::packaged, software_states::foreign, software_states::unproven})
    if (state == known)
      return known;
  return software_states::unknown;
}

/// The value of a claim that rules may name; empty: the token does not have it.
std::string_view value_of(std::string_view claim, const token_facts& facts) {
  const auto text = [](bool value) { return value ? "true" : "false"; };
  if (claim == "image_version")
    return facts.image_version;
  if (claim == "secure_boot")
    return facts.secure_boot ? text(*facts.secure_boot) : std::string_view();
  if (claim == "ima")
    return text(facts.ima_entries.has_value());
  if (claim == "status")
    return facts.findings.empty() ? "affirming" : "warning";
  return {};
}

} // namespace

std::string numbered_name(const base_image& image) {
  auto out = image_name(image) + "-" + image.version;
  std::ranges::replace_if(
      out, [](char c) { return !text::is_name_character(c); }, '_');
  return out;
}

std::optional<unmet_part> unmet_by(const access_rule& rule, const config_snapshot& config,
                                   const token_facts& facts, claims_checked which) {
  if (!names_image(rule, config.base_images, facts.image))
    return unmet_part{"images", {}, facts.image};
  if (!is_among(rule, config.host_groups, facts.host))
    return unmet_part{"hosts", {}, facts.host};
  for (const auto& [claim, accepted] : rule.claims) {
    if (which == claims_checked::of_boot && (claim == "ima" || claim == "software"))
      continue;
    const auto value = claim == "tpm"        ? trust_in_tpm(facts, config)
                       : claim == "software" ? software_of(facts, config)
                                             : value_of(claim, facts);
    if (claim != "phase" && (value.empty() || !has(accepted, value)))
      return unmet_part{"claims", claim, value};
  }
  return std::nullopt;
}

bool lets_pass(const access_rule& rule, const config_snapshot& config, const token_facts& facts) {
  return !unmet_by(rule, config, facts);
}

bool opens_in_phase(const access_rule& rule, bool in_initramfs) {
  const auto phases = rule.claims.find("phase");
  return phases == rule.claims.end() || has(phases->second, in_initramfs ? "initramfs" : "system");
}

bool is_for_context(const access_rule& rule, byte_view context) {
  const auto text = as_text(context);
  return rule.machines.empty() ||
         (text.starts_with(machine_context_prefix) &&
          fits_one(rule.machines, text.substr(machine_context_prefix.size())));
}

bool has_rule_about_tpms(const config_snapshot& config) {
  return std::any_of(config.key_providers.begin(), config.key_providers.end(),
                     [](const auto& one) { return one.second.access.claims.contains("tpm"); });
}

} // namespace custos::keyprovider
