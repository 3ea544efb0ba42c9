#include "actors/coordinator/changes/step_text.hpp"

#include "adapters/json/member.hpp"

#include <map>

namespace custos::coordinator {

namespace {

std::string step_sentence(const change_step& step, const std::string& object) {
  if (!step.before || !step.after)
    return (step.after ? "created " : "deleted ") + object;
  auto members = *step.before;
  members.insert(step.after->begin(), step.after->end());
  std::string names;
  for (const auto& one : members)
    names.append(names.empty() ? " (" : ", ").append(one.key());
  return "changed " + object + names + (names.empty() ? "" : ")");
}

bool step_changes(const change_step& step, std::string_view member) {
  return step.before && step.after &&
         (step.before->contains(member) || step.after->contains(member));
}

/// Returns whether a step of a host's boots adds a rejection and changes no approval.
bool only_rejects(const change_step& step) {
  const auto count = [](const maybe_document& side, std::string_view member) {
    return side ? json::array_of(*side, member).size() : 0;
  };
  return count(step.after, "rejected") > count(step.before, "rejected") &&
         count(step.before, "boots") + count(step.after, "boots") == 0;
}

} // namespace

std::string summary_of_step(const change_step& step) {
  return step_sentence(step, step.kind + "/" + step.name);
}

std::string description_of_step(const change_step& step) {
  const auto& name = step.name;

  if (step.kind == "hosts" && step_changes(step, "ek_spki_sha256"))
    return "replaced the TPM of " + name;
  if (step.kind == "hosts" && step_changes(step, "quarantined"))
    return (json::is_true(*step.after, "quarantined") ? "quarantined "
                                                      : "ended the quarantine of ") +
           name;
  if (step.kind == "endorsement-keys" && (!step.before || !step.after))
    return (step.after ? "approved the TPM " : "withdrew the approval of the TPM ") + name;
  if (step.kind == "host-boots" && only_rejects(step))
    return "rejected a boot of " + name;
  if (step.kind == "host-boots")
    return "changed the approved boots of " + name;
  if (step.kind == "key-holders")
    return "changed who owns a TPM's keys";
  static const std::map<std::string, std::string> nouns{{"base-images", "the image "},
                                                        {"host-groups", "the group "},
                                                        {"key-providers", "the provider "}};
  if (const auto noun = nouns.find(step.kind); noun != nouns.end())
    return step_sentence(step, noun->second + name);
  return step.kind == "settings" ? step_sentence(step, "the settings") : summary_of_step(step);
}

} // namespace custos::coordinator
