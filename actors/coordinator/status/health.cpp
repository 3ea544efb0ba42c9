#include "actors/coordinator/status/health.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

std::string_view to_string(health h) {
  switch (h) {
  case health::none:
    return "NONE";
  case health::ok:
    return "OK";
  case health::warning:
    return "WARNING";
  case health::error:
    return "ERROR";
  }
  return "ERROR";
}

health worst_of(const findings& all) {
  auto out = health::ok;
  for (const auto& one : all)
    out = std::max(out, one.how);
  return out;
}

std::string health_of(const findings& all) {
  return std::string(to_string(worst_of(all)));
}

boost::json::array messages_of(const findings& all) {
  boost::json::array out;
  for (const auto& one : all)
    out.push_back(boost::json::object{
        {"id", "com.custos.node"}, {"default_message", one.what}, {"args", boost::json::array{}}});
  return out;
}

boost::json::array messages_of(const std::vector<std::string>& details) {
  findings out;
  for (const auto& text : details)
    out.push_back({health::warning, text});
  return messages_of(out);
}

} // namespace custos::coordinator
