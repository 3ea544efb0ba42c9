// How everything stands, in one answer: what `custos status` and a page to look at begin with.
// Nobody waits for a member that is away.

#include "actors/protocol/overview.hpp"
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
using protocol::authority_overview;
using protocol::provider_overview;

namespace {

/// With each member. Some are asked after others: the whole takes twice as long at most.
constexpr std::chrono::milliseconds usual_patience{800};

std::string in_seconds(std::chrono::milliseconds time) {
  return std::to_string(time.count() / 1000) + "." + std::to_string(time.count() % 1000 / 100) +
         " s";
}

/// Of the answers to GET /cluster/v1/status.
authority_overview nodes_of(const std::string& cluster, const target_outcomes& said) {
  authority_overview out;
  out.cluster = cluster;
  for (const auto& o : said) {
    const auto answer = answered_object(o);
    const auto told = answer.value_or(bj::object());
    if (auto name = text_of(told, "leader"); !name.empty())
      out.leader = std::move(name);
    if (const auto at = number_of(told, "last_backup"); at > out.last_backup.value_or(0))
      out.last_backup = at;
    const auto problem =
        text_of(told, text_of(told, "problem").empty() ? "log_problem" : "problem");
    out.nodes.push_back({o.target, answer.has_value(), answer ? problem : o.message});
  }
  return out;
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
  for (const auto& o : said) {
    const auto answer = answered_object(o);
    const auto health = answer ? text_of(*answer, "health") : std::string();
    if (health.empty() || (!worst.empty() && rank(health) <= rank(worst)))
      continue;
    worst = health;
    detail = text_of(*answer, "mode_reason");
    for (const auto& one : json::array_of(*answer, "servers"))
      if (const auto* const server = one.if_object();
          server != nullptr && text_of(*server, "health") != "ok")
        detail = text_of(*server, "server") + ": " + text_of(*server, "detail");
  }
  if (worst.empty())
    return {provider, "unknown",
            "no node told within " + in_seconds(patience) + ": a key server may not answer"};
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
  if (settings && !settings->objects.empty())
    to.open_enrolment = has_open_enrolment(stored_object(settings->objects.front().document));
  co_return result<void>();
}

/// Sets `key_providers`. The list is empty if no node reports it.
async<> add_providers(cluster_nodes nodes, std::chrono::milliseconds patience,
                      authority_overview& to) {
  auto& list = to.key_providers.emplace();
  CUSTOS_CO_TRY(const auto known, co_await nodes.read_all("key-providers"));
  std::vector<later<provider_overview>> asked;
  for (const auto& one : known.objects)
    asked.push_back(health_of_one(nodes, one.name, patience));
  list = co_await together(std::move(asked));
  for (std::size_t i = 0; i < list.size(); ++i)
    list[i].owners = json::object_of(stored_object(known.objects[i].document), "owners");
  co_return result<void>();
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
    co_return protocol::encode(out);
  nodes->wait_at_most(patience);
  std::vector<async<>> parts; // They may run on different threads, and set different members.
  if (may.has(p::read_kms_trust))
    parts.push_back(add_providers(*nodes, patience, out));
  if (may.has(p::retrieve_tpm_host_certificates))
    parts.push_back(add_enrolment(*nodes, out));
  co_await together(std::move(parts));
  co_return protocol::encode(out);
}

/// Hosts of a trusted cluster, by state.
protocol::trusted_overview counted(const std::string& cluster,
                                   const std::vector<host_state>& hosts) {
  protocol::trusted_overview out;
  out.cluster = cluster;
  for (const auto& host : hosts)
    out.hosts[host.state] = number_of(out.hosts, host.state) + 1;
  return out;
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
    const auto& record = json::object_in(one.value());
    return !protocol::member_in<&protocol::host_entry::quarantined>(record).value_or(true) &&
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
  auto out = protocol::decode<protocol::overview>(seen[3][0]); // This takes the certificates.
  for (std::size_t i = 0; i < trusted.size(); ++i) {
    bj::object of_members; // others attested, too, and are in no cluster of this coordinator
    for (const auto& [host, status] : seen[2][i])
      if (const auto* const found = judged.if_contains(host))
        of_members[host] = *found;
    auto counts = counted(trusted[i], host_states(seen[2][i], of_members));
    if (auto boots = count_boot_reports(seen[2][i]); !boots.empty())
      counts.comes_back = std::move(boots);
    out.trusted.push_back(std::move(counts));
  }
  for (const auto& one : seen[0])
    out.trust_authority.push_back(protocol::decode<authority_overview>(one));
  out.unlisted_hosts = unlisted_hosts(judged, seen[2]);
  co_return protocol::encode(out);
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
