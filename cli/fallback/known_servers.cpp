#include "cli/fallback/known_servers.hpp"

#include "adapters/files/files.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "messages/protocol/document.hpp"

#include <algorithm>

namespace custos::cli {

BOOST_DESCRIBE_STRUCT(known_node, (), (id, url))
BOOST_DESCRIBE_STRUCT(known_cluster, (), (id, is_authority, nodes))
BOOST_DESCRIBE_STRUCT(known_servers, (), (coordinators, clusters))

namespace bj = boost::json;

namespace {

constexpr const char* known_servers_file = "servers.json";
constexpr std::size_t known_servers_bytes_max = 1U << 20U;

/// Returns the URL without a final slash. Fails unless it is https://host or https://host:port.
result<std::string> server_url(std::string_view text) {
  const auto url = http::parse_url(text);
  if (!url || url->scheme != "https" || url->path != "/")
    return make_error(errc::invalid_argument,
                      "expected https://host:port, not \"" + std::string(text) + "\"");
  return std::string(text.substr(0, text.size() - (text.ends_with('/') ? 1 : 0)));
}

error too_many_servers(errc code, const std::string& what) {
  return make_error(code, "expected at most " + std::to_string(known_servers_max) + " " + what);
}

/// Reads an array of objects that have a "url" and may have an "id".
result<std::vector<known_node>> servers_in(const bj::value* list, const std::string& what) {
  if (list == nullptr || !list->is_array())
    return make_error(errc::malformed, "the coordinator's answer has no list of " + what);
  if (list->get_array().size() > known_servers_max)
    return too_many_servers(errc::too_large, what);
  std::vector<known_node> out;
  for (const auto& one : list->get_array()) {
    CUSTOS_TRY(auto url, server_url(text_in(one, "url").value_or("")));
    out.push_back({text_in(one, "id").value_or(""), std::move(url)});
  }
  return out;
}

} // namespace

std::vector<std::string> known_servers::node_urls() const {
  std::vector<std::string> out;
  for (const auto& cluster : clusters)
    for (const auto& node : cluster.nodes)
      out.push_back(node.url);
  return out;
}

bool known_servers::has_nodes() const {
  return std::ranges::any_of(clusters, [](const auto& one) { return !one.nodes.empty(); });
}

result<known_servers> read_known_servers(const std::filesystem::path& context) {
  const auto file = context / known_servers_file;
  if (std::error_code unreadable; !std::filesystem::exists(file, unreadable))
    return known_servers();
  CUSTOS_TRY(const auto text, files::read_text_file(file, known_servers_bytes_max));
  const auto document = json::parsed_object(text, known_servers_bytes_max);
  if (!document)
    return field_error(errc::malformed, file, "expected a JSON object");
  return protocol::decode<known_servers>(*document);
}

result<void> write_known_servers(const std::filesystem::path& context, const known_servers& list) {
  if (const auto stored = read_known_servers(context); stored && *stored == list)
    return {};
  const auto text = bj::serialize(protocol::encode(list)) + "\n";
  return files::replace_file(context / known_servers_file, as_bytes(text), 0644);
}

result<known_servers>
fetch_known_servers(const std::function<result<bj::value>(const std::string&)>& get) {
  known_servers out;
  // A coordinator of an earlier release has no such route, and nobody takes over from it.
  if (const auto answer = get("/api/custos/v1/coordinators")) {
    CUSTOS_TRY(const auto all, servers_in(member_of(*answer, "coordinators"), "coordinators"));
    for (const auto& one : all)
      out.coordinators.push_back(one.url);
  } else if (answer.failure().code != errc::not_found) {
    return answer.failure();
  }
  CUSTOS_TRY(const auto clusters, get(clusters_path));
  if (!clusters.is_array())
    return make_error(errc::malformed, "the coordinator's answer has no list of clusters");
  for (const auto& one : clusters.get_array()) {
    auto& cluster = out.clusters.emplace_back();
    CUSTOS_TRY(cluster.id, needed_text(one, "id", "the coordinator listed a cluster without id"));
    cluster.is_authority = text_in(one, "type") == "trust-authority";
    if (!cluster.is_authority)
      continue;
    CUSTOS_TRY(const auto members, get(clusters_path + "/" + segment(cluster.id) + "/members"));
    CUSTOS_TRY(cluster.nodes, servers_in(&members, "nodes"));
  }
  return out;
}

result<known_cluster> parse_node_urls(std::string_view text) {
  const auto refuse = [](error e) {
    e.field = "--nodes";
    return e;
  };
  known_cluster out{"", true, {}};
  for (std::size_t at = 0; at <= text.size();) {
    const auto end = std::min(text.find(',', at), text.size());
    const auto url = server_url(text::trimmed(text.substr(at, end - at), " "));
    if (!url)
      return refuse(url.failure());
    if (out.nodes.size() == known_servers_max)
      return refuse(too_many_servers(errc::invalid_argument, "nodes"));
    out.nodes.push_back({*url, *url});
    at = end + 1;
  }
  return out;
}

} // namespace custos::cli
