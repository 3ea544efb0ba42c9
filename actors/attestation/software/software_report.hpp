#pragma once
// One node's reports on the software of its hosts, and on the catalogue. Pure.

#include "actors/attestation/hosts/host_table.hpp"
#include "messages/protocol/software/documents.hpp"

namespace custos::attestation {

struct software_query {
  std::string after = {};
  std::size_t limit = 1000;
  std::string host = {};     ///< If this is not empty, only that host is reported.
  software_ban package = {}; ///< If this names a package, the report has who has run it.
  bool is_brief = false;     ///< Each host has at most one file of each list.
};

/// Returns a page of the hosts that this node has accepted, judged by the current configuration.
protocol::software_page report_software(const host_table& hosts, const config_snapshot& config,
                                        const software_query& query, std::int64_t now);

/// Returns a page of the packages, in the order of their digests.
protocol::package_list list_packages(const config_snapshot& config, const software_query& query);

} // namespace custos::attestation
