#include "actors/coordinator/members/dependents.hpp"

#include "actors/audit/chain.hpp"
#include "actors/audit/reading.hpp"
#include "actors/coordinator/documents/documents.hpp"
#include "actors/coordinator/members/judged_hosts.hpp"
#include "adapters/json/member.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <utility>
#include <vector>

namespace custos::coordinator {

namespace bj = boost::json;
using json::take_objects;

namespace {

constexpr std::size_t examples_max = 5;
/// Of one node's audit log. A provider with more records than that has hosts among the first.
constexpr std::size_t log_pages_max = 50;

/// Of what nodes say of a host, the newest counts.
template <class Word>
void take_newest(std::map<std::string, Word>& words, const std::string& host, Word word) {
  auto& known = words[host];
  if (known.at <= word.at)
    known = std::move(word);
}

// ---- hosts and their verdicts

/// What a node says of a host.
struct host_word {
  std::int64_t at = 0; ///< of the last verdict, unix seconds
  bool served = false;
  std::string image; ///< name of the object
};
using host_words = std::map<std::string, host_word>;

/// A host in quarantine gets no keys anyway.
host_word read_host(const gateway::standing_row& host) {
  if (!host.verdict)
    return {};
  return {host.at, host.verdict->accepted && !host.quarantined.value_or(false),
          host.verdict->image};
}

/// Everybody that any node knows. Nodes that do not tell are added to `unknown`.
later<host_words> all_hosts(cluster_nodes nodes, dependents& out) {
  std::vector<async<standing_list>> asked;
  for (auto& one : nodes.each())
    asked.push_back(judged_by(std::move(one)));
  const auto said = co_await together(std::move(asked));
  host_words all;
  for (std::size_t i = 0; i < said.size(); ++i) {
    if (!said[i])
      out.unknown[nodes.all()[i].id] = said[i].failure().message;
    else
      for (const auto& host : *said[i])
        take_newest(all, host.host, read_host(host));
  }
  co_return all;
}

// ---- who vouches for them

/// Trust in a TPM is judged before anything that the host booted: whatever else is wrong with it,
/// the verdict tells of this.
bool is_tpm_trusted(const std::optional<protocol::reappraisal>& verdict) {
  return verdict && verdict->check != "ek-not-trusted";
}

// ---- who got keys

async<audit::record_page> read_log(const cluster_nodes& node, const audit::record_query& query) {
  http::call asked("GET", "/audit/v1/records" + audit::text_of(query));
  CUSTOS_CO_TRY(const auto page, co_await node.ask_one(std::move(asked)));
  co_return audit::page_of(page);
}

/// What was done to one object, and by whom: records of that action that ended well.
struct logged_actors {
  std::set<std::string> names;
  bool is_read = false; ///< to the end of the log
};

async<logged_actors> actors_in_log(cluster_nodes node, std::string action, std::string object) {
  audit::record_query query;
  query.limit = audit::page_records_max;
  query.action = action;
  query.outcome = "ok";
  logged_actors out;
  for (std::size_t pages = 0; !out.is_read && pages < log_pages_max; ++pages) {
    CUSTOS_CO_TRY(const auto page, co_await read_log(node, query));
    for (const auto& line : page.lines) {
      CUSTOS_CO_TRY(const auto logged, audit::record_of(line));
      if (logged.record.object == object)
        out.names.insert(logged.record.actor);
    }
    out.is_read = !page.more;
    query.after = page.next;
  }
  co_return out;
}

/// What one node has on record of a provider.
struct logged_provider {
  std::set<std::string> hosts; ///< that got keys
  bool is_whole = false;       ///< the log has its beginning, and was read to its end
  bool is_made = false;        ///< the log goes back to when it was configured
};

async<logged_provider> provider_in_log(cluster_nodes node, std::string provider) {
  audit::record_query beginning;
  beginning.limit = 1;
  CUSTOS_CO_TRY(const auto first, co_await read_log(node, beginning));
  CUSTOS_CO_TRY(auto hosts, co_await actors_in_log(node, "key.*", provider));
  const auto object = "key-providers/" + provider;
  CUSTOS_CO_TRY(const auto makers, co_await actors_in_log(node, "config.put", object));
  logged_provider out;
  out.hosts = std::move(hosts.names);
  out.is_whole =
      hosts.is_read && !first.lines.empty() && audit::sequence_of(first.lines.front()) == 1;
  out.is_made = !makers.names.empty();
  co_return out;
}

// ---- in words

/// "web-1, web-2, …".
std::string some_of(const std::set<std::string>& hosts, bj::array& examples) {
  std::string out;
  for (const auto& host : hosts) {
    if (examples.size() == examples_max)
      return out + ", …";
    out.append(out.empty() ? "" : ", ").append(host);
    examples.emplace_back(host);
  }
  return out;
}

} // namespace

later<dependents> served_hosts(cluster_nodes nodes) {
  dependents out;
  const auto all = co_await all_hosts(std::move(nodes), out);
  for (const auto& [host, known] : all)
    if (known.served)
      out.hosts.insert(host);
  co_return out;
}

later<dependents> hosts_with_image(cluster_nodes nodes, std::string image) {
  dependents out;
  const auto all = co_await all_hosts(std::move(nodes), out);
  for (const auto& [host, known] : all)
    if (known.served && known.image == image)
      out.hosts.insert(host);
  co_return out;
}

later<dependents> hosts_vouched_for(cluster_nodes nodes, std::string kind, std::string name) {
  dependents out;
  const auto all = co_await all_hosts(nodes, out);
  const bj::object gone{{"kind", kind}, {"name", name}};
  const bj::object change{{"erase", bj::array{gone}}};
  http::call asked("POST", "/attestation/v1/simulate", bj::serialize(change));
  const auto said = co_await nodes.ask_all(std::move(asked));
  std::map<std::string, protocol::simulated_host> judged;
  for (const auto& one : said) {
    auto answer = answered_object(one);
    if (!answer)
      out.unknown[one.target] = one.target + ": " + one.message;
    else
      for (const auto& entry :
           take_objects(*answer, protocol::name_of<&protocol::simulation::hosts>)) {
        const auto host = protocol::decode<protocol::simulated_host>(entry);
        take_newest(judged, host.host, host);
      }
  }
  for (const auto& [host, verdict] : judged)
    if (is_tpm_trusted(verdict.before) && !is_tpm_trusted(verdict.after))
      out.hosts.insert(host);
  const auto without = std::ranges::count_if(
      all, [&judged](const auto& one) { return one.second.served && !judged.contains(one.first); });
  if (without > 0)
    out.unknown[""] = "no node keeps the evidence of " + std::to_string(without) + " hosts";
  co_return out;
}

later<dependents> hosts_with_keys_of(cluster_nodes nodes, std::string provider) {
  dependents out;
  const auto all = co_await all_hosts(nodes, out);
  std::vector<async<logged_provider>> asked;
  for (auto& one : nodes.each())
    asked.push_back(provider_in_log(std::move(one), provider));
  const auto said = co_await together(std::move(asked));
  bool is_made = false;
  for (std::size_t i = 0; i < said.size(); ++i) {
    const auto& node = nodes.all()[i].id;
    if (!said[i]) {
      out.unknown[node] = said[i].failure().message;
      continue;
    }
    for (const auto& host : said[i]->hosts)
      if (all.contains(host)) // others were removed since
        out.hosts.insert(host);
    if (!said[i]->is_whole)
      out.unknown[node] = node + ": only a part of its audit log was read";
    is_made = is_made || said[i]->is_made;
  }
  if (!is_made) // the cluster was restored from a backup, or its nodes were replaced
    out.unknown[""] = "no audit log goes back to when " + provider + " was made";
  co_return out;
}

bj::object dependents_json(const dependents& who, const dependence& what) {
  bj::array examples;
  const auto names = some_of(who.hosts, examples);
  const auto count = who.hosts.size();
  std::string reasons;
  for (const auto& [node, reason] : who.unknown)
    reasons.append(reasons.empty() ? "" : "; ").append(reason);
  std::string why;
  if (count > 0)
    why = std::to_string(count) + (count == 1 ? " host " + what.one : " hosts " + what.many) +
          " (" + names + "). " + what.then;
  if (!reasons.empty())
    why +=
        (count > 0 ? " There may be others: " : "It is not known which hosts " + what.many + ": ") +
        reasons + ".";
  return {{"hosts", count},
          {"examples", std::move(examples)},
          {"known", who.unknown.empty()},
          {"why", why}};
}

} // namespace custos::coordinator
