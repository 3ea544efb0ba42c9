#include "actors/keyprovider/gate/impact.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/host_access.hpp"
#include "actors/keyprovider/gate/ownership.hpp"

#include <set>

namespace custos::keyprovider {

namespace {

/// Returns whether the provider exists and would create a key for a host in good standing.
bool would_create_key(const std::string& provider, const token_facts& token,
                      const config_snapshot& config) {
  const auto found = config.key_providers.find(provider);
  if (found == config.key_providers.end() || !lets_pass(found->second.access, config, token))
    return false;
  const auto owner =
      owner_for_new_key({config, found->second, token.host, tpm_id(token.ek_spki_sha256)}, {});
  return owner || owner.failure().code != errc::forbidden;
}

} // namespace

bool is_in_good_standing(const host_record& host, const token_facts& token,
                         const indexed_config& in) {
  return check_token_of(host, token, *in.config, *in.trust, host.last.at).ok();
}

change_judge::change_judge(indexed_config before, const config_ptr& after,
                           const std::vector<config_command>& changes)
    : before_(std::move(before)), after_{after, std::make_shared<const attestation::trust_index>(
                                                    *after, before_.trust.get())} {
  std::set<std::string> names;
  for (const auto& config : {before_.config, after})
    for (const auto& [name, provider] : config->key_providers)
      names.insert(name);
  providers_.assign(names.begin(), names.end());
  for (const auto& change : changes) {
    if (change.kind != object_kind::denial)
      continue;
    const auto& source = after->denials.contains(change.name) ? *after : *before_.config;
    const auto found = source.denials.find(change.name);
    if (found == source.denials.end()) // The same request has created and erased it.
      continue;
    auto alone = source;
    alone.denials = {};
    alone.denials.set(change.name, found.shared());
    denials_.push_back(
        {change.name, std::make_shared<const attestation::trust_index>(alone, after_.trust.get())});
  }
}

protocol::host_effect change_judge::effect_on(const host_record& host,
                                              const attestation::tpm_finding* tpm) const {
  protocol::host_effect out;
  const auto token = last_token(host, *before_.config, tpm);
  for (const auto& one : denials_) {
    const attestation::tpm_description keys{.ek_spki_sha256 = token.ek_spki_sha256,
                                            .ak_name = token.ak_name};
    if (one.alone->denies(keys) != nullptr || denial_by_certificate(token, *one.alone) != nullptr)
      out.denials.push_back(one.name);
    else if (tpm == nullptr && host.last.accepted && one.alone->denies_by_certificate())
      out.is_tpm_unknown = true;
  }
  const bool was_good = is_in_good_standing(host, token, before_);
  const bool is_good = is_in_good_standing(host, token, after_);
  for (const auto& provider : providers_) {
    const bool had = was_good && would_create_key(provider, token, *before_.config);
    const bool has = is_good && would_create_key(provider, token, *after_.config);
    if (had != has)
      (had ? out.loses : out.gains).push_back(provider);
  }
  return out;
}

} // namespace custos::keyprovider
