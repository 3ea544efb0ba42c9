#pragma once
// Sends one call to several servers at once.

#include "adapters/http/http.hpp"

#include <future>

namespace custos::http {

/// Blocks until every server has answered or failed, and returns the outcomes in the same order.
/// The URL of `what` is the path at each server.
inline std::vector<result<response>>
send_to_all(client& through, const std::vector<std::string>& servers, const call& what) {
  std::vector<std::future<result<response>>> awaited;
  for (const auto& server : servers) {
    auto one = what;
    one.url.insert(0, server.substr(0, server.find_last_not_of('/') + 1));
    const auto answer = std::make_shared<std::promise<result<response>>>();
    awaited.push_back(answer->get_future());
    through.send(std::move(one),
                 [answer](result<response> got) { answer->set_value(std::move(got)); });
  }
  std::vector<result<response>> out;
  out.reserve(awaited.size());
  for (auto& answer : awaited)
    out.push_back(answer.get());
  return out;
}

} // namespace custos::http
