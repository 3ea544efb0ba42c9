#include "actors/keyprovider/gate/impact.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/change_reach.hpp"
#include "actors/keyprovider/gate/host_access.hpp"
#include "actors/keyprovider/gate/ownership.hpp"
#include "actors/keyprovider/register/entry_access.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/proven_claims.hpp"

#include <set>

namespace custos::keyprovider {

namespace {

bool admits_token(const std::string& provider, const std::optional<token_facts>& token,
                  const config_snapshot& config) {
  const auto found = config.key_providers.find(provider);
  return token && found != config.key_providers.end() &&
         lets_pass(found->second.access, config, *token);
}

const denial* denial_of_token(const token_facts& token, const attestation::trust_index& trust) {
  const auto* const by_key =
      trust.denies({.ek_spki_sha256 = token.ek_spki_sha256, .ak_name = token.ak_name});
  return by_key != nullptr ? by_key : denial_by_certificate(token, trust);
}

/// Returns whether the host is refused whatever it boots.
bool is_barred(const token_facts& token, const indexed_config& in) {
  const auto& config = *in.config;
  return !config.settings.services_enabled ||
         exclusion_of(config, token.host) != host_exclusion::none ||
         (!config.settings.open_enrolment && !config.hosts.contains(token.host)) ||
         denial_of_token(token, *in.trust) != nullptr;
}

/// Gives a token the new name or the new TPM that its host has in `config`.
token_facts with_new_identity(token_facts token, const config_snapshot& config) {
  if (const auto* const owner = host_with_key(config, token.ek_spki_sha256))
    token.host = owner->host;
  else if (const auto bound = config.hosts.find(token.host); bound != config.hosts.end())
    std::ranges::copy(bound->second.ek_spki_sha256, token.ek_spki_sha256.begin());
  return token;
}

/// Returns the token that a simulated attestation would give.
std::optional<token_facts> simulated_token(token_facts token, const host_record& host,
                                           const std::optional<protocol::reappraisal>& verdict,
                                           const config_snapshot& config) {
  const auto found = config.base_images.find(verdict ? verdict->image.value_or("") : "");
  if (found == config.base_images.end())
    return std::nullopt;
  const auto& image = *found.shared();
  const bool measures_nothing = token.image == image.name && !token.ima_entries;
  token.image = image.name;
  token.image_version = image.version;
  if (image.secure_boot)
    token.secure_boot = image.secure_boot->enabled;
  else if (host.last.boot && !host.last.boot->facts.empty())
    token.secure_boot = attestation::proven_secure_boot(host.last.boot.get());
  token.ima_entries =
      image.ima && !measures_nothing ? std::optional<std::uint64_t>(0) : std::nullopt;
  return token;
}

/// Returns whether a host is outside the group that owns the provider's keys.
bool is_outside_owners(const std::string& provider, const std::string& host,
                       const config_snapshot& config) {
  const auto found = config.key_providers.find(provider);
  if (found == config.key_providers.end())
    return true;
  const auto choice = parse_owner_choice(found->second.owners.new_keys);
  if (!choice || choice->kind != owner_kind::group)
    return false;
  const auto group = config.host_groups.find(choice->group);
  return group == config.host_groups.end() || !protocol::is_member(group->second, host);
}

/// Returns whether a host that both providers admit opens the same keys with each.
bool treats_keys_alike(const key_provider& a, const key_provider& b) {
  return !a.access.claims.contains("tpm") && !b.access.claims.contains("tpm") && a.type == b.type &&
         a.mode == b.mode && a.access.machines == b.access.machines &&
         a.owners.machine_group == b.owners.machine_group &&
         a.owners.refuse_unowned == b.owners.refuse_unowned &&
         opens_in_phase(a.access, true) == opens_in_phase(b.access, true) &&
         opens_in_phase(a.access, false) == opens_in_phase(b.access, false) &&
         std::ranges::equal(a.primary_keys, b.primary_keys, {}, &native_key::id, &native_key::id);
}

void add_provider_once(std::vector<std::string>& to, const std::string& provider) {
  if (std::ranges::find(to, provider) == to.end())
    to.push_back(provider);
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
  switches_images_ = may_switch_images(changes, *after);
  for (const auto& change : changes) {
    classify(change);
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

void change_judge::classify(const config_command& change) {
  using enum object_kind;
  const auto kind = change.kind;
  const auto& before = *before_.config;
  const auto& after = *after_.config;
  changes_appraisal_ |=
      kind == tpm_ca || kind == endorsement_key || kind == base_image || kind == settings;
  changes_standing_ |= kind != key_provider && kind != host_group;
  if (kind == denial && before.denials.contains(change.name) != after.denials.contains(change.name))
    return;
  const auto a = before.key_providers.find(change.name);
  const auto b = after.key_providers.find(change.name);
  if (kind == key_provider && a != before.key_providers.end() && b != after.key_providers.end() &&
      treats_keys_alike(a->second, b->second))
    rules_.emplace_back(&a.shared()->access, &b.shared()->access);
  else
    has_quick_check_ = false;
}

bool change_judge::is_surely_unaffected(const host_record& host) const {
  if (!has_quick_check_ || !host.last.accepted)
    return false;
  const auto token =
      denials_.empty() ? verdict_claims(host) : last_token(host, *before_.config, nullptr);
  protocol::host_effect effect;
  add_denials(token, true, effect);
  // A host whose image is gone may come back with another one.
  return effect.is_none() && before_.config->base_images.contains(token.image) &&
         std::ranges::all_of(rules_, [&](const auto& rule) {
           return lets_pass(*rule.first, *before_.config, token) ==
                  lets_pass(*rule.second, *after_.config, token);
         });
}

void change_judge::add_denials(const token_facts& token, bool is_accepted,
                               protocol::host_effect& to) const {
  for (const auto& one : denials_) {
    if (denial_of_token(token, *one.alone) != nullptr)
      to.denials.push_back(one.name);
    else if (!token.basis && is_accepted && one.alone->denies_by_certificate())
      to.is_tpm_unknown = true;
  }
}

std::pair<change_judge::maybe_token, change_judge::maybe_token>
change_judge::tokens_of(const host_record& host, const token_facts& last,
                        const protocol::simulated_host* simulated, outcome& out) {
  const bool has_token = host.last.accepted && host.failed_since == 0;
  const auto stands = [has_token](const token_facts& token, const indexed_config& in) {
    return has_token && check_standing(token, *in.config, *in.trust, std::nullopt).ok();
  };
  const auto is_current = [](revocation_check& by, const token_facts& token,
                             const indexed_config& in) {
    std::uint64_t never_passed = 0;
    return by.check(token, in.config, in.trust, token.issued, never_passed).ok();
  };
  if (!changes_standing_ && before_.config->settings.services_enabled && stands(last, before_) &&
      is_current(checked_before_, last, before_))
    return {last, last};
  auto next = with_new_identity(last, *after_.config);
  const bool was_barred = is_barred(last, before_);
  const bool will_be_barred = is_barred(next, after_);
  if (simulated != nullptr) {
    out.effect.is_tpm_unknown &= !changes_appraisal_;
    const bool is_same = next.host == last.host && next.ek_spki_sha256 == last.ek_spki_sha256;
    const bool is_new_appraisal =
        changes_appraisal_ && !will_be_barred && !is_current(checked_after_, next, after_);
    auto after = simulated_token(std::move(next), host,
                                 is_same ? simulated->after : simulated->before, *after_.config);
    // Only a listed key passes without the path that its token has.
    if (is_new_appraisal && after && after->basis && has_rule_about_tpms(*after_.config) &&
        attestation::path_recheck(*after_.trust)
            .doubt(after->basis->tpm, after_.config->settings, last.issued, last.issued))
      after->basis->tpm.anchor.clear();
    out.effect.is_estimate = is_new_appraisal && after && after->ima_entries;
    return {was_barred ? std::nullopt
                       : simulated_token(last, host, simulated->before, *before_.config),
            will_be_barred ? std::nullopt : std::move(after)};
  }
  const bool had = !was_barred && stands(last, before_);
  const bool has = !will_be_barred && stands(next, after_) &&
                   (!changes_appraisal_ || is_current(checked_after_, next, after_));
  out.wants_evidence = (!was_barred && !(had && is_current(checked_before_, last, before_))) ||
                       (!will_be_barred && (!has || switches_images_));
  out.effect.is_assumed = had && !has && !will_be_barred && !after_.config->base_images.empty();
  // An earlier release has not recorded what the verdict rests on.
  out.effect.is_tpm_unknown |= has && changes_appraisal_ && !last.basis;
  out.wants_evidence |= out.effect.is_tpm_unknown;
  return {had ? maybe_token(last) : std::nullopt,
          has ? maybe_token(std::move(next)) : std::nullopt};
}

change_judge::outcome change_judge::effect_on(const host_record& host,
                                              std::span<const register_entry* const> entries,
                                              const protocol::simulated_host* simulated) {
  std::optional<host_record> earlier;
  if (host.earlier_acceptance)
    earlier.emplace(host).last = *host.earlier_acceptance;
  const auto& accepted = earlier ? *earlier : host;
  const auto last = last_token(accepted, *before_.config, nullptr);
  outcome out;
  auto& effect = out.effect;
  add_denials(last, host.last.accepted, effect);
  effect.ran_image = before_.config->base_images.contains(last.image) &&
                     !after_.config->base_images.contains(last.image) &&
                     exclusion_of(*before_.config, host.host) != host_exclusion::removed;
  auto [before, after] = tokens_of(accepted, last, simulated, out);
  effect.loses_token = before && !after;
  effect.gains_token = after && !before;
  // A provider that is deleted costs a host only the keys that it has.
  for (const auto& provider : providers_)
    if (const bool had = admits_token(provider, before, *before_.config);
        after_.config->key_providers.contains(provider) &&
        had != admits_token(provider, after, *after_.config) &&
        !is_outside_owners(provider, had ? before->host : after->host,
                           *(had ? before_ : after_).config))
      (had ? effect.loses : effect.gains).push_back(provider);
  // A host that is refused for now needs its keys when it comes back.
  const bool is_away = !before && !after && accepted.last.accepted &&
                       exclusion_of(*after_.config, host.host) != host_exclusion::removed;
  if (is_away) {
    before = last;
    after = with_new_identity(last, *after_.config);
  }
  for (const auto* const entry : entries) {
    if (!lists_keys_ && has_quick_check_ && std::ranges::count(effect.loses, entry->provider) != 0)
      continue; // Such a change cannot also give the host a key of this provider.
    const bool had = before && may_open_entry(*entry, *before, *before_.config);
    if (had == (after && may_open_entry(*entry, *after, *after_.config)) || (is_away && !had))
      continue;
    add_provider_once(had ? effect.loses : effect.gains, entry->provider);
    if (lists_keys_ && !is_away && entry->host == host.host &&
        out.keys.size() < protocol::listed_keys_max)
      out.keys.push_back({host.host, entry->id, entry->provider,
                          entry->name.empty() ? entry->file : entry->name, had});
  }
  return out;
}

} // namespace custos::keyprovider
