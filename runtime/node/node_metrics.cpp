#include "runtime/node/node_parts.hpp"
#include "runtime/node/node_surroundings.hpp"
#include "runtime/server/ops_server.hpp"

#include <algorithm>
#include <limits>

namespace custos::runtime {

namespace {

/// Longer than a key server may take.
constexpr std::chrono::seconds report_budget{60};

histogram_sample histogram_of(const attestation::verdict_counters::durations& durations) {
  histogram_sample h;
  h.sum = static_cast<double>(durations.sum_us) / 1e6;
  for (std::size_t i = 0; i < durations.counts.size(); ++i) {
    h.count += durations.counts.at(i);
    if (i < attestation::duration_bounds_us.size())
      h.buckets.emplace_back(static_cast<double>(attestation::duration_bounds_us.at(i)) / 1e6,
                             h.count);
  }
  h.buckets.emplace_back(std::numeric_limits<double>::infinity(), h.count);
  return h;
}

} // namespace

void node_process::add_attestation_metrics(std::vector<metric_sample>& out) const {
  for (const auto& [reason, n] : verdicts->read())
    add_sample(out, "custos_attestations_total", "Appraisals by verdict and reason", true, n,
               {{"verdict", reason == "ok" ? "accepted" : "refused"}, {"reason", reason}});
  add_sample(out, "custos_attestation_duration_seconds", "Appraisals by duration", false, 0);
  out.back().histogram = histogram_of(verdicts->read_durations());
  add_sample(out, "custos_last_attested_seconds",
             "Unix time of the newest accepted attestation of any host", false,
             verifying.hosts->last_attested());
  add_sample(out, "custos_hosts_known", "Hosts whose last verdict this node knows", false,
             verifying.hosts->size());
  const auto snapshot = config->load();
  add_sample(
      out, "custos_hosts_quarantined", "Hosts that get neither tokens nor keys", false,
      std::count_if(snapshot->hosts.begin(), snapshot->hosts.end(),
                    [](const auto& one) { return one.second.quarantined && !one.second.removed; }) +
          std::count_if(snapshot->quarantines.begin(), snapshot->quarantines.end(),
                        [&](const auto& one) {
                          return !one.second.removed && !snapshot->hosts.contains(one.first);
                        }));
  add_sample(out, "custos_host_records_dropped_total",
             "Changes of host records that were not put on disk because too many waited", true,
             record_inbox->dropped);
}

void node_process::add_key_server_metrics(std::vector<metric_sample>& out) {
  const auto snapshot = config->load();
  for (const auto& [name, provider] : snapshot->key_providers) {
    const auto report = provider_reports.about(name, [this, &of = name](auto done) {
      calls->ask<provider_status_report>(keys, report_budget, get_provider_status{of},
                                         std::move(done));
    });
    if (report)
      for (const auto& server : report->servers)
        add_sample(out, "custos_key_server_up",
                   "1 if the key server served this node when last asked", false,
                   server.health == "ok", {{"provider", name}, {"server", server.server}});
  }
}

void node_process::add_clock_metrics(std::vector<metric_sample>& out) {
  const auto report = cluster_reports.about({}, [this](auto done) {
    calls->ask<cluster_status>(cluster->config_store(), node_cluster::answer_budget,
                               get_cluster_status{}, std::move(done));
  });
  if (report)
    for (const auto& member : report->members)
      if (member.clock_ahead_ms)
        add_sample(out, "custos_cluster_clock_ahead_seconds",
                   "How far the clock of that node is ahead of this node's", false,
                   static_cast<double>(*member.clock_ahead_ms) / 1e3, {{"peer", member.node}});
}

void node_process::add_metrics() {
  measured.add([this](std::vector<metric_sample>& out) {
    add_attestation_metrics(out);
    cluster->add_metrics(out);
    audit_shipping->add_metrics(out);
    add_clock_metrics(out);
    add_key_server_metrics(out);
    for (const auto& one : api->certificate_ends())
      add_certificate_end(out, one.kind, one.name, one.ends);
    if (const auto share = free_share_of(options.data_dir))
      add_sample(out, "custos_disk_free_ratio",
                 "Free share of the file system of the data directory", false, *share);
    add_last_backup(out, "cluster", *backed_up);
    add_http_metrics(out, front.calls->api_counters());
    const auto& limits = front.calls->limits();
    for (const auto& [name, gate] :
         {std::pair{"attestation", &limits.attestations},
          std::pair{"first-attestation", &limits.first_attestations},
          std::pair{"attestation-key", &limits.attestation_keys},
          std::pair{"keys", &limits.key_requests}, std::pair{"admin", &limits.admin_requests}})
      add_sample(out, "custos_overload_refusals_total",
                 "Requests refused because too many were in hand", true, gate->refused(),
                 {{"service", name}});
    add_sample(out, "custos_configuration_revision", "Revision of the configuration", false,
               config->load()->revision);
    add_sample(out, "custos_audit_records_total", "Audit records on disk since the start", true,
               audit_gauges->records);
    add_sample(out, "custos_audit_syncs_total", "Syncs of the audit log; records share them", true,
               audit_gauges->syncs);
    add_sample(out, "custos_audit_write_failures_total", "Failed writes of the audit log", true,
               audit_gauges->write_failures);
  });
}

} // namespace custos::runtime
