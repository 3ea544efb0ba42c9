// The coordinator's own backup: inventory, registries, desired states, and its TLS identity if it
// made that itself.

#include "actors/coordinator/browsers/cluster_backup.hpp"
#include "actors/coordinator/rooms.hpp"
#include "actors/gateway/serving/backup_route.hpp"

namespace custos::coordinator {

using p = privilege;

void add_backup_operations(operations& to, const rooms& in) {
  to.act({"POST", "/custos/v1/backup", "coordinator.backup", p::back_up,
          "What this coordinator knows, sealed for the public key given"},
         gateway::read_backup_recipient,
         [&in](call& c, const gateway::backup_recipient& whose) -> async<reply> {
           c.about.detail = "for " + whose.thumbprint;
           c.about.outcome = "asked";
           in.audit(c.about);
           CUSTOS_CO_TRY(auto file, co_await called_back<result<std::string>>([&](auto done) {
                           in.make_backup(whose.key, std::move(done));
                         }));
           co_return reply(gateway::backup_answer(std::move(file)));
         });
  add_cluster_backup_operations(to, in);
}

} // namespace custos::coordinator
