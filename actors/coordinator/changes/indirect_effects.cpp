#include "actors/coordinator/changes/indirect_effects.hpp"

#include "actors/coordinator/hosts/host_changes.hpp"
#include "actors/coordinator/inventory/audit_details.hpp"
#include "actors/coordinator/inventory/member_documents.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/text.hpp"
#include "messages/causes.hpp"
#include "messages/config_commands.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/host_join.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// A server in the place of a node receives key servers' secrets, and supplies the documents that
/// the coordinator edits and writes back to the real nodes.
constexpr std::array privileges_of_a_node{
    privilege::manage_trusted_hosts, privilege::manage_kms_trust,
    privilege::configure_host_certificates, privilege::configure_host_metadata};

struct guarded_setting {
  const char* name;
  bool attestation_settings::*member;
};
constexpr guarded_setting serves_hosts{"services_enabled", &attestation_settings::services_enabled};
constexpr guarded_setting open_enrolment{"open_enrolment", &attestation_settings::open_enrolment};

bool is_switched_on(const bj::object& settings, const guarded_setting& which) {
  return cluster::decode_object<attestation_settings>(settings).*which.member;
}

result<void> require_host_management(const call& c, const std::string& because) {
  return require_privilege(c, privilege::manage_trusted_hosts, because);
}

bool manages_all_trust(const call& c) {
  return std::ranges::all_of(privileges_of_a_node, [&c](privilege one) { return c.may.has(one); });
}

/// Fails if the cluster does not exist, so that nothing can be created between guard and handler.
result<cluster_type> type_of_cluster(const rooms& in, const call& c) {
  if (in.known->cluster(c.at("cluster"), cluster_type::trusted))
    return cluster_type::trusted;
  CUSTOS_CHECK(in.known->cluster(c.at("cluster"), cluster_type::trust_authority));
  return cluster_type::trust_authority;
}

// ---- nodes --------------------------------------------------------------------------------------

/// Returns whether the node has the certificate of another node of its cluster, or that of the CA
/// that issued the coordinator's client certificate.
bool has_cluster_certificate(const rooms& in, const member& node) {
  for (const auto& other : in.known->members(node.cluster))
    if (other.certificate == node.certificate)
      return true;
  const auto given = crypto::certificates_from_pem(as_bytes(node.certificate));
  crypto::verify_options options;
  options.now = in.now();
  return given && in.client_certificate &&
         std::ranges::all_of(*given, [&](const crypto::certificate& ca) {
           return crypto::verify_chain(in.client_certificate, {}, {ca}, options).ok();
         });
}

result<void> check_node_entry(const rooms& in, const call& c, const member& node) {
  CUSTOS_CHECK(require_host_management(c, "the call changes the nodes of a trust authority"));
  if (has_cluster_certificate(in, node))
    return {};
  if (c.is_locked) // Such a server could claim that the caller's key is unlocked.
    return protocol::needs_code();
  for (const auto needed : privileges_of_a_node)
    CUSTOS_CHECK(require_privilege(c, needed,
                                   "the certificate of " + node.id +
                                       " is not the cluster's CA, and nodes receive secrets"));
  return {};
}

// ---- hosts --------------------------------------------------------------------------------------

/// Returns what identifies a host: its id, its address, and the certificates that it is pinned to.
std::vector<std::string> identifiers_of(const member& host) {
  std::vector<std::string> out{"id " + host.id};
  if (host.url != protocol::outbound_url)
    out.push_back("address " + host.url);
  if (const auto given = crypto::certificates_from_pem(as_bytes(host.certificate)))
    for (const auto& one : *given)
      if (!one.is_ca())
        out.push_back("certificate " + crypto::hex(one.fingerprint()));
  return out;
}

/// A second entry with a host's id would answer in its place. One with its address or certificate
/// would give it the services of the new entry's cluster.
result<void> check_hosts_are_new(const rooms& in, const call& c, const std::vector<member>& added) {
  std::set<std::string> added_ids;
  for (const auto& host : added)
    added_ids.insert(host.id);
  std::set<std::string> taken;
  for (const auto& cluster : in.known->clusters())
    if (cluster.type == cluster_type::trusted)
      for (const auto& host : in.known->members(cluster.id))
        // The inventory itself refuses an id that the same cluster already has.
        if (cluster.id != c.at("cluster") || !added_ids.contains(host.id))
          for (auto& identifier : identifiers_of(host))
            taken.insert(std::move(identifier));
  for (const auto& host : added)
    for (const auto& identifier : identifiers_of(host))
      if (taken.contains(identifier))
        return require_host_management(c, "another host has the " + identifier);
  return {};
}

/// With open enrolment a host gets no keys by joining that it would not get otherwise.
async<> guard_admission(const rooms& in, const call& c) {
  if (c.may.has(privilege::manage_trusted_hosts))
    co_return result<void>();
  CUSTOS_CO_CHECK(in.known->cluster(c.at("cluster"), cluster_type::trusted));
  for (const auto& cluster : in.authorities.ids()) {
    if (in.known->members(cluster).empty())
      continue;
    CUSTOS_CO_TRY(const auto nodes, in.authorities.nodes_of(cluster));
    CUSTOS_CO_TRY(const auto settings, co_await nodes.read("settings", "settings"));
    if (!is_switched_on(settings, open_enrolment))
      co_return require_host_management(c, "the cluster " + cluster +
                                               " gives keys only to hosts that were admitted");
  }
  co_return result<void>();
}

/// Returns whether a rule admits a host under only one of its ids. An entry with the exact old id
/// is renamed with the host.
bool rename_changes(const host_rule& rule, const std::string& from, const std::string& to) {
  const auto list = rule.named_hosts();
  return rule.names(from) != (rule.names(to) || std::ranges::find(list, from) != list.end());
}

// ---- the guards ---------------------------------------------------------------------------------

async<> guard_new_cluster(const rooms&, const call& c) {
  CUSTOS_CO_TRY(const auto added, read_cluster(c.request.body));
  if (added.type == cluster_type::trusted)
    co_return result<void>();
  co_return require_host_management(c, "the call adds a trust authority");
}

async<> guard_new_members(const rooms& in, const call& c) {
  if (manages_all_trust(c))
    co_return result<void>();
  CUSTOS_CO_TRY(const auto type, type_of_cluster(in, c));
  CUSTOS_CO_TRY(const auto added, read_members(c.request.body, c.at("cluster")));
  if (type == cluster_type::trusted) {
    CUSTOS_CO_CHECK(check_hosts_are_new(in, c, added.members));
    co_return co_await guard_admission(in, c);
  }
  for (const auto& node : added.members)
    CUSTOS_CO_CHECK(check_node_entry(in, c, node));
  co_return result<void>();
}

async<> guard_changed_member(const rooms& in, const call& c) {
  if (manages_all_trust(c))
    co_return result<void>();
  CUSTOS_CO_TRY(const auto after,
                read_changed_member(c.request.body, c.at("cluster"), c.at("member")));
  CUSTOS_CO_TRY(const auto before, member_named(in.known->members(after.cluster), after.id));
  if (!in.known->cluster(after.cluster, cluster_type::trusted))
    co_return check_node_entry(in, c, after);
  if (is_same_host(before, after))
    co_return result<void>();
  // Administrators take endorsement keys and images from the machine that answers for a host.
  co_return require_host_management(c, "another machine would answer for " + after.id);
}

async<> guard_removed_member(const rooms& in, const call& c) {
  if (c.may.has(privilege::manage_trusted_hosts))
    co_return result<void>();
  CUSTOS_CO_TRY(const auto type, type_of_cluster(in, c));
  if (type == cluster_type::trusted)
    co_return require_host_management(c, "removing a host puts it in quarantine");
  co_return require_host_management(c, "the call changes the nodes of a trust authority");
}

async<> guard_rename(const rooms& in, const call& c) {
  CUSTOS_CO_CHECK(require_host_management(c, "a host's id decides which keys it gets"));
  if (c.may.has(privilege::manage_kms_trust))
    co_return result<void>();
  CUSTOS_CO_TRY(auto request, json::parse_object(c.request.body));
  CUSTOS_CO_TRY(const auto to, request.string("id", object_name_bytes_max));
  for (const auto& cluster : in.authorities.ids()) {
    if (in.known->members(cluster).empty())
      continue;
    CUSTOS_CO_TRY(const auto nodes, in.authorities.nodes_of(cluster));
    CUSTOS_CO_TRY(const auto rules, co_await read_host_rules(nodes));
    for (const auto& rule : rules)
      if (rename_changes(rule, c.at("member"), to))
        co_return require_privilege(c, privilege::manage_kms_trust,
                                    "the new id changes which key providers admit the host");
  }
  co_return result<void>();
}

/// The end of a quarantine may admit a stolen or removed host, so an operator can only start one.
async<> guard_quarantine(const rooms&, const call& c) {
  CUSTOS_CO_TRY(const auto body, json::parse_any(c.request.body));
  if (json::is_true(json::object_in(body), "quarantined"))
    co_return result<void>();
  co_return require_host_management(c, "the call ends a quarantine");
}

/// Some of the settings decide which hosts are served, and not which TPMs are trusted.
async<> guard_settings(const rooms&, const call& c) {
  if (c.may.has(privilege::manage_trusted_hosts))
    co_return result<void>();
  bj::object wanted; // DELETE restores the defaults
  if (c.request.method != "DELETE") {
    CUSTOS_CO_TRY(const auto body, json::parse_any(c.request.body));
    wanted = body.as_object(); // the row has read it as one
  }
  CUSTOS_CO_TRY(const auto current, co_await c.nodes.read("settings", "settings"));
  for (const auto* const setting : {&serves_hosts, &open_enrolment}) {
    const bool is_written = c.request.method == "DELETE" || wanted.contains(setting->name);
    if (is_written && is_switched_on(wanted, *setting) != is_switched_on(current, *setting))
      co_return require_host_management(c, std::string("the call changes ") + setting->name);
  }
  co_return result<void>();
}

} // namespace

result<void> require_privilege(const call& c, privilege needed, const std::string& because) {
  if (c.may.has(needed))
    return {};
  return caused_by(cause::missing_privilege,
                   make_error(errc::forbidden, "expected the privilege " +
                                                   std::string(to_string(needed)) + ", because " +
                                                   because));
}

void guard_indirect_effects(operations& table, const rooms& in) {
  const auto add = [&](const char* method, const std::string& path,
                       async<> (*check)(const rooms&, const call&)) {
    table.guard(method, path, [&in, check](const call& c) { return check(in, c); });
  };
  const std::string cluster = "/custos/v1/clusters/{cluster}";
  add("POST", "/custos/v1/clusters", guard_new_cluster);
  add("POST", cluster + "/members", guard_new_members);
  add("PUT", cluster + "/configuration/members/{member}", guard_changed_member);
  add("DELETE", cluster + "/members/{member}", guard_removed_member);
  add("POST", cluster + "/members/{member}/rename", guard_rename);
  add("POST", cluster + "/join-tokens", guard_admission);
  const std::string authority = "/custos/v1/trust-authority-clusters/{cluster}";
  add("PUT", authority + "/attestation/hosts/{host}/quarantine", guard_quarantine);
  add("PATCH", authority + "/attestation/settings", guard_settings);
  add("PUT", authority + "/configuration/settings/{name}", guard_settings);
  add("DELETE", authority + "/configuration/settings/{name}", guard_settings);
}

} // namespace custos::coordinator
