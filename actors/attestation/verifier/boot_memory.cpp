#include "actors/attestation/verifier/boot_memory.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "adapters/octets/octets.hpp"

#include <algorithm>
#include <boost/pfr/ops_fields.hpp>
#include <utility>

namespace custos::attestation {

namespace {

/// Of all that a judgement without IMA rests on but for the configuration: the logs, every bank
/// with what was selected of it and the values, each behind its length, and what is accepted of the
/// host.
crypto::sha256_digest key_of(const attested_boot& boot, const crypto::sha256_digest& event_log) {
  octet_writer all(64 + boot.banks.size() * (8 + eventlog::pcrs_max * (4 + 64)));
  all.octets(event_log).octets(crypto::sha256(boot.os_log));
  for (const auto& bank : boot.banks) {
    all.number(static_cast<std::uint16_t>(bank.alg), 4).number(bank.mask, 4);
    for (const auto value : bank.values)
      all.part(value, 4);
  }
  if (boot.accepted !=
      nullptr) // not by the id in the configuration, which anybody may have written
    all.octets(as_bytes(id_of(*boot.accepted))).octets(as_bytes(boot.accepted->id));
  all.number(boot.approvals.size(), 4);
  for (const auto& one : boot.approvals) {
    all.octets(as_bytes(id_of(one)))
        .octets(as_bytes(one.id))
        .number(one.unmarked_initrds.size(), 4);
    for (const auto& initrd : one.unmarked_initrds)
      all.part(initrd, 4);
  }
  all.part(as_bytes(boot.last.ids.value_or("?")), 4).part(as_bytes(boot.last.firmware), 4);
  if (const auto& last = boot.last.boot; boot.last.ids)
    all.part(as_bytes(boot.last.image), 4)
        .number(static_cast<std::uint64_t>(last.last_seen), 8)
        .octets(as_bytes(last.boot ? last.boot->id : ""));
  return crypto::sha256(all.view());
}

/// A judgement depends only on the images and the settings. New hosts change other objects all the
/// time: bindings, endorsement keys, host groups and key holders.
bool judges_alike(const config_snapshot& a, const config_snapshot& b) {
  return (!a.fingerprint.empty() && a.fingerprint == b.fingerprint) ||
         (a.base_images.same_as(b.base_images) && boost::pfr::eq_fields(a.settings, b.settings));
}

} // namespace

void boot_memory::forget_others(const config_ptr& config) {
  if (judged_by_ == config)
    return;
  const auto before = std::exchange(judged_by_, config);
  if (before && judges_alike(*before, *config))
    return;
  known_.clear();
  changes_.clear();
  judges_ima_ = std::any_of(config->base_images.begin(), config->base_images.end(),
                            [](const auto& named) { return named.second.ima.has_value(); });
}

bool boot_memory::judges_ima(const config_ptr& config) {
  forget_others(config);
  return judges_ima_;
}

result<boot_judgement> boot_memory::judge(const attested_boot& boot,
                                          const crypto::sha256_digest& event_log,
                                          const boot_policy& policy, const config_ptr& config) {
  forget_others(config);
  const auto key = key_of(boot, event_log);
  if (const auto found = known_.find(key); found != known_.end())
    return found->second;
  CUSTOS_TRY(auto judged, judge_boot(boot, policy, config->settings));
  if (judged.has_tried_ima)
    return judged;
  if (known_.size() >= boots_max)
    known_.erase(known_.begin());
  known_.emplace(key, judged);
  return judged;
}

bool boot_memory::knows(const attested_boot& boot, const crypto::sha256_digest& event_log,
                        const config_ptr& config) {
  forget_others(config);
  return known_.contains(key_of(boot, event_log));
}

refused_description boot_memory::change(const attested_boot& boot,
                                        const crypto::sha256_digest& event_log,
                                        const boot_policy& policy, const config_ptr& config) {
  forget_others(config);
  const auto key = key_of(boot, event_log);
  if (const auto found = changes_.find(key); found != changes_.end())
    return found->second;
  if (changes_.size() >= boots_max)
    changes_.erase(changes_.begin());
  return changes_.emplace(key, change_of(boot, policy, config->settings)).first->second;
}

} // namespace custos::attestation
