#include "actors/coordinator/impact/locked_holders.hpp"

#include "messages/protocol/host_report.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace {

/// A request ends with the first host that makes it longer than this, which is about 2,500 hosts.
constexpr std::size_t holdings_bytes_max = 512U << 10U;

/// The bodies of the requests to one node, as protocol::host_holdings.
class holdings_requests {
public:
  void add(std::string_view host, const boost::json::array& keys) {
    if (lists_.empty() || lists_.back().size() > holdings_bytes_max)
      lists_.emplace_back();
    boost::json::object one;
    one[protocol::name_of<&protocol::host_holding::host>] = host;
    one[protocol::name_of<&protocol::host_holding::keys>] = keys;
    lists_.back().append(lists_.back().empty() ? "" : ",").append(boost::json::serialize(one));
  }

  [[nodiscard]] std::vector<std::string> bodies() && {
    for (auto& list : lists_)
      list.insert(0, R"({"hosts":[)").append("]}");
    return std::move(lists_);
  }

private:
  std::vector<std::string> lists_;
};

/// Returns the answers in order, and stops at the first failure.
later<node_effects> ask_about_holdings(cluster_nodes node, std::vector<std::string> bodies) {
  node_effects out;
  for (auto& body : bodies) {
    http::call post("POST", "/keys/v1/admin/held-keys", body);
    auto answers = co_await read_effects(node, std::move(post));
    if (!out.emplace_back(std::move(answers.front())))
      break;
  }
  co_return out;
}

} // namespace

later<void> find_locked_holders(const cluster_nodes& nodes, const standing_list& verdicts,
                                const boost::json::object& statuses, locked_holders& to) {
  auto each = nodes.each();
  std::vector<holdings_requests> requests(each.size());
  for (const auto& [host, answer] : statuses) {
    const auto& keys =
        json::array_of(json::object_of(json::object_in(answer),
                                       protocol::name_of<&protocol::member_status::status>),
                       protocol::name_of<&protocol::host_report::held_keys>);
    if (const auto* const row = keys.empty() ? nullptr : find_standing(verdicts, host))
      requests.at(row->signed_source).add(host, keys);
  }
  std::vector<later<node_effects>> asked;
  for (std::size_t node = 0; node < each.size(); ++node)
    asked.push_back(ask_about_holdings(std::move(each[node]), std::move(requests[node]).bodies()));
  const auto answers = co_await together(std::move(asked));
  for (const auto& pages : answers)
    for (const auto& page : pages) {
      if (!page) {
        to.failures.push_back(page);
        continue;
      }
      for (const auto& group : page->groups)
        for (const auto& provider : group.effect.loses)
          for (const auto& host : group.hosts)
            to.by_provider[provider].add(host);
    }
}

void add_locked_holders(protocol::authority_overview& to, const locked_holders& from) {
  if (!from.by_provider.empty()) {
    auto& list = to.held_keys_locked.emplace();
    for (const auto& [provider, hosts] : from.by_provider)
      list.push_back({provider, hosts});
  }
  if (from.failures.empty())
    return;
  auto reasons = to.locked_out_unknown.value_or(std::vector<std::string>());
  add_failures(reasons, from.failures);
  to.locked_out_unknown = std::move(reasons);
}

} // namespace custos::coordinator
