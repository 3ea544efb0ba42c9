#pragma once
// A coordinator belongs to the era of the nodes that last accepted it, and stops serving when that
// has ended (docs/decisions/0066). Thread-safe.

#include "actors/coordinator/fan_out/fan_out_actor.hpp"
#include "actors/coordinator/inventory/inventory.hpp"
#include "messages/protocol/era/era_memory.hpp"

#include <set>

namespace custos::runtime {

class coordinator_era {
public:
  using node_source = std::function<std::vector<coordinator::fan_out_call::target>()>;

  /// Only the eras that one of `anchors` has signed can be the coordinator's own.
  coordinator_era(const std::filesystem::path& data_dir,
                  const std::vector<crypto::certificate>& anchors,
                  std::shared_ptr<const coordinator::inventory> known);

  /// Returns a client for a node that exchanges proofs, and notes which era accepts its calls.
  [[nodiscard]] coordinator::member_client towards_node(std::shared_ptr<http::client> plain);
  /// Returns why the coordinator must not act, or nullopt if its era has not ended.
  [[nodiscard]] std::optional<error> ended() const;
  /// Returns a handler that names the era in each answer, and refuses calls once that has ended.
  /// It first asks `nodes`, because their new era may accept this coordinator.
  http::handler around(node_source nodes, http::handler rest);

private:
  [[nodiscard]] std::string own_id() const;
  [[nodiscard]] std::string own_proof() const;
  /// Calls back when one node has accepted the coordinator, or all have failed to.
  void ask_nodes(const node_source& nodes, const std::function<void()>& done);

  const std::shared_ptr<protocol::era_memory> memory_;
  const std::shared_ptr<const coordinator::inventory> known_;
  std::set<std::string> signers_;
  mutable std::mutex mutex_; ///< This guards what follows.
  std::string accepted_by_;
  std::chrono::steady_clock::time_point ask_again_at_;
};

} // namespace custos::runtime
