#pragma once
// The one rule for consent: a change needs it if it takes keys from a host, gives access back,
// lifts a restriction or ends a secret. It looks only at the documents before and after, so it does
// not matter which operation writes them. Pure.

#include "actors/coordinator/changes/change_steps.hpp"
#include "messages/protocol/impact/impact.hpp"

#include <string>
#include <vector>

namespace custos::coordinator {

struct object_change {
  object_kind kind = object_kind::tpm_ca;
  std::string name;
  maybe_document before, after;
};
/// Each object is listed once. One that stays as it is may be listed to explain the others.
using object_changes = std::vector<object_change>;

/// Returns a sentence for each access that the changes give back, each restriction that they lift,
/// and each secret that they end.
std::vector<std::string> effects_needing_consent(const object_changes& changes);

/// Returns whether the changes can take keys from a host in a way that needs consent. It is false
/// for changes that only grant something, and for a quarantine.
bool may_cost_keys(const object_changes& changes);

/// Returns whether the predicted loss of keys, or the doubt about it, needs consent.
bool costs_keys(const object_changes& changes, const protocol::change_impact& impact);

} // namespace custos::coordinator
