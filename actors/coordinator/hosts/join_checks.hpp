#pragma once
// Decides whether a machine with a valid token may join under the name that it asks for. Pure.

#include "actors/coordinator/hosts/host_objects.hpp"
#include "actors/coordinator/hosts/host_tokens.hpp"
#include "actors/coordinator/inventory/inventory.hpp"

namespace custos::coordinator {

/// A trust authority cluster, as far as it concerns a join.
struct authority_facts {
  host_objects objects;
  host_rules rules = {}; ///< These are read only for a token that grants no access.
  bool is_closed = false;
};

struct join_facts {
  member host;
  std::optional<member> entry; ///< The member that already has the name.
  std::string other_with_key;  ///< Another member that has the machine's certificate.
  proved_tpm tpm;              ///< This has no keys unless the machine has proved one.
  bool has_tried_proof = false;
  token_limits limits;
  bool enters_group = false;
  std::vector<authority_facts> authorities;
};

/// Fails if the machine would get the name or the rights of another, or more than its token grants.
result<void> check_join(const join_facts& facts);

/// Returns the refusal of a machine that has something of another member.
error clone_refusal(const std::string& what);

} // namespace custos::coordinator
