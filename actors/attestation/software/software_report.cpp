#include "actors/attestation/software/software_report.hpp"

#include "actors/attestation/explain/refused_change.hpp"
#include "actors/attestation/software/standing.hpp"
#include "actors/attestation/software/stored_software.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/boot_order.hpp"
#include "messages/protocol/software/catalogue.hpp"

#include <unordered_map>

namespace custos::attestation {

namespace {

/// A page ends with the host that brings it to so many files.
constexpr std::size_t files_per_page_max = 4000;

/// The part of a host's record that the report needs.
struct software_sighting {
  protocol::software_host row;
  std::shared_ptr<const software_record> record;
  bool is_attested = false, is_booting = false, is_current = false;
};

software_sighting sighting_of(const host_record& r, std::int64_t now) {
  const auto& accepted = *last_acceptance(r);
  software_sighting out{{r.host, {}, accepted.at}, r.software};
  out.row.boot_order = protocol::boot_order_of(r);
  out.is_attested = r.failed_since == 0 && (accepted.expires == 0 || accepted.expires > now);
  out.is_booting = accepted.in_initramfs;
  out.is_current = r.is_software_current;
  out.row.measured_at = r.software_at;
  return out;
}

/// The files of the packages that a report asks about.
class asked_files {
public:
  asked_files(const software_ban& asked, const config_snapshot& config) : config_(config) {
    if (asked.package.empty())
      return;
    for (const auto& [name, package] : config.software_packages)
      if (protocol::is_banned_by(asked, package))
        for (const auto& file : package.files)
          files_.emplace(shortened_digest(file), &package);
  }

  /// Returns the surest use of each package.
  [[nodiscard]] std::vector<protocol::package_use> uses_in(const software_record& record,
                                                           bool is_this_boot) const {
    std::vector<protocol::package_use> out;
    if (files_.empty())
      return out;
    for (const auto file : files_of(*record.state))
      add_uses(file, is_this_boot ? "this-boot" : "earlier-boot", out);
    for (const auto file : record.earlier_files)
      add_uses(file, "earlier-boot", out);
    return out;
  }

private:
  void add_uses(digest_prefix file, const char* when,
                std::vector<protocol::package_use>& to) const {
    for (auto [one, end] = files_.equal_range(file); one != end; ++one)
      protocol::add_use({one->second->package, one->second->version,
                         config_.software.by_file.find(file).size() == 1 ? when : "possibly"},
                        to);
  }

  const config_snapshot& config_;
  std::unordered_multimap<digest_prefix, const software_package*> files_;
};

protocol::software_host judged_row(software_sighting seen, software_judge& judge,
                                   const software_query& query, const asked_files& asked) {
  auto& row = seen.row;
  row.software.state = software_states::off;
  if (!seen.record)
    return std::move(row);
  const auto& record = *seen.record;
  const bool is_this_boot = record.boot == row.boot_order;
  auto earlier = is_this_boot ? std::vector<loaded_file>() : record.state->foreign;
  earlier.insert(earlier.end(), record.earlier_foreign.begin(), record.earlier_foreign.end());
  row.earlier_files = judge.still_foreign(earlier, row.host);
  if (is_this_boot) {
    row.software = judge.standing_of(*record.state, row.host);
    row.entries = seen.is_current ? record.state->entries : 0;
  }
  const auto* const doubt = !seen.is_attested || (!is_this_boot && seen.is_current) ? "not-attested"
                            : seen.is_booting                                       ? "booting"
                            : is_this_boot && !seen.is_current                      ? "no-log"
                                                                                    : nullptr;
  const bool has_stopped = !is_this_boot && !seen.is_current && !seen.is_booting;
  if (doubt != nullptr && !has_stopped && row.software.state != software_states::foreign)
    row.software = {std::string(software_states::unknown), doubt};
  row.has_run = asked.uses_in(record, is_this_boot);
  row.omits_files = record.state->omits_files;
  if (query.is_brief) {
    protocol::keep_first_files(row.software, 1);
    row.earlier_files.resize(std::min<std::size_t>(row.earlier_files.size(), 1));
  }
  return std::move(row);
}

} // namespace

protocol::software_page report_software(const host_table& hosts, const config_snapshot& config,
                                        const software_query& query, std::int64_t now) {
  protocol::software_page out;
  out.is_used = protocol::uses_catalogue(config);
  if (!out.is_used)
    return out;
  std::vector<software_sighting> seen;
  const auto see = [&](const host_record& r) {
    if (last_acceptance(r) != nullptr && exclusion_of(config, r.host) != host_exclusion::removed)
      seen.push_back(sighting_of(r, now));
    return seen.size() <= query.limit;
  };
  if (query.host.empty())
    hosts.visit(query.after, see);
  else if (const auto record = hosts.find(query.host))
    see(*record);
  software_judge judge(config);
  const asked_files asked(query.package, config);
  std::size_t files = 0;
  for (auto& one : seen) {
    if (out.hosts.size() == query.limit || files >= files_per_page_max) {
      out.next = out.hosts.back().host;
      break;
    }
    const auto& row = out.hosts.emplace_back(judged_row(std::move(one), judge, query, asked));
    files += row.software.files.size() + row.earlier_files.size() + row.has_run.size();
  }
  return out;
}

protocol::package_list list_packages(const config_snapshot& config, const software_query& query) {
  protocol::package_list out;
  std::vector<const software_package*> chosen;
  for (const auto& [name, package] : config.software_packages) {
    if (!query.package.package.empty() && !protocol::is_banned_by(query.package, package))
      continue;
    ++out.total;
    if (name > query.after)
      chosen.push_back(&package);
  }
  std::ranges::sort(chosen, {}, &software_package::name);
  if (chosen.size() > query.limit) {
    chosen.resize(query.limit);
    out.next = chosen.back()->name;
  }
  for (const auto* const p : chosen)
    out.packages.push_back({p->name, p->package, p->version, p->architecture, p->codename,
                            p->files.size(),
                            protocol::is_banned(*p, config)            ? "banned"
                            : protocol::has_trusted_origin(*p, config) ? "trusted"
                                                                       : "untrusted"});
  return out;
}

} // namespace custos::attestation
