#include "actors/attestation/boot/shared_settings.hpp"

#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/pcrs.hpp"
#include "adapters/octets/octets.hpp"

#include <set>

namespace custos::attestation {
namespace {

enum class setting : std::uint8_t { shared = 1, boot_options, partitions, smbios, system, board };

/// Returns the optional data of an EFI_LOAD_OPTION (UEFI 2.10, 3.1.3), or nullopt for other bytes.
std::optional<byte_view> optional_data_of(byte_view option) {
  constexpr std::uint64_t unused_attributes = 0x0FFF0000; // Dell uses the highest bit.
  constexpr std::uint64_t end_of_path = 0xFF7F;
  constexpr std::size_t node_header_bytes = 4;
  little_endian_reader in(option);
  in.check((in.number(4) & unused_attributes) == 0);
  const auto path_bytes = in.number(2);
  while (in.number(2) != 0) { // This skips the description.
  }
  little_endian_reader path(in.take(path_bytes));
  std::uint64_t last_node = 0;
  while (path.left() > 0) {
    last_node = path.number(2);
    const auto size = path.number(2);
    path.check(size >= node_header_bytes);
    path.take(size - node_header_bytes);
  }
  if (!in.ok() || !path.ok() || last_node != end_of_path)
    return std::nullopt;
  return in.take(in.left());
}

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

/// If firmware or shim starts an older kernel directly, only the boot option shows its arguments.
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
  settings_hasher(const eventlog::parsed_log& log, crypto::hash_alg bank, bool omits_boot_options)
      : log_(log), bank_(bank), omits_boot_options_(omits_boot_options) {}

  void add(const eventlog::event& e) {
    const auto kind = kind_of(e);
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
  setting kind_of(const eventlog::event& e) {
    const auto measured = eventlog::measured_data(log_, e, bank_);
    const auto data = measured ? *measured : byte_view();
    if (e.pcr == boot_manager_pcr)
      return as_text(data).starts_with("EFI PART") ? setting::partitions : setting::shared;
    if (omits_boot_options_ && take_boot_variable(e, data))
      return setting::boot_options;
    const auto claimed = smbios_kind_of(e);
    return seen_.insert(claimed).second ? claimed : setting::shared;
  }

  /// Some firmware hashes only a variable's value, so any known measurement could be given the name
  /// of a boot option. The value must therefore have the form of one. BootOrder has no form, and
  /// counts only as the first of the list.
  bool take_boot_variable(const eventlog::event& e, byte_view measured) {
    const auto variable = eventlog::parse_uefi_variable(e.data);
    if (!variable || measured.empty() ||
        (measured.size() != e.data.size() && !std::ranges::equal(measured, variable->data)))
      return false;
    if (variable->name == "BootOrder")
      return last_ != setting::boot_options && !eventlog::parse_uefi_variable(variable->data) &&
             !optional_data_of(variable->data);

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
  setting last_ = setting::shared;
  std::set<setting> seen_;
  std::set<std::string_view> arguments_;
  octet_writer input_;
};

} // namespace

bytes shared_settings_digest(const base_image& image, const eventlog::parsed_log& log,
                             crypto::hash_alg bank, std::uint32_t pcr) {
  settings_hasher hasher(log, bank, checks_arguments_elsewhere(image));
  for (const auto& e : log.events)
    if (eventlog::is_judged(e, pcr))
      hasher.add(e);
  return std::move(hasher).finish();
}

} // namespace custos::attestation
