#include "actors/gateway/routes/proposed_changes.hpp"

#include "adapters/json/json.hpp"

namespace custos::gateway {

namespace {

constexpr std::size_t simulate_body_bytes_max = 8U << 20U;
constexpr std::size_t changes_max = 256;

/// {"kind","name"[,"object"]}.
result<config_command> change_of(json::object o, config_action action) {
  config_command out;
  out.action = action;
  CUSTOS_TRY(const auto kind, o.string("kind", 32));
  const auto known = object_kind_of(kind);
  if (!known)
    return field_error(errc::invalid_argument, o.path() + "/kind",
                       "expected a kind of configuration object, such as base-images");
  out.kind = *known;
  CUSTOS_TRY(out.name, o.string("name", 128));
  if (action != config_action::erase) {
    CUSTOS_TRY(const auto document, o.child("object"));
    out.document = document.text();
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

} // namespace

result<simulate_changes> proposed_changes_of(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, simulate_body_bytes_max));
  simulate_changes out;
  for (const auto& [member, action] :
       {std::pair{"put", config_action::put}, std::pair{"erase", config_action::erase}}) {
    CUSTOS_TRY(const auto items, o.array(member, changes_max, true));
    for (const auto& item : items) {
      CUSTOS_TRY(auto change, item.as_object());
      CUSTOS_TRY(auto command, change_of(std::move(change), action));
      out.changes.push_back(std::move(command));
    }
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

} // namespace custos::gateway
