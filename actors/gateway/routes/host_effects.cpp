#include "actors/gateway/routes/host_effects.hpp"

#include "actors/gateway/routes/proposed_changes.hpp"
#include "actors/gateway/serving/page_query.hpp"
#include "actors/keyprovider/gate/impact.hpp"
#include "actors/keyprovider/gate/unmatched_names.hpp"

#include <boost/json.hpp>
#include <map>

namespace custos::gateway {

namespace {

constexpr std::size_t judged_per_page_max = 20000;
/// A page ends with the first host that makes its names longer than this.
constexpr std::size_t effects_page_bytes_max = 2U << 20U;
constexpr std::uint32_t records_copied_at_once = 1000;

/// Collects hosts by their effect.
class effect_groups {
public:
  void add(const std::string& host, protocol::host_effect effect) {
    ++judged_;
    if (effect.is_none())
      return;
    const auto [group, is_new] = groups_.try_emplace(std::move(effect));
    if (is_new)
      bytes_ += boost::json::serialize(protocol::encode(group->first)).size();
    bytes_ += host.size();
    group->second.push_back(host);
  }
  [[nodiscard]] bool is_full() const {
    return judged_ >= judged_per_page_max || bytes_ >= effects_page_bytes_max;
  }
  protocol::effects_page page(std::string next) && {
    protocol::effects_page out;
    for (auto& [effect, hosts] : groups_)
      out.groups.push_back({effect, std::move(hosts)});
    out.next = std::move(next);
    return out;
  }

private:
  std::map<protocol::host_effect, std::vector<std::string>> groups_;
  std::size_t judged_ = 0, bytes_ = 0;
};

protocol::effects_page effects_after(const attestation::host_table& hosts, std::string after,
                                     const keyprovider::change_judge& judge) {
  effect_groups groups;
  for (;;) {
    const auto records = hosts.list({after, records_copied_at_once});
    if (records.empty())
      return std::move(groups).page("");
    for (const auto& record : records) {
      groups.add(record.host, judge.effect_on(record, hosts.finding_of(record.host).get()));
      if (groups.is_full())
        return std::move(groups).page(record.host);
    }
    after = records.back().host;
  }
}

result<std::string> first_host_after(const http::request& request) {
  CUSTOS_TRY(const auto page, page_query_of(request));
  return page ? page->after : std::string();
}

} // namespace

async<http::response> preview_changes(const node_ports& ports, const routed_request& r,
                                      const attestation::trust_source& trust) {
  CUSTOS_CO_TRY(const auto proposed, proposed_changes_of(r.request.body));
  CUSTOS_CO_TRY(const auto after, first_host_after(r.request));
  if (proposed.changes.empty())
    co_return field_error(errc::invalid_argument, "/put", "expected something to put or erase");
  const auto config = ports.config->load();
  CUSTOS_CO_TRY(const auto changed, ports.preview(config, proposed.changes));
  r.records_itself(); // Nothing changes, and the console asks again while a rule is being edited.
  const std::function<std::string()> work = [&] {
    const keyprovider::change_judge judge({config, trust.of(config)}, changed, proposed.changes);
    auto page = effects_after(*ports.hosts, after, judge);
    if (after.empty())
      page.unmatched = keyprovider::unmatched_in(proposed.changes, *changed);
    return boost::json::serialize(protocol::encode(page));
  };
  CUSTOS_CO_TRY(auto text, co_await ports.compute(work));
  co_return text_answer(std::move(text));
}

} // namespace custos::gateway
