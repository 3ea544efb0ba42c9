#include "actors/audit/site/site_query.hpp"

#include "actors/audit/changes/sentences.hpp"
#include "actors/audit/checkpoint.hpp"
#include "actors/audit/strangers.hpp"
#include "adapters/text/characters.hpp"

#include <algorithm>

namespace custos::audit {

namespace {

bool fits_filter(std::string_view value, std::string_view wanted) {
  if (wanted.ends_with('*'))
    return value.starts_with(wanted.substr(0, wanted.size() - 1));
  return wanted.empty() || value == wanted;
}

} // namespace

std::string text_of(const site_cursor& cursor) {
  auto out = cursor.time;
  for (const auto& [chain, top] : cursor.tops)
    out.append("~").append(chain).append(".").append(std::to_string(top));
  return out;
}

result<site_cursor> site_cursor_of(std::string_view text) {
  site_cursor out;
  auto end = std::min(text.find('~'), text.size());
  out.time = text.substr(0, end);
  while (end < text.size()) {
    text.remove_prefix(end + 1);
    end = std::min(text.find('~'), text.size());
    const auto item = text.substr(0, end);
    const auto dot = item.find('.');
    const auto top = text::number_of<std::uint64_t>(item.substr(dot + 1));
    if (dot == std::string_view::npos || !top)
      break;
    out.tops[std::string(item.substr(0, dot))] = *top;
    if (end == text.size())
      return out;
  }
  return field_error(errc::invalid_argument, "cursor", "expected the `next` of the page before");
}

std::vector<record_query> site_query::queries_to(const std::string& node) const {
  // A log can filter by actor and action, but not by host or by the person behind the coordinator.
  std::vector<record_query> out;
  const auto add = [&](const std::string& actor, const std::string& action) {
    auto& query = out.emplace_back(records);
    query.actor = actor;
    query.action = action;
  };
  const auto& caller = host.empty() ? records.actor : host;
  if (node.empty()) {
    add(records.actor, records.action);
  } else if (!records.action.empty()) {
    add(records.action.starts_with("key.") ? caller : std::string(), records.action);
  } else if (only_changes) {
    for (const auto* const action : node_change_actions)
      add("", action);
  } else {
    add(caller, "");
    if (!caller.empty())
      for (const auto* const action : {"config.*", "host.*"})
        add("", action);
    if (!host.empty())
      add(std::string(nobody), "attest.*");
  }
  return out;
}

bool site_query::matches(const logged_change& change, const audit_record& record) const {
  if (record.action == checkpoint_action && records.action.empty())
    return false;
  // The history of one host begins with its join.
  const bool is_own_join = !host.empty() && record.action == "custos:Hosts.join";
  if (only_changes && (!is_change(change.node, record) || (is_routine(change) && !is_own_join)))
    return false;
  if (!fits_filter(record.action, records.action) ||
      !(fits_filter(change.who, records.actor) || fits_filter(record.actor, records.actor)) ||
      !(host.empty() || host == host_of(change)))
    return false;
  const auto contains = [this](const std::string& in) { return in.find(search) != in.npos; };
  return contains(record.object) || contains(record.detail) ||
         contains(sentence_of(change, record));
}

result<site_query> site_query_of(std::map<std::string, std::string, std::less<>> given) {
  constexpr std::array<std::string_view, 5> passed_on{"actor", "action", "outcome", "since",
                                                      "until"};
  site_query out;
  auto limit = site_page_records_usual;
  for (const auto& [name, value] : given) {
    if (name == "host") {
      out.host = value;
    } else if (name == "search") {
      out.search = value;
    } else if (name == "cursor") {
      CUSTOS_TRY(out.cursor, site_cursor_of(value));
    } else if (name == "changes") {
      if (value != "true" && value != "false")
        return field_error(errc::invalid_argument, name, "expected true or false");
      out.only_changes = value == "true";
    } else if (name == "limit") {
      limit = text::number_of<std::size_t>(value).value_or(0);
      if (limit == 0 || limit > site_page_records_max)
        return field_error(errc::invalid_argument, name,
                           "expected 1 to " + std::to_string(site_page_records_max));
    } else if (name != "patience-ms" && std::ranges::find(passed_on, name) == passed_on.end()) {
      return field_error(errc::invalid_argument, name,
                         "expected limit, cursor, host, actor, action, outcome, search, changes, "
                         "since or until");
    }
  }
  std::erase_if(given, [&passed_on](const auto& one) {
    return std::ranges::find(passed_on, one.first) == passed_on.end();
  });
  CUSTOS_TRY(out.records, query_of(given));
  out.records.limit = limit;
  return out;
}

} // namespace custos::audit
