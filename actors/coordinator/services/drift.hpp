#pragma once
// What the hosts of a trusted cluster should use beside what they do use: which object differs on
// which host, and how. Fingerprints are compared first, contents where they differ. Pure.

#include "actors/coordinator/services/service_documents.hpp"

#include <boost/json/fwd.hpp>
#include <optional>
#include <string>
#include <vector>

namespace custos::coordinator {

/// What is known of one host.
struct host_survey {
  std::string host;
  std::uint64_t revision = 0;
  std::string fingerprint;               ///< as it says
  std::optional<host_services> contents; ///< read where the fingerprint is not the desired one
  std::string problem;                   ///< why its configuration is not known
};

enum class difference : std::uint8_t {
  missing = 1, ///< desired, and not on the host
  extra,       ///< on the host, and not desired
  content,     ///< another group, other anchors or another id
};
/// "MISSING", "EXTRA", "CONTENT".
std::string_view to_string(difference how);

struct deviation {
  service_type type = service_type::attestation;
  difference how = difference::missing;
  used_service service;            ///< as found; as desired if it is missing
  std::vector<std::string> fields; ///< that differ, as the contract names them
};
/// Attestation services first, each kind by address.
std::vector<deviation> compare(const host_services& desired, const host_services& found);

/// The survey of a cluster, judged.
class drift_report {
public:
  struct differing_host {
    host_survey said;
    std::vector<deviation> deviations;
  };

  drift_report(std::string cluster, host_services desired, std::vector<host_survey> hosts);

  /// ServicesAppliedConfig.Info of the whole cluster.
  [[nodiscard]] boost::json::object cluster_info() const;
  /// ServicesAppliedConfig.Summary of every service that is desired or found.
  struct filter {
    std::vector<std::string> health;
    std::vector<network_address> addresses;
  };
  [[nodiscard]] boost::json::array summaries(service_type type, const filter& f) const;
  /// ServicesAppliedConfig.Info of one. errc::not_found: neither desired nor found.
  [[nodiscard]] result<boost::json::object> info(service_type type,
                                                 const network_address& address) const;
  /// Ours: hosts that differ, with every object.
  [[nodiscard]] boost::json::object whole() const;

private:
  struct judged {
    std::string health;
    std::string service; ///< empty: not desired
    std::vector<std::string> groups;
    std::vector<std::vector<std::string>> anchors;
    std::vector<std::string> details;
  };
  [[nodiscard]] judged judge(service_type type, const network_address& address) const;
  [[nodiscard]] std::vector<network_address> addresses(service_type type) const;
  [[nodiscard]] std::string health() const;

  std::string cluster_;
  host_services desired_;
  std::string fingerprint_;
  std::vector<differing_host> different_;
  std::vector<host_survey> unknown_;
  std::size_t hosts_ = 0;
};

/// ServicesAppliedConfig.FilterSpec; the body may be empty.
result<drift_report::filter> read_applied_filter(std::string_view body);

/// What does not fit although every host has it: key services that take tokens of a group in which
/// nobody attests these hosts; services of several groups.
std::vector<std::string> warnings_of(const host_services& desired);

} // namespace custos::coordinator
