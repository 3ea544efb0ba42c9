#pragma once
// Which part of a machine a measurement is of, and what its text says of that part: hints for
// people, never a base for decisions. Pure.

#include "messages/bytes.hpp"
#include "messages/protocol/attestation/change_facts.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace custos::attestation {

/// A measurement, whoever tells of it.
struct boot_event {
  std::uint32_t pcr = 0;
  std::uint32_t type = 0; ///< TCG event type
  bytes digest;
  /// A path, a command, a variable's name; of commands, only what the digest vouches for.
  std::string text;
  /// One of a set: a boot need not have it.
  bool is_optional = false;
  /// UEFI_VARIABLE_DATA of an event of PCR 7, if the digest vouches for it; looks into the log.
  byte_view variable = {};
  /// The digest covers the text. This is only set where a fact may get its label from the text.
  bool is_proven = false;
};

/// A change of a boot for people and for programs.
struct described_change {
  std::string sentence;
  boot_change facts;
};

/// Returns whether systemd has measured one of its phases, which say nothing of what was booted.
/// Only the digest decides, because a host can put any event into systemd's log.
bool is_systemd_phase(const boot_event& e);

/// For each event, in the order of the boot.
std::vector<boot_part> parts_of(std::span<const boot_event> events);

/// "/boot/vmlinuz-6.1.0-2-amd64 ro" -> "6.1.0-2-amd64"; empty: the path has none.
std::string version_in(std::string_view path);

/// "kernel_cmdline: /vmlinuz ro quiet": the path, and the arguments.
struct kernel_call {
  std::string_view path; ///< empty: the text has arguments only
  std::string_view arguments;
};
kernel_call kernel_call_in(std::string_view text);

/// A name from a log, fit to stand in a list: short, printable ASCII, without marks that part the
/// phrases of a sentence.
std::string plain_name(std::string_view name);

} // namespace custos::attestation
