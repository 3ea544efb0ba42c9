#include "actors/coordinator/keys/key_consent.hpp"

#include "actors/coordinator/changes/guard.hpp"

#include <utility>

namespace custos::coordinator {

async<> require_consent_to_loss(const cluster_nodes& nodes, protocol::config_writes writes,
                                std::string loss) {
  CUSTOS_CO_TRY(auto effect, co_await effect_of_writes(nodes, std::move(writes)));
  effect.needs_consent = true;
  if (!loss.empty())
    effect.sentences.insert(effect.sentences.begin(), loss);
  CUSTOS_CO_CHECK(settle_consent(nodes.task(), std::move(effect)));
  if (!loss.empty())
    add_warning(nodes, std::move(loss));
  co_return result<void>();
}

} // namespace custos::coordinator
