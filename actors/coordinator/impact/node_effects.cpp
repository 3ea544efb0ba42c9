#include "actors/coordinator/impact/node_effects.hpp"

#include "adapters/http/encoding.hpp"
#include "messages/subjects.hpp"

#include <algorithm>
#include <iterator>

namespace custos::coordinator {

namespace {

/// A node that is sound has far fewer pages than this.
constexpr std::size_t effect_pages_max = 1000;

error effects_failure(const target_outcome& o) {
  const auto refusal = failure_of(target_outcomes(1, o));
  const auto field = refusal ? refusal->field : std::string();
  if (o.status == 400 || o.status == 413 || field.starts_with("/changes"))
    return field_error(errc::invalid_argument, field, o.message);
  if (o.status == 404 || o.status == 405)
    return make_error(errc::unsupported, o.target + ": it runs an earlier release");
  return make_error(errc::unavailable, o.target + ": " + (o.ok ? "unexpected answer" : o.message));
}

async<protocol::effects_page> effects_at(cluster_nodes node, http::call first) {
  protocol::effects_page out;
  std::string after;
  for (std::size_t pages = 0; pages < effect_pages_max; ++pages) {
    auto asked = first;
    if (!after.empty())
      asked.url.append(first.url.find('?') == std::string::npos ? "?" : "&")
          .append("after=")
          .append(http::percent_encoded(after));
    const auto answers = co_await node.ask_all(std::move(asked));
    const auto answer = answered_object(answers.front());
    if (!answer)
      co_return effects_failure(answers.front());
    auto page = protocol::decode<protocol::effects_page>(*answer);
    std::ranges::move(page.groups, std::back_inserter(out.groups));
    std::ranges::move(page.keys, std::back_inserter(out.keys));
    if (after.empty()) {
      out.unmatched = std::move(page.unmatched);
      out.unjudged = std::move(page.unjudged);
      out.key_holders = std::move(page.key_holders);
      out.bound = page.bound;
      out.lost_until = page.lost_until;
      out.refused_keys = std::move(page.refused_keys);
    }
    if (page.next.empty())
      co_return out;
    if (page.next <= after)
      break;
    after = std::move(page.next);
  }
  co_return make_error(errc::internal, node.all().front().id + ": its list of hosts does not end");
}

} // namespace

later<node_effects> read_effects(cluster_nodes nodes, http::call first) {
  std::vector<async<protocol::effects_page>> asked;
  for (auto& one : nodes.each())
    asked.push_back(effects_at(std::move(one), first));
  co_return co_await together(std::move(asked));
}

std::map<std::string, const protocol::host_effect*> newest_effects(const node_effects& effects,
                                                                   const standing_list& verdicts) {
  std::map<std::string, const protocol::host_effect*> out;
  for (std::size_t node = 0; node < effects.size(); ++node) {
    if (!effects[node])
      continue;
    for (const auto& group : effects[node]->groups)
      for (const auto& host : group.hosts)
        if (const auto* const newest = find_standing(verdicts, host);
            newest == nullptr || newest->signed_source == node)
          out.emplace_hint(out.end(), host, &group.effect);
  }
  return out;
}

std::vector<protocol::unmatched_name> unmatched_of(const node_effects& effects) {
  for (const auto& one : effects)
    if (one)
      return one->unmatched;
  return {};
}

void add_failures(std::vector<std::string>& reasons, const node_effects& effects) {
  for (const auto& one : effects) {
    if (one)
      continue;
    const auto& reason = one.failure().message;
    const auto is_listed = [node = leading_subject(reason)](const std::string& listed) {
      return node.empty() || leading_subject(listed) == node;
    };
    if (std::ranges::none_of(reasons, is_listed))
      reasons.push_back(reason);
  }
}

} // namespace custos::coordinator
