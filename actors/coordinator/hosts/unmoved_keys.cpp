#include "actors/coordinator/hosts/unmoved_keys.hpp"

#include "actors/coordinator/hosts/host_directory.hpp"
#include "actors/coordinator/inventory/member_documents.hpp"
#include "messages/protocol/host_report.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

void add_unmoved_keys(const boost::json::object& statuses, const std::string& provider,
                      boost::json::object& to) {
  for (const auto& [host, answer] : statuses) {
    const auto report = protocol::decode<protocol::host_report>(json::object_of(
        json::object_in(answer), protocol::name_of<&protocol::member_status::status>));
    if (!report.rewrap || !report.held_keys)
      continue;
    for (const auto& key : *report.held_keys)
      if (key.provider == provider &&
          std::ranges::count(report.rewrap->unmoved_keys, key.primary_key) != 0)
        to.emplace(key.primary_key, host);
  }
}

} // namespace

later<boost::json::object> unmoved_keys(const rooms& in, std::string provider) {
  constexpr std::chrono::milliseconds patience{3000};
  boost::json::object out;
  for (const auto& cluster : in.known->clusters()) {
    if (cluster.type != cluster_type::trusted)
      continue;
    auto members = in.known->members(cluster.id);
    if (members.size() > awaited_hosts_max) {
      add_unmoved_keys(*in.hosts.last_statuses(cluster.id), provider, out);
      continue;
    }
    http::call get("GET", "/host/v1/status");
    const auto said = co_await in.calls.all(nullptr, std::move(members), std::move(get), patience);
    const auto silent_since = [&](const std::string& host) {
      return in.events->silent_since(cluster.id, host);
    };
    add_unmoved_keys(statuses_of(cluster_type::trusted, said, silent_since), provider, out);
  }
  co_return out;
}

} // namespace custos::coordinator
