// How everything stands, in one answer: what `custos status` and a page to look at begin with.
// Nobody waits for a member that is away.

#include "actors/coordinator/status/overview_routes.hpp"

#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/fan_out/answered_document.hpp"
#include "actors/coordinator/history/backup_times.hpp"
#include "actors/coordinator/hosts/boot_reports.hpp"
#include "actors/coordinator/hosts/host_details.hpp"
#include "actors/coordinator/hosts/host_states.hpp"
#include "actors/coordinator/hosts/judged_hosts.hpp"
#include "actors/coordinator/impact/lockouts.hpp"
#include "actors/coordinator/impact/prediction.hpp"
#include "actors/coordinator/inventory/member_documents.hpp"
#include "actors/coordinator/people/key_list_calls.hpp"
#include "actors/coordinator/rekey/new_authority.hpp"
#include "actors/coordinator/servers/coordinator_group.hpp"
#include "actors/coordinator/servers/coordinator_keys.hpp"
#include "actors/coordinator/servers/open_enrolment.hpp"
#include "actors/coordinator/software/software_hosts.hpp"
#include "actors/coordinator/status/certificate_list.hpp"
#include "actors/coordinator/status/node_overviews.hpp"
#include "actors/coordinator/status/site_findings.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/earlier/cause_in_words.hpp"
#include "messages/protocol/cluster_report.hpp"
#include "messages/protocol/keyprovider/register/register_entry.hpp"
#include "messages/protocol/overview.hpp"
#include "messages/protocol/service_reports.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <deque>
#include <set>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;
using protocol::authority_overview;
using protocol::provider_overview;

namespace {

/// With each member. Some are asked after others: the whole takes twice as long at most.
constexpr std::chrono::milliseconds usual_patience{800};
/// The overview lists this many host certificates of a large trusted cluster.
constexpr std::size_t first_expiries_max = 100;

std::string in_seconds(std::chrono::milliseconds time) {
  return std::to_string(time.count() / 1000) + "." + std::to_string(time.count() % 1000 / 100) +
         " s";
}

/// The worst that any node says of a key provider.
provider_overview health_of_provider(const std::string& provider, const target_outcomes& said,
                                     std::chrono::milliseconds patience) {
  constexpr std::array<std::string_view, 3> worse{"ok", "warning", "error"};
  const auto rank = [&worse](const std::string& health) {
    return std::find(worse.begin(), worse.end(), health) - worse.begin();
  };
  std::string worst;
  std::string detail;
  std::string rotation;
  bool awaits_backup = false;
  for (const auto& o : said) {
    const auto answer = answered_document<protocol::provider_health>(o);
    if (answer && rotation.empty()) {
      rotation = answer->rotation;
      awaits_backup = answer->rotation_awaits_backup.has_value()
                          ? *answer->rotation_awaits_backup
                          : words_show_awaited_backup(rotation);
    }
    const auto health = answer ? answer->health : std::string();
    if (health.empty() || (!worst.empty() && rank(health) <= rank(worst)))
      continue;
    worst = health;
    detail = answer->mode_reason;
    for (const auto& server : answer->servers)
      if (server.health != "ok")
        detail = server.server + ": " + server.detail;
  }
  if (worst.empty())
    return {provider, "unknown",
            "no node told within " + in_seconds(patience) + ": a key server may not answer"};
  if (worst == "ok" && awaits_backup)
    return {provider, "warning", "the rotation waits for a backup", {}, true};
  if (worst == "ok" && !rotation.empty())
    return {provider, "warning", "rotation: " + rotation};
  return {provider, worst, worst == "ok" ? "" : detail};
}

later<provider_overview> health_of_one(cluster_nodes nodes, std::string provider,
                                       std::chrono::milliseconds patience) {
  http::call get("GET", "/keys/v1/admin/providers/" + provider + "/status");
  const auto said = co_await nodes.ask_all(std::move(get));
  co_return health_of_provider(provider, said, patience);
}

/// Sets `open_enrolment`, unless no node reports its settings.
async<> add_enrolment(cluster_nodes nodes, authority_overview& to) {
  const auto settings = co_await nodes.read_all("settings");
  if (settings && !settings->objects.empty()) {
    const auto stored = decode_stored<attestation_settings>(settings->objects.front().document);
    to.open_enrolment = stored.open_enrolment;
    if (const auto& ports = nodes.calls().ports(); stored.open_enrolment)
      to.is_enrolment_chosen = was_enrolment_closed(ports, to.cluster, ports.now());
  }
  co_return result<void>();
}

/// Sets `key_providers`. If no node reports them, the list is empty and the reason is set.
async<> add_providers(cluster_nodes nodes, std::chrono::milliseconds patience,
                      authority_overview& to) {
  auto& list = to.key_providers.emplace();
  const auto listed = co_await nodes.read_all("key-providers");
  if (!listed) {
    to.key_providers_unknown = listed.failure().message;
    co_return result<void>();
  }
  const auto& known = *listed;
  std::vector<later<provider_overview>> asked;
  for (const auto& one : known.objects)
    asked.push_back(health_of_one(nodes, one.name, patience));
  list = co_await together(std::move(asked));
  for (std::size_t i = 0; i < list.size(); ++i) {
    const auto stored = stored_object(known.objects[i].document);
    list[i].owners = json::object_of(stored, "owners");
    std::vector<std::string> ids;
    for (const auto& key : json::array_of(stored, "primary_keys"))
      ids.push_back(json::text_of(json::object_in(key), "id"));
    if (!ids.empty())
      list[i].primary_keys = std::move(ids);
  }
  co_return result<void>();
}

/// Sets `is_rekeying`, or `rekey_unknown` if no node answers.
async<> add_rekey(cluster_nodes nodes, authority_overview& to) {
  const auto state = co_await read_rekey_state(nodes);
  if (state)
    to.is_rekeying = !state->finished;
  else
    to.rekey_unknown = state.failure().message;
  co_return result<void>();
}

/// Sets `first_key` from the first page of the register, unless no node answers.
async<> add_first_key(cluster_nodes nodes, authority_overview& to) {
  http::call get("GET", keyprovider::register_path + text_of(keyprovider::register_query()));
  const auto outcomes = co_await nodes.ask_all(std::move(get));
  for (const auto& outcome : outcomes) {
    const auto page = answered_document<keyprovider::register_page>(outcome);
    if (!page)
      continue;
    auto first = to.first_key.value_or(0);
    for (const auto& one : page->entries)
      // A key from before the register has no time of creation.
      for (const auto at_ms : {one.entry.made_ms, one.entry.named_ms, one.entry.seen_ms})
        if (at_ms > 0 && (first == 0 || at_ms / 1000 < first))
          first = at_ms / 1000;
    to.first_key = first;
  }
  co_return result<void>();
}

/// A node that does not answer may be elsewhere by now: others tell where. Found for the next call.
later<void> look_for_nodes(const rooms& in, std::string cluster) {
  co_await in.authorities.look_at(nullptr, cluster);
}

/// Returns the status of each node, including those that have joined and are not in the inventory
/// yet. It does not wait for the disk, so the inventory follows in the background.
later<target_outcomes> ask_every_node(const rooms& in, std::string cluster,
                                      std::chrono::milliseconds patience) {
  const http::call get("GET", "/cluster/v1/status");
  const auto known = in.known->members(cluster);
  auto out = co_await in.calls.all(nullptr, known, get, patience);
  auto joined = changes_of(known, cluster_views_of(out)).added;
  if (!joined.empty() || !std::ranges::all_of(out, &target_outcome::ok))
    start(look_for_nodes(in, cluster));
  if (!joined.empty()) {
    auto answers = co_await in.calls.all(nullptr, std::move(joined), get, patience);
    std::ranges::move(answers, std::back_inserter(out));
  }
  co_return out;
}

/// One trust authority cluster; `may` decides which parts the caller sees.
later<bj::object> authority_of(const rooms& in, std::string cluster, privilege_set may,
                               std::chrono::milliseconds patience) {
  const auto asked_at = in.now();
  const auto said = co_await ask_every_node(in, cluster, patience);
  auto out = overview_of_nodes(cluster, in.authorities.own_id(cluster), said, asked_at, in.now());
  out.last_backup = co_await newest_backup_time(in, said);
  auto nodes = in.authorities.nodes_of(cluster);
  if (!nodes)
    co_return protocol::encode(out);
  nodes->wait_at_most(patience);
  std::vector<async<>> parts; // They may run on different threads, and set different members.
  if (may.has(p::read_kms_trust))
    parts.push_back(add_providers(*nodes, patience, out));
  if (may.has(p::retrieve_tpm_host_certificates))
    parts.push_back(add_enrolment(*nodes, out));
  if (!in.ca_links.empty())
    parts.push_back(add_rekey(*nodes, out));
  if (may.has(p::read_trusted_hosts))
    parts.push_back(add_software(*nodes, asked_at, out));
  if (const auto recovery = in.known->recovery();
      !recovery.public_key.empty() && recovery.last_copy == 0)
    parts.push_back(add_first_key(*nodes, out));
  co_await together(std::move(parts));
  co_return protocol::encode(out);
}

/// A trusted cluster, with the answers of its hosts if it is small enough to wait for them.
struct fleet_view {
  std::string cluster;
  std::vector<member> members; ///< These are sorted by id.
  bj::object statuses;

  [[nodiscard]] bool is_large() const { return members.size() > awaited_hosts_max; }
};

later<bool> read_fleet(const rooms& in, fleet_view& fleet, std::chrono::milliseconds patience) {
  fleet.members = in.known->members(fleet.cluster);
  if (fleet.is_large())
    co_return false;
  http::call get("GET", "/host/v1/status");
  const auto said = co_await in.calls.all(nullptr, fleet.members, std::move(get), patience);
  fleet.statuses = statuses_of(cluster_type::trusted, said, [&](const std::string& member) {
    return in.events->silent_since(fleet.cluster, member);
  });
  co_return true;
}

/// Counts the host for each of its primary keys, and returns false if some may be left out. Hosts
/// choose these texts, so the list has a limit.
bool count_held_keys(const listed_host& host,
                     std::map<protocol::held_key, protocol::key_holders>& to) {
  constexpr std::size_t held_keys_max = 256;
  bool is_complete = host.held_keys.size() < protocol::reported_volumes_max;
  std::set<protocol::held_key> primary_keys;
  for (const auto& key : host.held_keys)
    primary_keys.insert({key.provider, key.primary_key});
  for (const auto& key : primary_keys) {
    if (to.size() >= held_keys_max && !to.contains(key)) {
      is_complete = false;
      continue;
    }
    auto& holders = to.try_emplace(key, protocol::key_holders{key}).first->second;
    ++holders.count;
    if (holders.hosts.size() < protocol::finding_subjects_max)
      holders.hosts.push_back(host.host);
  }
  return is_complete;
}

protocol::trusted_overview counted(const rooms& in, const fleet_view& fleet,
                                   const standing_list& judged, bool with_names, bool with_keys) {
  protocol::trusted_overview out;
  out.cluster = fleet.cluster;
  bj::object boots;
  bj::object examples;
  std::map<protocol::held_key, protocol::key_holders> held;
  const auto* const fresh = fleet.is_large() ? nullptr : &fleet.statuses;
  for (const auto& host : in.hosts.states_of(fleet.cluster, fleet.members, judged, fresh)) {
    const auto name = [&](std::string_view list) {
      auto& names = examples.emplace(list, bj::array_kind).first->value().get_array();
      if (names.size() < protocol::finding_subjects_max)
        names.emplace_back(host.host);
    };
    ++out.hosts.emplace(host.state, 0).first->value().get_int64();
    if (host.state != "attested")
      name(host.state);
    else if (!count_held_keys(host, held) && with_keys)
      out.omits_held_keys = true;
    if (host.has_unreadable_keys && host.state != "quarantined") {
      out.unreadable_keys = out.unreadable_keys.value_or(0) + 1;
      name(protocol::unreadable_key_examples);
    }
    if (!host.next_boot.empty() && host.state != "quarantined") {
      out.unapproved_boots = out.unapproved_boots.value_or(0) + 1;
      name(protocol::unapproved_examples);
    }
    if (!host.boot_check)
      continue;
    count_boot_report(boots, *host.boot_check);
    if (host.boot_check->comes_back != "yes")
      name(std::string(protocol::boot_examples_prefix) + host.boot_check->comes_back);
    if (host.boot_check->stale_initramfs)
      name(std::string(protocol::boot_examples_prefix) + "stale_initramfs");
  }
  if (!boots.empty())
    out.comes_back = std::move(boots);
  if (with_keys && !held.empty()) {
    auto& listed = out.held_keys.emplace();
    for (auto& [key, holders] : held)
      listed.push_back(std::move(holders));
  }
  if (with_names && !examples.empty())
    out.examples = std::move(examples);
  return out;
}

/// Adds the group of coordinators and their daily backups, which the command line lacks when it
/// asks the nodes itself.
void add_coordinators(const rooms& in, privilege_set may, protocol::overview& to) {
  if (in.group == nullptr)
    return;
  const auto recovery = in.known->recovery();
  auto& listed = to.coordinators.emplace();
  auto& daily = to.daily_backups.emplace();
  daily.are_on = !recovery.public_key.empty();
  daily.last_copy = recovery.last_copy;
  if (recovery.last_rehearsal.at != 0)
    daily.last_rehearsal = recovery.last_rehearsal;
  if (!recovery.destination.empty() && may.has(p::back_up))
    daily.destination = recovery.destination;
  if (auto gone = removed_secret_holders(in); !gone.empty() && may.has(p::back_up))
    daily.secret_on_removed = std::move(gone);
  std::vector<std::string> former_holders;
  const auto group = in.group->status();
  if (!group.problem.empty())
    to.coordinators_log_problem = group.problem;
  for (const auto& one : group.coordinators) {
    listed.push_back({one.name, one.url, one.is_active, one.votes, one.answers});
    if (recovery.secret_on.contains(one.name) && may.has(p::back_up))
      daily.secret_on.push_back(one.name);
    if (recovery.former_secret_on.contains(one.name) && may.has(p::back_up))
      former_holders.push_back(one.name);
    if (const auto night = recovery.nights.find(one.name); night != recovery.nights.end())
      daily.nights.push_back(night->second);
  }
  if (!former_holders.empty())
    daily.former_secret_on = std::move(former_holders);
}

void add_key_lists(const rooms& in, privilege_set may, protocol::overview& to) {
  for (const auto& cluster : in.authorities.ids()) {
    const auto list = in.access.keys->list_of(cluster);
    if (!list || !list->is_kept || !may.has(p::read_users))
      continue;
    auto& shown = (to.key_lists ? *to.key_lists : to.key_lists.emplace()).emplace_back();
    shown = {cluster, list->policy.closed};
    for (const auto& key : stray_coordinator_keys(in, cluster))
      shown.stray_keys.push_back({key.server, removal_command(key)});
  }
}

void add_unknown_access(protocol::overview& to, const std::string& reason) {
  if (to.trust_authority.empty())
    return;
  if (auto& reasons = to.trust_authority.front().locked_out_unknown; !reasons)
    reasons.emplace().push_back(reason);
}

/// Nodes find lockouts from their verdicts, so they miss a host whose node has been lost.
void report_unjudged_hosts(protocol::overview& to, const standing_list& judged,
                           const std::vector<fleet_view>& fleets) {
  for (const auto& fleet : fleets)
    for (const auto& [id, status] : fleet.statuses)
      if (json::text_of(json::object_of(json::object_in(status), "status"), "state") ==
              "attested" &&
          find_standing(judged, id) == nullptr)
        return add_unknown_access(to, "no node has the verdict on " + std::string(id) +
                                          "; run `custos host attest --all`");
}

bool may_see_lockouts(privilege_set may) {
  return may.has(p::read_kms_trust) && may.has(p::read_trusted_hosts);
}

/// Counts the hosts that nodes know and have not quarantined, but that no trusted cluster lists.
void count_unlisted(protocol::overview& to, const standing_list& judged,
                    const std::vector<fleet_view>& fleets) {
  for (const auto& row : judged) {
    if (row.quarantined.value_or(false) || std::ranges::any_of(fleets, [&row](const auto& f) {
          return std::ranges::binary_search(f.members, row.host, {}, &member::id);
        }))
      continue;
    to.unlisted_hosts += row.quarantined.has_value() ? 1 : 0;
    if (row.verdict && !row.verdict->accepted)
      to.unlisted_refused = to.unlisted_refused.value_or(0) + 1;
  }
}

struct overview_parts {
  std::deque<bj::object> authorities;
  std::deque<judged_cluster> judged; ///< This has one element for each of `authorities`.
  std::vector<fleet_view> fleets;
  certificate_list certificates;
};

/// Lets each cluster judge the keys in the hosts' answers.
later<void> judge_reported_keys(const rooms& in, overview_parts& seen) {
  for (const auto& fleet : seen.fleets) {
    const auto earlier = fleet.is_large() ? in.hosts.last_statuses(fleet.cluster) : nullptr;
    const auto& statuses = earlier ? *earlier : fleet.statuses;
    for (auto& one : seen.judged)
      if (one.lockouts)
        co_await find_locked_holders(one.nodes, one.verdicts.hosts, statuses, one.holders);
  }
}

later<void> gather(const rooms& in, privilege_set may, std::chrono::milliseconds patience,
                   bool with_hosts, overview_parts& to) {
  const bool with_lockouts = may_see_lockouts(may);
  std::vector<later<bool>> work;
  for (const auto& cluster : in.known->clusters()) {
    if (cluster.type == cluster_type::trusted) {
      if (with_hosts)
        to.fleets.push_back({cluster.id, {}, {}});
      continue;
    }
    work.push_back(
        store_in(to.authorities.emplace_back(), authority_of(in, cluster.id, may, patience)));
    auto& judged = to.judged.emplace_back();
    if (auto nodes = in.authorities.nodes_of(cluster.id); nodes && (with_hosts || with_lockouts)) {
      nodes->wait_at_most(patience);
      work.push_back(
          store_in(judged, read_judged_cluster(*std::move(nodes), with_hosts, with_lockouts)));
    }
  }
  work.push_back(store_in(to.certificates, server_certificates(in, nullptr, patience)));
  for (auto& fleet : to.fleets)
    work.push_back(read_fleet(in, fleet, patience));
  co_await together(std::move(work));
  if (with_lockouts)
    co_await judge_reported_keys(in, to);
}

protocol::overview overview_of(const rooms& in, overview_parts seen, privilege_set may,
                               bool with_hosts) {
  bool omits_certificates = false;
  for (const auto& fleet : seen.fleets)
    if (fleet.is_large())
      omits_certificates |= seen.certificates.add_first_hosts(fleet.members, first_expiries_max);
    else
      seen.certificates.add_hosts(fleet.members);
  auto out = protocol::decode<protocol::overview>(seen.certificates.told());
  if (omits_certificates)
    out.omits_certificates = true;
  for (std::size_t i = 0; i < seen.authorities.size(); ++i) {
    out.trust_authority.push_back(protocol::decode<authority_overview>(seen.authorities[i]));
    add_lockouts(out.trust_authority.back(), seen.judged[i]);
    if (auto& names = out.trust_authority.back().unmatched)
      drop_known_hosts(*names, *in.known);
  }
  if (!with_hosts) {
    out.without_hosts = true;
    return out;
  }
  standing_list judged;
  std::vector<std::string> missing;
  for (auto& one : seen.judged) {
    judged = merge_standings(std::move(judged), std::move(one.verdicts.hosts));
    std::ranges::move(one.verdicts.missing, std::back_inserter(missing));
  }
  // In a small fleet the hosts' own answers make up for a node that is away.
  if (!missing.empty() && std::ranges::any_of(seen.fleets, &fleet_view::is_large))
    out.missing_verdicts = std::move(missing);
  for (const auto& fleet : seen.fleets)
    out.trusted.push_back(
        counted(in, fleet, judged, may.has(p::read_trusted_hosts), may_see_lockouts(may)));
  count_unlisted(out, judged, seen.fleets);
  report_unjudged_hosts(out, judged, seen.fleets);
  for (const auto& fleet : seen.fleets)
    if (fleet.is_large())
      in.hosts.refresh(fleet.cluster);
  return out;
}

async<reply> read_overview(const rooms& in, call& c) {
  const auto wish = c.request.query.find("hosts");
  const bool with_hosts = wish == c.request.query.end() || wish->second != "false";
  const auto site = co_await site_overview(in, c.may, c.patience, with_hosts);
  co_return protocol::encode(site);
}

} // namespace

later<protocol::overview> site_overview(const rooms& in, privilege_set may,
                                        std::chrono::milliseconds patience, bool with_hosts,
                                        statuses_by_cluster* answers) {
  overview_parts seen;
  co_await gather(in, may, patience.count() > 0 ? patience : usual_patience, with_hosts, seen);
  for (const auto& fleet : seen.fleets)
    if (answers != nullptr && !fleet.is_large())
      answers->emplace(fleet.cluster, fleet.statuses);
  auto out = overview_of(in, std::move(seen), may, with_hosts);
  if (!may_see_lockouts(may))
    add_unknown_access(out, "your roles do not allow you to read key providers and hosts");
  add_coordinators(in, may, out);
  add_key_lists(in, may, out);
  out.findings = findings_of_site(out, in.now());
  co_return out;
}

void add_overview_operations(operations& to, const rooms& in) {
  to.read({"GET", "/custos/v1/overview", "", p::read_inventory,
           "The state of the nodes, hosts and key providers"},
          [&in](call& c) { return read_overview(in, c); });
  to.read(
      {"GET", "/custos/v1/hosts", "", p::read_trusted_hosts,
       "One page of the site's hosts, filtered and sorted"},
      [](call& c) { return host_query_of(c.request); },
      [&in](call& c, const host_query& wanted) -> async<reply> {
        const auto all = co_await in.hosts.listing(wanted.max_age_s, c.patience, wanted.boot);
        co_return page_of_hosts(*all, wanted);
      });
  to.read({"GET", "/custos/v1/hosts/{host}", "", p::read_trusted_hosts,
           "One host, with the facts of its boot, its earlier boots, model, address, TPM and "
           "volumes"},
          [&in](call& c) -> async<reply> {
            CUSTOS_CO_TRY(const auto host, co_await read_host_details(in, c));
            co_return protocol::encode(host);
          });
}

} // namespace custos::coordinator
