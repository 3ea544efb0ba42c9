// Reports on hosts' software and on the catalogue. Its rules are objects of the configuration.

#include "actors/coordinator/rooms.hpp"
#include "actors/coordinator/software/software_hosts.hpp"
#include "actors/gateway/serving/page_query.hpp"
#include "adapters/http/encoding.hpp"

namespace custos::coordinator {

namespace {

/// Returns the call's parameters as the nodes take them. Fails if the page is invalid.
result<std::string> software_query_for_nodes(const call& c) {
  CUSTOS_CHECK(gateway::page_query_of(c.request));
  std::string out;
  for (const auto* const name : {"after", "limit", "host", "package", "version", "brief"})
    if (const auto found = c.request.query.find(name); found != c.request.query.end())
      out.append(out.empty() ? "?" : "&")
          .append(name)
          .append("=")
          .append(http::percent_encoded(found->second));
  return out;
}

} // namespace

void add_software_operations(operations& to, const rooms& /*in*/) {
  const std::string path = "/custos/v1/trust-authority-clusters/{cluster}/software/";
  to.read({"GET", path + "hosts", "custos:Software.hosts", privilege::read_trusted_hosts,
           "One page of hosts, with the files that they have run from outside the catalogue"},
          software_query_for_nodes, [](call& c, const std::string& query) -> async<reply> {
            CUSTOS_CO_TRY(const auto page, co_await read_software_page(c.nodes, query));
            co_return protocol::encode(page);
          });
  to.read({"GET", path + "packages", "custos:Software.packages", privilege::retrieve_host_metadata,
           "One page of the packages in the catalogue"},
          software_query_for_nodes, [](call& c, const std::string& query) -> async<reply> {
            http::call get("GET", protocol::software_packages_path + query);
            CUSTOS_CO_TRY(auto page, co_await c.nodes.ask_object(std::move(get)));
            co_return page;
          });
}

} // namespace custos::coordinator
