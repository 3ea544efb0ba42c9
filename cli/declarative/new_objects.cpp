#include "cli/declarative/new_objects.hpp"

#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"

#include <boost/json.hpp>

namespace custos::declarative {

namespace bj = boost::json;

namespace {

constexpr std::size_t new_value_bytes_max = 100;

void list_new_members(const bj::object& object, const std::string& prefix,
                      std::vector<std::string>& out) {
  for (const auto& member : object) {
    const auto path = prefix + std::string(member.key());
    const auto& value = member.value();
    if (value.is_object()) {
      list_new_members(value.get_object(), path + ".", out);
      continue;
    }
    const auto shown = value.is_string() ? std::string(value.get_string()) : bj::serialize(value);
    if (!shown.empty() && shown != "[]")
      out.push_back(path + ": " + (shown.size() > new_value_bytes_max ? "(not shown)" : shown));
  }
}

} // namespace

std::vector<std::string> describe_new_objects(const plan& all) {
  std::vector<std::string> out;
  for (const auto& one : all.steps) {
    std::vector<std::string> members;
    if (one.what == action::create)
      list_new_members(one.wanted, "", members);
    if (!members.empty())
      out.push_back(text::printable("new " + to_string(one.key) + ": " + text::joined(members)));
  }
  return out;
}

} // namespace custos::declarative
