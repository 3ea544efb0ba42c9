#include "actors/coordinator/status/service_health.hpp"

#include "actors/coordinator/fan_out/answered_document.hpp"

#include <algorithm>
#include <map>
#include <optional>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// What several nodes say alike is told once: "n1, n2: ...".
class reported_by_nodes {
public:
  void add(const std::string& node, health how, const std::string& what) {
    const auto found = std::find_if(all_.begin(), all_.end(), [&](const auto& one) {
      return one.how == how && one.what == what;
    });
    if (found == all_.end())
      all_.push_back({node, how, what});
    else
      found->nodes += ", " + node;
  }
  void add_to(findings& out) const {
    for (const auto& one : all_)
      out.push_back({one.how, one.nodes + ": " + one.what});
  }

private:
  struct entry {
    std::string nodes;
    health how;
    std::string what;
  };
  std::vector<entry> all_;
};

/// How the nodes judge themselves.
struct tally {
  std::size_t serving = 0, failing = 0, disabled = 0;

  /// A service that works somewhere works: what is wrong elsewhere needs attention.
  [[nodiscard]] health of_failure() const { return serving == 0 ? health::error : health::warning; }
};

tally count(const target_outcomes& outcomes) {
  tally out;
  for (const auto& o : outcomes) {
    const auto answer = answered_document<protocol::service_report>(o);
    const auto said = answer ? answer->health : std::string();
    if (said == "none")
      ++out.disabled;
    else if (said == "ok" || said == "warning")
      ++out.serving;
    else
      ++out.failing;
  }
  return out;
}

/// Configurations at one revision that are not one.
findings judge_fingerprints(const target_outcomes& outcomes) {
  std::map<std::int64_t, std::map<std::string, std::string>> seen; // revision, fingerprint, nodes
  for (const auto& o : outcomes) {
    const auto answer = answered_document<protocol::service_report>(o);
    if (!answer || !answer->revision)
      continue;
    auto& nodes = seen[*answer->revision][answer->fingerprint];
    nodes.append(nodes.empty() ? "" : ", ").append(o.target);
  }
  findings out;
  for (const auto& [revision, states] : seen) {
    if (states.size() < 2)
      continue;
    std::string text;
    for (const auto& [fingerprint, nodes] : states)
      text.append(text.empty() ? "" : " / ").append(nodes);
    out.push_back({health::error, "the configurations differ at revision " +
                                      std::to_string(revision) + ": " + text});
  }
  return out;
}

} // namespace

bj::object service_status_of(const target_outcomes& outcomes) {
  const auto nodes = count(outcomes);
  reported_by_nodes told;
  for (const auto& o : outcomes) {
    const auto answer = answered_document<protocol::service_report>(o);
    if (!answer) {
      told.add(o.target, nodes.of_failure(),
               o.ok ? "answered with something else than its status" : o.message);
      continue;
    }
    const auto& said = answer->health;
    const auto how = said == "ok"        ? health::ok
                     : said == "none"    ? health::none
                     : said == "warning" ? health::warning
                                         : nodes.of_failure();
    const auto& details = answer->details;
    for (const auto& text : details)
      told.add(o.target, how, text);
    if (how > health::ok && details.empty())
      told.add(o.target, how, "does not serve as it should");
  }
  auto found = judge_fingerprints(outcomes);
  told.add_to(found);
  const bool disabled = nodes.disabled > 0 && nodes.serving == 0 && worst_of(found) < health::error;
  return {{"health", disabled ? std::string(to_string(health::none)) : health_of(found)},
          {"details", messages_of(found)}};
}

// ---- providers ----------------------------------------------------------------------------------

std::vector<provider_report> provider_reports_of(const target_outcomes& outcomes) {
  std::vector<provider_report> out;
  for (const auto& o : outcomes)
    if (const auto answer = answered_object(o); answer && answer->contains("health"))
      out.push_back({o.target, protocol::decode<protocol::provider_health>(*answer)});
  return out;
}

std::vector<provider_report> reports_about(const std::string& provider,
                                           const target_outcomes& outcomes) {
  std::vector<provider_report> out;
  for (const auto& o : outcomes) {
    const auto answer = answered_document<protocol::service_report>(o);
    if (!answer)
      continue;
    for (const auto& one : answer->providers)
      if (one.provider == provider)
        out.push_back({o.target, one});
  }
  return out;
}

namespace {

/// Why a node does not call the provider "ok".
std::string reason_of(const protocol::provider_health& report) {
  if (!report.detail.empty())
    return report.detail;
  std::string out;
  const auto tell = [&out](const std::string& text) {
    out.append(out.empty() ? "" : "; ").append(text);
  };
  for (const auto& server : report.servers)
    if (server.health != "ok")
      tell("key server " + server.server + " does not serve");
  if (const auto& state = report.primary_key_state; state.empty())
    tell("the state of the primary key is not known");
  else if (state != "Active")
    tell("the primary key is " + state);
  return out;
}

/// One key server as all nodes see it (ti.tac.kms:Providers.ServerInfo). A trust counts that every
/// node found.
bj::object server_info(const std::string& name, const std::vector<provider_report>& reports) {
  std::size_t seen = 0, well = 0, trusted = 0, trusting = 0;
  reported_by_nodes told;
  for (const auto& [node, report] : reports)
    for (const auto& server : report.servers) {
      if (server.server != name)
        continue;
      ++seen;
      const bool ok = server.health == "ok";
      well += ok ? 1 : 0;
      trusted += server.client_trust_server ? 1 : 0;
      trusting += server.server_trust_client ? 1 : 0;
      if (const auto& detail = server.detail; !ok && !detail.empty())
        told.add(node, health::warning, detail);
    }
  findings details;
  told.add_to(details);
  const auto how = seen == 0      ? health::none
                   : well == seen ? health::ok
                   : well == 0    ? health::error
                                  : health::warning;
  return {{"name", name},
          {"health", to_string(how)},
          {"details", messages_of(details)},
          {"client_trust_server", seen > 0 && trusted == seen},
          {"server_trust_client", seen > 0 && trusting == seen}};
}

} // namespace

findings judge_provider(findings agreement, const std::vector<provider_report>& reports) {
  const bool works = std::any_of(reports.begin(), reports.end(),
                                 [](const auto& r) { return r.report.health != "error"; });
  reported_by_nodes told;
  for (const auto& [node, report] : reports) {
    const auto& said = report.health;
    if (said != "ok")
      told.add(node, said == "error" && !works ? health::error : health::warning,
               reason_of(report));
    if (const auto& rotation = report.rotation; !rotation.empty())
      told.add(node, health::warning, rotation);
  }
  told.add_to(agreement);
  return agreement;
}

bj::object provider_status_of(const findings& agreement, const std::vector<std::string>& servers,
                              const std::vector<provider_report>& reports) {
  const auto found = judge_provider(agreement, reports);
  bj::array list;
  for (const auto& name : servers)
    list.push_back(server_info(name, reports));
  return {
      {"health", health_of(found)}, {"details", messages_of(found)}, {"servers", std::move(list)}};
}

} // namespace custos::coordinator
