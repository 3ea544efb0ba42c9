#include "actors/gateway/node_api.hpp"
#include "actors/gateway/serving/backup_route.hpp"

namespace custos::gateway {

void node_api::add_backup_routes() {
  // A backup that lacks the change acknowledged a moment before is found out on the worst of days.
  router_.add({"POST", "/cluster/v1/backup", access::administrator,
               "Configuration and keys of the cluster, sealed for the public key given",
               [this](routed_request&& r, const http::responder& respond) {
                 auto whose = read_backup_recipient(r.request.body);
                 if (!whose)
                   return respond(http::problem(whose.failure()));
                 r.records_itself();
                 const audit_record about{r.principal,      r.request.remote,
                                          "cluster.backup", "",
                                          "asked",          "for " + whose->thumbprint};
                 ports_.audit(about);
                 ports_.make_backup(std::move(whose->key), [this, respond, about](auto file) {
                   ports_.audit(about.ended(file));
                   respond(file ? backup_answer(*std::move(file)) : http::problem(file.failure()));
                 });
               },
               true});
}

} // namespace custos::gateway
