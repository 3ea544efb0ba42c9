#pragma once
// Attestation and key provider services as trusted clusters know them: what the trust authority's
// coordinator says of them, the file that carries it, and the registry of the other coordinator.
// Only the contract's operations are used.

#include "adapters/json/json.hpp"
#include "cli/session.hpp"

#include <array>
#include <boost/json/fwd.hpp>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace custos::cli {

enum class service_kind : std::uint8_t { attestation, kms };
inline constexpr std::array service_kinds{service_kind::attestation, service_kind::kms};
/// As in paths and files: "attestation", "kms".
std::string to_string(service_kind kind);

struct service_entry {
  std::string hostname;
  std::uint16_t port = 443;
  std::vector<std::string> trusted_ca; ///< PEM, one certificate each
  std::string group;
  std::string cluster; ///< the trust authority cluster that it is of

  bool operator==(const service_entry&) const = default;
};

/// "n1.example.org:443", "[::1]:8443".
std::string address_of(const service_entry& entry);
/// The same read back; errc::invalid_argument. A port that is missing is 443.
result<service_entry> entry_at(std::string_view address);
/// Members by which two services of one address differ, as the file names them.
std::vector<std::string> differences(const service_entry& a, const service_entry& b);

// Between this and its neighbours: what answers and files have in common.
/// A coordinator's answer that has to be a list of objects.
result<std::vector<json::object>> objects_in(const boost::json::value& answer);
/// ... and one that has to be an id.
result<std::string> id_in(const boost::json::value& answer);
/// Certificates of a ti:X509CertChain, one PEM text each.
result<std::vector<std::string>> read_chain(json::object& chain);
boost::json::object chain_json(const std::vector<std::string>& certificates);

// ---- the file -----------------------------------------------------------------------------------

inline constexpr std::int64_t exchange_format_version = 1;
/// Members "format" and "version" of a file that `command` wrote.
result<void> check_format(json::object& file, std::string_view format, const std::string& command);

struct service_entries {
  std::vector<service_entry> attestation;
  std::vector<service_entry> kms;

  [[nodiscard]] const std::vector<service_entry>& of(service_kind kind) const;
  std::vector<service_entry>& of(service_kind kind);
};

inline constexpr std::size_t services_file_bytes_max = std::size_t{8} << 20;

/// Errors name the member by JSON pointer. Each address once in a list.
result<service_entries> read_services_file(std::string_view text);
boost::json::object services_file(const service_entries& entries);

// ---- coordinators -------------------------------------------------------------------------------

/// What a trust authority's coordinator says of the services of its nodes; `cluster` may be empty.
result<service_entries> offered_services(session& s, const std::string& cluster);

struct registered_service {
  std::string id;
  service_entry entry;
};
/// Everything that is registered at a trusted cluster's coordinator.
result<std::vector<registered_service>> registered_services(session& s, service_kind kind);
/// Gives the id.
result<std::string> register_service(session& s, service_kind kind, const service_entry& entry);
/// Registers a service and returns its id. It also succeeds if an equal service was registered in
/// the meantime, as the coordinator does when a node joins.
result<std::string> ensure_service(session& s, service_kind kind, const service_entry& entry);
/// Deletes a service from the registry. It also succeeds if the service is gone already.
result<void> forget_service(session& s, service_kind kind, const std::string& id);
/// The contract has no change: trusted clusters that use the service are taken off it, it is
/// registered anew, and they are put back. An error says which clusters are without it.
result<std::string> replace_service(session& s, service_kind kind, const std::string& id,
                                    const service_entry& entry);

/// Ids of the services that a trusted cluster uses, by address.
result<std::map<std::string, std::string>> used_services(session& s, service_kind kind,
                                                         const std::string& trusted_cluster);
/// Hosts that are away are said on standard error: they are no reason to fail.
result<void> use_service(session& s, service_kind kind, const std::string& trusted_cluster,
                         const std::string& id);
result<void> leave_service(session& s, service_kind kind, const std::string& trusted_cluster,
                           const std::string& id);

} // namespace custos::cli
