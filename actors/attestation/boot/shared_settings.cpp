#include "actors/attestation/boot/shared_settings.hpp"

#include "actors/attestation/boot/machine_identity.hpp"
#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/uefi_structures.hpp"
#include "adapters/octets/octets.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <charconv>
#include <set>
#include <span>

namespace custos::attestation {
namespace {

enum class setting : std::uint8_t {
  shared = 1,
  boot_options,
  partitions,
  smbios,
  system,
  board,
  generation
};

/// Returns whether a program could read the data as arguments. Firmware also keeps serial numbers
/// there.
bool may_be_arguments(byte_view data) {
  little_endian_reader in(data);
  for (auto character = in.number(2); character != 0; character = in.number(2))
    if (character >= ' ' && character <= '~')
      return true;
  return optional_data_of(data).has_value(); // Linux and shim unpack a nested option.
}

/// Returns the kind of SMBIOS data that an event claims to be. No digest confirms that claim.
setting smbios_kind_of(const eventlog::event& e) {
  constexpr std::uint64_t system_tag = 0xD5CB7CBC; // systemd measures types 1 and 2 with these.
  constexpr std::uint64_t board_tag = 0xE0D47BC8;
  namespace type = eventlog::event_type;
  if (e.type == type::event_tag) {
    const auto tag = little_endian_reader(e.data).number(4);
    return tag == system_tag  ? setting::system
           : tag == board_tag ? setting::board
                              : setting::shared;
  }
  // These are the first halves of the GUIDs of SMBIOS 2 and 3.
  const auto names = [&e](std::string_view guid) {
    return as_text(e.data).find(guid) != std::string_view::npos;
  };
  const bool is_table =
      (e.type == type::efi_handoff_tables || e.type == type::efi_handoff_tables2) &&
      (names("\x31\x2d\x9d\xeb\x88\x2d\xd3\x11") || names("\x44\x15\xfd\xf2\x94\x97\x2c\x4a"));
  return is_table || e.type == type::table_of_devices ? setting::smbios : setting::shared;
}

/// Returns the number in a name such as Boot001F, or nullopt for any other name.
std::optional<std::uint16_t> boot_option_number(std::string_view name) {
  constexpr std::string_view prefix = "Boot";
  constexpr std::size_t digits = 4;
  if (!name.starts_with(prefix) || name.size() != prefix.size() + digits)
    return std::nullopt;
  std::uint16_t number = 0;
  const auto* const end = name.data() + name.size();
  return std::from_chars(end - digits, end, number, 16).ptr == end ? std::optional(number)
                                                                   : std::nullopt;
}

/// Returns whether the value is a boot order that lists the boot options at the start of `later`,
/// in the same order. Firmware skips an entry whose option does not exist.
bool is_order_of(byte_view value, std::span<const eventlog::event> later, std::uint32_t pcr) {
  const auto order = parse_boot_order(value);
  if (!order)
    return false;
  auto next = order->begin();
  for (const auto& e : later) {
    if (!eventlog::is_judged(e, pcr))
      continue;
    const auto variable = eventlog::parse_uefi_variable(e.data);
    if (!variable || !variable->name.starts_with("Boot") || !optional_data_of(variable->data))
      break;
    next = std::find(next, order->end(), boot_option_number(variable->name));
    if (next == order->end())
      return false;
    ++next;
  }
  return true;
}

/// Returns whether GRUB or the kernel measures the kernel's arguments into a PCR of the image.
/// Otherwise the boot options are compared in full. That shows a lasting change, but it does not
/// fix the arguments, because firmware measures neither BootNext nor an option that only it names.
bool checks_arguments_elsewhere(const base_image& image) {
  const auto* const commands = judged_policy(image, commands_pcr);
  const auto* const files = judged_policy(image, files_pcr);
  const auto is_arguments = [](const image_event& e) {
    return e.hint.find("LoadOptions") != std::string::npos;
  };
  return judged_policy(image, programs_pcr) != nullptr &&
         ((commands != nullptr && !commands->events.empty()) ||
          (files != nullptr && std::ranges::any_of(files->events, is_arguments)));
}

class settings_hasher {
public:
  settings_hasher(const eventlog::parsed_log& log, crypto::hash_alg bank, bool omits_boot_options,
                  const eventlog::event* generation_id)
      : log_(log), bank_(bank), omits_boot_options_(omits_boot_options),
        generation_id_(generation_id) {}

  /// Adds an event. `later` has the events that follow it in the log.
  void add(const eventlog::event& e, std::span<const eventlog::event> later) {
    const auto kind = kind_of(e, later);
    if (std::exchange(last_, kind) == kind && kind != setting::shared)
      return; // The number of boot options and disks is the host's own, too.
    input_.number(static_cast<std::uint8_t>(kind), 1);
    if (kind == setting::shared)
      input_.number(e.type, 4).part(log_.digest(e, bank_), 1);
  }

  bytes finish() && {
    for (const auto one : arguments_)
      input_.number(0, 1).part(as_bytes(one), 4);
    return crypto::digest(bank_, {as_bytes("custos shared settings"), input_.view()});
  }

private:
  setting kind_of(const eventlog::event& e, std::span<const eventlog::event> later) {
    if (&e == generation_id_)
      return setting::generation;
    const auto measured = eventlog::measured_data(log_, e, bank_);
    const auto data = measured ? *measured : byte_view();
    if (e.pcr == boot_manager_pcr)
      return is_partition_table(data) ? setting::partitions : setting::shared;
    if (omits_boot_options_ && take_boot_variable(e, data, later))
      return setting::boot_options;
    const auto claimed = smbios_kind_of(e);
    return seen_.insert(claimed).second ? claimed : setting::shared;
  }

  /// Some firmware hashes only a variable's value, so any known measurement could be given the name
  /// of a boot option. The value must therefore have the form of one. BootOrder counts only as the
  /// first of the list, and unless its name was hashed too, only if it lists the rest.
  bool take_boot_variable(const eventlog::event& e, byte_view measured,
                          std::span<const eventlog::event> later) {
    const auto variable = eventlog::parse_uefi_variable(e.data);
    if (!variable || measured.empty() ||
        (measured.size() != e.data.size() && !std::ranges::equal(measured, variable->data)))
      return false;
    if (variable->name == "BootOrder")
      return last_ != setting::boot_options && !eventlog::parse_uefi_variable(variable->data) &&
             !optional_data_of(variable->data) &&
             (measured.size() == e.data.size() || is_order_of(variable->data, later, e.pcr));

    const auto data = optional_data_of(variable->data);
    if (!variable->name.starts_with("Boot") || !data)
      return false;
    if (may_be_arguments(*data))
      arguments_.insert(as_text(*data));
    return true;
  }

  const eventlog::parsed_log& log_;
  crypto::hash_alg bank_;
  bool omits_boot_options_;
  const eventlog::event* generation_id_;
  setting last_ = setting::shared;
  std::set<setting> seen_;
  std::set<std::string_view> arguments_;
  octet_writer input_;
};

bytes digest_of_settings(const base_image& image, const eventlog::parsed_log& log,
                         crypto::hash_alg bank, std::uint32_t pcr,
                         const eventlog::event* generation_id) {
  settings_hasher hasher(log, bank, checks_arguments_elsewhere(image), generation_id);
  const std::span events(log.events);
  for (std::size_t i = 0; i < events.size(); ++i)
    if (eventlog::is_judged(events[i], pcr))
      hasher.add(events[i], events.subspan(i + 1));
  return std::move(hasher).finish();
}

} // namespace

bytes shared_settings_digest(const base_image& image, const eventlog::parsed_log& log,
                             crypto::hash_alg bank, std::uint32_t pcr) {
  return digest_of_settings(image, log, bank, pcr,
                            pcr == settings_pcr ? generation_id_event(log, bank) : nullptr);
}

std::optional<bytes> earlier_settings_digest(const base_image& image,
                                             const eventlog::parsed_log& log, crypto::hash_alg bank,
                                             std::uint32_t pcr) {
  if (pcr != settings_pcr || generation_id_event(log, bank) == nullptr)
    return std::nullopt;
  return digest_of_settings(image, log, bank, pcr, nullptr);
}

} // namespace custos::attestation
