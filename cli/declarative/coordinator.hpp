#pragma once
// What a coordinator has, and the steps that change it, over its HTTP API. One thread.

#include "cli/declarative/plan.hpp"
#include "cli/session.hpp"

#include <set>
#include <string>

namespace custos::declarative {

/// All sections of the clusters there are; of one of them if `cluster` is not empty.
result<std::set<section>> sections_at(cli::session& s, const std::string& cluster);

/// The clusters, and these sections of those that are there.
result<configuration> read_present(cli::session& s, const std::set<section>& sections);

using document_visitor =
    std::function<result<void>(const std::string& name, const boost::json::object&)>;
/// Calls `each` for every stored object of a kind, page by page.
result<void> for_documents(cli::session& s, const std::string& cluster, std::string_view kind,
                           const document_visitor& each);

/// Takes one step. `present` learns the ids that it gives. `folder`: where files of secrets are
/// looked for.
result<void> perform(cli::session& s, const step& what, const provider_secrets& secrets,
                     const std::string& folder, configuration& present);

/// A name in the document, which is in that folder (empty: the working directory).
std::string path_in(const std::string& folder, const std::string& name);

/// Fails if a password or private key that a step needs cannot be read.
result<void> check_secrets(const plan& all, const configuration& wanted, const std::string& folder);

} // namespace custos::declarative
