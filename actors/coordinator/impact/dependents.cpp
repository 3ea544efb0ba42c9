#include "actors/coordinator/impact/dependents.hpp"

#include "actors/coordinator/impact/prediction.hpp"
#include "adapters/text/strings.hpp"
#include "adapters/text/text.hpp"

namespace custos::coordinator {

namespace {

boost::json::object dependents_json(protocol::host_sample who,
                                    const std::vector<std::string>& unknown,
                                    const dependence& what) {
  constexpr std::size_t examples_max = 5;
  who.hosts.resize(std::min(who.hosts.size(), examples_max));
  std::string why;
  if (who.count > 0)
    why = std::to_string(who.count) +
          (who.count == 1 ? " host " + what.one : " hosts " + what.many) + " (" +
          text::joined(who.hosts) + (who.count > std::ssize(who.hosts) ? ", …" : "") + "). " +
          what.then;
  if (!unknown.empty())
    why += (who.count > 0 ? " There may be others: "
                          : "It is not known which hosts " + what.many + ": ") +
           text::joined(unknown, "; ") + ".";
  return {{"hosts", who.count},
          {"examples", boost::json::value_from(who.hosts)},
          {"known", unknown.empty()},
          {"why", why}};
}

} // namespace

async<boost::json::object> dependents_of(const cluster_nodes& nodes,
                                         const protocol::config_write& write,
                                         const dependence& what) {
  CUSTOS_CO_TRY(auto impact,
                co_await predict(nodes, proposal_of(protocol::config_writes(1, write))));
  // A script fails on any doubt here, and has never failed for a host that has not attested.
  if (impact.unjudged > 0)
    impact.unknown.pop_back();
  co_return dependents_json(write.kind == object_kind::key_provider ? impact.key_holders
                                                                    : impact.refused,
                            impact.unknown, what);
}

} // namespace custos::coordinator
