#include "actors/disks/root/own_slots.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/files/descriptor.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/shell_word.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::root {

namespace {

/// The record keeps the first 120 bits of each salt, because room in a header is scarce.
constexpr std::size_t recorded_salt_bytes = 20;
constexpr std::size_t recorded_digest_bytes = 12;
/// Far more than the 4,000 stripes of the largest volume key take.
constexpr std::uint64_t slot_area_bytes_max = 16U << 20U;

std::string recorded_salt(const luks::key_slot& slot) {
  return slot.salt.substr(0, recorded_salt_bytes);
}

template <class T>
bool is_listed(const std::vector<T>& list, const T& item) {
  return std::ranges::find(list, item) != list.end();
}

/// Returns the record with exactly the own slots that exist now. A record that is missing or
/// unreadable proves nothing, so the result is then empty.
host::slot_record current_record(const luks::volume& volume) {
  const auto stored = host::read_slot_record(volume.token(luks::slots_token_type).value_or(""));
  if (!stored)
    return {};
  host::slot_record out;
  out.passphrase = stored->passphrase;
  const auto being_added =
      stored->adding ? volume.assigned_slots(luks::slots_token_type) : std::vector<int>();
  for (const auto& slot : volume.slots())
    if (slot.has_quick_kdf &&
        (is_listed(stored->own, recorded_salt(slot)) || is_listed(being_added, slot.number)))
      out.own.push_back(recorded_salt(slot));
  std::ranges::sort(out.own);
  for (const auto& [salt, digest] : stored->tested)
    if (salt == out.passphrase || is_listed(out.own, salt))
      out.tested[salt] = digest;
  return out;
}

void note_test(host::slot_record& record, const tested_slot& tested) {
  record.tested[recorded_salt(tested.slot)] = tested.digest;
}

void note_passphrase(host::slot_record& record, const tested_slot& tested) {
  if (!is_listed(record.own, record.passphrase))
    record.tested.erase(record.passphrase);
  record.passphrase = recorded_salt(tested.slot);
  note_test(record, tested);
}

bool is_unchanged(const luks::volume& volume, const tested_slot& tested) {
  const auto now = as_tested(volume, tested.slot.number);
  return now && now->slot == tested.slot && now->digest == tested.digest;
}

/// The recovery slot is assigned to the record, so that other tools do not take it for a
/// passphrase.
result<void> write_record(luks::volume& volume, host::slot_record record,
                          std::optional<int> recovery) {
  if (record.own.empty() && !record.adding)
    return volume.set_token(luks::slots_token_type, std::nullopt);
  const auto slot = recovery ? volume.slot(*recovery) : std::nullopt;
  if (!slot || !is_listed(record.own, recorded_salt(*slot)))
    recovery.reset();
  std::ranges::sort(record.own);
  return write_token(volume, luks::slots_token_type, host::slot_record_document(record, recovery));
}

std::vector<int> slots_named_by(const std::optional<host::root_token>& token) {
  return token ? std::vector<int>{token->slot, token->recovery.slot} : std::vector<int>();
}

} // namespace

std::optional<luks::key_slot> own_slot(const luks::volume& volume, int number) {
  auto slot = volume.slot(number);
  if (slot && !is_listed(current_record(volume).own, recorded_salt(*slot)))
    slot.reset();
  return slot;
}

result<tested_slot> as_tested(const luks::volume& volume, int number) {
  const auto unreadable =
      make_error(errc::storage_failure,
                 volume.device() + ": key slot " + std::to_string(number) + " cannot be read");
  CUSTOS_TRY(const auto metadata, volume.metadata());
  const auto parts = luks::read_header_extents(metadata, number);
  auto slot = volume.slot(number);
  if (!slot || !parts || parts->slot_bytes > slot_area_bytes_max)
    return unreadable;
  bytes area(parts->slot_bytes);
  const auto from = files::open_file(volume.device());
  if (!from || files::read_into(from.get(), area, parts->slot_offset) != area.size())
    return unreadable;
  const auto digest = crypto::sha256(area);
  return tested_slot{*std::move(slot),
                     crypto::base64url(byte_view(digest.data(), recorded_digest_bytes))};
}

std::optional<tested_slot> still_tested(const luks::volume& volume, int number) {
  const auto slot = volume.slot(number);
  if (!slot)
    return std::nullopt;
  const auto record = current_record(volume);
  const auto found = record.tested.find(recorded_salt(*slot));
  if (found == record.tested.end())
    return std::nullopt;
  tested_slot out{*slot, found->second};
  return is_unchanged(volume, out) ? std::optional(std::move(out)) : std::nullopt;
}

recovery_state recovery_state_of(const luks::volume& volume, const host::root_token& token) {
  if (own_slot(volume, token.recovery.slot))
    return still_tested(volume, token.recovery.slot) ? recovery_state::tested
                                                     : recovery_state::missing;
  // The initramfs of an earlier release replaces a sealed key without a record, but no printed one.
  const bool was_recorded =
      token.recovery.sealed.empty() && !current_record(volume).passphrase.empty();
  const auto slot = volume.slot(token.recovery.slot);
  return slot && slot->has_quick_kdf && !was_recorded ? recovery_state::unverified
                                                      : recovery_state::missing;
}

bool has_key_slot(const luks::volume& volume, const host::root_token& token) {
  if (own_slot(volume, token.slot))
    return still_tested(volume, token.slot).has_value();
  const auto slot = volume.slot(token.slot);
  return slot && slot->has_quick_kdf &&
         is_listed(volume.assigned_slots(host::token_type_of(token.kind)), token.slot);
}

std::optional<int> recorded_recovery_slot(const luks::volume& volume) {
  const auto stored = host::read_slot_record(volume.token(luks::slots_token_type).value_or(""));
  const auto assigned = volume.assigned_slots(luks::slots_token_type);
  if (!stored || stored->adding || assigned.empty())
    return std::nullopt;
  return assigned.front();
}

std::optional<tested_slot> tested_passphrase_slot(const luks::volume& volume) {
  const auto record = current_record(volume);
  for (const auto& slot : volume.slots())
    if (!record.passphrase.empty() && recorded_salt(slot) == record.passphrase &&
        !is_listed(record.own, record.passphrase))
      return still_tested(volume, slot.number);
  return std::nullopt;
}

result<void> record_passphrase_slot(luks::volume& volume, const host::root_token& token,
                                    const tested_slot& slot) {
  auto record = current_record(volume);
  note_passphrase(record, slot);
  return write_record(volume, std::move(record), token.recovery.slot);
}

result<void> claim_slot(luks::volume& volume, const host::root_token& token, int number,
                        const crypto::secret_bytes& key) {
  const bool is_own = own_slot(volume, number).has_value();
  if (is_own && still_tested(volume, number))
    return {};
  CUSTOS_CHECK(volume.test(number, key));
  CUSTOS_TRY(const auto tested, as_tested(volume, number));
  if (!tested.slot.has_quick_kdf)
    return make_error(errc::forbidden, volume.device() + ": key slot " + std::to_string(number) +
                                           " was rewritten by another program");
  auto record = current_record(volume);
  if (!is_own)
    record.own.push_back(recorded_salt(tested.slot));
  note_test(record, tested);
  return write_record(volume, std::move(record), token.recovery.slot);
}

result<std::vector<tested_slot>> add_own_slots(luks::volume& volume,
                                               const std::optional<host::root_token>& current,
                                               const crypto::secret_bytes& volume_key,
                                               const std::vector<const crypto::secret_bytes*>& keys,
                                               const std::optional<tested_slot>& passphrase) {
  auto record = current_record(volume);
  if (passphrase)
    note_passphrase(record, *passphrase);
  record.adding = true;
  CUSTOS_CHECK(write_record(volume, std::move(record), std::nullopt));
  std::vector<tested_slot> out;
  for (const auto* const key : keys) {
    // Under a number that the token still names, a new slot would pass for the current one.
    CUSTOS_TRY(const int number, volume.add_slot(volume_key, *key, slots_named_by(current)));
    CUSTOS_CHECK(volume.test(number, *key));
    CUSTOS_TRY(auto tested, as_tested(volume, number));
    if (!own_slot(volume, number))
      return make_error(errc::internal, volume.device() + ": the new key slot " +
                                            std::to_string(number) + " was not recorded");
    out.push_back(std::move(tested));
  }
  auto complete = current_record(volume);
  for (const auto& tested : out)
    note_test(complete, tested);
  CUSTOS_CHECK(write_record(volume, std::move(complete), out.back().slot.number));
  return out;
}

result<void> remove_own_slots(luks::volume& volume, const std::vector<int>& keep,
                              const tested_slot& way_in) {
  for (const auto& slot : volume.slots()) {
    if (slot == way_in.slot || is_listed(keep, slot.number) || !own_slot(volume, slot.number))
      continue;
    if (!is_unchanged(volume, way_in))
      return make_error(errc::forbidden, volume.device() + ": key slot " +
                                             std::to_string(slot.number) + " stays, because slot " +
                                             std::to_string(way_in.slot.number) +
                                             " has changed since it was tested");
    CUSTOS_CHECK(volume.remove_slot(slot.number));
  }
  return {};
}

result<void> remove_unused_slots(luks::volume& volume,
                                 const std::optional<host::root_token>& current,
                                 const tested_slot& way_in) {
  CUSTOS_CHECK(remove_own_slots(volume, slots_named_by(current), way_in));
  return write_record(volume, current_record(volume),
                      current ? std::optional(current->recovery.slot) : std::nullopt);
}

void warn_of_unproven_slot(const luks::volume& volume, int number, const std::string& key) {
  if (!volume.slot(number))
    return;
  say("warning: key slot " + std::to_string(number) + " of " + volume.device() +
      " stays. It once held " + key +
      ", but Custos cannot prove that it still does. If none of your passphrases is in it, run "
      "`cryptsetup luksKillSlot " +
      text::shell_operand(volume.device()) + " " + std::to_string(number) + "`");
}

result<void> write_token(luks::volume& volume, const char* type, const std::string& document) {
  const auto stored = json::parse_any(volume.token(type).value_or("{}"));
  if (stored && json::canonical(*stored) == document)
    return {};
  return volume.set_token(type, document);
}

} // namespace custos::root
