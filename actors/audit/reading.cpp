#include "actors/audit/reading.hpp"

#include "actors/audit/chain.hpp"
#include "actors/audit/checkpoint.hpp"
#include "actors/audit/log_files.hpp"
#include "adapters/http/encoding.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/quoted.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <limits>

namespace custos::audit {

namespace {

constexpr std::size_t checkpoint_tail_bytes = 8U << 20U;
constexpr std::string_view page_start = "{\"records\":[\n";
constexpr std::string_view page_end = "],";

result<std::uint64_t> number_of(const std::string& name, const std::string& text, std::uint64_t min,
                                std::uint64_t max) {
  std::uint64_t number = 0;
  const auto* const end = text.data() + text.size();
  const auto [stop, failed] = std::from_chars(text.data(), end, number);
  if (failed != std::errc{} || stop != end || number < min || number > max)
    return field_error(errc::invalid_argument, name,
                       "expected a whole number from " + std::to_string(min) + " to " +
                           std::to_string(max));
  return number;
}

/// A time as it stands in records, of itself or of a day.
result<std::string> moment_of(const std::string& name, std::string text) {
  constexpr std::string_view form = "0000-00-00T00:00:00Z";
  if (text.size() == 10)
    text += "T00:00:00Z";
  const auto wrong = field_error(errc::invalid_argument, name,
                                 "expected a time in UTC as 2026-01-31T12:00:00Z, or a day");
  if (text.size() != form.size())
    return wrong;
  for (std::size_t i = 0; i < form.size(); ++i)
    if (form[i] == '0' ? text[i] < '0' || text[i] > '9' : text[i] != form[i])
      return wrong;
  const auto part = [&text](std::size_t at, std::size_t size) {
    return static_cast<unsigned>(std::stoul(text.substr(at, size)));
  };
  const std::chrono::year_month_day day(std::chrono::year(static_cast<int>(part(0, 4))),
                                        std::chrono::month(part(5, 2)),
                                        std::chrono::day(part(8, 2)));
  if (!day.ok() || part(11, 2) > 23 || part(14, 2) > 59 || part(17, 2) > 60)
    return wrong;
  return text;
}

std::string_view time_of(std::string_view line) {
  constexpr std::string_view name = ",\"time\":\"";
  const auto at = line.find(name);
  return at == std::string_view::npos ? std::string_view() : line.substr(at + name.size(), 20);
}

/// How a member stands in a line that has this value. Quotes inside of values are escaped: nothing
/// but the member itself looks like it.
std::string member_text(std::string_view name, std::string_view wanted) {
  const bool beginning = wanted.ends_with('*');
  if (beginning)
    wanted.remove_suffix(1);
  std::string out = ",\"" + std::string(name) + "\":";
  json::append_quoted(out, wanted, field_bytes_max);
  if (beginning)
    out.pop_back();
  return out;
}

class page_search {
public:
  page_search(const record_query& query, std::uint64_t through) : query_(query), through_(through) {
    page.next = query.after;
    page.last = through;
    for (const auto& [name, wanted] :
         {std::pair("actor", &query.actor), std::pair("action", &query.action),
          std::pair("outcome", &query.outcome)})
      if (!wanted->empty())
        members_.push_back(member_text(name, *wanted));
  }

  /// False: the page is complete.
  result<bool> look_through(const descriptor& fd, const std::filesystem::path& name) {
    CUSTOS_TRY(auto offset, offset_before_record(fd, name, query_.after));
    std::string pending;
    while (true) {
      CUSTOS_TRY(const auto chunk, read_at(fd, offset, chunk_bytes, name));
      if (chunk.empty())
        return true;
      offset += chunk.size();
      pending += chunk;
      std::size_t begin = 0;
      for (std::size_t end = 0; (end = pending.find('\n', begin)) != std::string::npos;
           begin = end + 1) {
        const auto line = std::string_view(pending).substr(begin, end - begin);
        const auto number = sequence_of(line);
        if (number == 0 || line.size() > line_bytes_max)
          return make_error(errc::corrupted, name.filename().string() +
                                                 ": there is no record behind "
                                                 "record " +
                                                 std::to_string(page.next));
        if (number > query_.after && !take(number, line))
          return false;
      }
      pending.erase(0, begin);
    }
  }

  record_page page;

private:
  bool take(std::uint64_t number, std::string_view line) {
    if (number > through_)
      return false;
    if (page.lines.size() >= query_.limit || bytes_ >= page_bytes_max ||
        searched_ >= page_search_bytes_max) {
      page.more = true;
      return false;
    }
    page.next = number;
    searched_ += line.size();
    if (!matches(line))
      return true;
    bytes_ += line.size();
    page.lines.emplace_back(line);
    return true;
  }

  [[nodiscard]] bool matches(std::string_view line) const {
    const auto time = time_of(line);
    return (query_.since.empty() || time >= query_.since) &&
           (query_.until.empty() || time < query_.until) &&
           std::all_of(members_.begin(), members_.end(), [line](const std::string& member) {
             return line.find(member) != std::string_view::npos;
           });
  }

  const record_query& query_;
  std::uint64_t through_;
  std::vector<std::string> members_;
  std::size_t bytes_ = 0;
  std::size_t searched_ = 0;
};

/// Whether the last record of a full file is older than `since`.
result<bool> ends_before(const descriptor& fd, const std::filesystem::path& name,
                         const std::string& since) {
  CUSTOS_TRY(const auto tail, read_tail(fd, 2 * line_bytes_max, name));
  if (since.empty() || tail.size() < 2)
    return false;
  const auto feed = tail.rfind('\n', tail.size() - 2);
  const auto time = time_of(std::string_view(tail).substr(feed == std::string::npos ? 0 : feed));
  return !time.empty() && time < since;
}

/// The last checkpoint in a text that begins anywhere; empty if there is none.
std::string last_checkpoint_in(std::string_view text) {
  auto end = text.rfind('\n'); // what follows is not finished
  while (end != std::string_view::npos && end > 0) {
    const auto feed = text.rfind('\n', end - 1);
    const auto begin = feed == std::string_view::npos ? 0 : feed + 1;
    const auto line = text.substr(begin, end - begin);
    if (is_checkpoint(line))
      if (const auto logged = record_of(line); logged)
        return logged->record.detail;
    end = feed;
  }
  return "";
}

} // namespace

result<record_query> query_of(const std::map<std::string, std::string, std::less<>>& given) {
  record_query out;
  for (const auto& [name, value] : given) {
    if (value.find('\n') != std::string::npos) // given more than once (adapters/http/query)
      return field_error(errc::invalid_argument, name, "expected one value");
    if (name == "after") {
      CUSTOS_TRY(out.after, number_of(name, value, 0, std::numeric_limits<std::int64_t>::max()));
    } else if (name == "limit") {
      CUSTOS_TRY(out.limit, number_of(name, value, 1, page_records_max));
    } else if (name == "since") {
      CUSTOS_TRY(out.since, moment_of(name, value));
    } else if (name == "until") {
      CUSTOS_TRY(out.until, moment_of(name, value));
    } else if (name == "actor") {
      out.actor = value;
    } else if (name == "action") {
      out.action = value;
    } else if (name == "outcome") {
      out.outcome = value;
    } else {
      return field_error(errc::invalid_argument, name,
                         "expected after, limit, actor, action, outcome, since or until");
    }
  }
  return out;
}

std::string text_of(const record_query& query) {
  std::string out =
      "?after=" + std::to_string(query.after) + "&limit=" + std::to_string(query.limit);
  for (const auto& [name, value] :
       {std::pair("actor", &query.actor), std::pair("action", &query.action),
        std::pair("outcome", &query.outcome), std::pair("since", &query.since),
        std::pair("until", &query.until)})
    if (!value->empty())
      out.append("&").append(name).append("=").append(http::percent_encoded(*value));
  return out;
}

result<record_page> read_page(const std::filesystem::path& directory, const record_query& query,
                              std::uint64_t through) {
  CUSTOS_TRY(const auto log, view_of_log(directory));
  page_search search(query, through);
  for (const auto& file : log.full) {
    // The last one may still be written, when no new file could be begun.
    if (last_sequence_of(file) <= query.after && &file != &log.full.back())
      continue;
    const auto fd = open_for_reading(file);
    if (!fd && fd.failure().code == errc::not_found)
      continue; // moved away since
    if (!fd)
      return fd.failure();
    CUSTOS_TRY(const auto too_old, ends_before(*fd, file, query.since));
    if (too_old) {
      search.page.next = last_sequence_of(file);
      continue;
    }
    CUSTOS_TRY(const auto goes_on, search.look_through(*fd, file));
    if (!goes_on)
      return std::move(search.page);
  }
  if (log.newest)
    CUSTOS_CHECK(search.look_through(log.newest, directory / active_file_name));
  return std::move(search.page);
}

result<std::uint64_t> last_record(const std::filesystem::path& directory) {
  CUSTOS_TRY(const auto log, view_of_log(directory));
  if (!log.newest && log.full.empty())
    return make_error(errc::not_found, "there is no audit log in " + directory.string());
  if (log.newest) {
    CUSTOS_TRY(const auto tail,
               read_tail(log.newest, checkpoint_tail_bytes, directory / active_file_name));
    const auto end = tail.rfind('\n');
    const auto feed = end == std::string::npos || end == 0 ? end : tail.rfind('\n', end - 1);
    if (end != std::string::npos)
      return sequence_of(std::string_view(tail).substr(feed == std::string::npos ? 0 : feed + 1));
  }
  return log.full.empty() ? 0 : last_sequence_of(log.full.back());
}

result<std::string> newest_checkpoint(const std::filesystem::path& directory) {
  CUSTOS_TRY(const auto log, view_of_log(directory));
  if (log.newest) {
    CUSTOS_TRY(const auto tail,
               read_tail(log.newest, checkpoint_tail_bytes, directory / active_file_name));
    if (auto found = last_checkpoint_in(tail); !found.empty())
      return found;
  }
  if (log.full.empty())
    return std::string();
  CUSTOS_TRY(const auto fd, open_for_reading(log.full.back()));
  CUSTOS_TRY(const auto tail, read_tail(fd, checkpoint_tail_bytes, log.full.back()));
  return last_checkpoint_in(tail);
}

std::string document_of(const record_page& page) {
  std::string out(page_start);
  for (const auto& line : page.lines)
    out.append(&line == page.lines.data() ? "" : ",\n").append(line);
  out.append(page.lines.empty() ? "" : "\n").append(page_end);
  out.append("\"next\":" + std::to_string(page.next));
  out.append(page.more ? ",\"more\":true" : ",\"more\":false");
  out.append(",\"last\":" + std::to_string(page.last) + "}\n");
  return out;
}

result<record_page> page_of(std::string_view document) {
  constexpr auto number_max = std::numeric_limits<std::int64_t>::max();
  const auto wrong = make_error(errc::malformed, "the answer is no page of audit records");
  if (!document.starts_with(page_start))
    return wrong;
  document.remove_prefix(page_start.size());
  record_page page;
  while (!document.starts_with(page_end)) {
    const auto feed = document.find('\n');
    if (feed == std::string_view::npos || page.lines.size() >= page_records_max)
      return wrong;
    auto line = document.substr(0, feed);
    document.remove_prefix(feed + 1);
    // A comma stands behind each but the last.
    if (line.ends_with(',') == document.starts_with(page_end))
      return wrong;
    if (line.ends_with(','))
      line.remove_suffix(1);
    page.lines.emplace_back(line);
  }
  CUSTOS_TRY(auto rest, json::parse_object("{" + std::string(document.substr(page_end.size()))));
  CUSTOS_TRY(const auto next, rest.integer("next", 0, number_max));
  page.next = static_cast<std::uint64_t>(next);
  CUSTOS_TRY(const auto last, rest.integer("last", 0, number_max));
  page.last = static_cast<std::uint64_t>(last);
  CUSTOS_TRY(page.more, rest.boolean("more"));
  CUSTOS_CHECK(rest.finish());
  return page;
}

} // namespace custos::audit
