#pragma once
// Reads the register of keys. Every node is asked, so that a key which was made a moment ago is
// listed before the nodes have exchanged it.

#include "actors/coordinator/servers/cluster_nodes.hpp"
#include "messages/protocol/key_listing.hpp"
#include "messages/protocol/keyprovider/register/register_entry.hpp"

namespace custos::coordinator {

/// The other nodes have the same entries, so a silent one is not worth a long wait.
constexpr std::chrono::milliseconds register_patience{3000};

/// Joins the pages that several nodes have returned for one query.
keyprovider::register_page join_register_pages(std::vector<keyprovider::register_page> pages,
                                               std::size_t limit);

/// Returns one page. A node that does not answer causes a warning. Fails if no node answers, and
/// with errc::unsupported if none has a register.
async<keyprovider::register_page> read_key_page(cluster_nodes nodes,
                                                keyprovider::register_query query);

/// Returns an entry or a revocation as the API shows it.
protocol::key_row shown_key_entry(const keyprovider::listed_entry& listed);
protocol::key_row_revocation shown_key_revocation(const keyprovider::listed_revocation& revocation);

struct key_listing {
  boost::json::array entries;
  std::vector<std::string> warnings; ///< The listing is complete if there are none.
};
/// Returns the entries of all pages. Fails as read_key_page() does.
async<key_listing> all_key_entries(cluster_nodes nodes, keyprovider::register_query filter = {});

} // namespace custos::coordinator
