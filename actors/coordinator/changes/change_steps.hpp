#pragma once
// Records how a change has altered each object, and plans its reversal. Pure.

#include "messages/config.hpp"
#include "messages/protocol/config_batch.hpp"
#include "messages/protocol/document.hpp"

#include <map>

namespace custos::coordinator {

using maybe_document = std::optional<boost::json::object>;
using stored_documents = std::map<std::pair<object_kind, std::string>, maybe_document>;

/// If the object existed both before and after, only the members that differ are listed.
struct change_step {
  std::string cluster, kind, name;
  maybe_document before, after;
};
BOOST_DESCRIBE_STRUCT(change_step, (), (cluster, kind, name, before, after))

/// Returns whether a provider's rule or owners name the host group.
bool names_group(const key_provider& provider, const std::string& group);

/// Returns false if a write to an object of this kind can neither give nor take a key that exists.
bool may_affect_hosts(object_kind kind, const maybe_document& before, const maybe_document& after);

/// Like may_affect_hosts(), but also returns false for a write that only grants something.
bool may_take_keys(object_kind kind, const maybe_document& before, const maybe_document& after);

/// Returns whether the write only admits a host, as a join does.
bool only_admits(object_kind kind, const maybe_document& before, const maybe_document& after);

/// Returns why such a write cannot be undone, or an empty text.
std::string why_final(object_kind kind, const maybe_document& before, const maybe_document& after);

/// Returns the step without the members that the cluster makes, unless the object was deleted.
change_step step_of(object_kind kind, const std::string& name, maybe_document before,
                    maybe_document after);

/// Returns whether `later` has changed the same members, or refers to what `earlier` has created.
bool depends_on(const change_step& later, const change_step& earlier);

/// Returns the writes that reverse the steps. Fails if `current` is not what the steps have left.
result<protocol::config_writes> plan_undo(const std::vector<change_step>& steps,
                                          const stored_documents& current);

} // namespace custos::coordinator
