#pragma once
// What a machine will measure at its next boot, told from the files that it will boot: programs,
// commands and files behind the firmware. What is not known here is an error that names it: no
// guess is made. Reads files; otherwise pure.

#include "adapters/eventlog/eventlog.hpp"
#include "messages/error.hpp"
#include "messages/next_boot.hpp"

#include <filesystem>

namespace custos::bootloader {

/// Where the machine, or a copy of its files, has them.
struct boot_files {
  std::filesystem::path boot = "/boot";
  std::filesystem::path esp = "/boot/efi";
  /// The firmware's variables, with which people choose an entry of systemd-boot. Without such a
  /// folder, none are set.
  std::filesystem::path variables = "/sys/firmware/efi/efivars";
};

/// PCRs 4, 8 and 9 (with a unified kernel image also 11), whole. `last_log`: the firmware's event
/// log of the present boot, which tells where the boot loader finds its files. errc::unsupported
/// names a construct that is not known; errc::io_failure and errc::not_found name a file.
result<predicted_boot> predict_boot(byte_view last_log, const boot_files& files);

/// Returns whether the predicted boot has exactly the measurements of the logged one.
bool measures_as_logged(const predicted_boot& next, const eventlog::parsed_log& log);

} // namespace custos::bootloader
