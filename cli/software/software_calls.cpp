#include "cli/software/software_calls.hpp"

#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/impact/announcement.hpp"
#include "messages/protocol/decoded.hpp"
#include "messages/protocol/preview_request.hpp"

#include <set>

namespace custos::cli {

namespace bj = boost::json;

namespace {

result<std::string> software_report_path(session& s, std::string rest, const package_choice& asked,
                                         const std::string& host, const std::string& after) {
  rest += "?limit=1000";
  for (const auto& [name, value] : {std::pair{"&package=", &asked.package},
                                    {"&version=", &asked.version},
                                    {"&host=", &host},
                                    {"&after=", &after}})
    if (!value->empty())
      rest += name + segment(*value);
  return below(own_authority(s), "/software/" + rest);
}

result<std::string> software_objects_path(session& s, object_kind kind, const std::string& rest) {
  return below(own_authority(s), "/configuration/" + std::string(to_string(kind)) + rest);
}

} // namespace

result<protocol::software_page> read_software_hosts(session& s, const std::string& host,
                                                    const package_choice& asked) {
  protocol::software_page out;
  do {
    CUSTOS_TRY(auto page, protocol::decoded<protocol::software_page>(s.ask(
                              "GET", software_report_path(s, "hosts", asked, host, out.next))));
    std::ranges::move(page.hosts, std::back_inserter(out.hosts));
    if (!page.missing.empty())
      out.missing = page.missing;
    out.is_used = page.is_used;
    out.next = page.next;
  } while (!out.next.empty());
  for (const auto& node : out.missing)
    s.warn("Hosts may be missing or out of date, because a node did not report: " + node);
  return out;
}

result<std::vector<protocol::listed_package>> read_packages(session& s,
                                                            const package_choice& asked) {
  std::vector<protocol::listed_package> out;
  std::string after;
  do {
    CUSTOS_TRY(auto page, protocol::decoded<protocol::package_list>(
                              s.ask("GET", software_report_path(s, "packages", asked, "", after))));
    std::ranges::move(page.packages, std::back_inserter(out));
    after = page.next;
  } while (!after.empty());
  std::ranges::sort(out, {},
                    [](const auto& p) { return std::tie(p.package, p.version, p.sha256); });
  return out;
}

std::optional<std::vector<protocol::listed_package>> try_packages(session& s,
                                                                  const package_choice& asked) {
  auto packages = read_packages(s, asked);
  if (packages)
    return *std::move(packages);
  s.warn("The catalogue could not be read: " + packages.failure().message);
  return std::nullopt;
}

result<bj::object> read_software_objects(session& s, object_kind kind) {
  bj::object out;
  std::string after;
  do {
    const auto query = "?limit=1000" + (after.empty() ? "" : "&after=" + segment(after));
    CUSTOS_TRY(const auto page, s.ask("GET", software_objects_path(s, kind, query)));
    for (const auto& item : json::array_of(json::object_in(page), "objects"))
      out[json::text_of(json::object_in(item), "name")] =
          json::object_of(json::object_in(item), "object");
    after = text_in(page, "next").value_or("");
  } while (!after.empty());
  return out;
}

result<void> change_software_object(session& s, object_kind kind, const std::string& name,
                                    const bj::value& document) {
  CUSTOS_CHECK(s.without_task());
  CUSTOS_CHECK(s.ask(document.is_null() ? "DELETE" : "PUT",
                     software_objects_path(s, kind, "/" + segment(name)), document));
  return {};
}

result<void> confirm_deletions(session& s, object_kind kind,
                               const std::vector<std::string>& names) {
  if (names.size() < 2 || s.options().yes)
    return {};
  protocol::preview_request changes{{}, std::vector<protocol::previewed_object>()};
  for (const auto& name : names)
    changes.erase->push_back({std::string(to_string(kind)), name});
  const auto request = protocol::encode(changes);
  const auto impact = impact_of(s, own_authority(s), request);
  if (!impact.harms_hosts())
    return {};
  announce(s, protocol::describe_impact(impact, request, "would"));
  CUSTOS_CHECK(require_consent(s, "This has the effects above."));
  s.remarks().has_consent = true;
  return {};
}

result<void> report_absence(const session& s, const std::string& finding, const char* list) {
  s.warn(finding + ". See `custos software " + list + "`");
  return {};
}

void add_software_commands(command_set& commands) {
  auto* const group = commands.group(
      "software", "Decide which programs hosts may run, and see which foreign files they have run");
  add_software_reports(commands, group);
  add_catalogue_commands(commands, group);
  add_exception_commands(commands, group);
}

} // namespace custos::cli
