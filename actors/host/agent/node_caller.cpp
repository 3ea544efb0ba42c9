#include "actors/host/agent/node_caller.hpp"

#include "actors/host/agent/attempt_policy.hpp"
#include "messages/causes.hpp"

namespace custos::host {

namespace {

/// A node waits up to ten seconds for the key servers before it uses its cached primary key.
constexpr std::chrono::milliseconds call_timeout{13000};

/// How much an answer that decides nothing tells: a refusal more than a node's trouble, and that
/// more than silence.
int weight_of(const result<http::response>& answer) {
  if (!answer) // Only the refusal of an ended era has a check.
    return answer.failure().check.empty() ? 0 : 1;
  if (answer->status < 400) // A node without a leader has served the call.
    return 3;
  return answer->status >= 500 || has_seen_evidence(*answer) ? 1 : 2;
}

} // namespace

struct node_caller::round {
  question q;
  std::vector<service_node> nodes;
  std::function<void(answer)> finish; ///< empty: it has ended
  std::size_t asked = 0;              ///< of nodes, from the first
  std::size_t waiting = 0;            ///< for answers
  std::optional<answer> best;
  std::size_t refusing = 0; ///< Nodes whose machine has refused the connection.
  std::size_t absent = 0;   ///< Nodes whose machine is not on the network.
};

later<node_caller::answer> node_caller::ask(async_scope& scope, question q,
                                            std::vector<service_node> nodes) {
  order_.arrange(nodes, actor_.now());
  auto r = std::make_shared<round>(round{std::move(q), std::move(nodes), {}, 0, 0, {}});
  return scope.wait<answer>([this, r = std::move(r)](std::function<void(answer)> finish) {
    r->finish = std::move(finish);
    ask_next(r);
  });
}

void node_caller::ask_next(const std::shared_ptr<round>& r) {
  const auto& node = r->nodes[r->asked++];
  ++r->waiting;
  http::call c;
  c.method = r->q.method;
  c.url = node.url + r->q.path;
  c.body = r->q.body;
  c.headers = r->q.headers;
  c.timeout = call_timeout;
  node.through->send(std::move(c),
                     [this, r, run = actor_.run, url = node.url](result<http::response> response) {
                       run([this, r, got = answer{std::move(response), url}] { heard(r, got); });
                     });
  if (r->asked == r->nodes.size())
    return;
  actor_.run_after(r->q.patience, [this, r, url = node.url, asked = r->asked] {
    if (!r->finish || r->asked != asked)
      return;
    avoid(url);
    ask_next(r);
  });
}

void node_caller::heard(const std::shared_ptr<round>& r, answer got) {
  --r->waiting;
  if (!r->finish)
    return; // another one was quicker
  const bool decides = got.response && !is_of_one_node(*got.response);
  if (!decides)
    avoid(got.node);
  const auto reason = got.response ? cause::none : got.response.failure().reason;
  r->refusing += reason == cause::connection_refused ? 1 : 0;
  r->absent += reason == cause::no_route ? 1 : 0;
  // Only a refused connection shows that the host's own network works.
  if (r->refusing != 0 && r->refusing + r->absent == r->nodes.size())
    got.response.failure().reason = cause::servers_unreachable;
  if (decides || !r->best || weight_of(got.response) >= weight_of(r->best->response))
    r->best = std::move(got);
  if (!decides && r->asked < r->nodes.size())
    return ask_next(r);
  if (decides || r->waiting == 0)
    std::exchange(r->finish, nullptr)(*std::move(r->best));
}

} // namespace custos::host
