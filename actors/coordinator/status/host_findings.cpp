// The findings about hosts, their next boots, and who may become one.

#include "actors/coordinator/status/site_findings.hpp"
#include "adapters/text/shell_word.hpp"

#include <map>

namespace custos::coordinator {

namespace {

/// The hosts of all trusted clusters, by the code of the finding that concerns them.
class host_tally {
public:
  explicit host_tally(const std::vector<protocol::trusted_overview>& clusters) {
    for (const auto& cluster : clusters) {
      for (const auto& [state, hosts] : cluster.hosts)
        count(cluster, code_of_state(state), state, json::number_of(cluster.hosts, state));
      const auto boots = cluster.comes_back.value_or(boost::json::object());
      for (const auto& [answer, code] :
           {std::pair{"no", "boot-fails"}, std::pair{"stale_initramfs", "initramfs-stale"},
            std::pair{"unknown", "boot-unknown"}})
        count(cluster, code, std::string(protocol::boot_examples_prefix) + answer,
              json::number_of(boots, answer));
      count(cluster, "boot-not-approved", protocol::unapproved_examples,
            cluster.unapproved_boots.value_or(0));
      count(cluster, "key-files-unreadable", protocol::unreadable_key_examples,
            cluster.unreadable_keys.value_or(0));
    }
  }

  [[nodiscard]] bool has(const std::string& code) const { return by_code_.contains(code); }
  [[nodiscard]] bool is_empty() const { return by_code_.empty(); }

  /// Adds the finding if it concerns any host.
  void report(const std::string& code, std::string remedy, site_findings& out) const {
    if (const auto found = by_code_.find(code); found != by_code_.end())
      out.push_back({.code = code,
                     .subjects = found->second.hosts,
                     .count = found->second.count,
                     .remedy = std::move(remedy)});
  }

private:
  static std::string code_of_state(std::string_view state) {
    for (const std::string_view known :
         {"attested", "refused", "failed", "quarantined", "away", "unconfigured", "unconfirmed"})
      if (state == known)
        return std::string("hosts-").append(state);
    return "hosts-unknown";
  }

  void count(const protocol::trusted_overview& cluster, const std::string& code,
             std::string_view examples, std::int64_t hosts) {
    if (hosts <= 0)
      return;
    auto& sample = by_code_[code];
    sample.count += hosts;
    if (cluster.examples)
      std::ranges::move(json::texts_of(*cluster.examples, examples),
                        std::back_inserter(sample.hosts));
  }

  std::map<std::string, protocol::host_sample> by_code_;
};

/// Returns the command that gives the hosts their services.
std::string services_remedy(const protocol::overview& site) {
  if (site.trust_authority.size() != 1 || site.trusted.size() != 1)
    return "custos services list";
  return "custos services use --trust-authority-cluster " +
         text::shell_word(site.trust_authority.front().cluster);
}

void judge_fleet(const protocol::overview& site, site_findings& out) {
  const host_tally hosts(site.trusted);
  // Without a coordinator, only the hosts that have attested to an answering node are known.
  if (hosts.is_empty() && !site.without_coordinator)
    out.push_back({.code = "no-hosts", .remedy = "custos host join-token"});
  const auto is_heard = [&hosts](const char* state) {
    return hosts.has(std::string("hosts-") + state);
  };
  const bool is_cut_off = hosts.has("hosts-away") &&
                          std::ranges::none_of(std::array{"attested", "refused", "failed",
                                                          "unconfigured", "unconfirmed", "unknown"},
                                               is_heard);
  if (is_cut_off)
    out.push_back({.code = "hosts-cut-off", .remedy = "custos host list"});
  hosts.report("hosts-failed", "custos host list", out);
  hosts.report("hosts-refused", "custos host list --refused", out);
  hosts.report("hosts-unconfigured", services_remedy(site), out);
  hosts.report("hosts-unconfirmed", "custos host attest --all", out);
  for (const auto* const code : {"hosts-away", "hosts-unknown", "hosts-quarantined"})
    hosts.report(code, "custos host list", out);
  for (const auto* const code : {"boot-fails", "initramfs-stale", "boot-unknown"})
    hosts.report(code, "custos host list --boot-problems", out);
  hosts.report("boot-not-approved", "custos host approve --all --dry-run", out);
  hosts.report("key-files-unreadable", "custos-host rewrap", out);
  if (site.unlisted_refused)
    out.push_back({.code = "strangers-refused",
                   .count = *site.unlisted_refused,
                   .remedy = "custos host list --refused"});
}

} // namespace

void judge_hosts(const protocol::overview& site, site_findings& out) {
  if (site.without_hosts.value_or(false))
    out.push_back({.code = "hosts-not-asked", .remedy = "custos status"});
  if (!site.trusted.empty())
    judge_fleet(site, out);
  for (const auto& missing : site.missing_verdicts.value_or(std::vector<std::string>()))
    out.push_back(
        {.code = "verdicts-missing", .detail = missing, .remedy = "custos cluster status"});
  for (const auto& cluster : site.trust_authority) {
    if (cluster.open_enrolment == true)
      out.push_back({.code = cluster.is_enrolment_chosen.value_or(false) ? "enrolment-opened"
                                                                         : "enrolment-open",
                     .cluster = cluster.cluster,
                     .remedy = "custos trust settings --open-enrolment false"});
    else if (cluster.open_enrolment && site.unlisted_hosts > 0)
      out.push_back({.code = "strangers-admitted",
                     .cluster = cluster.cluster,
                     .count = site.unlisted_hosts,
                     .remedy = "custos host verdicts"});
  }
}

} // namespace custos::coordinator
