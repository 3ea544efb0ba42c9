#include "actors/coordinator/status/site_findings.hpp"

#include "actors/coordinator/status/finding_kinds.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

void judge_certificates(std::vector<protocol::certificate_overview> all, std::int64_t now,
                        site_findings& out) {
  std::erase_if(all, [now](const auto& one) {
    return !is_watched(one) || one.ends - now > certificate_warning_s;
  });
  std::ranges::stable_sort(all, {}, &protocol::certificate_overview::ends);
  std::string_view last_code;
  for (const auto& one : all) {
    const char* const code = one.ends <= now ? "certificate-expired" : "certificate-expires";
    if (std::exchange(last_code, code) != code)
      out.push_back({.code = code, .at = one.ends, .remedy = one.renew});
    out.back().subjects.push_back(title_of_certificate(one));
  }
}

void judge_key_lists(const std::vector<protocol::key_list_overview>& all, site_findings& out) {
  for (const auto& list : all) {
    if (!list.closed)
      out.push_back(
          {.code = "key-list-open", .cluster = list.cluster, .remedy = "custos admin close-list"});
    for (const auto& key : list.stray_keys)
      out.push_back({.code = "stray-coordinator-key",
                     .cluster = list.cluster,
                     .subjects = {key.server},
                     .remedy = key.removal});
  }
}

void judge_software(const std::string& cluster, const protocol::software_overview& all,
                    site_findings& out) {
  for (const auto& [code, hosts] : {std::pair{"software-foreign", &all.foreign},
                                    {"software-unproven", &all.unproven},
                                    {"software-unknown", &all.unknown},
                                    {"software-stopped", &all.stopped},
                                    {"software-earlier", &all.earlier}})
    if (hosts->count != 0)
      out.push_back({.code = code,
                     .cluster = cluster,
                     .subjects = hosts->examples,
                     .count = hosts->count,
                     .remedy = "custos software list"});
  if (!all.missing.empty())
    out.push_back({.code = "software-unreported",
                   .cluster = cluster,
                   .detail = text::joined(all.missing, "; "),
                   .remedy = "custos cluster status"});
}

} // namespace

site_findings findings_of_site(const protocol::overview& site, std::int64_t now) {
  site_findings out;
  judge_servers(site, out);
  judge_hosts(site, out);
  judge_keys(site, out);
  for (const auto& cluster : site.trust_authority)
    if (cluster.software)
      judge_software(cluster.cluster, *cluster.software, out);
  if (site.certificates)
    judge_certificates(*site.certificates, now, out);
  if (site.key_lists)
    judge_key_lists(*site.key_lists, out);
  judge_backups(site, now, out);
  for (auto& one : out)
    one = completed_finding(std::move(one));
  sort_findings(out);
  return out;
}

void sort_findings(site_findings& all) {
  std::ranges::stable_sort(all, {}, severity_of);
}

bool is_watched(const protocol::certificate_overview& certificate) {
  return certificate.kind != "tpm-ca";
}

std::string title_of_certificate(const protocol::certificate_overview& certificate) {
  if (certificate.kind == "provider-client")
    return certificate.name + " at its key server";
  if (certificate.kind == "key-server")
    return "the key server of " + certificate.name;
  if (certificate.kind == "etcd-client")
    return certificate.name + " at etcd";
  if (certificate.kind == "etcd-ca")
    return "etcd's CA on " + certificate.name;
  return certificate.name;
}

} // namespace custos::coordinator
