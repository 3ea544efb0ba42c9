// How everything stands, in one answer: what `custos status` and a page to look at begin with.
// Nobody waits for a member that is away.

#include "actors/coordinator/documents/boot_reports.hpp"
#include "actors/coordinator/documents/host_states.hpp"
#include "actors/coordinator/documents/member_documents.hpp"
#include "actors/coordinator/members/admission.hpp"
#include "actors/coordinator/members/judged_hosts.hpp"
#include "actors/coordinator/rooms.hpp"
#include "actors/coordinator/routes/shared.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;
using json::number_of;
using json::text_of;

namespace {

/// With each member. Some are asked after others: the whole takes twice as long at most.
constexpr std::chrono::milliseconds usual_patience{800};

std::string in_seconds(std::chrono::milliseconds time) {
  return std::to_string(time.count() / 1000) + "." + std::to_string(time.count() % 1000 / 100) +
         " s";
}

/// Of the answers to GET /cluster/v1/status.
bj::object nodes_of(const std::string& cluster, const target_outcomes& said) {
  bj::array nodes;
  std::string leader;
  std::int64_t last_backup = 0;
  for (const auto& o : said) {
    const auto answer = answered_object(o);
    const auto told = answer.value_or(bj::object());
    if (auto name = text_of(told, "leader"); !name.empty())
      leader = std::move(name);
    last_backup = std::max(last_backup, number_of(told, "last_backup"));
    nodes.emplace_back(bj::object{{"node", o.target},
                                  {"answers", answer.has_value()},
                                  {"problem", answer ? text_of(told, "problem") : o.message}});
  }
  bj::object out{{"cluster", cluster}, {"leader", leader}, {"nodes", std::move(nodes)}};
  if (last_backup != 0)
    out["last_backup"] = last_backup;
  return out;
}

/// The worst that any node says of a key provider.
bj::object health_of_provider(const std::string& provider, const target_outcomes& said,
                              std::chrono::milliseconds patience) {
  constexpr std::array<std::string_view, 3> worse{"ok", "warning", "error"};
  const auto rank = [&worse](const std::string& health) {
    return std::find(worse.begin(), worse.end(), health) - worse.begin();
  };
  std::string worst;
  std::string detail;
  for (const auto& o : said) {
    const auto answer = answered_object(o);
    const auto health = answer ? text_of(*answer, "health") : std::string();
    if (health.empty() || (!worst.empty() && rank(health) <= rank(worst)))
      continue;
    worst = health;
    detail = text_of(*answer, "mode_reason");
    const auto* const servers = answer->if_contains("servers");
    for (const auto& one :
         servers != nullptr && servers->is_array() ? servers->get_array() : bj::array())
      if (const auto* const server = one.if_object();
          server != nullptr && text_of(*server, "health") != "ok")
        detail = text_of(*server, "server") + ": " + text_of(*server, "detail");
  }
  if (worst.empty())
    return {{"provider", provider},
            {"health", "unknown"},
            {"detail",
             "no node told within " + in_seconds(patience) + ": a key server may not answer"}};
  return {{"provider", provider}, {"health", worst}, {"detail", worst == "ok" ? "" : detail}};
}

later<bj::object> health_of_one(cluster_nodes nodes, std::string provider,
                                std::chrono::milliseconds patience) {
  http::call get("GET", "/keys/v1/admin/providers/" + provider + "/status");
  const auto said = co_await nodes.ask_all(std::move(get));
  co_return health_of_provider(provider, said, patience);
}

/// Returns the document of an object, or an empty one if a node sent something else.
bj::object stored_document(const kept_object& object) {
  auto parsed = json::parse_any(object.document);
  return parsed && parsed->is_object() ? std::move(parsed->get_object()) : bj::object();
}

/// Returns {"open_enrolment": ...}, or an empty object if no node reports its settings.
later<bj::object> enrolment_of(cluster_nodes nodes) {
  bj::object out;
  const auto settings = co_await nodes.read_all("settings");
  if (settings && !settings->objects.empty())
    out["open_enrolment"] = has_open_enrolment(stored_document(settings->objects.front()));
  co_return out;
}

/// Returns {"key_providers": [...]}. The list is empty if no node reports it.
later<bj::object> providers_of(cluster_nodes nodes, std::chrono::milliseconds patience) {
  bj::object out;
  auto& list = out["key_providers"].emplace_array();
  const auto known = co_await nodes.read_all("key-providers");
  if (!known)
    co_return out;
  std::vector<later<bj::object>> asked;
  for (const auto& one : known->objects)
    asked.push_back(health_of_one(nodes, one.name, patience));
  auto all = co_await together(std::move(asked));
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto document = stored_document(known->objects[i]);
    const auto* const owners = document.if_contains("owners");
    all[i]["owners"] = owners == nullptr ? bj::value(bj::object()) : *owners;
    list.push_back(std::move(all[i]));
  }
  co_return out;
}

/// What is missing where a node is away, its hosts say themselves.
later<bj::object> verdicts_of(cluster_nodes nodes) {
  auto all = co_await all_judged_hosts(std::move(nodes));
  co_return std::move(all.hosts);
}

/// A node that does not answer may be elsewhere by now: others tell where. Found for the next call.
later<void> look_for_nodes(const rooms& in, std::string cluster) {
  co_await in.authorities.look_at(nullptr, cluster);
}

/// One trust authority cluster; `may` decides which parts the caller sees.
later<bj::object> authority_of(const rooms& in, std::string cluster, privilege_set may,
                               std::chrono::milliseconds patience) {
  http::call get("GET", "/cluster/v1/status");
  const auto said =
      co_await in.calls.all(nullptr, in.known->members(cluster), std::move(get), patience);
  if (!std::ranges::all_of(said, &target_outcome::ok))
    start(look_for_nodes(in, cluster));
  auto out = nodes_of(cluster, said);
  auto nodes = in.authorities.nodes_of(cluster);
  if (!nodes)
    co_return out;
  nodes->wait_at_most(patience);
  std::vector<later<bj::object>> parts;
  if (may.has(p::read_kms_trust))
    parts.push_back(providers_of(*nodes, patience));
  if (may.has(p::retrieve_tpm_host_certificates))
    parts.push_back(enrolment_of(*nodes));
  for (const auto& part : co_await together(std::move(parts)))
    out.insert(part.begin(), part.end());
  co_return out;
}

/// Hosts of a trusted cluster, by state.
bj::object counted(const std::string& cluster, const std::vector<host_state>& hosts) {
  bj::object counts;
  for (const auto& host : hosts)
    counts[host.state] = number_of(counts, host.state) + 1;
  return {{"cluster", cluster}, {"hosts", std::move(counts)}};
}

later<bj::object> statuses_in(const rooms& in, std::string cluster,
                              std::chrono::milliseconds patience) {
  http::call get("GET", "/host/v1/status");
  const auto said =
      co_await in.calls.all(nullptr, in.known->members(cluster), std::move(get), patience);
  co_return statuses_of(cluster_type::trusted, said, [&](const std::string& member) {
    return in.events->silent_since(cluster, member);
  });
}

/// Counts the hosts that nodes know and have not quarantined, but that no trusted cluster lists.
std::int64_t unlisted_hosts(const bj::object& judged, const std::vector<bj::object>& statuses) {
  return std::ranges::count_if(judged, [&statuses](const auto& one) {
    const auto* const record = one.value().if_object();
    const auto* const quarantined =
        record == nullptr ? nullptr : record->if_contains("quarantined");
    return quarantined != nullptr && *quarantined == bj::value(false) &&
           std::ranges::none_of(statuses, [&one](const auto& s) { return s.contains(one.key()); });
  });
}

async<reply> read_overview(const rooms& in, call& c) {
  const auto wish = c.request.query.find("hosts");
  const bool with_hosts = wish == c.request.query.end() || wish->second != "false";
  const auto patience = c.patience.count() > 0 ? c.patience : usual_patience;
  std::vector<later<bj::object>> authorities;
  std::vector<later<bj::object>> verdicts;
  std::vector<later<bj::object>> statuses;
  std::vector<std::string> trusted;
  for (const auto& cluster : in.known->clusters()) {
    if (cluster.type == cluster_type::trusted) {
      if (!with_hosts)
        continue;
      trusted.push_back(cluster.id);
      statuses.push_back(statuses_in(in, cluster.id, patience));
      continue;
    }
    authorities.push_back(authority_of(in, cluster.id, c.may, patience));
    if (auto nodes = in.authorities.nodes_of(cluster.id); nodes && with_hosts) {
      nodes->wait_at_most(patience);
      verdicts.push_back(verdicts_of(*std::move(nodes)));
    }
  }
  std::vector<later<bj::object>> certificates;
  certificates.push_back(list_certificates(in, nullptr, patience, with_hosts));
  const auto all = std::array{&authorities, &verdicts, &statuses, &certificates};
  std::vector<later<std::vector<bj::object>>> parts;
  for (auto* const part : all)
    parts.push_back(together(std::move(*part)));
  auto seen = co_await together(std::move(parts));
  bj::object judged;
  for (const auto& of_one : seen[1])
    for (const auto& record : of_one)
      keep_newest(judged, record.value().as_object());
  bj::array hosts;
  for (std::size_t i = 0; i < trusted.size(); ++i) {
    bj::object of_members; // others attested, too, and are in no cluster of this coordinator
    for (const auto& [host, status] : seen[2][i])
      if (const auto* const found = judged.if_contains(host))
        of_members[host] = *found;
    auto counts = counted(trusted[i], host_states(seen[2][i], of_members));
    if (auto boots = count_boot_reports(seen[2][i]); !boots.empty())
      counts["comes_back"] = std::move(boots);
    hosts.push_back(std::move(counts));
  }
  bj::array clusters;
  for (auto& one : seen[0])
    clusters.push_back(std::move(one));
  co_return bj::object{{"trust_authority", std::move(clusters)},
                       {"trusted", std::move(hosts)},
                       {"unlisted_hosts", unlisted_hosts(judged, seen[2])},
                       {"certificates", seen[3][0]["certificates"]}};
}

} // namespace

void add_overview_operations(operations& to, const rooms& in) {
  to.read({"GET", "/custos/v1/overview", "", p::read_inventory,
           "How nodes, hosts and key providers stand; ?patience-ms=N with each member; "
           "?hosts=false asks no host"},
          [&in](call& c) { return read_overview(in, c); });
  to.read(
      {"GET", "/custos/v1/hosts", "", p::read_trusted_hosts,
       "A page of all hosts; host, state, image, cluster and search choose; sort, offset, limit; "
       "?max-age-s=N takes a listing that is so old"},
      [](call& c) { return host_query_of(c.request); },
      [&in](call& c, const host_query& wanted) -> async<reply> {
        const auto all = co_await in.hosts.listing(wanted.max_age_s, c.patience);
        co_return page_of_hosts(*all, wanted);
      });
}

} // namespace custos::coordinator
