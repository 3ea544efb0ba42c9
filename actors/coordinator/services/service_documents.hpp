#pragma once
// Attestation and key provider services in the words of the contract (ti.attestation:Services,
// ti.kms:Services and what trusted clusters use of them). Both kinds have the same structures.
// Pure.

#include "actors/coordinator/api/contract.hpp"
#include "actors/coordinator/inventory/inventory.hpp"
#include "adapters/http/http.hpp"
#include "adapters/json/json.hpp"
#include "messages/host_services.hpp"

#include <array>
#include <boost/json/fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

inline constexpr std::array service_types{service_type::attestation, service_type::kms};
/// As in paths and names of operations: "attestation", "kms".
std::string to_string(service_type type);

/// Reads the whole object.
result<network_address> read_address(json::object o);
boost::json::object address_json(const network_address& a);
/// "n1:443", "[::1]:8443".
std::string to_string(const network_address& a);
network_address address_of(const used_service& s);

/// Services.CreateSpec of a registry. The id follows from kind and address: a service that is
/// forgotten and registered again has the one that its hosts know.
result<service_info> read_service(std::string_view body, service_type type);
/// Returns the id that a service of this kind gets when it is registered at this address.
std::string service_id(service_type type, const network_address& address);
/// Services.Summary and Services.Info.
boost::json::object service_summary(const service_info& s);
boost::json::object service_details(const service_info& s);

/// Services.FilterSpec: every member that is there and not empty must hold.
struct service_filter {
  std::vector<std::string> services;
  std::vector<network_address> addresses;
  std::vector<std::string> groups;
  std::vector<std::string> clusters;

  [[nodiscard]] bool takes(const service_info& s) const;
};
/// The body may be empty.
result<service_filter> read_service_filter(std::string_view body);
/// Member `address` of a filter.
result<std::vector<network_address>> read_addresses(json::object& o);
boost::json::array summaries_of(const std::vector<service_info>& services,
                                const service_filter& filter);

/// As hosts are told.
used_service used_by_hosts(const service_info& s);

} // namespace custos::coordinator
