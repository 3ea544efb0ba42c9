#pragma once
// Keeps out images with which a host would get keys whatever kernel, arguments or initrd it boots.

#include "actors/coordinator/tasks/task_run.hpp"
#include "messages/error.hpp"

#include <boost/json/object.hpp>
#include <optional>
#include <string>

namespace custos::coordinator {

/// Returns what the image does not check, if it is enforced and did not have that gap `before`.
/// Otherwise returns an empty text. Both documents may be missing.
std::string new_coverage_gap(const std::optional<boost::json::object>& before,
                             const std::optional<boost::json::object>& after);

/// Fails if the write opens such a gap and its request does not name that. An undo and a restored
/// object bring back what the site had, and VMware's clients know no such parameter, so they pass.
result<void> check_image_coverage(const task_change& change, const std::string& name,
                                  const std::optional<boost::json::object>& before,
                                  const std::optional<boost::json::object>& after);

} // namespace custos::coordinator
