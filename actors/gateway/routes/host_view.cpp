#include "actors/gateway/routes/host_view.hpp"

#include "actors/attestation/boot/next_boot.hpp"
#include "adapters/crypto/crypto.hpp"
#include "messages/boot_ids.hpp"
#include "messages/host_identity.hpp"

namespace custos::gateway {

host_record unseen_host(const host_id& host) {
  host_record out;
  out.host = host;
  return out;
}

void host_view::visit(const attestation::host_table& hosts, const std::string& after,
                      const std::function<bool(const host_record&)>& see) const {
  auto next = config_->quarantines.begin();
  const auto end = config_->quarantines.end();
  while (next != end && next->first <= after)
    ++next;
  bool goes_on = true;
  hosts.visit(after, [&](const host_record& record) {
    for (; goes_on && next != end && next->first <= record.host; ++next)
      goes_on = next->first == record.host || see(unseen_host(next->first));
    goes_on = goes_on && see(record);
    return goes_on;
  });
  for (; goes_on && next != end; ++next)
    goes_on = see(unseen_host(next->first));
}

host_condition host_view::condition_of(const host_record& record) {
  if (const auto exclusion = exclusion_of(*config_, record.host); exclusion != host_exclusion::none)
    return {true, exclusion == host_exclusion::removed};
  host_condition out;
  if (const auto* const next = attestation::waiting_boot_of(*config_, record))
    out.next_boot = next->change;
  if (const auto boots = config_->boots.find(record.host); boots != config_->boots.end())
    out.accepted_boots = joined_ids(boots->second.boots);
  if (config_->hosts.contains(record.host))
    out.quarantined = false;
  if (const auto valid = acceptance_.check(record, now_); !valid)
    out.lapse = {valid.failure().code == errc::forbidden, valid.failure().message};
  else if (record.last_attested != 0 && !out.quarantined)
    out.lapse = {false, "the host was forgotten or renamed since it attested"};
  return out;
}

protocol::host_entry host_view::brief_entry(const host_record& record) {
  protocol::host_entry out;
  out.host = record.host;
  if (attestation::has_verdict(record)) {
    out.verdict = record.last;
    out.last_attested = record.last_attested;
    out.failed_since = record.failed_since;
  }
  auto condition = condition_of(record);
  out.quarantined = condition.quarantined;
  out.removed = condition.removed;
  if (out.verdict)
    out.verdict->next_boot = std::move(condition.next_boot);
  out.lapse = std::move(condition.lapse);
  return out;
}

protocol::host_entry host_view::full_entry(const host_record& record) {
  auto out = brief_entry(record);
  if (out.verdict) {
    out.first_seen_in_boot = record.first_seen_in_boot;
    out.ak_name = crypto::hex(record.ak_name);
    out.evidence_kept = !record.evidence_sha256.empty();
  }
  if (const auto bound = config_->hosts.find(record.host); bound != config_->hosts.end()) {
    out.ek_spki_sha256 = crypto::hex(bound->second.ek_spki_sha256);
    out.bound_ak_name = crypto::hex(bound->second.ak_name);
    for (const auto& key : bound.shared()->other_keys)
      out.other_keys.push_back(crypto::hex(key));
  }
  if (const auto boots = config_->boots.find(record.host); boots != config_->boots.end())
    out.accepted_boots = boots->second.boots;
  return out;
}

} // namespace custos::gateway
