#include "actors/audit/copies.hpp"

#include "adapters/json/json.hpp"
#include "adapters/text/characters.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <limits>

namespace custos::audit {

namespace {

result<copy_summary> copy_summary_of(const json::value& item) {
  constexpr auto sequence_max = std::numeric_limits<std::int64_t>::max();
  CUSTOS_TRY(auto members, item.as_object());
  copy_summary out;
  CUSTOS_TRY(out.log, members.string("log", log_name_bytes_max));
  CUSTOS_CHECK(check_log_name(out.log));
  CUSTOS_TRY(const auto copy, members.integer("copy", 1, copy_number_max));
  CUSTOS_TRY(const auto first, members.integer("first", 0, sequence_max));
  CUSTOS_TRY(const auto last, members.integer("last", first, sequence_max));
  CUSTOS_TRY(const auto hash, members.hex("hash", out.last.hash.size()));
  if (hash.size() != out.last.hash.size())
    return field_error(errc::malformed, members.path() + "/hash", "expected 32 bytes");
  CUSTOS_TRY(const auto problem, members.optional_string("problem", line_bytes_max));
  out.copy = static_cast<std::uint32_t>(copy);
  out.first = static_cast<std::uint64_t>(first);
  out.last.sequence = static_cast<std::uint64_t>(last);
  std::ranges::copy(hash, out.last.hash.begin());
  out.problem = problem.value_or("");
  return out;
}

} // namespace

result<void> check_log_name(std::string_view log) {
  const auto name =
      log.substr(log.starts_with(coordinator_log_prefix) ? coordinator_log_prefix.size() : 0);
  if (name.empty() || log.size() > log_name_bytes_max || log == "." || log == ".." ||
      !std::ranges::all_of(name, text::is_name_character))
    return field_error(errc::invalid_argument, "log",
                       "expected the name of a node, or coordinator@NAME");
  return {};
}

result<std::uint32_t> copy_number_of(std::string_view text) {
  const auto number = text::number_of<std::uint32_t>(text);
  if (!number || text.starts_with('0') || *number > copy_number_max)
    return field_error(errc::invalid_argument, "copy",
                       "expected a number from 1 to " + std::to_string(copy_number_max));
  return *number;
}

std::string document_of(const copy_list& list) {
  boost::json::array copies;
  for (const auto& one : list.copies) {
    boost::json::object item{{"log", one.log},
                             {"copy", one.copy},
                             {"first", one.first},
                             {"last", one.last.sequence},
                             {"hash", crypto::hex(one.last.hash)}};
    if (!one.problem.empty())
      item["problem"] = one.problem;
    copies.push_back(std::move(item));
  }
  return boost::json::serialize(
      boost::json::object{{"node", list.node}, {"copies", std::move(copies)}});
}

result<copy_list> copy_list_of(std::string_view document) {
  CUSTOS_TRY(auto members, json::parse_object(document));
  copy_list out;
  CUSTOS_TRY(out.node, members.string("node", log_name_bytes_max));
  CUSTOS_TRY(const auto items, members.array("copies", copied_logs_max * copies_per_log_max));
  for (const auto& item : items) {
    CUSTOS_TRY(auto one, copy_summary_of(item));
    out.copies.push_back(std::move(one));
  }
  return out;
}

} // namespace custos::audit
