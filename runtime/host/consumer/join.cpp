#include "runtime/host/consumer/commands.hpp"

#include <boost/json.hpp>
#include <iostream>

namespace custos::runtime {

namespace bj = boost::json;

result<int> join_cluster(const agent_address& agent, const join_options& o) {
  auto token = o.token;
  if (token == "-" && !std::getline(std::cin, token))
    return field_error(errc::not_found, "token", "expected it on standard input");
  bj::object question{{"op", "join"}, {"token", token}};
  if (!o.url.empty())
    question["url"] = o.url;
  CUSTOS_TRY(auto joined, ask_agent(agent, question));
  if (const auto cluster = joined.string("cluster", 1024))
    std::cerr << "custos-host: member of " << *cluster << "; attesting\n";
  return print_answer(agent.socket, "attest", is_attested);
}

bool is_attested(json::object& answer) {
  const auto state = answer.string("state", 64);
  return state && *state == "attested";
}

} // namespace custos::runtime
