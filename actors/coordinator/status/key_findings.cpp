// The findings about key providers, and about keys that their hosts cannot open.

#include "actors/coordinator/status/site_findings.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"

#include <algorithm>
#include <set>

namespace custos::coordinator {

namespace {

class key_judge {
public:
  key_judge(const protocol::authority_overview& cluster, site_findings& out)
      : cluster_(cluster), out_(out) {}

  void judge_providers() {
    if (cluster_.key_providers_unknown)
      add("providers-unknown", "", *cluster_.key_providers_unknown, "custos cluster status");
    else if (cluster_.key_providers && cluster_.key_providers->empty())
      add("no-providers", "", "", "custos provider create");
    if (cluster_.key_providers)
      for (const auto& one : *cluster_.key_providers) {
        judge_health(one);
        judge_owners(one);
      }
  }

  void judge_access() {
    const auto unmatched = cluster_.unmatched.value_or(std::vector<protocol::unmatched_name>());
    for (const auto& one : cluster_.locked_out.value_or(std::vector<protocol::lockout>())) {
      const bool has_lost_key = std::ranges::any_of(unmatched, [&one](const auto& other) {
        return other.kind == "primary_key" && other.name == one.provider;
      });
      concern(add("keys-locked", one.provider, "",
                  has_lost_key ? key_list(one.provider) : why(one.provider, one.hosts)),
              one.hosts);
    }
    for (const auto& one : cluster_.refused_keys.value_or(std::vector<protocol::key_refusals>())) {
      auto& added = one.missing_primary_key.empty()
                        ? add("key-refused", one.provider, one.reason, why(one.provider, one.hosts))
                        : add("primary-key-missing", one.provider, one.missing_primary_key,
                              why(one.provider, one.hosts));
      added.at = one.at;
      concern(added, one.hosts);
    }
    for (const auto& one : cluster_.held_keys_locked.value_or(std::vector<protocol::lockout>()))
      if (!has_access_finding(one.provider))
        concern(add("held-keys-locked", one.provider, "", why(one.provider, one.hosts)), one.hosts);
    if (const auto& reasons = cluster_.locked_out_unknown; reasons && !reasons->empty())
      add("key-access-unknown", "",
          reasons->front() + (reasons->size() > 1 ? ", and other nodes" : ""),
          "custos cluster status");
    for (const auto& one : unmatched)
      judge_unmatched(one);
  }

private:
  [[nodiscard]] bool has_access_finding(const std::string& provider) const {
    return std::ranges::any_of(out_, [&](const protocol::finding& one) {
      return one.code == "keys-locked" && one.cluster == cluster_.cluster &&
             one.provider == provider;
    });
  }

  static std::string key_list(const std::string& provider) {
    return "custos key list --provider " + text::shell_word(provider);
  }

  static std::string why(const std::string& provider, const protocol::host_sample& hosts) {
    return hosts.hosts.empty() ? key_list(provider)
                               : "custos provider why " + text::shell_operand(provider) + " " +
                                     text::shell_operand(hosts.hosts.front());
  }

  static void concern(protocol::finding& one, const protocol::host_sample& hosts) {
    one.subjects = hosts.hosts;
    one.count = hosts.count;
  }

  protocol::finding& add(const char* code, const std::string& provider, std::string detail,
                         std::string remedy) {
    auto& added = out_.emplace_back(protocol::finding{.code = code,
                                                      .cluster = cluster_.cluster,
                                                      .provider = provider,
                                                      .detail = std::move(detail),
                                                      .remedy = std::move(remedy)});
    if (!provider.empty())
      added.subjects.push_back(provider);
    return added;
  }

  void judge_health(const protocol::provider_overview& one) {
    if (one.health == "ok")
      return;
    const auto* const code = one.health == "error"     ? "provider-fails"
                             : one.health == "unknown" ? "provider-unknown"
                                                       : "provider-degraded";
    add(code, one.provider, one.detail,
        one.awaits_backup.value_or(false)
            ? "custos backup create"
            : "custos provider status " + text::shell_operand(one.provider));
  }

  void judge_owners(const protocol::provider_overview& one) {
    if (!one.owners)
      return;
    const auto set = "custos provider set " + text::shell_word(one.provider);
    const auto new_keys = json::text_of(*one.owners, "new_keys");
    if (new_keys.empty())
      add("keys-shared", one.provider, "", set + " --owner host");
    else if (new_keys != "shared" && json::text_of(*one.owners, "unowned") != "refuse")
      add("old-keys-shared", one.provider, "", set + " --unowned refuse");
  }

  void judge_unmatched(const protocol::unmatched_name& one) {
    if (one.kind == "rotation" || one.kind == "primary_key") {
      add(one.kind == "rotation" ? "rotation-unfinished" : "keys-lost", one.name, one.message,
          key_list(one.name));
      return;
    }
    if (one.kind == "root_keys") {
      add("root-keys-open", one.name, one.message, key_list(one.name) + " --kind root");
      return;
    }
    if (one.kind == "machine_keys") {
      add("machine-keys-shared", one.name, one.message,
          "custos provider set " + text::shell_word(one.name) + " --machine-group GROUP");
      return;
    }
    if (one.kind == "unchecked_image") {
      add("image-unchecked", "", one.message, "custos image show " + text::shell_operand(one.name))
          .subjects = {one.name};
      return;
    }
    const auto name = one.object.substr(one.object.find('/') + 1);
    const bool is_provider = one.object.starts_with("key-providers/");
    add("rule-unmatched", is_provider ? name : "", one.message,
        is_provider ? "custos provider show " + text::shell_operand(name)
                    : "custos host-group list")
        .subjects = {name};
  }

  const protocol::authority_overview& cluster_;
  site_findings& out_;
};

/// Returns whether a cluster has the key, or may have it because its providers are unknown.
bool may_have_key(const protocol::authority_overview& cluster, const protocol::held_key& key) {
  return !cluster.key_providers || cluster.key_providers_unknown ||
         std::ranges::any_of(*cluster.key_providers,
                             [&key](const protocol::provider_overview& one) {
                               return one.provider == key.provider &&
                                      (!one.primary_keys ||
                                       std::ranges::count(*one.primary_keys, key.primary_key) != 0);
                             });
}

/// Adds the keys that hosts hold and no cluster has, unless another finding names their provider.
void judge_held_keys(const protocol::overview& site, site_findings& out) {
  std::set<std::string> named;
  for (const auto& one : out)
    if (one.code == "primary-key-missing" || one.code == "keys-lost" || one.code == "keys-locked")
      named.insert(one.provider);
  for (const auto& fleet : site.trusted)
    for (const auto& one : fleet.held_keys.value_or(std::vector<protocol::key_holders>()))
      if (!site.trust_authority.empty() &&
          std::ranges::none_of(
              site.trust_authority,
              [&one](const auto& cluster) { return may_have_key(cluster, one.key); }) &&
          named.insert(one.key.provider).second)
        out.push_back({.code = "keys-stranded",
                       .subjects = one.hosts,
                       .count = one.count,
                       .provider = text::printable(one.key.provider),
                       .detail = text::printable(one.key.primary_key),
                       .remedy = "custos provider list"});
}

} // namespace

void judge_keys(const protocol::overview& site, site_findings& out) {
  for (const auto& cluster : site.trust_authority) {
    key_judge judge(cluster, out);
    judge.judge_providers();
    judge.judge_access();
  }
  judge_held_keys(site, out);
  if (std::ranges::any_of(site.trusted,
                          [](const auto& fleet) { return fleet.omits_held_keys == true; }))
    out.push_back({.code = "key-access-unknown",
                   .detail = "hosts hold keys of more primary keys and owners than they can report",
                   .remedy = "custos key list"});
}

} // namespace custos::coordinator
