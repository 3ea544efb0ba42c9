#include "actors/coordinator/changes/returned_access.hpp"

#include "adapters/json/member.hpp"

namespace custos::coordinator {

std::string returned_access(std::string_view operation, object_kind kind, const std::string& name,
                            const maybe_document& before, const maybe_document& after) {
  if (!before)
    return "";
  // Other operations move a quarantine to another name, or ask their own question.
  const bool may_release = operation == "custos:Hosts.quarantine";
  const bool clears_flag = kind == object_kind::host && after &&
                           json::is_true(*before, "quarantined") &&
                           !json::is_true(*after, "quarantined");
  if (may_release && (clears_flag || (kind == object_kind::quarantine && !after)))
    return "This ends the quarantine of " + name + ", which can then get its keys again.";
  if (kind == object_kind::key_revocation && !after)
    return "This ends the revocation of the key " + name + ", which hosts can then open again.";
  if (kind == object_kind::software_ban && !after)
    return "This ends the ban of " + std::string(json::text_of(*before, "package")) +
           ", so hosts that run it may get keys again.";
  if (kind == object_kind::denial && !after)
    return "This removes the denial " + name + ", so the boots that it refuses may get keys again.";
  return "";
}

} // namespace custos::coordinator
