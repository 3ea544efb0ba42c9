#pragma once
// The kinds of facts of a boot (messages/boot_facts.hpp), and their documents. Pure.

#include "messages/boot_facts.hpp"
#include "messages/protocol/document.hpp"

#include <array>
#include <string_view>

namespace custos {

BOOST_DESCRIBE_STRUCT(database_entry, (), (digest, name, hashes))
inline bool keeps_empty(const database_entry&, const void*) {
  return false;
}
BOOST_DESCRIBE_STRUCT(fact_item, (), (pcr, digest, label, name, count, is_listed, entries))
inline bool keeps_empty(const fact_item& item, const void* member) {
  return member == &item.pcr;
}
BOOST_DESCRIBE_STRUCT(boot_fact, (), (kind, digest, label, proven, items))
inline bool keeps_empty(const boot_fact& fact, const void* member) {
  return member != &fact.items;
}
BOOST_DESCRIBE_STRUCT(boot_facts, (), (id, facts, logged, unlogged, registers, entry))
inline bool keeps_empty(const boot_facts& boot, const void* member) {
  return member == &boot.facts;
}
BOOST_DESCRIBE_STRUCT(past_boot, (), (first_seen, last_seen, image, image_version, boot))

} // namespace custos

namespace custos::attestation {

struct fact_kind {
  std::string_view kind;  ///< As in boot_fact.
  std::string_view title; ///< The name for people.
  bool is_main = false;   ///< Tokens and summaries have only the main facts.
};

/// All kinds, in the order in which a boot has them and people read them.
inline constexpr std::array fact_kinds{fact_kind{"firmware", "firmware", true},
                                       fact_kind{"firmware-settings", "firmware settings", true},
                                       fact_kind{"microcode", "microcode"},
                                       fact_kind{"option-roms", "option ROMs"},
                                       fact_kind{"partition-table", "partition table"},
                                       fact_kind{"secure-boot", "Secure Boot", true},
                                       fact_kind{"signers", "signers", true},
                                       fact_kind{"revocations", "revocations", true},
                                       fact_kind{"authorities", "signed by"},
                                       fact_kind{"mok-list", "MokList"},
                                       fact_kind{"boot-loader", "boot loader", true},
                                       fact_kind{"loader-files", "boot loader's files"},
                                       fact_kind{"loader-settings", "boot loader's settings"},
                                       fact_kind{"boot-menu", "boot menu"},
                                       fact_kind{"kernel", "kernel", true},
                                       fact_kind{"initrd", "initrd", true},
                                       fact_kind{"command-line", "command line", true},
                                       fact_kind{"others", "other measurements"}};

inline constexpr std::size_t fact_digest_digits = 32;
inline constexpr std::size_t register_digits = 32;
/// Shim logs its revocations in this variable, as if it were an authority.
inline constexpr std::string_view sbat_variable = "SbatLevel";

/// Returns the fact of that kind, or null if nothing of it was measured.
const boot_fact* fact_of(const boot_facts& boot, std::string_view kind);

/// Returns the boot's digest of a PCR, or an empty text if it has none.
std::string_view register_of(const boot_facts& boot, std::uint32_t pcr);

/// Returns the same fact, in memory that it shares with all equal ones. This is thread-safe.
fact_ptr shared_fact(boot_fact fact);

/// Returns a copy without the members that only serve comparisons, for people and reports.
boot_facts without_items(const boot_facts& boot);

} // namespace custos::attestation
