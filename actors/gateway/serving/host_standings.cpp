#include "actors/gateway/serving/host_standings.hpp"

#include "actors/gateway/serving/earlier/usual_page.hpp"
#include "messages/boot_ids.hpp"
#include "messages/protocol/boot_order.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

constexpr std::size_t standing_columns = 6;

struct noted_verdict {
  std::shared_ptr<const host_verdict> verdict;
  std::shared_ptr<const standing_notes> notes; ///< This is null if there are none.
};
using shared_verdicts = std::vector<noted_verdict>;

void append_element(std::string& list, std::string_view element) {
  list.append(list.empty() ? "" : ",").append(element);
}

/// Appends a JSON string. Ids need no escapes, which saves a serializer for each row.
void append_quoted_id(std::string& to, std::string_view id) {
  if (std::ranges::all_of(id, [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; }))
    (to += '"').append(id) += '"';
  else
    to += bj::serialize(bj::string_view(id));
}

/// Returns null if `index` is missing or no position in `all`.
template <class T>
std::shared_ptr<const T> shared_element(const std::vector<std::shared_ptr<const T>>& all,
                                        const bj::value* index) {
  const bool is_valid = index != nullptr && index->is_int64() &&
                        static_cast<std::uint64_t>(index->get_int64()) < all.size();
  return is_valid ? all[static_cast<std::size_t>(index->get_int64())] : nullptr;
}

shared_verdicts read_shared_verdicts(const bj::object& answer) {
  shared_verdicts out;
  const auto& notes = json::array_of(answer, "notes");
  for (const auto& one : json::array_of(answer, "verdicts")) {
    const auto* const noted = notes.if_contains(out.size());
    auto& added = out.emplace_back();
    added.verdict =
        std::make_shared<host_verdict>(protocol::decode<host_verdict>(json::object_in(one)));
    if (noted != nullptr && !json::object_in(*noted).empty())
      added.notes =
          std::make_shared<standing_notes>(protocol::decode<standing_notes>(noted->get_object()));
  }
  return out;
}

std::vector<protocol::summary_ptr> read_summaries(const bj::object& answer) {
  std::vector<fact_ptr> facts;
  for (const auto& one : json::array_of(answer, "facts"))
    facts.push_back(std::make_shared<boot_fact>(protocol::decode<boot_fact>(json::object_in(one))));
  std::vector<protocol::summary_ptr> out;
  for (const auto& one : json::array_of(answer, "summaries")) {
    auto& added = out.emplace_back();
    const auto* const columns = one.if_array();
    if (columns == nullptr || columns->empty())
      continue;
    auto summary = protocol::decode<protocol::boot_summary>(json::object_in(columns->front()));
    for (std::size_t i = 1; i < columns->size(); ++i)
      if (auto fact = shared_element(facts, columns->if_contains(i)))
        summary.facts.push_back(std::move(fact));
    added = std::make_shared<protocol::boot_summary>(std::move(summary));
  }
  return out;
}

std::optional<standing_row> read_standing_row(const bj::value& from,
                                              const shared_verdicts& verdicts) {
  const auto* const columns = from.if_array();
  if (columns == nullptr || columns->size() < standing_columns)
    return std::nullopt;
  const auto& c = *columns;
  if (!c[0].is_string() || !c[1].is_int64() || !c[2].is_int64() || !c[3].is_int64() ||
      !c[4].is_int64() || static_cast<std::uint64_t>(c[1].get_int64()) >= verdicts.size())
    return std::nullopt;
  const auto& shared = verdicts[static_cast<std::size_t>(c[1].get_int64())];
  standing_row out{std::string(c[0].get_string()),
                   shared.verdict,
                   c[2].get_int64(),
                   c[3].get_int64(),
                   c[4].get_int64(),
                   c[5].is_bool() ? std::optional(c[5].get_bool()) : std::nullopt};
  out.notes = shared.notes;
  out.attested_at_source = out.last_attested;
  if (out.at == 0)
    out.verdict = nullptr;
  if (c.size() > standing_columns + 1) {
    out.removed = c[standing_columns] == true;
    if (const auto* const lapse = c[standing_columns + 1].if_object())
      out.lapse = std::make_shared<protocol::acceptance_lapse>(
          protocol::decode<protocol::acceptance_lapse>(*lapse));
  }
  return out;
}

} // namespace

std::size_t standings_writer::index_of(const host_verdict& v, const host_condition& condition) {
  const auto key = std::tie(v.accepted, v.authentic, v.check, v.message, v.image, v.image_version,
                            v.change, v.firmware, condition.next_boot, v.change_facts,
                            condition.next_boot_facts, condition.decision);
  if (const auto found = indexes_.find(key); found != indexes_.end())
    return found->second;
  host_verdict brief;
  standing_notes notes;
  std::tie(brief.accepted, brief.authentic, brief.check, brief.message, brief.image,
           brief.image_version, brief.change, brief.firmware, brief.next_boot, brief.change_facts,
           std::ignore, notes.decision) = key;
  brief.cause = v.cause; // Equal messages have equal causes.
  if (const auto facts = json::parsed_object(condition.next_boot_facts))
    notes.next_boot_facts = protocol::decode<boot_change>(*facts);
  append_element(verdicts_, bj::serialize(protocol::encode(brief)));
  append_element(notes_, bj::serialize(protocol::encode(notes)));
  return indexes_.emplace(key, indexes_.size()).first->second;
}

std::size_t standings_writer::index_of(const protocol::summary_ptr& summary) {
  const auto [known, is_new] = summary_indexes_.try_emplace(summary, summary_indexes_.size());
  if (!is_new)
    return known->second;
  auto rest = *summary;
  rest.facts.clear();
  bj::array columns;
  columns.emplace_back(protocol::encode(rest));
  for (const auto& fact : summary->facts) {
    const auto [at, is_new_fact] = fact_indexes_.try_emplace(fact, fact_indexes_.size());
    if (is_new_fact)
      append_element(facts_, bj::serialize(protocol::encode(*fact)));
    columns.emplace_back(at->second);
  }
  append_element(summaries_, bj::serialize(columns));
  return known->second;
}

std::size_t standings_writer::size_bytes() const {
  return verdicts_.size() + notes_.size() + facts_.size() + summaries_.size() + rows_.size() +
         boots_.size() + logs_.size() + accepted_.size() + running_.size();
}

bool standings_writer::add(const host_record& record, const host_condition& condition) {
  has_more_ = hosts_ == standings_per_page_max || size_bytes() > standings_page_bytes_max;
  if (has_more_)
    return false;
  append_element(running_, condition.running ? std::to_string(index_of(condition.running)) : "-1");
  boots_.append(hosts_ == 0 ? "" : ",").append(std::to_string(protocol::boot_order_of(record)));
  logs_.append(hosts_ == 0 ? "" : ",").append(std::to_string(protocol::log_order_of(record)));
  rows_.append(hosts_++ == 0 ? "[" : ",[");
  append_quoted_id(rows_, record.host);
  for (const auto number : {static_cast<std::int64_t>(index_of(record.last, condition)),
                            record.last.at, record.last_attested, record.failed_since})
    rows_.append(",").append(std::to_string(number));
  append_quoted_id(accepted_.append(accepted_.empty() ? "" : ","), condition.accepted_boots);
  const auto& quarantined = condition.quarantined;
  rows_.append(!quarantined ? ",null" : *quarantined ? ",true" : ",false");
  if (condition.removed || condition.lapse)
    rows_.append(condition.removed ? ",true," : ",false,")
        .append(condition.lapse ? bj::serialize(protocol::encode(*condition.lapse)) : "null");
  rows_ += ']';
  return true;
}

std::string standings_writer::finish() const {
  std::string out = R"({"verdicts":[)";
  out.append(verdicts_).append(R"(],"more":)").append(has_more_ ? "true" : "false");
  out.append(R"(,"boots":[)").append(boots_).append("]");
  if (logs_.find_first_not_of("0,") != std::string::npos)
    out.append(R"(,"logs":[)").append(logs_).append("]");
  out.append(R"(,"accepted":[)").append(accepted_).append("]");
  out.append(R"(,"notes":[)").append(notes_).append("]");
  out.append(R"(,"facts":[)").append(facts_).append("]");
  out.append(R"(,"summaries":[)").append(summaries_).append("]");
  out.append(R"(,"running":[)").append(running_).append("]");
  out.append(R"(,"lost_until":)").append(std::to_string(lost_until_));
  return out.append(R"(,"rows":[)").append(rows_).append("]}");
}

protocol::host_entry standing_row::entry() const {
  protocol::host_entry out;
  out.host = host;
  if (verdict)
    out.verdict.emplace(*verdict).at = at;
  out.last_attested = last_attested;
  out.failed_since = failed_since;
  out.quarantined = quarantined;
  out.removed = removed;
  if (lapse)
    out.lapse = *lapse;
  for (const auto id : split_ids(accepted_boots))
    out.accepted_boots.emplace_back().id = id;
  out.running = running;
  out.lost_until = lost_until;
  if (boot != 0 && verdict && (verdict->accepted || failed_since == at))
    out.boot_order = boot;
  if (notes) {
    out.next_boot_facts = notes->next_boot_facts;
    (quarantined.value_or(false) ? out.quarantine : out.rejection) = notes->decision;
  }
  return out;
}

std::optional<standings_page> read_standings(const bj::object& answer, std::size_t usual_limit) {
  if (!answer.contains("rows"))
    return read_usual_page(answer, usual_limit);
  const auto verdicts = read_shared_verdicts(answer);
  const auto summaries = read_summaries(answer);
  const auto& running = json::array_of(answer, "running");
  standings_page out{{}, json::is_true(answer, "more"), json::number_of(answer, "lost_until")};
  const auto& rows = json::array_of(answer, "rows");
  const auto& boots = json::array_of(answer, "boots");
  const auto& logs = json::array_of(answer, "logs");
  const auto& accepted = json::array_of(answer, "accepted");
  out.rows.reserve(rows.size());
  for (const auto& item : rows) {
    auto row = read_standing_row(item, verdicts);
    if (!row)
      return std::nullopt;
    if (const auto* const boot = boots.if_contains(out.rows.size());
        boot != nullptr && boot->is_int64())
      row->boot = boot->get_int64();
    if (const auto* const log = logs.if_contains(out.rows.size());
        log != nullptr && log->is_int64())
      row->log_order = log->get_int64();
    if (const auto* const ids = accepted.if_contains(out.rows.size());
        ids != nullptr && ids->is_string())
      row->accepted_boots = ids->get_string();
    row->running = shared_element(summaries, running.if_contains(out.rows.size()));
    out.rows.push_back(*std::move(row));
  }
  return out;
}

} // namespace custos::gateway
