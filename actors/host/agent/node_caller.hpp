#pragma once
// Asks any node of several (any node answers any request), each at most once: in the host's own
// order, the next as soon as one fails, and beside one that is silent. The first that knows
// decides.
//
// Thread rule: one actor's; answers of the client come on its threads and go on only through
// `owner::run`. Lifetime: the owner drops what it is given to run once it has ended.

#include "actors/host/agent/node_order.hpp"
#include "adapters/async/scope.hpp"

#include <functional>

namespace custos::host {

class node_caller {
public:
  using time_point = node_order::time_point;
  /// What the actor does for it.
  struct owner {
    std::function<void(std::function<void()>)> run; ///< called on any thread
    std::function<void(std::chrono::milliseconds, std::function<void()>)> run_after;
    std::function<time_point()> now;
  };
  /// What can be asked twice.
  struct question {
    std::string method;
    std::string path;
    std::string body;
    std::vector<http::header> headers = {};
    std::chrono::milliseconds patience; ///< with a node, before the next one is asked, too
  };
  struct answer {
    result<http::response> response;
    std::string node; ///< the URL of the node that answered or failed
  };

  node_caller(host_id host, const owner& actor) : order_(std::move(host)), actor_(actor) {}

  /// At least one node. When none knows, the answer that says most is given. The caller waits in
  /// `scope`.
  later<answer> ask(async_scope& scope, question q, std::vector<service_node> nodes);
  /// For a while it is asked last: what it answered did not hold.
  void avoid(const std::string& node) { order_.avoid(node, actor_.now()); }

private:
  struct round;
  void ask_next(const std::shared_ptr<round>& r);
  void heard(const std::shared_ptr<round>& r, answer got);

  node_order order_;
  owner actor_;
};

} // namespace custos::host
