#include "actors/keyprovider/gate/boot_access.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/host_access.hpp"

#include <algorithm>

namespace custos::keyprovider {

namespace {

/// Returns the configuration with the verdict's image in it, so that rules can name an image that
/// was deleted or is about to be imported.
config_snapshot with_image_of(config_snapshot config, const host_verdict& accepted) {
  if (config.base_images.contains(accepted.image))
    return config;
  auto image = std::make_shared<base_image>();
  image->name = accepted.image;
  image->version = accepted.image_version;
  if (accepted.image_name != accepted.image)
    image->version_of = accepted.image_name;
  config.base_images.set(accepted.image, std::move(image));
  return config;
}

} // namespace

protocol::boot_access access_with(const config_snapshot& config, const std::string& host,
                                  const host_verdict& accepted,
                                  std::span<const attestation::tpm_basis> tpms) {
  const auto rules = with_image_of(config, accepted);
  host_record record;
  record.host = host;
  record.last = accepted;
  auto token = last_token(record, rules, nullptr);
  token.software = software_states::packaged; // The approval leaves that to the host.
  protocol::boot_access out{accepted.image, image_name(rules.base_images.at(accepted.image))};
  for (const auto& provider : rules.key_providers) {
    const auto passes = [&](const attestation::tpm_basis& tpm) {
      token.basis.emplace().tpm = tpm;
      return lets_pass(provider.second.access, rules, token);
    };
    if (std::ranges::any_of(tpms, passes))
      out.providers.push_back(provider.first);
  }
  std::ranges::sort(out.providers);
  return out;
}

host_verdict expected_verdict(const config_snapshot& config, const std::string& object,
                              const std::string& name, const std::string& version) {
  host_verdict out;
  out.image = object;
  out.image_name = name;
  out.image_version = version;
  const bool exists = config.base_images.contains(object);
  for (const auto& [stored, image] : config.base_images) {
    if (exists ? stored != object : image_name(image) != name)
      continue;
    if (image.secure_boot)
      out.secure_boot = image.secure_boot->enabled;
    if (image.ima)
      out.ima_entries = 0;
  }
  return out;
}

} // namespace custos::keyprovider
