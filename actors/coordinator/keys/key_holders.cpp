#include "actors/coordinator/keys/key_holders.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

/// A restore from backup can take a TPM's generation back below that of its newest keys. A new TPM
/// therefore also gets this many generations that the cluster does not know of.
constexpr std::int64_t generations_lost_max = 32;
/// Other hand-overs on a restored site get fewer, because each generation takes one entry.
constexpr std::int64_t generations_lost_usually = 8;
/// A host must not be able to block a hand-over of its keys by claiming too high a generation.
constexpr std::int64_t generations_claimed_max = 256;
constexpr std::size_t note_bytes = 3 + 2 * owner_id().size();

received_entries entries_in(const key_holder& holder) {
  return {holder.received.begin(), holder.received.end()};
}

std::string owner_in(const std::string& entry) {
  return entry.substr(0, entry.find(' '));
}

std::string origin_text(const owner_id& giver, bool moved) {
  return (moved ? " moved-from " : " from ") + to_hex(giver);
}

/// Returns the beginning of the entry that a move makes of this one. Only two notes fit in.
std::string with_origin_as_note(const std::string& entry) {
  const auto owner = owner_in(entry);
  const auto moved_at = entry.find(" moved-from ");
  const auto at = std::min(moved_at, entry.find(" from "));
  if (at == std::string::npos)
    return entry.substr(0, owner.size());
  const auto notes = entry.substr(owner.size(), at - owner.size()) +
                     (at == moved_at ? " -" : " +") + entry.substr(entry.rfind(' '));
  return owner + notes.substr(notes.size() - std::min(notes.size(), 2 * note_bytes));
}

/// Returns the entry that the giver had before it moved the keys.
std::string before_move(const std::string& entry, const owner_id& giver) {
  const auto noted = entry.substr(0, entry.find(" moved-from "));
  if (noted.size() < owner_in(entry).size() + note_bytes)
    return regained_entry(owner_in(entry), giver);
  const auto at = noted.size() - note_bytes;
  return noted.substr(0, at) + (noted[at + 1] == '-' ? " moved-from" : " from") +
         noted.substr(at + 2);
}

std::int64_t newest_reported(const key_giver& giver, const key_holder& holder) {
  std::int64_t out = 0;
  for (const auto generation : giver.reported)
    if (generation <= holder.generation + generations_claimed_max)
      out = generation;
  return out;
}

} // namespace

result<given_keys> keys_to_give(const key_giver& giver, const key_holder& holder,
                                handover_kind kind) {
  const std::int64_t first = holder.first_generation;
  const auto last =
      std::max<std::int64_t>({holder.generation, giver.generation.value_or(0),
                              giver.newest_registered, newest_reported(giver, holder)}) +
      (kind == handover_kind::new_tpm ? generations_lost_max
       : giver.is_site_restored       ? generations_lost_usually
                                      : 0);
  if (last >= UINT16_MAX || last - first >= std::int64_t{received_owners_max})
    return field_error(errc::too_large, "/from",
                       "the generation is " + std::to_string(last) +
                           ", and one host can give at most " +
                           std::to_string(received_owners_max) + " generations of keys");
  const auto origin = origin_text(giver.tpm, kind != handover_kind::copy);
  given_keys out{{}, static_cast<std::uint16_t>(last)};
  const auto add_own = [&](std::int64_t generation) {
    const key_owner own{owner_kind::host, giver.tpm, static_cast<std::uint16_t>(generation)};
    out.entries.insert(to_string(own) + origin);
  };
  for (auto generation = first; generation <= last; ++generation)
    add_own(generation);
  if (giver.generation)
    add_own(*giver.generation);
  for (const auto& entry : entries_in(holder))
    out.entries.insert(
        kind == handover_kind::new_tpm
            ? entry
            : (kind == handover_kind::move ? with_origin_as_note(entry) : owner_in(entry)) +
                  origin);
  return out;
}

bool is_handed_over(const key_giver& giver, const key_holder& holder, const key_holder& receiver,
                    handover_kind kind) {
  const auto newest = std::max<std::int64_t>(
      {giver.generation.value_or(0), giver.newest_registered, newest_reported(giver, holder)});
  if (!giver.are_all_keys_known || newest >= holder.generation)
    return false;
  const auto earlier = reversal_of(giver.tpm, receiver);
  if (kind == handover_kind::copy ? earlier.dropped.empty()
                                  : earlier.regained.empty() || !holder.received.empty() ||
                                        holder.first_generation != holder.generation)
    return false;
  auto wanted = owners_in(entries_in(holder));
  for (auto generation = holder.first_generation; generation < holder.generation; ++generation)
    wanted.push_back(to_string(key_owner{owner_kind::host, giver.tpm, generation}));
  if (giver.generation)
    wanted.push_back(to_string(key_owner{owner_kind::host, giver.tpm, *giver.generation}));
  const auto had = owners_in(entries_in(receiver));
  return std::ranges::all_of(
      wanted, [&had](const auto& owner) { return std::ranges::binary_search(had, owner); });
}

result<void> receive_keys(key_holder& receiver, const received_entries& entries) {
  auto all = entries_in(receiver);
  all.insert(entries.begin(), entries.end());
  if (all.size() > received_owners_max)
    return field_error(errc::too_large, "host",
                       "the host would have the keys of " + std::to_string(all.size()) +
                           " owners, and the limit is " + std::to_string(received_owners_max) +
                           ": take some back with `custos host give-keys --undo`");
  receiver.received.assign(all.begin(), all.end());
  return {};
}

void finish_giving(key_holder& giver, const given_keys& keys, handover_kind kind) {
  const auto next = static_cast<std::uint16_t>(keys.last_generation + 1);
  giver.generation = std::max(giver.generation, next);
  if (kind == handover_kind::copy)
    return;
  giver.first_generation = std::max(giver.first_generation, next);
  // Keys that the giver has received since `keys` was read were not passed on, so it keeps them.
  const auto given = owners_in(keys.entries);
  auto moved = entries_in(giver);
  std::erase_if(moved, [&given](const auto& entry) {
    return !std::ranges::binary_search(given, owner_in(entry));
  });
  drop_keys(giver, moved);
}

std::string regained_entry(const std::string& owner, const owner_id& tpm) {
  return owner + origin_text(tpm, false);
}

handover_reversal reversal_of(const owner_id& giver, const key_holder& receiver) {
  handover_reversal out;
  for (const auto& entry : entries_in(receiver)) {
    const bool moved = entry.ends_with(origin_text(giver, true));
    if (moved || entry.ends_with(origin_text(giver, false)))
      out.dropped.insert(entry);
    if (moved)
      out.regained.insert(before_move(entry, giver));
  }
  return out;
}

void drop_keys(key_holder& receiver, const received_entries& entries) {
  auto all = entries_in(receiver);
  for (const auto& entry : entries)
    all.erase(entry);
  receiver.received.assign(all.begin(), all.end());
}

std::vector<std::string> owners_in(const received_entries& entries) {
  std::set<std::string> owners;
  for (const auto& entry : entries)
    owners.insert(owner_in(entry));
  return {owners.begin(), owners.end()};
}

} // namespace custos::coordinator
