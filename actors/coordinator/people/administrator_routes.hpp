#pragma once
// The steps of adding an administrator, which `custos admin add` and `custos login` share.

#include "actors/coordinator/rooms.hpp"

#include <string>

namespace custos::coordinator {

struct new_administrator {
  std::string name;
  role may = role::auditor;
  std::string csr;
  bool is_operator = false; ///< An operator is an auditor to the nodes.
  std::string by = {};      ///< Who has invited this person, unless that is the caller.
  std::string server = {};  ///< The server that stores the login, if any.
};

/// Returns a person with the role administrator, operator or auditor. Fails for any other word.
result<new_administrator> person_with_role(std::string name, std::string_view word,
                                           std::string csr = {});

/// Returns the nodes of the trust authority cluster that ?cluster= names, or of the only one.
result<cluster_nodes> asked_nodes(const rooms& in, const call& c);

/// Returns whether the name has access but no key that works, as after the loss of its only laptop.
/// Fails if it has another role than `given`, or if the nodes do not answer.
async<bool> needs_new_key(const rooms& in, const cluster_nodes& nodes,
                          const new_administrator& given);

/// Returns the word for the role that this name has. Fails for a new name, whose role must be
/// named.
result<std::string> current_role(const rooms& in, const std::string& name);

/// Fails if a new login would get a name that somebody has, unless the caller has confirmed that.
/// `is_known` is true if the nodes know the name.
result<void> confirm_name(const rooms& in, const call& c, const std::string& name, bool is_known);

/// Has a node issue the certificate, and grants access at the nodes and the coordinator. Fails with
/// errc::already_exists if the nodes know the name, unless it needs a new key.
async<boost::json::object> add_administrator(const rooms& in, call& c, cluster_nodes nodes,
                                             const new_administrator& given);

/// Gives the person a role without a key, for a password. It changes nothing for a person who has
/// that role and needs a new key, and fails with errc::already_exists for any other known name.
async<> add_person_without_key(const rooms& in, const cluster_nodes& nodes,
                               const new_administrator& given);

/// Adds an administrator, and returns everything that a stored login needs. Fails like
/// add_administrator().
async<boost::json::object> issue_login(const rooms& in, call& c, cluster_nodes nodes,
                                       new_administrator given);

/// Withdraws the certificates of a name that was removed, which an earlier release has not done.
/// Returns whether adding the name now revives nothing. Fails if the nodes accept no change.
async<bool> prepare_reuse(const rooms& in, const cluster_nodes& nodes, const std::string& name);

/// Ends the certificates and tokens of a name, first here and then at the nodes. Returns whether it
/// had access, and fails if the nodes may still accept it.
async<bool> end_access(const rooms& in, call& c, const result<cluster_nodes>& nodes,
                       const std::string& name);

} // namespace custos::coordinator
