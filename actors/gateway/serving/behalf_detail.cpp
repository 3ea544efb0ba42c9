#include "actors/gateway/serving/behalf_detail.hpp"

#include "actors/audit/config_change.hpp"

namespace custos::gateway {

std::string with_behalf(std::string detail, const on_behalf& whom) {
  return audit::record_details{std::move(detail), {0, whom.name, whom.task}}.text();
}

} // namespace custos::gateway
