#pragma once
// The software of all hosts. Each node knows only the evidence that it has judged itself, so their
// reports are merged.

#include "actors/coordinator/servers/cluster_nodes.hpp"
#include "messages/protocol/overview.hpp"
#include "messages/protocol/software/documents.hpp"

namespace custos::coordinator {

/// Returns the newest verdict on each host that all pages cover, with what the others add to it.
protocol::software_page merge_software_pages(std::vector<protocol::software_page> pages);

/// Asks all nodes with this query, which begins with '?'. Fails if none of them answers.
async<protocol::software_page> read_software_page(const cluster_nodes& nodes, std::string query);

/// Counts the hosts whose software needs attention. It adds nothing if the site has no catalogue.
async<> add_software(const cluster_nodes& nodes, std::int64_t now,
                     protocol::authority_overview& to);

} // namespace custos::coordinator
