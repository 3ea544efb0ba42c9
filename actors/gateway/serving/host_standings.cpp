#include "actors/gateway/serving/host_standings.hpp"

#include "messages/boot_ids.hpp"
#include "messages/protocol/boot_order.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

constexpr std::size_t standing_columns = 6;

using shared_verdicts = std::vector<std::shared_ptr<const host_verdict>>;

std::optional<standing_row> read_standing_row(const bj::value& from,
                                              const shared_verdicts& verdicts) {
  const auto* const columns = from.if_array();
  if (columns == nullptr || columns->size() < standing_columns)
    return std::nullopt;
  const auto& c = *columns;
  if (!c[0].is_string() || !c[1].is_int64() || !c[2].is_int64() || !c[3].is_int64() ||
      !c[4].is_int64() || static_cast<std::uint64_t>(c[1].get_int64()) >= verdicts.size())
    return std::nullopt;
  standing_row out{std::string(c[0].get_string()),
                   verdicts[static_cast<std::size_t>(c[1].get_int64())],
                   c[2].get_int64(),
                   c[3].get_int64(),
                   c[4].get_int64(),
                   c[5].is_bool() ? std::optional(c[5].get_bool()) : std::nullopt};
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

standings_page read_usual_page(const bj::object& answer, std::size_t limit) {
  standings_page out;
  for (const auto& item : json::array_of(answer, protocol::name_of<&protocol::host_page::hosts>)) {
    auto entry = protocol::decode<protocol::host_entry>(json::object_in(item));
    const auto at = entry.verdict ? entry.verdict->at : 0;
    auto verdict = entry.verdict ? std::make_shared<host_verdict>(*entry.verdict) : nullptr;
    if (entry.host.empty())
      continue;
    out.rows.push_back({std::move(entry.host), std::move(verdict), at, entry.last_attested,
                        entry.failed_since, entry.quarantined});
    out.rows.back().accepted_boots = joined_ids(entry.accepted_boots);
  }
  out.has_more = out.rows.size() >= limit;
  return out;
}

} // namespace

std::size_t standings_writer::index_of(const host_verdict& v, const std::string& next_boot) {
  const auto key = std::tie(v.accepted, v.authentic, v.check, v.message, v.image, v.image_version,
                            v.change, v.firmware, next_boot, v.change_facts);
  if (const auto found = indexes_.find(key); found != indexes_.end())
    return found->second;
  host_verdict brief;
  std::tie(brief.accepted, brief.authentic, brief.check, brief.message, brief.image,
           brief.image_version, brief.change, brief.firmware, brief.next_boot, brief.change_facts) =
      key;
  brief.cause = v.cause; // Equal messages have equal causes.
  verdicts_.append(verdicts_.empty() ? "" : ",").append(bj::serialize(protocol::encode(brief)));
  return indexes_.emplace(key, indexes_.size()).first->second;
}

bool standings_writer::add(const host_record& record, const host_condition& condition) {
  has_more_ =
      hosts_ == standings_per_page_max ||
      verdicts_.size() + rows_.size() + boots_.size() + accepted_.size() > standings_page_bytes_max;
  if (has_more_)
    return false;
  boots_.append(hosts_ == 0 ? "" : ",").append(std::to_string(protocol::boot_order_of(record)));
  rows_.append(hosts_++ == 0 ? "[" : ",[").append(bj::serialize(bj::string_view(record.host)));
  for (const auto number : {static_cast<std::int64_t>(index_of(record.last, condition.next_boot)),
                            record.last.at, record.last_attested, record.failed_since})
    rows_.append(",").append(std::to_string(number));
  const auto& [quarantined, removed, lapse, next_boot, accepted_boots] = condition;
  accepted_.append(accepted_.empty() ? "" : ",")
      .append(bj::serialize(bj::string_view(accepted_boots)));
  rows_.append(!quarantined ? ",null" : *quarantined ? ",true" : ",false");
  if (removed || lapse)
    rows_.append(removed ? ",true," : ",false,")
        .append(lapse ? bj::serialize(protocol::encode(*lapse)) : "null");
  rows_ += ']';
  return true;
}

std::string standings_writer::finish() const {
  std::string out = R"({"verdicts":[)";
  out.append(verdicts_).append(R"(],"more":)").append(has_more_ ? "true" : "false");
  out.append(R"(,"boots":[)").append(boots_).append("]");
  out.append(R"(,"accepted":[)").append(accepted_).append("]");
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
  return out;
}

std::optional<standings_page> read_standings(const bj::object& answer, std::size_t usual_limit) {
  if (!answer.contains("rows"))
    return read_usual_page(answer, usual_limit);
  shared_verdicts verdicts;
  for (const auto& one : json::array_of(answer, "verdicts"))
    verdicts.push_back(
        std::make_shared<host_verdict>(protocol::decode<host_verdict>(json::object_in(one))));
  standings_page out{{}, json::is_true(answer, "more")};
  const auto& rows = json::array_of(answer, "rows");
  const auto& boots = json::array_of(answer, "boots");
  const auto& accepted = json::array_of(answer, "accepted");
  out.rows.reserve(rows.size());
  for (const auto& item : rows) {
    auto row = read_standing_row(item, verdicts);
    if (!row)
      return std::nullopt;
    if (const auto* const boot = boots.if_contains(out.rows.size());
        boot != nullptr && boot->is_int64())
      row->boot = boot->get_int64();
    if (const auto* const ids = accepted.if_contains(out.rows.size());
        ids != nullptr && ids->is_string())
      row->accepted_boots = ids->get_string();
    out.rows.push_back(*std::move(row));
  }
  return out;
}

} // namespace custos::gateway
