#include "runtime/host/disks/guest_commands.hpp"

#include "actors/disks/datasets/commands.hpp"
#include "actors/disks/volumes/data_volume.hpp"
#include "adapters/process/exit_codes.hpp"
#include "runtime/host/consumer/agent_answers.hpp"

#include <boost/json.hpp>
#include <iostream>
#include <memory>

namespace custos::root {

namespace {

/// The longest that the start of a guest waits for a new attestation.
constexpr unsigned guest_attestation_s = 20;
constexpr std::size_t standing_text_bytes_max = 65536;

/// Attests, and fails if the last verdict of a node was a refusal. An outage is not one.
result<void> require_not_refused(host::agent_address agent) {
  agent.answer_s = guest_attestation_s;
  auto status = host::ask_status(agent, true);
  if (!status)
    status = host::ask_status(agent.socket);
  CUSTOS_CHECK(status);
  CUSTOS_TRY(const auto state, status->string("state", standing_text_bytes_max));
  if (state == "unconfigured")
    return make_error(errc::forbidden, "this host has not joined a site. Run `custos-host join`");
  CUSTOS_TRY(auto standing, host::ask_agent(agent, boost::json::object{{"op", "standing"}}));
  CUSTOS_TRY(const bool was_refused, standing.boolean("refused"));
  if (!was_refused && !is_host_refused(agent))
    return {};
  return make_error(errc::forbidden, "the servers have refused this host. `custos-host status` and "
                                     "`custos host list` show why");
}

result<int> may_start_guests(const host::agent_address& agent) {
  auto allowed = require_not_refused(agent);
  if (allowed)
    allowed = datasets::require_all_open(volumes::data_folders());
  if (!allowed) {
    allowed.failure().message.insert(0, "guests must not start: ");
    return allowed.failure();
  }
  std::cout << "Guests may start: no server has refused this host, and each dataset in its list is "
               "open.\n";
  return runtime::exit_ok;
}

} // namespace

void add_guest_commands(const command_adder& add, const host::agent_address& agent) {
  const auto waits = std::make_shared<bool>(false);
  add("open-datasets", "Unlock and mount the ZFS datasets that are bound, as a boot does",
      [waits, &agent]() -> result<int> {
        return datasets::open_all(agent, volumes::data_folders(), *waits,
                                  [](const error& e) { return runtime::complain(e); });
      })
      ->add_flag("--until-open", *waits, "Try again until all of them are open");
  add("may-start-guests",
      "For a hypervisor's hook: attest, and fail if this host is refused or a bound dataset is not "
      "open",
      [&agent] { return may_start_guests(agent); });
}

} // namespace custos::root
