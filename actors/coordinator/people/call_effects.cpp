#include "actors/coordinator/people/call_effects.hpp"

#include "actors/coordinator/changes/consent.hpp"
#include "adapters/text/strings.hpp"

namespace custos::coordinator {

result<void> require_consent_to_all(const call& c, const std::vector<std::string>& effects) {
  return effects.empty() ? result<void>() : require_consent(c, text::joined(effects, " "));
}

void note_no_change(call& c) {
  c.about.action = "http." + c.request.method;
  c.about.object = c.request.path;
  c.forget_changes();
}

} // namespace custos::coordinator
