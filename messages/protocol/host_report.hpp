#pragma once
// The status that a host's agent reports, to managers and local consumers alike.

#include "messages/host.hpp"
#include "messages/protocol/cause_document.hpp"
#include "messages/protocol/document.hpp"
#include "messages/protocol/held_key.hpp"
#include "messages/protocol/software/documents.hpp"

namespace custos {

BOOST_DESCRIBE_STRUCT(rewrap_problem, (), (file, message))
BOOST_DESCRIBE_STRUCT(rewrap_status, (),
                      (files, pending, failed, rewrapped, last_check, last_rewrap, next_check,
                       problems, error, unmoved_keys))
inline bool keeps_empty(const rewrap_status& status, const void* member) {
  return member != &status.unmoved_keys;
}

} // namespace custos

namespace custos::protocol {

struct reported_image {
  std::string name, version;
};
BOOST_DESCRIBE_STRUCT(reported_image, (), (name, version))

struct reported_boot {
  std::uint64_t reset_count = 0, restart_count = 0;
};
BOOST_DESCRIBE_STRUCT(reported_boot, (), (reset_count, restart_count))

/// The last result of `custos-host check-boot`.
struct reported_check {
  std::string comes_back; ///< "yes", "no" or "unknown"
  bool stale_initramfs = false;
  std::string problem;
  std::int64_t checked = 0; ///< unix seconds
  /// True if the only problem was a pending approval, false if an announced boot was accepted.
  std::optional<bool> awaits_approval = {};
  std::optional<std::string> accepted_boot = {}; ///< As in next_boot_answer.
};
BOOST_DESCRIBE_STRUCT(reported_check, (),
                      (comes_back, stale_initramfs, problem, checked, awaits_approval,
                       accepted_boot))

/// How far the host has followed the latest rekey that it knows of.
struct reported_rekey {
  std::int64_t number = 0;
  bool old_files = false;
  bool unchecked_volumes = false; ///< Root has not looked at the volumes since the rekey.
  bool old_root_volumes = false;
  bool old_data_volumes = false;
};
BOOST_DESCRIBE_STRUCT(reported_rekey, (),
                      (number, old_files, unchecked_volumes, old_root_volumes, old_data_volumes))

/// An open LUKS volume, and the name of its mapping.
struct reported_volume {
  std::string name, uuid;
};
BOOST_DESCRIBE_STRUCT(reported_volume, (), (name, uuid))
/// A coordinator refuses a report with a longer list.
inline constexpr std::size_t reported_volumes_max = rewrap_problems_max;

inline constexpr std::size_t reported_files_max = 8;

/// host_status explains most of these members.
struct host_report {
  std::string host, state;
  reported_image image;
  std::int64_t token_expires = 0, last_attested = 0, next_attempt = 0;
  std::uint64_t services_revision = 0;
  std::string services_fingerprint, error, check;
  bool retryable = false;
  std::string ak_name;
  std::optional<std::string> notice = {};
  std::optional<std::uint64_t> pcr, event;
  std::optional<reported_boot> boot = {};
  std::optional<reported_check> boot_check = {};
  std::optional<rewrap_status> rewrap = {};
  std::optional<reported_rekey> rekey = {};
  std::optional<stated_cause> cause = {};
  std::optional<std::string> model = {}; ///< The maker and product, as the firmware names them.
  std::optional<std::vector<reported_volume>> volumes = {};
  std::optional<std::string> tpm_fingerprint = {};     ///< As from short_fingerprint().
  std::optional<std::vector<held_key>> held_keys = {}; ///< At most reported_volumes_max.
  std::optional<std::int64_t> unreadable_key_files = {};
  std::optional<software_standing> software = {};
};
BOOST_DESCRIBE_STRUCT(host_report, (),
                      (host, state, image, token_expires, last_attested, next_attempt,
                       services_revision, services_fingerprint, error, check, retryable, ak_name,
                       notice, pcr, event, boot, boot_check, rewrap, rekey, cause, model, volumes,
                       tpm_fingerprint, held_keys, unreadable_key_files, software))

/// Returns the report of a status, without `boot_check`, `rewrap` and `rekey`.
host_report report_of(const host_status& s);

/// The coordinator's result of asking a host or a node for its status.
struct member_status {
  bool reachable = false;
  std::string message;                       ///< Explains why there is no status.
  std::optional<boost::json::object> status; ///< For a host, this is a host_report.
  std::optional<std::int64_t> silent_since;  ///< unix seconds
};
BOOST_DESCRIBE_STRUCT(member_status, (), (reachable, message, status, silent_since))

} // namespace custos::protocol
