#include "actors/coordinator/changes/consent_rule.hpp"

#include "adapters/crypto/x509.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/configuration/member_name.hpp"
#include "messages/secure_boot_updates.hpp"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

namespace custos::coordinator {

namespace {

/// Collects sentences, each once.
class effect_list {
public:
  void add_if(bool applies, const std::string& effect) {
    if (auto sentence = "This " + text::printable(effect) + ".";
        applies && known_.insert(sentence).second)
      all_.push_back(std::move(sentence));
  }
  void add(const std::string& effect) { add_if(true, effect); }

  /// Returns the first few, because a person must be able to read them all.
  std::vector<std::string> sentences() && {
    constexpr std::size_t listed_effects_max = 30;
    if (const auto count = all_.size(); count > listed_effects_max) {
      all_.resize(listed_effects_max);
      all_.push_back("It has " + std::to_string(count - listed_effects_max) +
                     " more such effects.");
    }
    return std::move(all_);
  }

private:
  std::vector<std::string> all_;
  std::set<std::string> known_;
};

/// Returns the struct of a document, or one with the defaults if there is none.
template <class T>
T struct_or_defaults(const maybe_document& document) {
  return document ? cluster::decode_object<T>(*document) : T();
}

/// Returns whether `all` has every element of `some`.
template <class List, class Key = std::identity>
bool has_all_of(const List& all, const List& some, Key key = {}) {
  return std::ranges::all_of(some, [&](const auto& one) {
    return std::ranges::contains(all, std::invoke(key, one), key);
  });
}

bool matches_every_name(const std::vector<std::string>& patterns) {
  return std::ranges::any_of(patterns, [](const std::string& one) {
    return !one.empty() && one.find_first_not_of('*') == std::string::npos;
  });
}

// ---- hosts

/// Returns whether a quarantine that no admission ends has this key after the changes.
bool is_key_in_quarantine(const object_changes& all, const bytes& key) {
  return std::ranges::any_of(all, [&key](const object_change& one) {
    if (one.kind != object_kind::quarantine || !one.after)
      return false;
    const auto quarantine = cluster::decode_object<host_quarantine>(*one.after);
    return !quarantine.until_admission && std::ranges::contains(quarantine.keys, key);
  });
}

/// Returns whether another name takes over the binding, as in a rename.
bool is_binding_moved(const object_changes& all, const host_binding& binding) {
  return std::ranges::any_of(all, [&binding](const object_change& one) {
    if (one.kind != object_kind::host || one.before || !one.after)
      return false;
    const auto other = cluster::decode_object<host_binding>(*one.after);
    return other.ek_spki_sha256 == binding.ek_spki_sha256 &&
           other.quarantined == binding.quarantined;
  });
}

std::string end_of_quarantine(const std::string& host) {
  return "ends the quarantine of " + host + ", which can then get its keys again";
}

void judge_binding(effect_list& out, const object_change& change, const object_changes& all) {
  const auto before = struct_or_defaults<host_binding>(change.before);
  const auto after = struct_or_defaults<host_binding>(change.after);
  if (change.after) {
    out.add_if(before.quarantined && !after.quarantined, end_of_quarantine(change.name));
    out.add_if(before.ek_spki_sha256 != after.ek_spki_sha256 ||
                   (!before.ak_name.empty() && before.ak_name != after.ak_name),
               "binds " + change.name + " to another TPM, or to one that was cleared");
  } else if (!is_binding_moved(all, before) && !is_key_in_quarantine(all, before.ek_spki_sha256)) {
    out.add("forgets the TPM of " + change.name +
            (before.quarantined ? ", so that it is not shut out any more"
                                : ", so that another one can take its name"));
  }
}

void judge_quarantine(effect_list& out, const object_change& change, const object_changes& all) {
  const auto before = struct_or_defaults<host_quarantine>(change.before);
  const auto after = struct_or_defaults<host_quarantine>(change.after);
  const bool stays = change.after && (before.until_admission || !after.until_admission);
  // The quarantine of a TPM may move to another name.
  const bool keeps_keys = std::ranges::all_of(before.keys, [&](const bytes& key) {
    return (stays && std::ranges::contains(after.keys, key)) || is_key_in_quarantine(all, key);
  });
  out.add_if(before.keys.empty() ? !stays : !keeps_keys, end_of_quarantine(change.name));
}

/// An approval has an operation of its own, so only a withdrawn boot can appear in this way.
void judge_boots(effect_list& out, const object_change& change, const object_changes& all) {
  const auto was_accepted = [&all](const accepted_boot& boot) {
    return std::ranges::any_of(all, [&boot](const object_change& one) {
      return one.kind == object_kind::host_boots &&
             std::ranges::contains(struct_or_defaults<host_boots>(one.before).boots, boot.id,
                                   &accepted_boot::id);
    });
  };
  const auto own = struct_or_defaults<host_boots>(change.before).boots;
  for (const auto& boot : struct_or_defaults<host_boots>(change.after).boots)
    out.add_if(!std::ranges::contains(own, boot.id, &accepted_boot::id) && !was_accepted(boot),
               "accepts the boot " + boot.id + " of " + change.name + " again");
}

// ---- TPMs and settings

void judge_denial(effect_list& out, const object_change& change) {
  const auto before = struct_or_defaults<denial>(change.before);
  const auto after = struct_or_defaults<denial>(change.after);
  // A denial applies where all of its members fit, so each new value lets some TPM pass.
  const auto is_new = [&](auto member) {
    return !(after.*member).empty() && after.*member != before.*member;
  };
  const bool is_narrower =
      is_new(&denial::manufacturer) || is_new(&denial::model) || is_new(&denial::firmware) ||
      is_new(&denial::serial) || is_new(&denial::ek_spki_sha256) || is_new(&denial::ak_name) ||
      (!after.ek_spki_sha256.empty() && !has_all_of(after.other_keys, before.other_keys));
  out.add_if(!change.after || is_narrower, (change.after ? "changes" : "removes") +
                                               (" the denial " + change.name) +
                                               ", so the TPMs that it refuses may get keys again");
}

void judge_authority(effect_list& out, const object_change& change) {
  const auto before = struct_or_defaults<tpm_ca>(change.before);
  const auto after = struct_or_defaults<tpm_ca>(change.after);
  out.add_if(before.profile == ek_profile::tcg && after.profile != ek_profile::tcg,
             "relaxes the profile of the CA " + change.name);
  for (const auto& der : before.crls) {
    if (std::ranges::contains(after.crls, der))
      continue;
    const auto former = crypto::crl_from_der(der);
    const auto replaces_it = [&former](const bytes& other) {
      const auto list = crypto::crl_from_der(other);
      return list && crypto::have_same_scope(*list, *former) &&
             list->last_update() >= former->last_update();
    };
    out.add_if(!former || std::ranges::none_of(after.crls, replaces_it),
               "removes a CRL from the CA " + change.name +
                   ", so the TPMs that it revokes may get keys again");
  }
}

void judge_settings(effect_list& out, const object_change& change) {
  using settings = attestation_settings;
  const auto before = struct_or_defaults<settings>(change.before);
  const auto after = struct_or_defaults<settings>(change.after);
  const auto relaxes = [](auto member) {
    return "relaxes the setting " + std::string(cluster::member_name(member));
  };
  for (const auto demand :
       {&settings::require_endorsement_keys, &settings::require_certificate_validation,
        &settings::require_crls, &settings::require_safe_clock})
    out.add_if(before.*demand && !(after.*demand), relaxes(demand));
  for (const auto leave : {&settings::allow_sha1, &settings::allow_sha1_certificates,
                           &settings::allow_unextended_banks})
    out.add_if(!(before.*leave) && after.*leave, relaxes(leave));
  out.add_if(after.ek_certificate_dates > before.ek_certificate_dates,
             relaxes(&settings::ek_certificate_dates));
  for (const auto& check : after.audit_only)
    out.add_if(!std::ranges::contains(before.audit_only, check),
               "stops enforcing the check " + check);
  out.add_if(!before.open_enrolment && after.open_enrolment,
             "opens enrolment, so any machine with a trusted TPM can become a host");
  out.add_if(!before.services_enabled && after.services_enabled,
             "enables the cluster, so hosts get their keys again");
}

// ---- images

void judge_pcrs(effect_list& out, const std::string& image, const base_image& before,
                const base_image& after) {
  std::vector<std::string> dropped;
  for (const auto& rule : before.pcrs) {
    const auto now = std::ranges::find(after.pcrs, rule.pcr, &pcr_policy::pcr);
    const auto form = now == after.pcrs.end() ? pcr_form::ignored : now->form;
    if (form == pcr_form::ignored && rule.form != form)
      dropped.push_back(std::to_string(rule.pcr));
    out.add_if(form == pcr_form::set && rule.form < form,
               "lets " + image + " accept the events of PCR " + std::to_string(rule.pcr) +
                   " in any order");
  }
  out.add_if(!dropped.empty(), "stops " + image + " from checking PCR " + text::joined(dropped));
}

bool is_relaxed(const secure_boot_demand& before, const secure_boot_demand& after) {
  const bool has_more_authorities =
      !before.authorities.empty() &&
      (after.authorities.empty() || !has_all_of(before.authorities, after.authorities));
  return (before.enabled && !after.enabled) || (before.strict && !after.strict) ||
         has_more_authorities || !has_all_of(after.revoked, before.revoked);
}

bool is_relaxed(const ima_policy& before, const ima_policy& after) {
  return (!before.note_violations && after.note_violations) ||
         !has_all_of(before.ignored, after.ignored);
}

template <class Demand>
void judge_demand(effect_list& out, const std::string& what, const std::optional<Demand>& before,
                  const std::optional<Demand>& after) {
  if (before && (!after || is_relaxed(*before, *after)))
    out.add((after ? "relaxes " : "drops ") + what);
}

void judge_image(effect_list& out, const object_change& change) {
  const auto before = struct_or_defaults<base_image>(change.before);
  const auto after = struct_or_defaults<base_image>(change.after);
  const auto image = "the image " + change.name;
  const auto judge_withdrawals = [&](const auto& former, const auto& current) {
    for (const auto& one : former)
      out.add_if(
          std::ranges::none_of(current, [&one](const auto& other) { return other.id == one.id; }),
          "ends the withdrawal of " + one.id + " from " + image);
  };
  judge_withdrawals(before.withdrawn_firmware, after.withdrawn_firmware);
  judge_withdrawals(before.withdrawn_parts, after.withdrawn_parts);
  if (before.audit_only)
    return; // It has demanded nothing.
  out.add_if(after.audit_only, "makes " + image + " audit-only, so it is not enforced");
  judge_pcrs(out, image, before, after);
  judge_demand(out, "the Secure Boot demand of " + image, before.secure_boot, after.secure_boot);
  judge_demand(out, "the IMA policy of " + image, before.ima, after.ima);
  out.add_if(!has_all_of(after.unmarked_initrds, before.unmarked_initrds),
             "lets " + image + " believe an initrd that does not mark its end");
  const auto former_rule = before.updates.value_or(update_rule());
  out.add_if(after.updates &&
                 (!before.updates || !has_all_of(former_rule.signers, after.updates->signers) ||
                  !has_all_of(former_rule.command_lines, after.updates->command_lines)),
             "lets the hosts of " + image + " boot more updates without an approval");
  // The withdrawal of firmware lists its settings as parts, which were accepted before.
  const bool keeps_settings = after.withdrawn_firmware.size() > before.withdrawn_firmware.size();
  out.add_if(!has_all_of(before.firmware, after.firmware, &firmware_entry::id) ||
                 (!keeps_settings && !has_all_of(before.parts, after.parts, &image_part::id)),
             "lets every host of " + image + " boot with more firmware, settings or signers");
  const auto former = before.allowed_updates ? *before.allowed_updates : secure_boot_updates();
  out.add_if(after.allowed_updates &&
                 (!has_all_of(former.certificates, after.allowed_updates->certificates) ||
                  (after.allowed_updates->revocations && !former.revocations)),
             "lets the hosts of " + image + " change Secure Boot's databases without an approval");
}

// ---- key providers

bool limits_hosts(const access_rule& rule) {
  return !(rule.hosts.empty() && rule.host_patterns.empty() && rule.host_groups.empty()) &&
         !matches_every_name(rule.host_patterns);
}

void judge_access_rule(effect_list& out, const std::string& provider, const access_rule& before,
                       const access_rule& after) {
  const auto limit = [&provider](const char* subject) {
    return "lets " + provider + " admit any " + subject + " that its other rules allow";
  };
  out.add_if(limits_hosts(before) && !limits_hosts(after), limit("host"));
  out.add_if(!before.images.empty() && after.images.empty(), limit("image"));
  out.add_if(!before.machines.empty() &&
                 (after.machines.empty() ||
                  (matches_every_name(after.machines) && !matches_every_name(before.machines))),
             limit("virtual machine"));
  for (const auto& [name, values] : before.claims) {
    const auto now = after.claims.find(name);
    auto claim = "the claim " + name;
    claim.append("=").append(text::joined(values, ",")).append(" of ").append(provider);
    if (now == after.claims.end() || now->second.empty())
      out.add("drops " + claim);
    else
      out.add_if(!has_all_of(values, now->second),
                 "changes " + claim + " to " + text::joined(now->second, ","));
  }
}

void judge_owner_rule(effect_list& out, const std::string& provider, const owner_rule& before,
                      const owner_rule& after) {
  const auto is_shared = [](const owner_rule& rule) {
    return rule.new_keys.empty() || rule.new_keys == "shared";
  };
  out.add_if(!is_shared(before) && after.new_keys != before.new_keys && after.new_keys != "host",
             "shares the new keys of " + provider + " among " +
                 (is_shared(after) ? "all hosts that may use it" : after.new_keys));
  out.add_if(!before.machine_group.empty() && after.machine_group.empty(),
             "stops " + provider + " from keeping the keys of virtual machines to the group " +
                 before.machine_group);
  // The hosts of that group also open the keys of machines that belong to another host.
  out.add_if(!after.machine_group.empty() && after.machine_group != before.machine_group &&
                 !(is_shared(before) && before.machine_group.empty()),
             "lets every host of the group " + after.machine_group +
                 " open the keys of the virtual machines of " + provider);
  out.add_if(before.refuse_unowned && !after.refuse_unowned,
             "lets " + provider + " open keys that have no owner");
}

void judge_provider_change(effect_list& out, const object_change& change) {
  const auto before = struct_or_defaults<key_provider>(change.before);
  const auto after = struct_or_defaults<key_provider>(change.after);
  const auto provider = "the provider " + change.name;
  if (!change.after)
    return out.add_if(before.type == provider_type::native,
                      "deletes " + provider + " with its primary keys");
  judge_access_rule(out, provider, before.access, after.access);
  judge_owner_rule(out, provider, before.owners, after.owners);
  out.add_if(after.limits.days_without_node > before.limits.days_without_node,
             "lets hosts open the keys of " + provider + " without a server for " +
                 std::to_string(after.limits.days_without_node) +
                 (after.limits.days_without_node == 1 ? " day" : " days"));
  out.add_if(!before.legacy_ciphers && after.legacy_ciphers,
             "lets " + provider + " use legacy ciphers");
  for (const auto& key : before.primary_keys)
    out.add_if(!std::ranges::contains(after.primary_keys, key.id, &native_key::id),
               "deletes the primary key " + key.id + " of " + provider);
}

void judge_ban(effect_list& out, const object_change& change) {
  const auto before = struct_or_defaults<software_ban>(change.before);
  const auto after = struct_or_defaults<software_ban>(change.after);
  out.add_if(after.package != before.package ||
                 (!after.version.empty() && after.version != before.version),
             "ends the ban of " + before.package + ", so hosts that run it may get keys again");
}

/// Judges those kinds of objects whose deletion only takes something away.
void judge_edited_object(effect_list& out, const object_change& change) {
  const auto patterns_in = [](const maybe_document& group) {
    return struct_or_defaults<host_group>(group).host_patterns;
  };
  const auto origin_in = [](const maybe_document& source) {
    return struct_or_defaults<software_source>(source).origin;
  };
  if (change.kind == object_kind::tpm_ca)
    judge_authority(out, change);
  else if (change.kind == object_kind::base_image)
    judge_image(out, change);
  else if (change.kind == object_kind::host_group)
    out.add_if(matches_every_name(patterns_in(change.after)) &&
                   !matches_every_name(patterns_in(change.before)),
               "puts every host into the group " + change.name);
  else if (change.kind == object_kind::software_source)
    out.add_if(!origin_in(change.before).empty() && origin_in(change.after).empty(),
               "lets the source " + change.name + " trust packages of any origin");
}

/// Judges an object that exists before the change.
void judge_stored_object(effect_list& out, const object_change& change, const object_changes& all) {
  switch (change.kind) {
  case object_kind::host:
    return judge_binding(out, change, all);
  case object_kind::quarantine:
    return judge_quarantine(out, change, all);
  case object_kind::denial:
    return judge_denial(out, change);
  case object_kind::software_ban:
    return judge_ban(out, change);
  case object_kind::key_provider:
    return judge_provider_change(out, change);
  case object_kind::key_revocation:
    return out.add_if(!change.after, "ends the revocation of the key " + change.name +
                                         ", which hosts can then open again");
  case object_kind::token_key:
    return out.add_if(!change.after,
                      "deletes the signing key " + change.name + ", so its tokens become invalid");
  case object_kind::key_holder:
    return out.add_if(struct_or_defaults<key_holder>(change.after).first_generation <
                          struct_or_defaults<key_holder>(change.before).first_generation,
                      "gives a host back the keys that were moved away from it");
  default:
    if (change.after)
      judge_edited_object(out, change);
  }
}

// ---- the loss of keys

bool starts_quarantine(const object_change& change) {
  if (change.kind == object_kind::quarantine)
    return change.after.has_value();
  return change.kind == object_kind::host && change.before &&
         struct_or_defaults<host_binding>(change.after).quarantined;
}

bool only_starts_quarantines(const object_changes& changes) {
  return std::ranges::all_of(changes, [](const object_change& one) {
    return one.before == one.after || starts_quarantine(one);
  });
}

} // namespace

std::vector<std::string> effects_needing_consent(const object_changes& changes) {
  effect_list out;
  for (const auto& change : changes) {
    if (change.before == change.after)
      continue;
    if (change.kind == object_kind::settings) // The defaults hold while none are stored.
      judge_settings(out, change);
    else if (change.kind == object_kind::host_boots)
      judge_boots(out, change, changes);
    else if (change.before)
      judge_stored_object(out, change, changes);
  }
  return std::move(out).sentences();
}

bool may_cost_keys(const object_changes& changes) {
  return !only_starts_quarantines(changes) &&
         std::ranges::any_of(changes, [](const object_change& one) {
           return may_take_keys(one.kind, one.before, one.after);
         });
}

bool costs_keys(const object_changes& changes, const protocol::change_impact& impact) {
  return impact.harms_hosts() ? !only_starts_quarantines(changes)
                              : !impact.unknown.empty() && may_cost_keys(changes);
}

} // namespace custos::coordinator
