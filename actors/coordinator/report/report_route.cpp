#include "actors/coordinator/report/report_route.hpp"

#include "actors/audit/former_signers.hpp"
#include "actors/audit/site/lost_logs.hpp"
#include "actors/coordinator/history/site_logs.hpp"
#include "actors/coordinator/keys/key_listing.hpp"
#include "actors/coordinator/rekey/new_authority.hpp"
#include "actors/coordinator/report/report_document.hpp"
#include "actors/coordinator/report/report_formats.hpp"
#include "actors/coordinator/status/overview_routes.hpp"
#include "adapters/json/member.hpp"
#include "messages/causes.hpp"

#include <atomic>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr unsigned reports_in_flight_max = 2;
constexpr std::chrono::milliseconds status_patience{2000};

struct report_request {
  report_period period;
  std::string format = "json";
};

result<report_request> report_request_of(call& c) {
  report_request out;
  std::map<std::string, std::string, std::less<>> times;
  for (const auto& [name, value] : c.request.query) {
    if (name == "format")
      out.format = value;
    else if (name != "since" && name != "until" && name != "patience-ms")
      return field_error(errc::invalid_argument, name, "expected format, since or until");
    else if (name != "patience-ms" && !value.empty())
      times[name] = value;
  }
  if (out.format != "json" && out.format != "html" && out.format != "csv")
    return field_error(errc::invalid_argument, "format", "expected json, html or csv");
  CUSTOS_TRY(const auto query, audit::query_of(times));
  if (!query.until.empty() && query.until <= query.since)
    return field_error(errc::invalid_argument, "until", "expected a time after " + query.since);
  out.period = {query.since, query.until};
  return out;
}

/// Returns the certificates that may have issued the signer of a log.
std::vector<crypto::certificate> signer_anchors(const rooms& in, const std::string& log) {
  std::vector<crypto::certificate> out;
  if (audit::node_of_log(log).empty()) {
    out = in.anchors;
    out.push_back(in.server_certificate);
    return out;
  }
  for (const auto& node : in.authorities.all_nodes())
    if (const auto issuers = crypto::certificates_from_pem(as_bytes(node.at.certificate)))
      out.insert(out.end(), issuers->begin(), issuers->end());
  // Without any anchor the signer would not be judged. This one refuses every node.
  if (out.empty())
    out.push_back(in.server_certificate);
  return out;
}

/// Returns the number of the record after which the review begins. That is far enough before the
/// period to include a checkpoint.
async<std::uint64_t> review_start(const rooms& in, site_logs& logs, const site_chain& chain,
                                  std::string since, std::int64_t deadline) {
  audit::record_query query;
  query.since = std::move(since);
  query.limit = 1;
  for (bool searches = !query.since.empty(); searches && in.now() < deadline;) {
    CUSTOS_CO_TRY(const auto page, co_await logs.read(chain, query));
    searches = page.lines.empty() && page.more && page.next > query.after;
    query.after = page.lines.empty() ? page.next : audit::sequence_of(page.lines.front()) - 1;
  }
  co_return query.after - std::min(query.after, audit::unsigned_records_max + 1);
}

/// Fails with the reason if the period was not read to its end.
async<> review_chain(const rooms& in, site_logs& logs, const site_chain& chain,
                     chain_review& review, const report_sources& report, std::int64_t deadline) {
  audit::record_query query;
  query.limit = audit::page_records_max;
  CUSTOS_CO_TRY(query.after, co_await review_start(in, logs, chain, report.period.since, deadline));
  while (true) {
    CUSTOS_CO_TRY(const auto page, co_await logs.read(chain, query));
    for (const auto& line : page.lines)
      if (!review.follow(line))
        co_return result<void>();
    if (page.next >= chain.trail.last())
      co_return result<void>();
    if (!page.more || page.next <= query.after)
      co_return audit::corrupted("the records after " + std::to_string(page.next) + " are missing");
    if (in.now() >= deadline || report.findings.is_full())
      co_return make_error(errc::too_large, "a limit of the report was reached at the records of " +
                                                review.reached() +
                                                "; make reports of shorter periods");
    query.after = page.next;
  }
}

/// Adds the gaps of logs that are lost entirely. It also reads beyond the period, because a later
/// recovery may have lost the period's records.
async<> find_lost_logs(const rooms& in, site_logs& logs, const site_chain& chain,
                       report_sources& report, std::int64_t deadline) {
  auto query = audit::recovery_query();
  query.since = report.period.since;
  while (true) {
    CUSTOS_CO_TRY(const auto page, co_await logs.read(chain, query));
    for (const auto& line : page.lines)
      CUSTOS_CO_CHECK(audit::add_lost_logs(line, report.gaps));
    if (!page.more || page.next <= query.after)
      co_return result<void>();
    if (in.now() >= deadline) {
      report.log_notes.push_back(
          "There was no time to search the log of " + chain.trail.log +
          " for recoveries, which can lose other logs. Run `custos audit verify`.");
      co_return result<void>();
    }
    query.after = page.next;
  }
}

async<> review_logs(const rooms& in, const call& c, report_sources& report) {
  site_logs logs(in, c.patience);
  CUSTOS_CO_CHECK(co_await logs.find());
  CUSTOS_CO_TRY(const auto former_pem, co_await former_audit_signers(in));
  CUSTOS_CO_TRY(const auto former, audit::read_former_signers(former_pem));
  report.gaps = logs.gaps();
  auto chains_left = static_cast<std::int64_t>(logs.chains().size());
  for (const auto& chain : logs.chains()) {
    // Each chain gets an equal share of the time that is left.
    const auto now = in.now();
    const auto deadline = now + (report.made + report_reading_s_max - now) / chains_left--;
    auto anchors = signer_anchors(in, chain.trail.log);
    anchors.insert(anchors.end(), former.begin(), former.end());
    chain_review review(chain.trail, report.period, std::move(anchors), report.findings);
    auto read = co_await review_chain(in, logs, chain, review, report, deadline);
    if (read && !audit::node_of_log(chain.trail.log).empty())
      read = co_await find_lost_logs(in, logs, chain, report, deadline);
    report.logs.push_back(review.row(read ? std::string() : read.failure().message));
  }
  co_return result<void>();
}

later<void> collect_from_clusters(const rooms& in, const call& c, report_sources& report) {
  for (const auto& cluster : in.authorities.ids()) {
    auto nodes = in.authorities.nodes_of(cluster);
    if (!nodes) // A cluster without nodes has no keys.
      continue;
    nodes->wait_at_most(c.patience);
    const keyprovider::register_query everything;
    auto listing = co_await all_key_entries(*nodes, everything);
    if (!listing) {
      report.key_warnings.push_back(cluster + ": " + listing.failure().message);
      continue;
    }
    for (auto& entry : listing->entries)
      report.keys.push_back(std::move(entry));
    std::ranges::move(listing->warnings, std::back_inserter(report.key_warnings));
  }
}

reply report_reply(report_sources sources, const std::string& format) {
  const auto day = timestamp(sources.made).substr(0, 10);
  const auto report = report_document(std::move(sources));
  if (format == "json")
    return report;
  http::response out;
  out.content_type = "text/" + format + "; charset=utf-8";
  out.body = format == "html" ? report_html(report) : report_csv(report);
  out.headers = {
      {"Content-Disposition", "attachment; filename=\"custos-report-" + day + "." + format + "\""},
      {"Content-Security-Policy", report_content_policy}};
  return out;
}

async<reply> make_report(const rooms& in, const call& c, const report_request& wanted,
                         std::shared_ptr<std::atomic<unsigned>> in_flight) {
  for (const auto needed : {privilege::read_trusted_hosts, privilege::read_kms_trust})
    if (!c.may.has(needed))
      co_return caused_by(
          cause::missing_privilege,
          make_error(errc::forbidden, "expected the privilege " + std::string(to_string(needed))));
  const auto others = (*in_flight)++;
  const std::shared_ptr<void> place(nullptr, [in_flight](void*) { --*in_flight; });
  if (others >= reports_in_flight_max)
    co_return make_error(errc::overloaded, "other reports are being made; try again in a minute");
  report_sources report;
  report.made = in.now();
  report.made_by = c.principal;
  report.period = wanted.period;
  // A server that has just joined has a log too.
  for (const auto& cluster : in.authorities.ids())
    co_await in.authorities.look_at(nullptr, cluster,
                                    c.patience.count() > 0 ? c.patience : status_patience);
  // The table of hosts and the findings rest on the same answers, so that they agree.
  statuses_by_cluster answers;
  auto site = co_await site_overview(in, c.may, c.patience, true, &answers);
  report.hosts = co_await in.hosts.listing_with_facts(c.patience, std::move(answers));
  report.health = *std::move(site.findings);
  co_await collect_from_clusters(in, c, report);
  CUSTOS_CO_CHECK(co_await review_logs(in, c, report));
  // Writing a large report must not hold up the threads that call hosts.
  co_return report_reply(std::move(report), wanted.format);
}

} // namespace

void add_report_operations(operations& to, const rooms& in) {
  to.read(
      {"GET", "/custos/v1/report", "", privilege::read_audit,
       "The report for auditors, with hosts, keys, changes and the verification of the logs"},
      report_request_of,
      [&in, in_flight = std::make_shared<std::atomic<unsigned>>(0)](
          call& c, const report_request& wanted) { return make_report(in, c, wanted, in_flight); });
}

} // namespace custos::coordinator
