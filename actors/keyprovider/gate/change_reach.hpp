#pragma once
// Finds the hosts that a change can affect at all, so that a small change needs little work. Pure.

#include "actors/keyprovider/register/register_table.hpp"
#include "messages/host_verdict.hpp"

namespace custos::keyprovider {

struct change_reach {
  bool everyone = false;
  bool refused_hosts = false; ///< The change may let any refused host pass.
  std::set<std::string> hosts, images;

  [[nodiscard]] bool is_only_by_name() const { return !everyone && !refused_hosts; }
  [[nodiscard]] bool concerns(const host_record& host) const;
};

change_reach reach_of(const std::vector<config_command>& changes, const config_snapshot& before,
                      const config_snapshot& after, const register_table& keys);

/// Returns whether a rule depends on images, and a changed image may take hosts from another one.
bool may_switch_images(const std::vector<config_command>& changes, const config_snapshot& after);

} // namespace custos::keyprovider
