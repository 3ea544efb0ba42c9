#include "actors/coordinator/people/credentials.hpp"

#include "actors/coordinator/configuration/stored_structs.hpp"
#include "messages/protocol/client_certificate.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

using withdrawal_change = std::function<void(cluster::editable<withdrawal>&)>;

/// Creates or edits the withdrawal of a name, unless `change` leaves it as it is. Returns false if
/// the cluster does not know withdrawals yet.
async<bool> change_withdrawal(const cluster_nodes& nodes, std::string name,
                              withdrawal_change change) {
  const std::string kind = "withdrawals";
  CUSTOS_CO_TRY(const auto before, co_await nodes.read_if_there(kind, name));
  cluster::editable<withdrawal> edited(before);
  change(edited);
  const auto after = edited.document();
  if (after == before)
    co_return true;
  auto writing = before.empty() ? nodes.create(kind, name, bj::serialize(after))
                                : edit_stored<withdrawal>(nodes, name, change);
  const auto written = co_await std::move(writing);
  if (written || written.failure().code == errc::not_found ||
      written.failure().code == errc::unsupported)
    co_return written.ok();
  co_return written.failure();
}

withdrawal withdrawal_of(const rooms& in, const std::string& name) {
  const auto known = in.access.certified->principals();
  const auto found = known->withdrawals.find(name);
  return found == known->withdrawals.end() ? withdrawal() : found->second;
}

} // namespace

async<bool> withdraw_name(const rooms& in, const cluster_nodes& nodes, const std::string& name) {
  // With a mere counter, a cluster that was restored from a backup would use a number twice.
  const auto least = std::max(
      in.now(), protocol::current_generation(*in.access.certified->principals(), name) + 1);
  return change_withdrawal(nodes, name, [least](cluster::editable<withdrawal>& edited) {
    edited->generation = std::max(least, edited->generation + 1);
  });
}

withdrawal coordinator_withdrawal(const rooms& in) {
  return withdrawal_of(in, in.own->connection_name);
}

async<> send_withdrawn_keys(const rooms& in, std::string name) {
  const auto ended = withdrawal_of(in, name);
  const withdrawal_change add_keys = [&ended](cluster::editable<withdrawal>& edited) {
    for (const auto& key : ended.keys)
      if (std::ranges::count(edited->keys, key) == 0)
        edited->keys.push_back(key);
    if (!ended.dated_keys.empty())
      edited->dated_keys = ended.dated_keys;
  };
  result<void> outcome;
  for (const auto& cluster : in.authorities.ids()) {
    const auto nodes = in.authorities.nodes_of(cluster);
    if ((ended.keys.empty() && ended.dated_keys.empty()) || !nodes)
      continue;
    const auto sent = co_await change_withdrawal(*nodes, name, add_keys);
    if (!sent)
      outcome = sent.failure();
    else if (!*sent)
      outcome = make_error(errc::unsupported, "a node of " + cluster + " needs an upgrade");
  }
  co_return outcome;
}

later<std::vector<std::string>> nodes_that_may_accept(const rooms& in, std::string whom) {
  std::vector<std::string> out;
  for (const auto& cluster : in.authorities.ids()) {
    const auto missed = co_await in.authorities.warn_of_missed_nodes(cluster, "accept " + whom);
    out.insert(out.end(), missed.begin(), missed.end());
  }
  co_return out;
}

std::string reason_of_nodes(const error& failure) {
  return failure.code == errc::unavailable ? "no majority of them answers" : failure.message;
}

later<std::vector<std::string>> send_withdrawal(const rooms& in, std::string name,
                                                std::string what) {
  const auto sent = co_await send_withdrawn_keys(in, name);
  if (sent)
    co_return co_await nodes_that_may_accept(in, what);
  co_return std::vector<std::string>(1, "the nodes still accept " + what +
                                            ", and the coordinator keeps trying to change that: " +
                                            reason_of_nodes(sent.failure()));
}

async<std::vector<std::string>> withdraw_everywhere(const rooms& in, withdrawal ended,
                                                    std::string what) {
  CUSTOS_CO_CHECK(in.access.certified->withdraw(ended));
  co_return co_await send_withdrawal(in, ended.name, what);
}

} // namespace custos::coordinator
