#include "actors/gateway/node_api.hpp"
#include "actors/gateway/serving/backup_route.hpp"
#include "messages/protocol/backup_night.hpp"
#include "messages/protocol/key_list.hpp"

namespace custos::gateway {

namespace {

async<http::response> back_up(const node_ports& ports, const routed_request& r) {
  if (r.is_locked)
    co_return protocol::needs_code();
  CUSTOS_CO_TRY(const auto recipient, read_backup_recipient(r.request.body));
  r.records_itself();
  const auto about = record_of(r, "cluster.backup", "", "asked", "for " + recipient.thumbprint);
  ports.audit(about);
  const backup_parts parts{r.request.query.contains("with-register"),
                           r.request.query.contains(protocol::with_key_list_parameter)};
  auto file = co_await ports.make_backup(recipient.key, parts);
  ports.audit(about.ended(file));
  if (!file)
    co_return file.failure();
  // A client that sends no receipt may still store the backup, so it counts as unverified.
  if (!r.request.query.contains(protocol::sends_receipt_parameter))
    CUSTOS_CO_CHECK(co_await ports.count_backup(false));
  co_return backup_answer(*std::move(file));
}

async<http::response> take_backup_receipt(const node_ports& ports, const routed_request& r) {
  r.records_itself();
  const auto counted = co_await ports.count_backup(true);
  ports.audit(record_of(r, "cluster.backup_stored").ended(counted));
  if (!counted)
    co_return counted.failure();
  co_return json_answer(boost::json::object());
}

} // namespace

void node_api::add_backup_routes() {
  // A backup that lacks the change acknowledged a moment before is found out on the worst of days.
  add_async("POST", "/cluster/v1/backup", access::administrator,
            "Configuration and keys of the cluster, sealed for the public key given", back_up,
            /*linearizable=*/true);
  add_async("POST", protocol::cluster_receipts_path, access::administrator,
            "Counts a backup that the caller has just stored and read back", take_backup_receipt);
}

} // namespace custos::gateway
