// Routes that prepare the coordinators for a rekey, and that show who is left.

#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/hosts/host_report.hpp"
#include "actors/coordinator/people/administrator_routes.hpp"
#include "actors/coordinator/rekey/leftovers.hpp"
#include "actors/coordinator/rekey/new_authority.hpp"
#include "actors/coordinator/rekey/rekey_request.hpp"
#include "actors/coordinator/servers/coordinator_group.hpp"
#include "adapters/crypto/succession.hpp"

namespace custos::coordinator {

namespace {

constexpr std::size_t rekey_attempt_bytes_max = 32;
constexpr std::ptrdiff_t rekey_hosts_at_once = 1000;
constexpr std::chrono::seconds rekey_patience{3};

std::int64_t own_rekey_number(const rooms& in) {
  return in.ca_links.empty() ? 0 : crypto::rekey_number(in.ca_links.front());
}

result<void> store_rekey_request(rocksdb::kv_store& store, const rekey_request& request) {
  const auto text = boost::json::serialize(protocol::encode(request));
  CUSTOS_TRY(const auto stored, store.get(rekey_request_key));
  if (stored && as_text(*stored) == text)
    return {};
  rocksdb::write_batch batch;
  batch.put(rekey_request_key, text);
  return store.write(batch);
}

async<reply> prepare_rekey(const rooms& in, call& c) {
  CUSTOS_CO_TRY(auto body, json::parse_object(c.request.body, body_bytes_max));
  CUSTOS_CO_TRY(const auto attempt, body.hex("attempt", rekey_attempt_bytes_max));
  CUSTOS_CO_CHECK(body.finish());
  if (attempt.empty())
    co_return field_error(errc::invalid_argument, "/attempt", "expected random hexadecimal digits");
  if (in.group == nullptr)
    co_return make_error(errc::not_found, "this needs a running coordinator");
  if (in.group->status().uses_etcd)
    co_return make_error(errc::invalid_argument, "the coordinators' log is in etcd. Use `custos "
                                                 "cluster rekey`, which moves it");
  CUSTOS_CO_TRY(const auto nodes, asked_nodes(in, c));
  rekey_request request{own_rekey_number(in) + 1, crypto::hex(attempt), {}, {}};
  for (const auto& node : nodes.all()) {
    CUSTOS_CO_TRY(const auto anchor, crypto::certificate_from_pem(as_bytes(node.certificate)));
    if (!anchor.is_ca())
      co_return make_error(errc::invalid_argument,
                           "the inventory pins the certificate of " + node.id +
                               ", which would change. Add the node again with the cluster's CA");
    request.node_urls.push_back(node.url);
    request.trusted_pem = node.certificate;
  }
  c.about.object = std::to_string(request.number);
  CUSTOS_CO_CHECK(store_rekey_request(*history_store(in), request));
  CUSTOS_CO_TRY(auto order, in.group->rekey_order_for(request.attempt));
  order.number = request.number;
  co_return protocol::encode(order);
}

void add_leftover(protocol::rekey_progress& to, const char* kind, const std::string& name,
                  std::string problem) {
  if (!problem.empty())
    to.left.push_back({kind, name, std::move(problem)});
}

/// A server that has missed the rekey refuses the new keys, so it does not answer.
later<void> find_servers_left(const rooms& in, const cluster_nodes& nodes,
                              protocol::rekey_progress& out) {
  const std::string silent = "it does not answer. Start it, or use `custos server remove`";
  const http::call get("GET", protocol::rekey_path);
  const auto answers = co_await nodes.ask_all(get);
  for (const auto& answer : answers)
    add_leftover(out, "node", answer.target, answer.ok ? "" : silent);
  const auto group = in.group == nullptr ? group_status() : in.group->status();
  for (const auto& one : group.coordinators)
    add_leftover(out, "coordinator", one.name, one.answers ? "" : silent);
}

later<void> find_provider_left(const cluster_nodes& nodes, const protocol::old_provider& provider,
                               protocol::rekey_progress& out) {
  const http::call get("GET", provider_admin_path(provider.name, "uses"));
  const auto answers = co_await nodes.ask_all(get);
  std::vector<keyprovider::node_uses> uses;
  for (const auto& answer : answers) {
    auto& one = uses.emplace_back();
    if (auto read = keyprovider::read_node_uses(answer.body); answer.ok && read)
      one = *std::move(read);
    else
      one.problem = "the node does not answer";
    one.node = answer.target;
  }
  add_leftover(out, "provider", provider.name, rekey_problem_of(provider, uses));
}

later<void> find_hosts_left(const rooms& in, std::vector<member> hosts,
                            protocol::rekey_progress& out) {
  const http::call get("GET", "/host/v1/status");
  for (auto first = hosts.begin(); first != hosts.end();) {
    const auto last = std::ranges::next(first, rekey_hosts_at_once, hosts.end());
    std::vector<member> some(std::exchange(first, last), last);
    const auto answers = co_await in.calls.all(nullptr, std::move(some), get, rekey_patience);
    for (const auto& answer : answers) {
      std::optional<protocol::host_report> report;
      if (const auto read = read_host_report(answer.body); answer.ok && read)
        report = protocol::decode<protocol::host_report>(*read);
      add_leftover(out, "host", answer.target, rekey_problem_of(report, out.number));
    }
  }
}

async<reply> show_rekey(const rooms& in, call& c) {
  protocol::rekey_progress out{own_rekey_number(in)};
  if (out.number == 0)
    co_return protocol::encode(out);
  CUSTOS_CO_TRY(auto nodes, asked_nodes(in, c));
  nodes.wait_at_most(rekey_patience);
  CUSTOS_CO_TRY(const auto state, co_await read_rekey_state(nodes));
  out.finished = state.finished;
  if (out.finished)
    co_return protocol::encode(out);
  CUSTOS_CO_CHECK(co_await adopt_new_authority(in));
  co_await find_servers_left(in, nodes, out);
  for (const auto& provider : state.providers)
    co_await find_provider_left(nodes, provider, out);
  for (const auto& cluster : in.known->clusters())
    if (cluster.type == cluster_type::trusted && !in.known->desired(cluster.id).kms.empty())
      co_await find_hosts_left(in, in.known->members(cluster.id), out);
  co_return protocol::encode(out);
}

} // namespace

void add_rekey_operations(operations& to, const rooms& in) {
  to.read({"GET", "/custos/v1/rekey", "", privilege::read_kms_trust,
           "The latest rekey, and who still depends on the keys from before it"},
          [&in](call& c) { return show_rekey(in, c); });
  to.act({"POST", "/custos/v1/rekey/prepare", "custos:Rekey.prepare", privilege::manage_users,
          "Makes all coordinators create new keys, and returns the rekey request for a node to "
          "commit"},
         [&in](call& c) { return prepare_rekey(in, c); });
}

} // namespace custos::coordinator
