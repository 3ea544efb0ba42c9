#include "actors/host/agent/node_caller.hpp"

#include "actors/host/agent/attempt_policy.hpp"

namespace custos::host {

namespace {

constexpr std::chrono::milliseconds call_timeout{10000};

/// How much an answer that decides nothing tells: a refusal more than a node's trouble, and that
/// more than silence.
int weight_of(const result<http::response>& answer) {
  if (!answer)
    return 0;
  return answer->status >= 500 ? 1 : 2;
}

} // namespace

struct node_caller::round {
  question q;
  std::vector<service_node> nodes;
  answered finish;         ///< empty: it has ended
  std::size_t asked = 0;   ///< of nodes, from the first
  std::size_t waiting = 0; ///< for answers
  std::optional<result<http::response>> best;
  std::string best_from;
};

void node_caller::ask(question q, std::vector<service_node> nodes, answered finish) {
  order_.arrange(nodes, actor_.now());
  ask_next(std::make_shared<round>(
      round{std::move(q), std::move(nodes), std::move(finish), 0, 0, {}, {}}));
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
                     [this, r, run = actor_.run, url = node.url](result<http::response> answer) {
                       run([this, r, url, answer = std::move(answer)] { heard(r, url, answer); });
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

void node_caller::heard(const std::shared_ptr<round>& r, const std::string& node,
                        result<http::response> answer) {
  --r->waiting;
  if (!r->finish)
    return; // another one was quicker
  const bool decides = answer && !is_of_one_node(*answer);
  if (!decides)
    avoid(node);
  if (decides || !r->best || weight_of(answer) >= weight_of(*r->best)) {
    r->best = std::move(answer);
    r->best_from = node;
  }
  if (!decides && r->asked < r->nodes.size())
    return ask_next(r);
  if (decides || r->waiting == 0)
    std::exchange(r->finish, nullptr)(*std::move(r->best), r->best_from);
}

} // namespace custos::host
