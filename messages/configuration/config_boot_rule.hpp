#pragma once
// The member `rule` of base images and of accepted boots, as a rule for members()
// (config_members.hpp).

#include "messages/configuration/config_members.hpp"
#include "messages/protocol/gateway/boot_rule_wire.hpp"

#include <memory>

namespace custos::cluster::codec {

struct boot_rule_part {
  /// Releases without boot rules refuse the member even if it is null.
  static constexpr bool null_is_unknown = true;
  std::size_t digest_bytes = 0; ///< If this is 0, digests of any bank are accepted.

  result<void> read(json::object& o, std::string_view name,
                    std::shared_ptr<const boot_rule>& out) const {
    CUSTOS_TRY(auto child, o.child(name));
    CUSTOS_TRY(auto rule, gateway::read_boot_rule(std::move(child), digest_bytes));
    out = std::make_shared<const boot_rule>(std::move(rule));
    return {};
  }
  static bj::value write(const std::shared_ptr<const boot_rule>& x) {
    return x ? bj::value(gateway::json_of(*x)) : bj::value();
  }
};

} // namespace custos::cluster::codec
