#include "cli/fallback/node_fallback.hpp"

#include "actors/coordinator/changes/consent.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/http/query.hpp"
#include "adapters/json/member.hpp"
#include "messages/config_commands.hpp"
#include "runtime/program/program.hpp"

#include <future>

namespace custos::cli {

namespace {

using coordinator::member;
using coordinator::target_outcome;
using coordinator::target_outcomes;

constexpr const char* node_status_path = "/cluster/v1/status";
constexpr std::chrono::milliseconds node_status_timeout_ms{3000};

/// Every port below answers before it returns, so a coroutine has ended when start() returns.
template <class T>
result<T> run_to_end(async<T> work) {
  result<T> outcome = make_error(errc::internal, "the call to the nodes did not finish");
  const auto keep = [](async<T> running, result<T>& into) -> later<void> {
    into = co_await std::move(running);
  };
  start(keep(std::move(work), outcome));
  return outcome;
}

/// The path is not decoded, because the names that the handlers accept need no encoding.
result<http::request> request_for(const std::string& method, std::string_view target) {
  http::request out;
  out.method = method;
  out.path = target.substr(0, target.find('?'));
  if (out.path.size() < target.size())
    CUSTOS_CHECK(http::add_parameters(out, target.substr(out.path.size() + 1)));
  return out;
}

target_outcome outcome_at_node(const member& node, result<http::response> answer) {
  if (!answer)
    return {node.id, false, 0, "", answer.failure().message};
  const bool ok = answer->status >= 200 && answer->status < 300;
  auto message = ok ? std::string() : http::error_of(*answer).message;
  return {node.id, ok, answer->status, std::move(answer->body), std::move(message)};
}

class local_handlers final : public node_fallback {
public:
  local_handlers(std::shared_ptr<http::client> client, std::chrono::milliseconds timeout,
                 std::shared_ptr<coordinator::inventory> nodes, std::string caller)
      : client_(std::move(client)), timeout_(timeout), caller_(std::move(caller)),
        in_(ports(std::move(nodes))) {
    coordinator::add_overview_operations(operations_, in_);
    coordinator::add_attested_host_operations(operations_, in_);
    coordinator::add_inventory_operations(operations_, in_);
    routes_ = operations_.router();
  }

  result<void> add(std::vector<known_cluster> clusters) {
    std::vector<member> nodes;
    for (const auto& cluster : clusters)
      for (const auto& node : cluster.nodes)
        nodes.push_back({node.id, cluster.id, node.url, ""});
    const auto statuses = call_all(nodes, {"GET", node_status_path}, {});
    if (std::ranges::none_of(statuses, &target_outcome::ok))
      return coordinator::failure_of(statuses).value_or(
          make_error(errc::unavailable, "no node is known. Name one with --nodes"));
    if (clusters.front().id.empty())
      CUSTOS_CHECK(name_by_status(clusters.front(), nodes, statuses));
    for (const auto& cluster : clusters)
      CUSTOS_CHECK(in_.known->add_cluster(
          {cluster.id, cluster.is_authority ? coordinator::cluster_type::trust_authority
                                            : coordinator::cluster_type::trusted}));
    for (auto& node : nodes) // --nodes may have two URLs of one node.
      if (!coordinator::member_named(in_.known->members(node.cluster), node.id))
        CUSTOS_CHECK(in_.known->add_member(std::move(node)));
    return run_to_end(find_other_members());
  }

  result<http::response> serve(http::call call) override {
    coordinator::call c;
    CUSTOS_TRY(c.request, request_for(call.method, call.url));
    c.principal = caller_;
    c.request.headers = std::move(call.headers);
    c.request.body = std::move(call.body);
    auto match = operations_.find(routes_, c.request);
    if (!match)
      return make_error(errc::unavailable, "only a coordinator can answer " + c.request.path);
    c.path = std::move(match->path);
    if (c.path.contains("host") && !is_host_name(c.at("host")))
      return coordinator::bad_object_name("host");
    c.may = *coordinator::built_in_privileges(coordinator::trusted_admin_role); // Nodes decide.
    if (match->found->path.find("/trust-authority-clusters/") != std::string::npos) {
      CUSTOS_TRY(c.nodes, in_.authorities.nodes_of(c.at("cluster")));
    }
    CUSTOS_TRY(const auto handler, match->found->read(c));
    if (match->found->changes()) {
      c.run = std::make_shared<coordinator::task_run>(coordinator::new_id(nullptr, "task"));
      coordinator::keep_consent_in_query(c.request);
      coordinator::begin_change(c, match->found->name, c.at("cluster") + "/" + c.at("host"));
      c.nodes.work_for(c.run);
    }
    CUSTOS_TRY(auto reply, run_to_end(handler(c)));
    auto answer = std::move(reply).answer(match->found->status);
    return c.run ? coordinator::with_change(std::move(answer), c.run->change()) : answer;
  }

private:
  coordinator::coordinator_ports ports(std::shared_ptr<coordinator::inventory> nodes) {
    coordinator::coordinator_ports p;
    p.known = std::move(nodes);
    p.now = runtime::system_clock_source();
    p.fan_out = [this](const coordinator::fan_out_order& order, const auto& done) {
      done(call_all(order.to, *order.call, order.patience));
    };
    p.audit = [](const audit_record&) {}; // The nodes record every change and refusal.
    p.events = std::make_shared<coordinator::event_watch>(
        std::make_shared<coordinator::event_hub>(p.now()));
    return p;
  }

  /// Calls the nodes at the same time. A node that did not report its status is not called again,
  /// so that a command waits for it only once.
  target_outcomes call_all(const std::vector<member>& nodes, http::call call,
                           std::chrono::milliseconds patience) {
    const auto path = call.url;
    const bool is_status = path == node_status_path;
    call.timeout = patience.count() > 0 ? patience : timeout_;
    if (is_status)
      call.timeout = std::min(timeout_, node_status_timeout_ms);
    std::vector<std::future<result<http::response>>> answers;
    for (const auto& node : nodes) {
      const auto answer = std::make_shared<std::promise<result<http::response>>>();
      answers.push_back(answer->get_future());
      call.url = node.url + path;
      if (const auto found = unreachable_.find(node.url); found != unreachable_.end())
        answer->set_value(found->second);
      else
        client_->send(call,
                      [answer](result<http::response> r) { answer->set_value(std::move(r)); });
    }
    target_outcomes out;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      auto answer = answers[i].get();
      if (!answer && is_status)
        unreachable_.emplace(nodes[i].url, answer.failure());
      out.push_back(outcome_at_node(nodes[i], std::move(answer)));
    }
    return out;
  }

  /// Gives the cluster and the nodes of --nodes the names that they report.
  static result<void> name_by_status(known_cluster& cluster, std::vector<member>& nodes,
                                     const target_outcomes& statuses) {
    if (coordinator::cluster_id_of(coordinator::cluster_views_of(statuses)).empty())
      return field_error(errc::invalid_argument, "--nodes", "expected the nodes of one cluster");
    for (std::size_t i = 0; i < nodes.size(); ++i)
      if (const auto status = coordinator::answered_object(statuses[i])) {
        nodes[i].id = json::text_of(*status, "node");
        cluster.id = json::text_of(*status, "cluster_name");
      }
    if (!is_object_name(cluster.id)) // It becomes a part of paths.
      cluster.id = "cluster";
    for (auto& node : nodes)
      node.cluster = cluster.id;
    return {};
  }

  async<> find_other_members() const {
    for (const auto& cluster : in_.authorities.ids())
      co_await in_.authorities.look_at(nullptr, cluster);
    co_return result<void>();
  }

  std::shared_ptr<http::client> client_;
  std::chrono::milliseconds timeout_;
  std::string caller_;
  std::map<std::string, error> unreachable_; ///< The key is the node's URL.
  coordinator::rooms in_;
  coordinator::operations operations_;
  gateway::router routes_;
};

} // namespace

result<std::unique_ptr<node_fallback>> node_fallback::open(std::shared_ptr<http::client> client,
                                                           std::vector<known_cluster> clusters,
                                                           std::chrono::milliseconds timeout,
                                                           std::string caller) {
  CUSTOS_TRY(auto nodes, coordinator::inventory::open(rocksdb::make_memory_store()));
  auto out = std::make_unique<local_handlers>(std::move(client), timeout, std::move(nodes),
                                              std::move(caller));
  CUSTOS_CHECK(out->add(std::move(clusters)));
  return std::unique_ptr<node_fallback>(std::move(out));
}

} // namespace custos::cli
