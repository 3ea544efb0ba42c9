#pragma once
// What a host will measure when it boots next, told from its files before it does: made by the host
// (adapters/bootloader), judged by a node under the update rule of the host's image
// (docs/hosts/boots.md). Digests are of the bank SHA-256.

#include "messages/bytes.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace custos {

struct boot_rule; // messages/boot_rule.hpp

struct predicted_event {
  std::uint32_t pcr = 0;
  std::uint32_t type = 0; ///< TCG event type (PC Client PFP 1.06, table 27)
  bytes digest;           ///< 32 octets
  /// What was measured, where that is a text ("kernel_cmdline: /vmlinuz-6.1.0-2 ro"); else a name
  /// for people, such as a path.
  std::string text;
};

struct predicted_boot {
  /// In the order of the boot. Every PCR that occurs has all its events here; the others stay as
  /// they are in the present boot.
  std::vector<predicted_event> events;
  /// Authenticode signatures of the programs among them: PKCS #7 SignedData, DER.
  std::vector<bytes> signatures;
  /// Lists everything that GRUB's menu offers. It is null for other boot loaders and older agents.
  std::shared_ptr<const boot_rule> menu = {};
};

/// What a node says to the next boot of a host.
struct next_boot_answer {
  bool accepted = false; ///< the host may boot so
  std::string detail;    ///< what changes, in words; or why a person has to approve it
  bool waiting = false;  ///< An administrator can approve it before the reboot.
  /// The id of the host's accepted boot that the answer relies on, if any.
  std::string accepted_boot = {};
};

} // namespace custos
