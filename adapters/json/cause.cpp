#include "adapters/json/cause.hpp"

#include "adapters/json/member.hpp"

namespace custos::json {

void set_cause(boost::json::object& to, std::string_view name,
               const std::optional<stated_cause>& stated) {
  if (!stated) {
    to.erase(name);
    return;
  }
  auto& member = to[name].emplace_object();
  member["name"] = stated->name;
  if (!stated->host.empty())
    member["host"] = stated->host;
  if (!stated->image.empty())
    member["image"] = stated->image;
}

std::optional<stated_cause> cause_in(const boost::json::object& from, std::string_view name) {
  const auto* const member = value_of(from, name).if_object();
  if (member == nullptr)
    return std::nullopt;
  return stated_cause{text_of(*member, "name"), text_of(*member, "host"),
                      text_of(*member, "image")};
}

} // namespace custos::json
