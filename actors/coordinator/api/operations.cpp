#include "actors/coordinator/api/operations.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

using group = std::vector<std::unique_ptr<operation>>;

constexpr std::string_view action_mark = "?action=";
constexpr std::string_view dry_run_mark = "dry_run=true"; ///< behind ? or &

gateway::access access_of(const group& all) {
  const auto any = [&all](auto is) {
    return std::any_of(all.begin(), all.end(), [&is](const auto& one) { return is(*one); });
  };
  if (any([](const operation& o) { return o.needed.how == requirement::kind::nothing; }))
    return gateway::access::open;
  return any([](const operation& o) { return o.changes(); }) ? gateway::access::administrator
                                                             : gateway::access::auditor;
}

std::string summary_of(const group& all) {
  std::string out;
  for (const auto& one : all) {
    out += out.empty() ? "" : ". ";
    if (!one->action.empty())
      out += "With action=" + one->action + ": ";
    if (one->is_dry_run)
      out += "With " + std::string(dry_run_mark) + ": ";
    out += one->summary;
  }
  return out;
}

error wrong_action_of(const group& all) {
  std::string expected;
  for (const auto& one : all)
    if (!one->is_dry_run)
      expected += (expected.empty() ? "" : " or ") +
                  (one->action.empty() ? "no action" : "\"" + one->action + "\"");
  return field_error(errc::invalid_argument, "action", "expected " + expected);
}

operations::match by_action(const group& all, const http::request& r) {
  const auto given = r.query.find("action");
  // Most operations have no action, and do not mind one.
  const bool minds =
      std::any_of(all.begin(), all.end(), [](const auto& o) { return !o->action.empty(); });
  for (const auto& one : all)
    if (!minds || one->action == (given == r.query.end() ? "" : given->second))
      return {one.get(), {}, std::nullopt};
  const auto plain =
      std::find_if(all.begin(), all.end(), [](const auto& o) { return o->action.empty(); });
  return {(plain == all.end() ? all.front() : *plain).get(), {}, wrong_action_of(all)};
}

/// The dry run of what was found. A call that is meant as one must not change anything, whatever
/// else is wrong with it.
operations::match dry_run_of(operations::match found, const group& all, const std::string& wish) {
  if (wish == "false" || !found.found->changes())
    return found;
  const auto dry = std::find_if(all.begin(), all.end(), [&found](const auto& o) {
    return o->is_dry_run && o->action == found.found->action;
  });
  if (dry == all.end())
    found.wrong_action = field_error(errc::invalid_argument, "dry_run",
                                     "expected none: this operation has no dry run");
  else if (wish != "true")
    found.wrong_action = field_error(errc::invalid_argument, "dry_run", "expected true or false");
  else
    found.found = dry->get();
  return found;
}

} // namespace

void operations::add(row about, effect does, reading read) {
  auto one = std::make_unique<operation>();
  static_cast<row&>(*one) = std::move(about);
  one->does = does;
  one->read = std::move(read);
  one->is_dry_run = one->path.ends_with(dry_run_mark);
  if (one->is_dry_run)
    one->path.resize(one->path.size() - dry_run_mark.size() - 1);
  if (const auto at = one->path.find(action_mark); at != std::string::npos)
    one->action = one->path.substr(at + action_mark.size());
  one->path.resize(std::min(one->path.find('?'), one->path.size()));
  const auto same = std::find_if(groups_.begin(), groups_.end(), [&one](const group& g) {
    return g.front()->method == one->method && g.front()->path == one->path;
  });
  if (same == groups_.end())
    groups_.emplace_back().push_back(std::move(one));
  else
    same->push_back(std::move(one));
}

void operations::guard(std::string_view method, std::string_view path, const effect_guard& check) {
  for (const auto& g : groups_)
    for (const auto& one : g)
      if (one->method == method && one->path == path)
        one->guard = check;
}

const operation* operations::find(std::string_view method, std::string_view pattern,
                                  std::string_view action) const {
  const operation* plain = nullptr;
  for (const auto& g : groups_)
    for (const auto& one : g) {
      if (one->method != method || "/api" + one->path != pattern)
        continue;
      if (one->action == action)
        return one.get();
      plain = plain == nullptr ? one.get() : plain;
    }
  return plain;
}

std::vector<const operation*> operations::rows_of(std::string_view method,
                                                  std::string_view pattern) const {
  std::vector<const operation*> out;
  for (const auto& g : groups_)
    for (const auto& one : g)
      if (one->method == method && "/api" + one->path == pattern)
        out.push_back(one.get());
  return out;
}

gateway::router operations::router() const {
  gateway::router out;
  for (const auto& g : groups_)
    out.add({g.front()->method, "/api" + g.front()->path, access_of(g), summary_of(g), {}});
  return out;
}

result<operations::match> operations::find(const gateway::router& routes,
                                           const http::request& r) const {
  auto matched = routes.find(r.method, r.path);
  if (matched.found == nullptr)
    return make_error(matched.allowed.empty() ? errc::not_found : errc::method_not_allowed,
                      "there is no such operation");
  const auto& all = groups_.at(static_cast<std::size_t>(matched.found - routes.routes().data()));
  auto found = by_action(all, r);
  found.path = std::move(matched.path);
  const auto dry_run = r.query.find("dry_run");
  return dry_run == r.query.end() ? found : dry_run_of(std::move(found), all, dry_run->second);
}

} // namespace custos::coordinator
