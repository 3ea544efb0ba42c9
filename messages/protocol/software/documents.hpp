#pragma once
// Reports on hosts' software and on the catalogue, and their wording.

#include "messages/protocol/document.hpp"
#include "messages/software_standing.hpp"

namespace custos {

BOOST_DESCRIBE_STRUCT(foreign_file, (), (path, sha256, why, package, version, since))
inline bool keeps_empty(const foreign_file& one, const void* member) {
  return member == &one.path;
}
BOOST_DESCRIBE_STRUCT(software_standing, (), (state, reason, files, more_files))
inline bool keeps_empty(const software_standing& /*standing*/, const void* /*member*/) {
  return false;
}

} // namespace custos

namespace custos::protocol {

inline constexpr const char* software_hosts_path = "/software/v1/hosts";
inline constexpr const char* software_packages_path = "/software/v1/packages";
/// Reports keep a host's earlier boots in view for so long.
inline constexpr std::int64_t software_notice_s = std::int64_t{30} * 86400;

struct package_use {
  std::string package, version;
  /// It is "this-boot", "earlier-boot", or "possibly" if other packages have the same file.
  std::string when;
  friend auto operator<=>(const package_use&, const package_use&) = default;
};
BOOST_DESCRIBE_STRUCT(package_use, (), (package, version, when))
/// Adds a use to a sorted list, which keeps only the surest and latest one of each version.
void add_use(package_use use, std::vector<package_use>& to);

struct software_host {
  std::string host;
  software_standing software;
  std::int64_t at = 0;          ///< The time of the evidence that this rests on.
  std::int64_t measured_at = 0; ///< The last time that the host sent a log, or 0.
  std::int64_t boot_order = 0;  ///< As in boot_order.hpp.
  std::uint64_t entries = 0;
  std::vector<foreign_file> earlier_files = {}; ///< Those of earlier boots that are still foreign.
  std::vector<package_use> has_run = {};        ///< Only of the package that was asked about.
  bool omits_files = false; ///< The node could not remember all files of the last measured boot.
};
BOOST_DESCRIBE_STRUCT(software_host, (),
                      (host, software, at, measured_at, boot_order, entries, earlier_files, has_run,
                       omits_files))
inline bool keeps_empty(const software_host& /*host*/, const void* /*member*/) {
  return false;
}

struct software_page {
  std::vector<software_host> hosts;
  std::string next = {};                 ///< The `after` of the next page, or empty.
  std::vector<std::string> missing = {}; ///< The nodes that gave no answer.
  bool is_used = false;                  ///< The site has a catalogue.
};
BOOST_DESCRIBE_STRUCT(software_page, (), (hosts, next, missing, is_used))

struct listed_package {
  std::string sha256, package, version, architecture;
  std::string codename; ///< It is empty if an administrator has added the package.
  std::uint64_t files = 0;
  std::string state; ///< It is "trusted", "banned" or "untrusted".
};
BOOST_DESCRIBE_STRUCT(listed_package, (),
                      (sha256, package, version, architecture, codename, files, state))

struct package_list {
  std::vector<listed_package> packages;
  std::uint64_t total = 0; ///< The number of matches, of which `packages` may be a part.
  std::string next = {};
};
BOOST_DESCRIBE_STRUCT(package_list, (), (packages, total, next))

/// Drops all but the first files, and counts them in `more_files`.
void keep_first_files(software_standing& standing, std::size_t files_max);

/// Returns a phrase such as "differs from logrotate 3.22.0-1".
std::string why_foreign(const foreign_file& file);
/// Returns a phrase that completes "The host ...". Untrusted text in it is not escaped.
std::string software_in_words(const software_standing& standing);

} // namespace custos::protocol
