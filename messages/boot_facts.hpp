#pragma once
// What a host has booted, as a node derives it from verified evidence (docs/decisions/0062).

#include "messages/bytes.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace custos {

/// A certificate, or a list of hashes, in one of Secure Boot's databases.
struct database_entry {
  std::string digest;       ///< In hex.
  std::string name = {};    ///< The certificate's common name.
  std::uint32_t hashes = 0; ///< The length of a list. It is 0 for a certificate.
  friend bool operator==(const database_entry&, const database_entry&) = default;
};

/// One measurement, or a digest of several that nobody needs to distinguish.
struct fact_item {
  std::uint32_t pcr = 0;
  std::string digest;      ///< In hex.
  std::string label = {};  ///< A path, a command line, a version or a certificate's name.
  std::string name = {};   ///< The name of a UEFI variable.
  std::uint32_t count = 0; ///< The number of measurements, or of the entries of a database.
  bool is_listed = false;  ///< It is a database or a certificate whose content is known.
  std::vector<database_entry> entries = {};
  bool is_optional = false; ///< An image accepts it, but a boot need not have it. It is never sent.
  friend bool operator==(const fact_item&, const fact_item&) = default;
};

/// One part of a boot.
struct boot_fact {
  std::string kind;       ///< Such as "kernel". Other releases may use kinds that this one lacks.
  std::string digest;     ///< 32 hex digits over its measurements. The TPM always proves this.
  std::string label = {}; ///< Printable ASCII for people, or empty.
  bool proven = false;    ///< The TPM proves the label too. Otherwise the host only claims it.
  std::vector<fact_item> items = {}; ///< These explain a difference, and are not shown.
  friend bool operator==(const boot_fact&, const boot_fact&) = default;
};
/// Equal facts of different hosts share their memory. This is never null in a list.
using fact_ptr = std::shared_ptr<const boot_fact>;

/// The facts of one boot. Each kind occurs at most once, and only if something of it was measured.
struct boot_facts {
  std::string id; ///< 32 hex digits over all measurements. Equal boots have equal ids.
  std::vector<fact_ptr> facts = {};
  std::uint32_t logged = 0;   ///< The PCRs whose events were verified, a bit each.
  std::uint32_t unlogged = 0; ///< The PCRs of which only the value is known.
  std::string registers = {}; ///< 32 hex digits for each of those PCRs, in their order.
  /// 32 hex digits over the boot loaders and the menu entry, if a boot rule can describe them.
  std::string entry = {};
};
using facts_ptr = std::shared_ptr<const boot_facts>;

/// A boot with which a node has accepted a host.
struct past_boot {
  std::int64_t first_seen = 0; ///< unix seconds
  std::int64_t last_seen = 0;  ///< unix seconds
  std::string image = {};      ///< The name that all versions share.
  std::string image_version = {};
  facts_ptr boot = {}; ///< This is null in the records of earlier releases.
  bytes tpm = {};      ///< As in host_verdict.
};

} // namespace custos
