#include "actors/coordinator/impact/prediction.hpp"

#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/impact/followers.hpp"
#include "actors/coordinator/impact/node_effects.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/strings.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/host_identity.hpp"

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// A node has this long for each page, unless the caller sets ?patience-ms.
constexpr std::chrono::milliseconds preview_timeout_ms{3000};

std::string hosts_counted(std::int64_t count, const std::string& noun = "host") {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

void count_effects(protocol::change_impact& out, const bj::object& changes,
                   const node_effects& effects, const standing_list& verdicts) {
  std::map<std::string, protocol::provider_impact> providers;
  std::map<std::string, protocol::host_sample> denials;
  for (const auto* const list : {"put", "erase"})
    for (const auto& change : json::array_of(changes, list))
      if (json::text_of(json::object_in(change), "kind") == "denials")
        denials.try_emplace(json::text_of(json::object_in(change), "name"));
  protocol::host_sample unknown_tpms;
  protocol::host_sample estimates;
  for (const auto& [host, effect] : newest_effects(effects, verdicts)) {
    for (const auto& [applies, sample] : {std::pair{!effect->loses.empty(), &out.losing},
                                          {!effect->gains.empty(), &out.gaining},
                                          {effect->loses_token, &out.refused},
                                          {effect->gains_token, &out.accepted},
                                          {effect->is_tpm_unknown, &unknown_tpms},
                                          {effect->is_estimate, &estimates}})
      if (applies)
        sample->add(host);
    out.assumed += effect->is_assumed ? 1 : 0;
    for (const auto& provider : effect->loses)
      providers[provider].losing.add(host);
    for (const auto& provider : effect->gains)
      providers[provider].gaining.add(host);
    for (const auto& denial : effect->denials)
      denials[denial].add(host);
  }
  for (auto& [name, one] : providers)
    out.providers.push_back({name, std::move(one.losing), std::move(one.gaining)});
  for (auto& [name, matching] : denials)
    out.denials.push_back({name, std::move(matching)});
  if (unknown_tpms.count > 0)
    out.unknown.push_back("the TPM's certificate is unknown for " +
                          hosts_counted(unknown_tpms.count) +
                          " that last attested to an earlier release");
  if (estimates.count > 0)
    out.unknown.push_back(hosts_counted(estimates.count) +
                          " must pass an IMA policy again, and nodes do not keep whole IMA logs");
}

void add_keys_and_dependents(protocol::change_impact& out, const node_effects& effects,
                             const standing_list& verdicts) {
  std::set<std::string_view> image_users;
  for (std::size_t node = 0; node < effects.size(); ++node) {
    if (!effects[node])
      continue;
    const auto& page = *effects[node];
    // A refused host may have been accepted last by another node.
    const auto counts = [&](const std::string& host, bool even_if_refused) {
      const auto* const row = find_standing(verdicts, host);
      return row == nullptr || row->signed_source == node ||
             (even_if_refused && row->verdict && !row->verdict->accepted);
    };
    for (const auto& key : page.keys)
      if (out.keys.size() < protocol::listed_keys_max && counts(key.host, false))
        out.keys.push_back(key);
    for (const auto& group : page.groups)
      for (const auto& host : group.hosts)
        if (group.effect.ran_image && counts(host, true))
          image_users.insert(host);
    if (page.key_holders.count > out.key_holders.count)
      out.key_holders = page.key_holders;
  }
  for (const auto host : image_users)
    out.image_users.add(std::string(host));
}

/// Returns the time before which the cluster may have lost verdicts, or 0 if it has lost none
/// within a day. A host that has not attested again by then is off.
std::int64_t recent_loss(const node_effects& effects, std::int64_t now) {
  constexpr std::int64_t loss_doubt_s = 24L * 3600;
  std::int64_t out = 0;
  for (const auto& page : effects)
    if (page)
      out = std::max(out, page->lost_until.value_or(0));
  return std::abs(now - out) < loss_doubt_s ? out : 0;
}

/// Returns whether the answers are complete and equal, so that it does not matter whose verdict is
/// newest.
bool nodes_agree(const node_effects& effects) {
  const auto first = std::ranges::find_if(effects, [](const auto& page) { return page.ok(); });
  const auto is_same = [](const auto& a, const auto& b) {
    return a.effect.parts() == b.effect.parts() && a.hosts == b.hosts;
  };
  return std::ranges::all_of(effects, [&](const auto& page) {
    return !page || (page->unjudged.count == 0 &&
                     std::ranges::equal(page->groups, (*first)->groups, is_same));
  });
}

/// Leaves the hosts and keys only in the first answer.
void drop_repetitions(node_effects& effects) {
  bool is_first = true;
  for (auto& page : effects)
    if (page && !std::exchange(is_first, false)) {
      page->groups.clear();
      page->keys.clear();
    }
}

bool lists_all_unjudged(const protocol::effects_page& page) {
  return std::ssize(page.unjudged.hosts) == page.unjudged.count;
}

/// Returns whether no node has a verdict on the host, or each has only one on its former TPM.
bool is_unjudged(const std::string& host, const node_effects& effects,
                 const standing_list& verdicts) {
  return find_standing(verdicts, host) == nullptr ||
         std::ranges::all_of(effects, [&host](const auto& page) {
           return !page || std::ranges::count(page->unjudged.hosts, host) != 0;
         });
}

/// Counts the bound hosts that a change concerns, and on which no node has a verdict.
std::int64_t count_unjudged(const node_effects& effects, const standing_list& verdicts) {
  const protocol::effects_page* best = nullptr;
  for (const auto& page : effects)
    if (page && page->bound && (best == nullptr || page->unjudged.count < best->unjudged.count))
      best = &*page;
  if (best == nullptr)
    return 0;
  if (lists_all_unjudged(*best))
    return std::ranges::count_if(best->unjudged.hosts, [&](const auto& host) {
      return is_unjudged(host, effects, verdicts);
    });
  const auto judged =
      std::ranges::count_if(verdicts, [](const auto& row) { return row.quarantined == false; });
  return std::max<std::int64_t>(0, best->bound.value_or(0) - judged);
}

/// Returns a sentence that names the first few of those hosts, or nothing if the nodes list none.
std::string name_unjudged(const node_effects& effects, const standing_list& verdicts) {
  constexpr std::size_t named_hosts_max = 5;
  std::vector<std::string> names;
  for (const auto& page : effects) {
    if (!page)
      continue;
    for (const auto& host : page->unjudged.hosts)
      if (names.size() < named_hosts_max && is_unjudged(host, effects, verdicts) &&
          std::ranges::count(names, host) == 0)
        names.push_back(host);
  }
  return names.empty() ? ""
                       : ". Check whether the change affects " + text::joined(names) +
                             (names.size() == named_hosts_max ? " or others" : "");
}

/// Returns whether the write erases a quarantine that another one ends by clearing its host's flag.
/// Nodes preview erasures last, and would not find that quarantine any more.
bool is_ended_by_flag(const protocol::config_write& write, const protocol::config_writes& all) {
  return write.kind == object_kind::quarantine && write.document.empty() &&
         std::ranges::any_of(all, [&write](const protocol::config_write& other) {
           if (other.kind != object_kind::host || other.name != write.name)
             return false;
           const auto binding = json::parsed_object(other.document);
           return binding && !cluster::decode_object<host_binding>(*binding).quarantined;
         });
}

} // namespace

cluster_nodes nodes_for_prediction(const cluster_nodes& nodes, std::chrono::milliseconds patience) {
  cluster_nodes out(nodes.calls(), answering_nodes(nodes.calls().ports(), nodes.all()));
  out.wait_at_most(patience.count() > 0 ? patience : preview_timeout_ms);
  return out;
}

bj::object proposal_of(const protocol::config_writes& writes) {
  std::set<std::pair<object_kind, std::string>> seen;
  bj::array put;
  bj::array erase;
  for (auto one = writes.rbegin(); one != writes.rend(); ++one) {
    if (!seen.emplace(one->kind, one->name).second || is_ended_by_flag(*one, writes))
      continue;
    bj::object change{{"kind", to_string(one->kind)}, {"name", one->name}};
    if (!one->document.empty())
      change["object"] =
          json::parsed_object(one->document, node_answer_bytes_max).value_or(bj::object());
    auto& list = one->document.empty() ? erase : put;
    list.insert(list.begin(), std::move(change));
  }
  return {{"put", std::move(put)}, {"erase", std::move(erase)}};
}

async<protocol::change_impact> predict(const cluster_nodes& nodes, bj::object changes,
                                       std::chrono::milliseconds patience) {
  const auto& ports = nodes.calls().ports();
  const auto asked = nodes_for_prediction(nodes, patience);
  http::call post("POST", "/keys/v1/admin/impact", bj::serialize(changes));
  auto effects = co_await read_effects(asked, post);
  const auto lost_until = recent_loss(effects, ports.now());
  if (lost_until != 0) {
    post.url += "?since=" + std::to_string(lost_until);
    effects = co_await read_effects(asked, std::move(post));
  }
  all_verdicts verdicts;
  if (!nodes_agree(effects))
    verdicts = co_await all_judged_hosts(asked);
  else
    drop_repetitions(effects);
  // A node that lags may reject a change that the others accept.
  const bool is_valid = std::ranges::any_of(effects, [](const auto& one) { return one.ok(); });
  for (const auto& one : effects)
    if (!is_valid && one.failure().code == errc::invalid_argument)
      co_return one.failure();
  protocol::change_impact out;
  count_effects(out, changes, effects, verdicts.hosts);
  add_keys_and_dependents(out, effects, verdicts.hosts);
  out.unmatched = unmatched_of(effects);

  drop_known_hosts(out.unmatched, *ports.known);
  std::ranges::move(verdicts.missing, std::back_inserter(out.unknown));
  add_failures(out.unknown, effects);
  for (std::size_t node = 0; node < effects.size(); ++node)
    if (effects[node] && !effects[node]->bound)
      out.unknown.push_back(asked.all()[node].id + ": it runs an earlier release");
  for (const auto& node : nodes.all())
    if (!member_named(asked.all(), node.id))
      out.unknown.push_back(node.id + ": it does not answer");
  std::erase_if(verdicts.hosts, [lost_until](const auto& row) { return row.at < lost_until; });
  out.unjudged = count_unjudged(effects, verdicts.hosts);
  if (out.unjudged > 0)
    out.unknown.push_back("the effect on " + hosts_counted(out.unjudged, "bound host") +
                          " is unknown, because no node that answers has a current verdict" +
                          name_unjudged(effects, verdicts.hosts));
  co_return out;
}

void drop_known_hosts(std::vector<protocol::unmatched_name>& names, const inventory& known) {
  std::erase_if(names, [&known](const protocol::unmatched_name& one) {
    return one.kind == "host" &&
           (one.name == removed_host_name || trusted_host(known, one.name).ok());
  });
}

} // namespace custos::coordinator
