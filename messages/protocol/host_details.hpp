#pragma once
// Everything that a coordinator knows about one host: GET /custos/v1/hosts/{host}. Times are unix
// seconds.

#include "messages/protocol/host_documents.hpp"

namespace custos::protocol {

struct bound_tpm {
  std::string fingerprint; ///< The short form that `custos-host status` prints.
  std::string ek_spki_sha256;
};
BOOST_DESCRIBE_STRUCT(bound_tpm, (), (fingerprint, ek_spki_sha256))

/// A volume, under the name that the host has reported for it.
struct host_volume {
  std::string kind, name, device;
  std::string key; ///< Its id in the register of keys.
};
BOOST_DESCRIBE_STRUCT(host_volume, (), (kind, name, device, key))

/// A boot that any node has accepted.
struct earlier_boot {
  std::int64_t first_seen = 0, last_seen = 0;
  std::string image = {}, image_version = {};
  facts_ptr boot = {};
  std::optional<boot_change> change = {}; ///< The difference from the boot before, if known.
  std::string summary = {};               ///< That difference in words.
};
BOOST_DESCRIBE_STRUCT(earlier_boot, (),
                      (first_seen, last_seen, image, image_version, boot, change, summary))

struct host_details {
  std::string host, state;
  std::int64_t since = 0;
  std::string why, image, cluster, authority;
  std::optional<host_decision> quarantine, rejection;
  std::optional<std::string> model; ///< The host claims this.
  std::optional<std::string> address;
  std::optional<bound_tpm> tpm;
  facts_ptr boot;                                  ///< The last boot that a node has verified.
  std::optional<bool> is_boot_accepted;            ///< This is false for a refused boot.
  bool own_boot = false;                           ///< As boot_summary::is_own.
  std::optional<changed_part> arguments;           ///< As in boot_summary.
  std::vector<earlier_boot> boots;                 ///< The newest comes first.
  std::optional<std::vector<host_volume>> volumes; ///< This is unset if they are unknown.
  std::vector<std::string> warnings;               ///< Each explains what may be missing.
};
BOOST_DESCRIBE_STRUCT(host_details, (),
                      (host, state, since, why, image, cluster, authority, quarantine, rejection,
                       model, address, tpm, boot, is_boot_accepted, own_boot, arguments, boots,
                       volumes, warnings))

} // namespace custos::protocol
