#include "runtime/cli/audit/audit_source.hpp"

#include "runtime/cli/commands.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace {

audit_source through_coordinator(session& s, std::string name, const std::string& path) {
  return {std::move(name),
          [&s, path](const audit::record_query& query) -> result<audit::record_page> {
            CUSTOS_TRY(const auto answer, s.ask_text("GET", path + audit::text_of(query)));
            return audit::page_of(answer);
          }};
}

result<std::vector<audit_source>> sources_of_all_nodes(session& s) {
  CUSTOS_TRY(const auto cluster, s.cluster(cluster_kind::trust_authority));
  CUSTOS_TRY(const auto members, s.ask("GET", clusters_path + "/" + cluster + "/members"));
  const auto logs = "/api/custos/v1/trust-authority-clusters/" + cluster + "/audit/members/";
  std::vector<audit_source> out;
  for (const auto& member : members.is_array() ? members.get_array() : boost::json::array()) {
    CUSTOS_TRY(
        const auto name,
        needed_text(member, "id", "unexpected response from the coordinator: expected nodes"));
    out.push_back(through_coordinator(s, name, logs + segment(name) + "/records"));
  }
  if (out.empty())
    return field_error(errc::not_found, "--all-nodes", "the cluster has no nodes in the inventory");
  return out;
}

} // namespace

void add_place_options(CLI::App* command, audit_place& place) {
  auto* const node = command->add_option(
      "--node", place.node,
      "Node whose log is read, https://host:port; default: the coordinator's log");
  add_folder(command, "--directory", place.directory, "Directory of a log, read offline")
      ->excludes(node);
}

result<std::vector<audit_source>> sources_of(session& s, const audit_place& place) {
  if (place.all_nodes)
    return sources_of_all_nodes(s);
  if (!place.directory.empty())
    return std::vector<audit_source>{
        {"", [directory = place.directory](const auto& query) -> result<audit::record_page> {
           CUSTOS_TRY(const auto last, audit::last_record(directory));
           return audit::read_page(directory, query, last);
         }}};
  if (!place.node.empty())
    return std::vector<audit_source>{
        {"", [&s, node = place.node](const auto& query) -> result<audit::record_page> {
           CUSTOS_TRY(const auto answer,
                      s.exchange(node, "GET", "/audit/v1/records" + audit::text_of(query), {}));
           return audit::page_of(answer);
         }}};
  return std::vector<audit_source>{through_coordinator(s, "", "/api/custos/v1/audit/records")};
}

result<void> read_all(const audit_source& from, audit::record_query query,
                      const std::function<result<bool>(const std::string& line)>& use) {
  query.limit = audit::page_records_max;
  while (true) {
    CUSTOS_TRY(const auto page, from.read(query));
    for (const auto& line : page.lines) {
      CUSTOS_TRY(const auto goes_on, use(line));
      if (!goes_on)
        return {};
    }
    if (!page.more || page.next <= query.after)
      return {};
    query.after = page.next;
  }
}

} // namespace custos::cli
