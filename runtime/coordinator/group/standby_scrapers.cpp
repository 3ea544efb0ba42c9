#include "runtime/coordinator/group/standby_scrapers.hpp"

#include "actors/coordinator/people/administrators.hpp"
#include "actors/coordinator/people/key_lists.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "adapters/crypto/succession.hpp"
#include "adapters/json/member.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

namespace {

/// Sends the uses to every node of the cluster. If none takes them, the next scrape tries again.
result<void> report_scrapes(const group_runner& runner, http::client& client,
                            const std::string& cluster, const protocol::key_uses& report) {
  const auto members = rocksdb::make_memory_store();
  CUSTOS_CHECK(runner.copy_entries("db", "member/" + cluster + "/", *members));
  CUSTOS_TRY(const auto nodes, members->scan(""));
  for (const auto& node : nodes) {
    CUSTOS_TRY(const auto member, json::parse_any(as_text(node.value)));
    auto url = json::text_of(json::object_in(member), "url");
    if (url.ends_with('/'))
      url.pop_back();
    client.send(
        {"POST", url + protocol::key_uses_path, boost::json::serialize(protocol::encode(report))},
        [url](const result<http::response>& answer) {
          if (!answer || answer->status >= 300)
            log_warning("coordinator.use_not_reported", {{"node", url}});
        });
  }
  return {};
}

result<void> check_scraper(const group_runner& runner, http::client& client,
                           const std::vector<crypto::certificate>& anchors,
                           const crypto::certificate& peer) {
  const auto now = system_clock_source()();
  const auto name = peer.common_name();
  if (gateway::proved_name(peer, anchors, now) != name)
    return {};
  const auto part = rocksdb::make_memory_store();
  for (const auto* const prefix : {"administrator/", "withdrawal/"})
    CUSTOS_CHECK(runner.copy_entries("db", prefix + name, *part));
  CUSTOS_CHECK(runner.copy_entries("tasks", coordinator::key_list_prefix, *part));
  CUSTOS_TRY(const auto people, coordinator::administrators::open(part, {}));
  CUSTOS_CHECK(people->check_not_ended(peer));
  CUSTOS_TRY(const auto lists, coordinator::key_lists::open(part));
  CUSTOS_CHECK(lists->admit(peer, now));
  CUSTOS_TRY(const auto copies, lists->entries());
  for (const auto& copy : copies) {
    const auto cluster = copy.key.substr(copy.key.find('/') + 1);
    if (auto uses = lists->unreported_uses(cluster); !uses.empty())
      CUSTOS_CHECK(report_scrapes(runner, client, cluster, {std::move(uses)}));
  }
  return {};
}

} // namespace

result<withdrawal_check> check_for_standby(http::io_pool& pool, const group_runner& runner,
                                           const coordinator_identities& identities) {
  http::client_options options;
  options.trusted_pem = crypto::pem_of_all(identities.anchors);
  options.identity = identities.towards_members;
  CUSTOS_TRY(const auto client, http::client::create(pool, std::move(options)));
  return withdrawal_check([&runner, client, anchors = identities.anchors](const auto& peer) {
    return check_scraper(runner, *client, anchors, peer);
  });
}

} // namespace custos::runtime
