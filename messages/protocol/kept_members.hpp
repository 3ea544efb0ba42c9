#pragma once
// The one list of what a write of a whole object leaves alone: the members that the cluster makes,
// and the restrictions that the writer does not mention. Pure.

#include "messages/config_commands.hpp"

#include <array>
#include <boost/json/object.hpp>

namespace custos::protocol {

/// The cluster makes these members of a provider, and each has an operation of its own.
inline constexpr std::array<std::string_view, 7> provider_secrets_and_keys{
    "primary_keys",
    "sealed_password",
    "client_certificate",
    "sealed_client_private_key",
    "next_client_certificate",
    "sealed_next_client_private_key",
    "client_certificate_request"};

/// Returns whether the cluster, and no administrator, writes this member of an object.
bool is_member_made_by_cluster(object_kind kind, std::string_view member);

/// Copies a provider's keys, secrets and rotation state from `stored` into `given`.
void keep_provider_state(const boost::json::object& stored, boost::json::object& given);

/// Copies into `into` each restriction of `stored` that `written` does not mention, and each host
/// that has joined a group without the writer's knowledge. Returns the names of what was kept.
std::vector<std::string> keep_unmentioned(object_kind kind, const boost::json::object& stored,
                                          const boost::json::object& written,
                                          boost::json::object& into);

/// Adds what a canonical document omits, so that keep_unmentioned() keeps nothing of `stored`.
void mention_all(object_kind kind, const boost::json::object& stored,
                 boost::json::object& document);

} // namespace custos::protocol
