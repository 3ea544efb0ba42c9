#pragma once
// The catalogue of trusted software, and what nodes know of the software that a host has loaded
// (docs/decisions/0069).

#include "messages/bytes.hpp"

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace custos {

inline constexpr std::uint32_t cluster_version_software = 16;

/// The SHA-256 digest of a file.
using code_digest = std::array<std::uint8_t, 32>;
/// The first eight bytes of a digest, as a big-endian number.
using digest_prefix = std::uint64_t;

inline constexpr std::size_t package_files_max = 50000;
inline constexpr std::size_t catalogue_files_max = 4000000;

/// A repository whose packages are trusted.
struct software_source {
  std::string name;
  bytes keyring;                      ///< The public keys that sign its indexes.
  std::vector<std::string> signers;   ///< The fingerprints of those keys, in hex.
  std::vector<std::string> codenames; ///< The releases that are trusted.
  std::string origin = {};            ///< If this is not empty, an index must name it.
};

/// The digests of the code in one package.
struct software_package {
  std::string name; ///< The digest of the package's file, in hex.
  std::string package, version, architecture;
  std::string family = {}, family_version = {}; ///< What it was built from, if that differs.
  /// The signers of the index that listed it. It has none if an administrator has added it.
  std::vector<std::string> signers = {};
  std::string codename = {}, origin = {};
  std::int64_t indexed = 0;              ///< The date of that index.
  std::vector<code_digest> files = {};   ///< These are sorted.
  std::vector<digest_prefix> paths = {}; ///< The sorted digests of paths. Only reports use them.
};

/// Withdraws the trust in a package, or in all packages that were built from it.
struct software_ban {
  std::string name;
  std::string package;
  std::string version = {}; ///< If this is empty, all versions are banned.
  std::string reason = {};
};

/// Trusts a single file.
struct software_allowance {
  std::string name;      ///< The digest in hex, and then any group after a dot.
  std::string path = {}; ///< It is only shown.
  std::string reason = {};
};

/// Finds packages by short digests. Copies share their memory. It does not own the packages.
class package_index {
public:
  struct entry {
    digest_prefix key = 0;
    const software_package* package = nullptr;
  };
  /// Returns the entries with this key. They are valid until the index changes.
  [[nodiscard]] std::span<const entry> find(digest_prefix key) const;
  [[nodiscard]] std::size_t size() const { return size_; }
  void add(entry one);
  void remove(entry one);

private:
  using shard = std::vector<entry>;
  static constexpr std::size_t shards_count = 4096;
  using shards = std::array<std::shared_ptr<shard>, shards_count>;
  shard& writable(digest_prefix key);

  std::shared_ptr<shards> shards_;
  std::size_t size_ = 0;
};

struct software_index {
  package_index by_file, by_path;

  void add(const software_package& package);
  void remove(const software_package& package);
};

digest_prefix shortened_digest(byte_view digest);

/// A loaded file that was not trusted when it was last judged.
struct loaded_file {
  code_digest digest{}; ///< It is zero if the kernel could not measure the file reliably.
  std::string path;     ///< The host's own words, which nothing is decided by.
  std::int64_t since = 0;
};

inline constexpr std::size_t foreign_files_max = 32;
inline constexpr std::size_t foreign_path_bytes_max = 200;
inline constexpr std::size_t packaged_files_max = 4096;
inline constexpr std::size_t distrusted_files_max = 512;
inline constexpr std::size_t earlier_files_max = 2048;
inline constexpr std::size_t used_allowances_max = 256;

/// Why nothing can be concluded from a host's log.
enum class software_doubt : std::uint8_t { none, no_policy, wrong_log, unchecked_boot };

/// A summary of one boot's log, from which it can be judged again after the catalogue has changed.
struct software_state {
  std::uint64_t entries = 0;
  software_doubt doubt = software_doubt::no_policy;
  std::vector<digest_prefix> packaged = {}; ///< The files from trusted packages, sorted.
  /// The files from other known packages, sorted, even if `foreign` has no room for them.
  std::vector<digest_prefix> distrusted = {};
  std::vector<code_digest> allowed = {};
  std::vector<loaded_file> foreign = {};
  std::uint64_t more_foreign = 0; ///< The entries for which `foreign` had no room.
  bool omits_files = false;       ///< One of the first three lists had no room for a file.
  /// Identifies the configuration that it was judged with. A restore can repeat a revision.
  digest_prefix rules = 0;
  std::uint64_t catalogue_size = 0; ///< The number of packages at that time.
};

/// One node's view of a host's software.
struct software_record {
  std::shared_ptr<const software_state> state; ///< Never null.
  std::int64_t boot = 0; ///< The order of the boot of `state` (protocol/boot_order.hpp).
  std::vector<loaded_file> earlier_foreign = {}; ///< From earlier boots, newest first.
  std::vector<digest_prefix> earlier_files = {}; ///< All files of those boots, newest first.
};

} // namespace custos
