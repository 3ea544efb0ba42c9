#include "actors/gateway/serving/router.hpp"

#include "actors/audit/open_changes.hpp"
#include "messages/version.hpp"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/json.hpp>

namespace custos::gateway {

namespace {

std::vector<std::string_view> segments_of(std::string_view path) {
  constexpr std::size_t usual_segments_max = 8;
  std::vector<std::string_view> result;
  result.reserve(usual_segments_max);
  while (!path.empty()) {
    if (path.front() == '/')
      path.remove_prefix(1);
    const auto end = path.find('/');
    result.push_back(path.substr(0, end));
    path = end == std::string_view::npos ? std::string_view{} : path.substr(end);
  }
  return result;
}

bool is_name(std::string_view segment) {
  return segment.size() > 2 && segment.front() == '{' && segment.back() == '}';
}

bool matches(const std::vector<std::string>& wanted, const std::vector<std::string_view>& path) {
  if (wanted.size() != path.size())
    return false;
  // From the end: that is where routes differ.
  for (std::size_t i = wanted.size(); i-- > 0;)
    if (is_name(wanted[i]) ? path[i].empty() : wanted[i] != path[i])
      return false;
  return true;
}

path_values values_of(const std::vector<std::string>& wanted,
                      const std::vector<std::string_view>& path) {
  path_values values;
  for (std::size_t i = 0; i < wanted.size(); ++i)
    if (is_name(wanted[i]))
      values.emplace(wanted[i].substr(1, wanted[i].size() - 2), path[i]);
  return values;
}

boost::json::object operation_of(const route& r) {
  boost::json::object operation;
  operation["summary"] = r.summary;
  operation["x-custos-access"] = to_string(r.who);
  boost::json::array parameters;
  for (const auto segment : segments_of(r.pattern))
    if (is_name(segment))
      parameters.push_back(
          boost::json::object{{"name", segment.substr(1, segment.size() - 2)},
                              {"in", "path"},
                              {"required", true},
                              {"schema", boost::json::object{{"type", "string"}}}});
  if (!parameters.empty())
    operation["parameters"] = std::move(parameters);
  boost::json::object problem{
      {"description", "A problem document (RFC 9457)"},
      {"content", boost::json::object{{"application/problem+json", boost::json::object{}}}}};
  operation["responses"] = boost::json::object{
      {"200", boost::json::object{{"description", "Done"}}}, {"default", std::move(problem)}};
  return operation;
}

} // namespace

std::string_view to_string(access a) {
  constexpr std::array names{"open", "consumer", "auditor", "administrator"};
  return names.at(static_cast<std::size_t>(a));
}

void router::add(route r) {
  const auto segments = segments_of(r.pattern);
  segments_.emplace_back(segments.begin(), segments.end());
  routes_.push_back(std::move(r));
}

router::match router::find(std::string_view method, std::string_view path) const {
  const auto segments = segments_of(path);
  match result;
  const auto allow = [&result](std::string_view m) {
    if (std::ranges::find(result.allowed, m) == result.allowed.end())
      result.allowed.emplace_back(m);
  };
  for (std::size_t i = 0; i < routes_.size(); ++i) {
    if (!matches(segments_[i], segments))
      continue;
    const auto& r = routes_[i];
    if (r.method == method || (method == "HEAD" && r.method == "GET")) {
      result.found = &r;
      result.path = values_of(segments_[i], segments);
      return result;
    }
    allow(r.method);
    if (r.method == "GET")
      allow("HEAD");
  }
  return result;
}

std::string router::openapi(std::string_view title) const {
  boost::json::object paths;
  for (const auto& r : routes_) {
    auto& entry = paths[r.pattern];
    if (!entry.is_object())
      entry.emplace_object();
    entry.as_object()[boost::algorithm::to_lower_copy(r.method)] = operation_of(r);
  }
  boost::json::object document;
  document["openapi"] = "3.1.0";
  document["info"] = boost::json::object{{"title", title}, {"version", release_version}};
  document["paths"] = std::move(paths);
  return boost::json::serialize(document);
}

void routed_request::intends(std::vector<audit_record> records) const {
  for (auto& record : records)
    record.outcome = audit::unknown_outcome;
  if (describe_change)
    describe_change(records);
}

} // namespace custos::gateway
