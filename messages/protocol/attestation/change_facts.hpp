#pragma once
// Makes and examines the facts of a changed boot (messages/boot_change.hpp). Pure.

#include "messages/boot_change.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace custos::attestation {

/// The most important to whoever approves a boot comes first.
enum class boot_part : std::uint8_t {
  secure_boot,
  firmware,
  boot_loader,
  kernel,
  initrd,
  command_line,
  mok_list,
  microcode,
  option_roms,
  firmware_settings,
  partition_table,
  loader_settings,
  loader_files,   ///< modules and lists that belong to the boot loader
  boot_menu,      ///< which kernels there are and which is chosen: follows from the kernel
  unified_kernel, ///< Only changes have this part and the next. No event has them.
  unlogged,       ///< A PCR whose value the log does not explain.
  others
};

/// A change lists parts until their phrases have this many characters.
inline constexpr std::size_t change_chars_max = 3000;

/// The values of changed_part::how.
namespace changed_how {
inline constexpr std::string_view state = "state";       ///< Secure Boot is now `after`.
inline constexpr std::string_view entries = "entries";   ///< A database has gained or lost entries.
inline constexpr std::string_view entry_count = "count"; ///< Only their number can be compared.
inline constexpr std::string_view missing = "missing";   ///< A database is no longer measured.
inline constexpr std::string_view added = "added";       ///< A database was not measured before.
inline constexpr std::string_view variable = "variable"; ///< Another variable of Secure Boot.
inline constexpr std::string_view signer = "signer";     ///< A program has another signer.
inline constexpr std::string_view setting = "setting";   ///< A setting of shim.
inline constexpr std::string_view beside = "beside";     ///< A program ran beside the kernel.
inline constexpr std::string_view rebuilt = "rebuilt";   ///< The kernel has kept its version.
inline constexpr std::string_view named = "named";       ///< Its former version is unknown.
inline constexpr std::string_view several = "several";   ///< There are `more` command lines.
} // namespace changed_how

/// "secure-boot", "kernel".
std::string_view to_string(boot_part part);

/// Returns a change of `part` that an update of packages or firmware may explain.
changed_part routine_change(boot_part part, std::string_view before = {},
                            std::string_view after = {});

/// Returns a change of `part` that no such update explains. This only draws attention to it.
changed_part unusual_change(boot_part part);

/// Returns whether `changed` is a change of `part`.
bool is_change_of(const changed_part& changed, boot_part part);

/// Returns the facts of a boot with these changes. A host can cause any number of them, so the
/// result lists a limited number, each once, and counts the rest. All of them count for its
/// `unusual`.
boot_change facts_of_parts(std::span<const changed_part> parts);

/// Returns the facts that came with `sentence`. If an earlier release sent none, it derives them.
boot_change given_or_derived(const std::optional<boot_change>& given, std::string_view sentence);

/// Returns whether the firmware, its settings or an option ROM has changed.
bool changes_firmware(const boot_change& change);

} // namespace custos::attestation
