#include "actors/attestation/verifier/announcement.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/boot_phase.hpp"
#include "actors/attestation/boot/next_boot.hpp"
#include "adapters/bootloader/prediction.hpp"
#include "messages/boot_ids.hpp"
#include "messages/boot_rule.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/attestation/rejected_boots.hpp"
#include "messages/protocol/host_documents.hpp"

#include <boost/json.hpp>
#include <set>

namespace custos::attestation {
namespace {

/// Returns the initrds that are known not to mark their end, and that the host can still boot: the
/// running one, and those of the announced menu.
std::vector<bytes> known_unmarked_initrds(const accepted_boot& next, const host_boots& all,
                                          const evidence& e, const eventlog::parsed_log& log) {
  constexpr auto alg = crypto::hash_alg::sha256;
  std::set<bytes> out;
  for (const auto& one : e.pcrs)
    if (one.pcr == phase_pcr && one.bank == static_cast<std::uint16_t>(alg))
      std::ranges::move(unmarked_initrds_of(log, alg, one.value), std::inserter(out, out.end()));
  const auto is_offered = [&next](const bytes& initrd) {
    return next.rule &&
           std::ranges::any_of(next.rule->entries, [&initrd](const kernel_entry& entry) {
             return entry.joined_initrds == initrd ||
                    std::ranges::count(entry.initrds, initrd) != 0;
           });
  };
  for (const auto& boot : all.boots)
    std::ranges::copy_if(boot.unmarked_initrds, std::inserter(out, out.end()), is_offered);
  return {out.begin(), out.end()};
}

/// Answers, and replaces the boot that waits unless that stays the same.
announcement_outcome with_waiting(next_boot_answer answer, host_boots all,
                                  std::optional<waiting_boot> next = {}) {
  const auto key = [](const std::optional<waiting_boot>& one) {
    return one ? one->boot.id + std::to_string(one->reset_count) : "";
  };
  if (key(all.waiting) == key(next))
    return {std::move(answer)};
  all.waiting = std::move(next);
  ++all.revision;
  return {std::move(answer), std::move(all)};
}

host_boots boots_of_tpm(const config_snapshot& config, const host_id& host, byte_view ek) {
  const auto known = config.boots.find(host);
  if (known == config.boots.end())
    return {host, to_bytes(ek), {}};
  return crypto::equal(known->second.ek_spki_sha256, ek)
             ? known->second
             : host_boots{host, to_bytes(ek), {}, known->second.revision};
}

} // namespace

result<announcement_outcome> take_announcement(const appraisal& found, const evidence& e,
                                               const config_snapshot& config, std::int64_t now) {
  CUSTOS_TRY(const auto current, measured_boot::read(e.event_log, e.os_log, {}));
  const auto all = boots_of_tpm(config, e.host, found.claims.ek_spki_sha256);
  const auto& ids = found.boot.accepted_boot;
  if (!are_all_among(ids, all.boots))
    return make_error(errc::forbidden, "what the host runs is not accepted of it any more");
  const auto first = std::ranges::find_if(
      all.boots, [&ids](const accepted_boot& one) { return ids.starts_with(one.id); });
  const auto* const running = first == all.boots.end() ? nullptr : &*first;

  const auto by_rule = judge_next_boot(*e.next_boot, *found.image, current, e.pcrs, running);
  if (by_rule ? names_boot(ids, by_rule->id)
              : bootloader::measures_as_logged(*e.next_boot, current.log()))
    return with_waiting({true, "it boots the same again"}, all);
  const bool can_wait = config.version.number >= cluster_version_boot_parts;
  auto next = by_rule;
  std::string facts;
  if (!by_rule && can_wait)
    if (auto proposed = propose_next_boot(*e.next_boot, *found.image, current, e.pcrs, running)) {
      next = std::move(proposed->boot);
      proposed->facts.compared_with = now;
      if (config.version.number >= cluster_version_boot_facts)
        facts = boost::json::serialize(protocol::encode(proposed->facts));
    }
  if (!next)
    return with_waiting({false, by_rule.failure().message}, all);
  next->since = now;
  if (config.version.number >= cluster_version_identities)
    next->unmarked_initrds = known_unmarked_initrds(*next, all, e, current.log());
  if (by_rule && rejection_of(all, *next, found.boot.facts.get()) != nullptr)
    return with_waiting({false, "a person has rejected this boot"}, all);
  if (by_rule)
    return announcement_outcome{{true, next->change, false, next->id},
                                with_next_boot(all, all.ek_spki_sha256, ids, *next)};

  auto change = std::exchange(next->change, {});
  if (std::ranges::count(all.boots, next->id, &accepted_boot::id) != 0)
    return with_waiting({true, std::string(split_change(change).description), false, next->id},
                        all);
  return with_waiting({false, by_rule.failure().message, true}, all,
                      waiting_boot{*std::move(next), std::move(change), ids,
                                   found.claims.reset_count, std::move(facts)});
}

} // namespace custos::attestation
