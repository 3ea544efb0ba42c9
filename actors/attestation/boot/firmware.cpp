#include "actors/attestation/boot/firmware.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/machine_identity.hpp"
#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/boot/secure_boot_parts.hpp"
#include "actors/attestation/boot/shared_settings.hpp"
#include "actors/attestation/explain/boot_parts.hpp"
#include "adapters/octets/octets.hpp"
#include "messages/protocol/attestation/image_parts.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <boost/json/array.hpp>

namespace custos::attestation {
namespace {

constexpr std::size_t firmware_id_digits = 12;
constexpr std::size_t firmware_label_chars_max = 32;

/// Returns what an entry lists for PCR 1, 5 or 7 of this boot, or nullopt if no entry may accept
/// it.
std::optional<accepted_pcr> setting_of(const base_image& image, const banked_boot& boot,
                                       std::uint32_t pcr) {
  const auto* const policy = judged_policy(image, pcr);
  if (policy == nullptr)
    return std::nullopt;
  if (pcr == secure_boot_pcr) // Update rules rely on every accepted state enforcing signatures.
    return is_by_events(*policy) && boot.verifies_signatures()
               ? std::optional(boot.value_to_accept(pcr))
               : std::nullopt;
  if (is_by_events(*policy) && boot.replays(pcr))
    return accepted_pcr{pcr, shared_settings_digest(image, boot.log, boot.quoted.alg, pcr)};
  return boot.value_to_accept(pcr);
}

bool accepts_setting(const base_image& image, const banked_boot& boot, std::uint32_t pcr) {
  const auto found = setting_of(image, boot, pcr);
  const auto earlier = boot.replays(pcr)
                           ? earlier_settings_digest(image, boot.log, boot.quoted.alg, pcr)
                           : std::nullopt;
  const auto is_this_boots = [&](const bytes& value) {
    return value == found->value || value == earlier || boot.has_value(pcr, value);
  };
  const auto lists_it = [&](const firmware_entry& entry) {
    const auto is_it = [&](const accepted_pcr& one) {
      return one.pcr == pcr && is_this_boots(one.value);
    };
    return std::ranges::any_of(entry.settings, is_it);
  };
  const auto is_its_part = [&](const image_part& part) {
    return pcr_of(part.kind) == pcr && !part.has_lapsed && is_this_boots(part.digest);
  };
  return found && (std::ranges::any_of(image.own_firmware, lists_it) ||
                   std::ranges::any_of(image.firmware, lists_it) ||
                   std::ranges::any_of(image.parts, is_its_part));
}

/// Returns true if PCR 6 has a machine's UUID, and is otherwise that of a golden host.
bool differs_only_in_uuid(const base_image& image, const banked_boot& boot) {
  const auto shared = value_without_machine_uuid(boot.log, boot.quoted.alg,
                                                 boot.quoted.values.at(machine_uuid_pcr));
  return shared && std::ranges::any_of(image.own_firmware, [&shared](const firmware_entry& entry) {
           return std::ranges::count(entry.pcrs, accepted_pcr{machine_uuid_pcr, *shared}) != 0;
         });
}

std::string claimed_version(const eventlog::parsed_log& log) {
  const auto found =
      std::ranges::find(log.events, eventlog::event_type::s_crtm_version, &eventlog::event::type);
  const auto text = found == log.events.end() ? std::string() : eventlog::describe(*found);
  return text.find("\\x") == std::string::npos
             ? plain_name(text.substr(0, firmware_label_chars_max))
             : "";
}

} // namespace

bool banked_boot::replays(std::uint32_t pcr) const {
  return has(quoted.mask, pcr) && !has(replayed.broken, pcr) &&
         std::ranges::equal(replayed.value(pcr), quoted.values.at(pcr));
}

bool banked_boot::has_value(std::uint32_t pcr, byte_view value) const {
  return has(quoted.mask, pcr) && leads_to(value, quoted.values.at(pcr), quoted.alg);
}

accepted_pcr banked_boot::value_to_accept(std::uint32_t pcr) const {
  const auto value = quoted.values.at(pcr);
  const bool is_separated =
      before_os != nullptr && leads_to(before_os->value(pcr), value, quoted.alg);
  return {pcr, to_bytes(is_separated ? before_os->value(pcr) : value)};
}

accepted_pcr banked_boot::value_to_list(std::uint32_t pcr) const {
  if (pcr == machine_uuid_pcr && has(quoted.mask, pcr))
    if (auto shared = value_without_machine_uuid(log, quoted.alg, quoted.values.at(pcr)))
      return {pcr, *std::move(shared)};
  return value_to_accept(pcr);
}

bool banked_boot::verifies_signatures() const {
  return replays(secure_boot_pcr) && digests_show_verification(log, quoted.alg);
}

std::optional<banked_boot> in_bank_of(const base_image& image, const boot_evidence& boot) {
  const auto alg = bank_of(image);
  const auto* const quoted = alg ? find_bank(boot.banks, *alg) : nullptr;
  const auto* const replayed = alg ? boot.replayed.find(*alg) : nullptr;
  if (quoted == nullptr || replayed == nullptr || (pcrs_of(image) & ~quoted->mask) != 0)
    return std::nullopt;
  return banked_boot{*quoted, boot.log, *replayed,
                     boot.before_os == nullptr ? nullptr : boot.before_os->find(*alg)};
}

std::uint32_t differing_pcrs(const firmware_entry& entry, const banked_boot& boot) {
  std::uint32_t out = 0;
  for (const auto& one : entry.pcrs)
    if (!boot.has_value(one) && (one.pcr != machine_uuid_pcr || !has(boot.quoted.mask, one.pcr) ||
                                 boot.value_to_list(one.pcr) != one))
      out |= 1U << one.pcr;
  return out;
}

std::uint32_t pcrs_accepted_by_firmware(const base_image& image, const banked_boot& boot,
                                        std::uint32_t approved) {
  if (!has_parts(image) && image.withdrawn_parts.empty())
    return 0;
  const auto open = judged_pcrs(image) & ~approved;
  std::uint32_t out = 0;
  for (const auto& entry : image.firmware)
    if ((differing_pcrs(entry, boot) & open) == 0)
      out |= pcrs_of(entry.pcrs);
  if (has(open, machine_uuid_pcr) && differs_only_in_uuid(image, boot))
    out |= 1U << machine_uuid_pcr;
  for (const auto pcr : {settings_pcr, boot_manager_pcr})
    if (has(open, pcr) && accepts_setting(image, boot, pcr))
      out |= 1U << pcr;
  if (has(open, secure_boot_pcr) && parts_accept_secure_boot(image, boot))
    out |= 1U << secure_boot_pcr;
  return out;
}

const firmware_entry* withdrawn_firmware_of(const base_image& image, const banked_boot& boot) {
  const auto has_same_board = [&boot](const firmware_entry& entry) {
    return has(pcrs_of(entry.pcrs) & ~differing_pcrs(entry, boot), 0);
  };
  const auto still_accepts_board = [&](const firmware_entry& entry) {
    return has_same_board(entry) &&
           std::ranges::count(image.withdrawn_firmware, entry.pcrs, &firmware_entry::pcrs) == 0;
  };
  // Another card must not let the board's firmware escape, unless only a card's code was withdrawn.
  if (const auto same = std::ranges::find_if(image.withdrawn_firmware, has_same_board);
      same != image.withdrawn_firmware.end() &&
      std::ranges::none_of(image.own_firmware, still_accepts_board) &&
      std::ranges::none_of(image.firmware, still_accepts_board))
    return &*same;
  // A PCR that the host does not quote must not let it escape.
  const auto found =
      std::ranges::find_if(image.withdrawn_firmware, [&](const firmware_entry& entry) {
        return (pcrs_of(entry.pcrs) & boot.quoted.mask) != 0 &&
               (differing_pcrs(entry, boot) & boot.quoted.mask) == 0;
      });
  return found == image.withdrawn_firmware.end() ? nullptr : &*found;
}

firmware_entry firmware_of(const base_image& image, const banked_boot& boot,
                           std::uint32_t settings) {
  firmware_entry out;
  octet_writer values;
  for (const auto pcr : pcrs_in(judged_pcrs(image) & firmware_code_pcrs))
    values.number(pcr, 1).octets(out.pcrs.emplace_back(boot.value_to_list(pcr)).value);
  out.id = crypto::hex(crypto::sha256(values.view())).substr(0, firmware_id_digits);
  out.label = claimed_version(boot.log);
  for (const auto pcr : pcrs_in(settings))
    if (auto one = setting_of(image, boot, pcr))
      out.settings.push_back(*std::move(one));
  return out;
}

std::string firmware_name(const firmware_entry& entry) {
  return entry.label.empty() ? entry.id : entry.id + " (" + entry.label + ")";
}

boost::json::array json_of(const std::vector<accepted_pcr>& values) {
  boost::json::array out;
  for (const auto& one : values)
    out.emplace_back(boost::json::object{{"pcr", one.pcr}, {"value", crypto::hex(one.value)}});
  return out;
}

boost::json::object json_of(const firmware_entry& entry) {
  return {{"id", entry.id},
          {"label", entry.label},
          {"pcrs", json_of(entry.pcrs)},
          {"settings", json_of(entry.settings)}};
}

} // namespace custos::attestation
