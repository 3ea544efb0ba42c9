#include "actors/coordinator/software/software_hosts.hpp"

#include "actors/coordinator/fan_out/answered_document.hpp"
#include "adapters/text/strings.hpp"

#include <map>

namespace custos::coordinator {

namespace {

using protocol::software_host;

bool has_newer_software(const software_host& a, const software_host& b) {
  const auto key_of = [](const software_host& one) {
    return one.boot_order / (std::int64_t{1} << 32U);
  };
  if (a.boot_order != b.boot_order && key_of(a) == key_of(b))
    return static_cast<std::int32_t>(a.boot_order - b.boot_order) > 0;
  if (a.boot_order == b.boot_order && a.entries != b.entries && a.entries != 0 && b.entries != 0)
    return a.entries > b.entries;
  return std::pair(a.at, a.entries) > std::pair(b.at, b.entries);
}

void add_older_software(software_host& to, software_host older) {
  const auto& state = older.software.state;
  const bool is_same_boot = to.boot_order == older.boot_order;
  // A host cannot withdraw what it has shown to another node in this boot.
  if (is_same_boot && to.entries == 0 && to.software.state != software_states::foreign) {
    if (state == software_states::foreign)
      to.software = older.software;
    else if (to.software.state == software_states::off && older.entries != 0)
      to.software = {std::string(software_states::unknown), "no-log"};
  }
  to.measured_at = std::max(to.measured_at, older.measured_at);
  if (!is_same_boot)
    older.earlier_files.insert(older.earlier_files.begin(), older.software.files.begin(),
                               older.software.files.end());
  for (auto& file : older.earlier_files)
    if (std::ranges::count(to.earlier_files, file.sha256, &foreign_file::sha256) == 0)
      to.earlier_files.push_back(std::move(file));
  for (auto& use : older.has_run) {
    if (!is_same_boot && use.when == "this-boot")
      use.when = "earlier-boot";
    protocol::add_use(std::move(use), to.has_run);
  }
}

void count_software(const software_host& host, std::int64_t now, protocol::software_overview& to) {
  const auto count_in = [&host](protocol::host_tally& group) {
    if (static_cast<std::size_t>(group.count++) < protocol::finding_subjects_max)
      group.examples.push_back(host.host);
  };
  const auto& state = host.software.state;
  if (state == software_states::foreign)
    count_in(to.foreign);
  else if (state == software_states::unproven)
    count_in(to.unproven);
  else if (state == software_states::unknown)
    count_in(to.unknown);
  else if (state == software_states::off && now - host.measured_at < protocol::software_notice_s)
    count_in(to.stopped);
  if (std::ranges::any_of(host.earlier_files, [now](const foreign_file& file) {
        return now - file.since < protocol::software_notice_s;
      }))
    count_in(to.earlier);
}

} // namespace

protocol::software_page merge_software_pages(std::vector<protocol::software_page> pages) {
  protocol::software_page out;
  for (const auto& page : pages) {
    out.is_used = out.is_used || page.is_used;
    if (!page.next.empty() && (out.next.empty() || page.next < out.next))
      out.next = page.next;
  }
  std::map<std::string, software_host> merged;
  for (auto& page : pages)
    for (auto& host : page.hosts) {
      if (!out.next.empty() && host.host > out.next)
        break;
      const auto [known, is_new] = merged.try_emplace(host.host);
      if (is_new || has_newer_software(host, known->second))
        std::swap(host, known->second);
      if (!is_new)
        add_older_software(known->second, std::move(host));
    }
  for (auto& [name, host] : merged)
    out.hosts.push_back(std::move(host));
  return out;
}

async<protocol::software_page> read_software_page(const cluster_nodes& nodes, std::string query) {
  constexpr std::size_t page_bytes_max = 8U << 20U;
  http::call get("GET", protocol::software_hosts_path + query);
  const auto answers = co_await nodes.ask_all(std::move(get));
  std::vector<protocol::software_page> pages;
  std::vector<std::string> missing;
  for (const auto& one : answers)
    if (auto page = answered_document<protocol::software_page>(one, page_bytes_max))
      pages.push_back(*std::move(page));
    else
      missing.push_back(one.target + ": " + one.message);
  if (pages.empty())
    co_return make_error(errc::unavailable,
                         "no node reports on software: " + text::joined(missing, "; "));
  auto out = merge_software_pages(std::move(pages));
  out.missing = std::move(missing);
  co_return out;
}

async<> add_software(const cluster_nodes& nodes, std::int64_t now,
                     protocol::authority_overview& to) {
  std::string after;
  do {
    auto query = "?brief=true&limit=5000" + (after.empty() ? "" : "&after=" + after);
    const auto page = co_await read_software_page(nodes, std::move(query));
    if (!page && to.software)
      to.software->missing = {page.failure().message};
    if (!page || !page->is_used) // Other findings cover a cluster that does not answer at all.
      co_return result<void>();
    auto& counted = to.software ? *to.software : to.software.emplace();
    for (const auto& host : page->hosts)
      count_software(host, now, counted);
    if (!page->missing.empty())
      counted.missing = page->missing;
    after = page->next;
  } while (!after.empty());
  co_return result<void>();
}

} // namespace custos::coordinator
