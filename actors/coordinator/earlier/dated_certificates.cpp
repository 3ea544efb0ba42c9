#include "actors/coordinator/earlier/dated_certificates.hpp"

#include "actors/coordinator/changes/consent.hpp"
#include "actors/coordinator/people/credentials.hpp"
#include "actors/coordinator/servers/coordinator_group.hpp"
#include "messages/protocol/earlier/certificate_successor.hpp"

#include <algorithm>

namespace custos::coordinator {

async<crypto::certificate> ask_for_successor(const rooms& in, crypto::certificate dated) {
  constexpr std::chrono::seconds patience{5};
  const auto call = protocol::successor_call(dated);
  result<crypto::certificate> outcome = make_error(errc::not_found, "the inventory has no node");
  for (const auto& cluster : in.authorities.ids()) {
    const auto nodes = in.known->members(cluster);
    // Nodes differ in when they were upgraded, so all of them are asked.
    const auto answers = co_await in.calls.all(nullptr, nodes, call, patience);
    for (const auto& answer : answers) {
      if (answer.status == 0 && outcome.failure().code != errc::not_found)
        continue; // A refusal explains more than a node that is away.
      outcome = answer.ok ? protocol::read_successor(answer.body, dated, nodes.front().certificate)
                          : make_error(errc::unavailable, answer.target + ": " + answer.message);
      if (outcome)
        co_return outcome;
    }
  }
  co_return outcome;
}

async<reply> withdraw_old_keys(const rooms& in, call& c) {
  if (in.group == nullptr)
    co_return make_error(errc::not_found, "this needs a running coordinator");
  withdrawal ended{in.own->connection_name};
  const auto group = in.group->status();
  for (const auto& one : group.coordinators) {
    if (one.key_id.empty())
      co_return make_error(errc::revision_conflict,
                           "the key of the coordinator " + one.name +
                               " is unknown. Upgrade and start it, or remove it");
    if (std::ranges::count(ended.dated_keys, one.key_id) == 0)
      ended.dated_keys.push_back(one.key_id);
  }
  if (!std::ranges::is_permutation(coordinator_withdrawal(in).dated_keys, ended.dated_keys))
    CUSTOS_CO_CHECK(require_consent(c, "This ends every coordinator's certificate from an earlier "
                                       "release, except those of this group."));
  CUSTOS_CO_TRY(const auto warnings, co_await withdraw_everywhere(in, ended, "the old keys"));
  co_return c.reports(warnings);
}

} // namespace custos::coordinator
