#include "actors/gateway/node_api.hpp"
#include "actors/gateway/serving/backup_route.hpp"

namespace custos::gateway {

namespace {

async<http::response> back_up(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto recipient, read_backup_recipient(r.request.body));
  r.records_itself();
  const auto about = record_of(r, "cluster.backup", "", "asked", "for " + recipient.thumbprint);
  ports.audit(about);
  // An earlier `custos` cannot read a backup that has the register.
  const bool with_register = r.request.query.contains("with-register");
  auto file = co_await ports.make_backup(recipient.key, with_register);
  ports.audit(about.ended(file));
  if (!file)
    co_return file.failure();
  co_return backup_answer(*std::move(file));
}

} // namespace

void node_api::add_backup_routes() {
  // A backup that lacks the change acknowledged a moment before is found out on the worst of days.
  add_async("POST", "/cluster/v1/backup", access::administrator,
            "Configuration and keys of the cluster, sealed for the public key given", back_up,
            /*linearizable=*/true);
}

} // namespace custos::gateway
