#pragma once
// The one judge of a site's health (docs/decisions/0063). `custos status`, the console, the metrics
// and the report only show its findings. Pure.

#include "messages/protocol/overview.hpp"

namespace custos::coordinator {

using site_findings = std::vector<protocol::finding>;

inline constexpr std::int64_t certificate_warning_s = 30L * 24 * 3600;

/// Returns all findings, the most urgent first. `now` is the Unix time.
site_findings findings_of_site(const protocol::overview& site, std::int64_t now);

/// Sorts findings by severity, and otherwise keeps their order.
void sort_findings(site_findings& all);

/// Returns whether the certificate's date matters. A bound host keeps its keys when its TPM's chain
/// expires.
bool is_watched(const protocol::certificate_overview& certificate);
/// Returns a phrase such as "hr at its key server".
std::string title_of_certificate(const protocol::certificate_overview& certificate);

// Each of these judges one subject. They add only facts and remedies, which findings_of_site()
// completes.
void judge_servers(const protocol::overview& site, site_findings& out);
void judge_hosts(const protocol::overview& site, site_findings& out);
void judge_keys(const protocol::overview& site, site_findings& out);
void judge_backups(const protocol::overview& site, std::int64_t now, site_findings& out);

} // namespace custos::coordinator
