#include "cli/cluster/past_removals.hpp"

#include "actors/audit/reading.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"

#include <algorithm>

namespace custos::cli {

namespace {

/// `read_page` takes a query string and returns a page of the log. A removal that has timed
/// out counts too, because it may have taken effect.
result<bool> has_removal_record(const auto& read_page, const char* action,
                                const std::string& name) {
  const auto is_about_name = [&name](const std::string& line) {
    const auto record = json::parsed_object(line);
    return record && json::text_of(*record, "object") == name &&
           json::text_of(*record, "outcome") != "not-found";
  };
  for (audit::record_query query{.action = action};;) {
    CUSTOS_TRY(const auto document, read_page(audit::text_of(query)));
    CUSTOS_TRY(const auto page, audit::page_of(document));
    if (std::ranges::any_of(page.lines, is_about_name))
      return true;
    if (!page.more || page.next <= query.after)
      return false;
    query.after = page.next;
  }
}

} // namespace

result<bool> has_removed_node(session& s, const std::string& url, const std::string& name) {
  const auto read_page = [&](const std::string& query) {
    return s.exchange(url, "GET", "/audit/v1/records" + query, {});
  };
  return has_removal_record(read_page, "cluster.remove", name);
}

result<bool> has_removed_coordinator(session& s, const std::string& name) {
  const auto read_page = [&s](const std::string& query) {
    return s.ask_text("GET", "/api/custos/v1/audit/records" + query);
  };
  return has_removal_record(read_page, "custos:Coordinators.delete", name);
}

} // namespace custos::cli
