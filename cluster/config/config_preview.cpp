#include "cluster/config/config_preview.hpp"

#include "cluster/config/config_state.hpp"
#include "cluster/config/consequences.hpp"
#include "messages/causes.hpp"

namespace custos::cluster {

result<config_ptr> with_changes(const config_ptr& present,
                                const std::vector<config_command>& changes) {
  if (changes.size() > preview_changes_max)
    return field_error(errc::too_large, "/changes",
                       "expected at most " + std::to_string(preview_changes_max) + " changes");
  auto next = std::make_shared<config_snapshot>(*present);
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto& c = changes[i];
    const auto at = "/changes/" + std::to_string(i);
    object_ptr object;
    if (c.action != config_action::erase) {
      auto value = read_object(c.kind, c.name, c.document);
      if (!value) {
        value.failure().field.insert(0, at);
        return value.failure();
      }
      object = make_object(c.name, *std::move(value));
    }
    const auto further = consequences_of(*next, {c.kind, c.name, object});
    if (!show(*next, c.kind, c.name, object))
      return no_such_object(at, "there is no " + described(c.kind, c.name));
    for (const auto& one : further)
      show(*next, one.kind, one.name, one.object);
  }
  return config_ptr(std::move(next));
}

} // namespace custos::cluster
