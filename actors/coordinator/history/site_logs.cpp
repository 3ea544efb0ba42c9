#include "actors/coordinator/history/site_logs.hpp"

#include "actors/audit/copies.hpp"
#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/servers/coordinator_group.hpp"

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::chrono::milliseconds log_patience{5000};
/// Each round fetches all that the one before lacked, so a site needs about five.
constexpr unsigned assembly_rounds_max = 64;
constexpr std::size_t chain_id_bytes = 6;

audit::record_query query_for_record(std::uint64_t sequence) {
  audit::record_query out;
  out.after = sequence - 1;
  out.limit = 1;
  return out;
}

error missing_record(std::uint64_t sequence) {
  return audit::corrupted("record " + std::to_string(sequence) + " is missing");
}

result<std::string> chain_id_of(const audit::trail& chain) {
  CUSTOS_TRY(const auto page, chain.read(query_for_record(chain.first())));
  if (page.lines.empty())
    return missing_record(chain.first());
  const auto digest = crypto::sha256(as_bytes(page.lines.front()));
  return crypto::hex(byte_view(digest).first(chain_id_bytes));
}

audit::trail_gap gap_for_failure(const std::string& log, const error& why) {
  return {log, why.code == errc::corrupted ? audit::gap_kind::broken : audit::gap_kind::unreachable,
          "reading it failed: " + why.message};
}

} // namespace

site_logs::site_logs(const rooms& in, std::chrono::milliseconds patience)
    : in_(in), patience_(patience.count() > 0 ? patience : log_patience) {
  for (auto& node : in.authorities.all_nodes())
    nodes_.push_back(std::move(node.at));
}

audit::log_server site_logs::server_at(std::size_t index) {
  return {index < nodes_.size() ? nodes_[index].id : std::string(audit::coordinator_log_prefix),
          [this, index](const audit::log_request& asked) { return known_answer(index, asked); }};
}

result<std::string> site_logs::known_answer(std::size_t server, const audit::log_request& request) {
  request_key key(server, request.path_and_query());
  if (const auto found = answers_.find(key); found != answers_.end())
    return found->second;
  missing_.try_emplace(std::move(key), request);
  return make_error(errc::unavailable, "the answer has not arrived yet");
}

async<std::string> site_logs::fetch(std::size_t server, audit::log_request request) const {
  if (server == nodes_.size()) {
    const auto query = request.query.value_or(audit::record_query());
    co_return co_await own_audit_records(in_, query);
  }
  http::call get("GET", "/audit/v1" + request.path_and_query());
  std::vector<member> node(1, nodes_[server]);
  auto outcomes = co_await in_.calls.all(nullptr, std::move(node), std::move(get), patience_);
  if (auto failed = failure_of(outcomes))
    co_return *std::move(failed);
  co_return std::move(outcomes.front().body);
}

later<void> site_logs::fetch_missing() {
  const auto wanted = std::exchange(missing_, {});
  std::vector<async<std::string>> calls;
  calls.reserve(wanted.size());
  for (const auto& one : wanted)
    calls.push_back(fetch(one.first.first, one.second));
  auto answers = co_await together(std::move(calls));
  std::size_t next = 0;
  for (const auto& one : wanted)
    answers_.insert_or_assign(one.first, std::move(answers[next++]));
}

result<void> site_logs::assemble() {
  std::vector<audit::log_server> nodes;
  for (std::size_t i = 0; i < nodes_.size(); ++i)
    nodes.push_back(server_at(i));
  const audit::search_rules rules{
      [](const std::string&) { return true; },
      [](const error& why) { return result<std::string>(why.message); }};
  CUSTOS_TRY(auto site, audit::find_trails(server_at(nodes_.size()), std::move(nodes), rules));
  gaps_ = std::move(site.gaps);
  chains_.clear();
  for (auto& one : site.trails) {
    if (auto id = chain_id_of(one))
      chains_.push_back({std::move(one), *std::move(id)});
    else
      gaps_.push_back(gap_for_failure(one.log, id.failure()));
  }
  return {};
}

async<> site_logs::find() {
  // The copies come first, because an original that ends before its copy counts as cut off.
  for (std::size_t i = 0; i < nodes_.size(); ++i)
    missing_.try_emplace(request_key(i, "/copies"), audit::log_request{"/copies"});
  unsigned rounds = 0;
  do {
    if (++rounds > assembly_rounds_max)
      co_return make_error(errc::too_large, "the logs have too many copies to be compared here; "
                                            "use `custos audit export`");
    co_await fetch_missing();
    CUSTOS_CO_CHECK(assemble());
  } while (!missing_.empty());
  if (in_.group != nullptr)
    for (const auto& one : in_.group->status().coordinators)
      if (!one.answers)
        gaps_.push_back(audit::standby_gap(one.name));
  co_return result<void>();
}

bj::array site_logs::gaps_json() const {
  bj::array out;
  for (const auto& gap : gaps_)
    out.push_back(audit::json_of(gap));
  return out;
}

void site_logs::add_gap(const site_chain& chain, const error& why) {
  gaps_.push_back(gap_for_failure(chain.trail.log, why));
}

async<audit::record_page> site_logs::read(const site_chain& chain, audit::record_query query) {
  answers_.clear();
  auto page = chain.trail.read(query);
  if (!missing_.empty()) {
    co_await fetch_missing();
    page = chain.trail.read(query);
  }
  co_return page;
}

async<audit::logged_record> site_logs::record_at(const site_chain& chain, std::uint64_t sequence) {
  const auto query = query_for_record(sequence);
  CUSTOS_CO_TRY(const auto page, co_await read(chain, query));
  if (page.lines.empty())
    co_return missing_record(sequence);
  co_return audit::record_of(page.lines.front());
}

} // namespace custos::coordinator
