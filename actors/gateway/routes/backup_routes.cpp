#include "actors/gateway/node_api.hpp"
#include "actors/gateway/serving/backup_route.hpp"
#include "messages/protocol/backup_night.hpp"
#include "messages/protocol/key_list.hpp"

namespace custos::gateway {

namespace {

/// Returns the key in the parameter for a second recipient, or no key if there is none.
result<backup_recipient> second_backup_recipient(const http::request& request) {
  const auto given = request.query.find(protocol::also_for_parameter);
  if (given == request.query.end())
    return backup_recipient();
  const auto der = crypto::from_base64url(given->second);
  const auto key = der ? crypto::public_key_from_spki(*der) : der.failure();
  if (!key)
    return field_error(errc::invalid_argument, given->first, "expected a public key in base64url");
  return read_backup_recipient(
      boost::json::serialize(boost::json::object{{"recipient", key->public_pem()}}));
}

async<http::response> show_backup_mark(const node_ports& ports, const routed_request&) {
  CUSTOS_CO_TRY(const auto mark, co_await ports.backup_mark());
  co_return json_answer(boost::json::object{{"mark", mark}});
}

async<http::response> back_up(const node_ports& ports, const routed_request& r) {
  if (r.is_locked)
    co_return protocol::needs_code();
  CUSTOS_CO_TRY(const auto recipient, read_backup_recipient(r.request.body));
  r.records_itself();
  CUSTOS_CO_TRY(const auto second, second_backup_recipient(r.request));
  const auto about =
      record_of(r, "cluster.backup", "", "asked",
                "for " + recipient.thumbprint + (second.key ? " and " + second.thumbprint : ""));
  ports.audit(about);
  const backup_parts parts{r.request.query.contains("with-register"),
                           r.request.query.contains(protocol::with_key_list_parameter), second.key};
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
  add_async("GET", protocol::backup_mark_path, access::auditor,
            "A text that changes whenever the cluster needs another backup", show_backup_mark);
  // A backup that lacks the change acknowledged a moment before is found out on the worst of days.
  add_async("POST", "/cluster/v1/backup", access::administrator,
            "Returns the cluster's configuration and keys, encrypted to the given public key",
            back_up,
            /*linearizable=*/true);
  add_async("POST", protocol::cluster_receipts_path, access::administrator,
            "Counts a backup that the caller has just stored and read back", take_backup_receipt);
}

} // namespace custos::gateway
