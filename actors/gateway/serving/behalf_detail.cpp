#include "actors/gateway/serving/behalf_detail.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

std::string with_behalf(std::string detail, const on_behalf& whom) {
  boost::json::object members;
  if (!whom.name.empty())
    members["for"] = whom.name;
  if (!whom.task.empty())
    members["task"] = whom.task;
  if (!members.empty())
    detail += (detail.empty() ? "" : " ") + boost::json::serialize(members);
  return detail;
}

} // namespace custos::gateway
