#include "actors/gateway/routes/host_view.hpp"

#include "actors/attestation/boot/next_boot.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/json/member.hpp"
#include "messages/boot_ids.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/rejected_boots.hpp"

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

result<void> host_view::choose(const http::request& request) {
  CUSTOS_TRY(const auto filter, attestation::boot_filter_of(request));
  const auto facts = request.query.find("facts");
  if (facts != request.query.end() && facts->second != "main")
    return field_error(errc::invalid_argument, "facts", "expected main");
  summaries_ = boot_summaries(config_, filter, facts != request.query.end());
  return {};
}

void host_view::add_boot_decisions(const host_record& record, host_condition& to) const {
  const auto boots = config_->boots.find(record.host);
  if (boots == config_->boots.end())
    return;
  const auto& all = boots->second;
  to.accepted_boots = joined_ids(all.boots);
  const auto* const next = all.waiting ? attestation::waiting_boot_of(*config_, record) : nullptr;
  const rejected_boot* rejected = nullptr;
  if (next != nullptr)
    rejected = attestation::rejection_of(all, next->boot, record.last.boot.get());
  else if (!all.rejected.empty() && !record.last.accepted && record.last.boot)
    rejected = attestation::rejection_of(all, *record.last.boot);
  if (rejected != nullptr) {
    to.decision = {rejected->by, rejected->since, rejected->reason};
  } else if (next != nullptr) {
    to.next_boot = next->change;
    to.next_boot_facts = next->facts;
  }
}

host_condition host_view::condition_of(const host_record& record) {
  host_condition out;
  out.running = summaries_.of(record);
  if (const auto exclusion = exclusion_of(*config_, record.host);
      exclusion != host_exclusion::none) {
    out.quarantined = true;
    out.removed = exclusion == host_exclusion::removed;
    if (const auto found = config_->quarantines.find(record.host);
        found != config_->quarantines.end() && found->second.since != 0)
      out.decision = {found->second.by, found->second.since, found->second.reason};
    return out;
  }
  add_boot_decisions(record, out);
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
  out.running = std::move(condition.running);
  (out.quarantined.value_or(false) ? out.quarantine : out.rejection) =
      std::move(condition.decision);
  if (const auto facts = json::parsed_object(condition.next_boot_facts))
    out.next_boot_facts = protocol::decode<boot_change>(*facts);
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
