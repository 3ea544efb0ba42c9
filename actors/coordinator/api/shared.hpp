#pragma once
// What handlers of several subjects have in common.

#include "actors/coordinator/api/call.hpp"
#include "actors/coordinator/hosts/host_objects.hpp"
#include "actors/coordinator/providers/provider_documents.hpp"
#include "actors/coordinator/rooms.hpp"
#include "messages/config.hpp"
#include "messages/protocol/host_report.hpp"

#include <string>

namespace custos::coordinator {

struct rooms;
class certificate_list;

/// The certificates that clusters and this coordinator work with (certificate_list::told).
later<boost::json::object> list_certificates(const rooms& in, task_ptr run,
                                             std::chrono::milliseconds patience = {});
/// Returns the same without those of hosts, as a list to which more can be added.
later<certificate_list> server_certificates(const rooms& in, task_ptr run,
                                            std::chrono::milliseconds patience);

/// Creates an object of the configuration, and answers with its name.
async<reply> created(const cluster_nodes& nodes, std::string kind, std::string name,
                     std::string document);

/// Objects of a kind as they are stored, with health: do the nodes agree.
async<reply> read_shown(const cluster_nodes& nodes, std::string kind);
/// One of them.
async<reply> read_shown(const cluster_nodes& nodes, std::string kind, std::string name);

struct seen_image {
  kept_object object;
  std::string last_attested; ///< when a host last attested with it at any node; empty: never
};
/// errc::not_found names `field`.
async<seen_image> read_image(const cluster_nodes& nodes, std::string name, const char* field);

/// Returns a key provider. If it does not exist, errc::not_found names "provider".
async<key_provider> read_provider(const cluster_nodes& nodes, std::string provider);
/// A native provider gets its first primary key from a node.
async<reply> create_provider(const cluster_nodes& nodes, provider_spec spec);

/// Where a node administrates a key provider.
std::string provider_admin_path(const std::string& provider, const std::string& end);

/// The host in whichever trusted cluster it is. errc::not_found names "host".
result<member> trusted_host(const inventory& known, const std::string& host);
/// Returns the nodes of each trust authority that has this host group. Fails with errc::not_found
/// if none has it.
async<std::vector<cluster_nodes>> authorities_with_group(const rooms& in, std::string group);
/// Lets a host attest when all nodes have what was configured; what it says of itself after that.
async<protocol::host_report> attest_host(const rooms& in, const call& c, member host);

/// Gives the host {member} of {cluster} another id.
/// An undo passes the `earlier` states of the rules, by trust authority cluster.
async<reply> rename_member(const rooms& in, call& c, const std::string& to,
                           std::map<std::string, host_rules>* earlier = nullptr);

} // namespace custos::coordinator
