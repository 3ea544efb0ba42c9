#include "actors/audit/senders.hpp"

#include "actors/audit/copies.hpp"
#include "adapters/files/files.hpp"
#include "adapters/json/json.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <limits>

namespace custos::audit {

namespace {

constexpr std::size_t position_file_bytes_max = 4096;
constexpr unsigned position_file_mode = 0640;

struct collector_position {
  std::string collector_digest;
  chain_head head;
};

result<collector_position> collector_position_of(std::string_view text) {
  CUSTOS_TRY(auto members, json::parse_object(text));
  collector_position out;
  CUSTOS_TRY(out.collector_digest, members.string("collector_sha256", position_file_bytes_max));
  CUSTOS_TRY(const auto sequence,
             members.integer("sequence", 1, std::numeric_limits<std::int64_t>::max()));
  CUSTOS_TRY(const auto hash, members.hex("hash", out.head.hash.size()));
  out.head.sequence = static_cast<std::uint64_t>(sequence);
  std::ranges::copy(hash, out.head.hash.begin());
  return out;
}

/// Returns the time of a record, or syslog's value for an unknown time.
std::string_view syslog_time_of(std::string_view line) {
  constexpr std::string_view name = R"(,"time":")";
  constexpr std::size_t time_bytes = 20;
  const auto at = line.find(name);
  return at == std::string_view::npos ? "-" : line.substr(at + name.size(), time_bytes);
}

} // namespace

result<copy_sender::position> copy_sender::ask_position(std::uint64_t through) const {
  CUSTOS_TRY(const auto answer, post_("", ""));
  CUSTOS_TRY(auto list, copy_list_of(answer));
  position out;
  for (const auto& one : list.copies) {
    const bool is_unused = one.last.sequence == 0 && one.problem.empty();
    out.next_copy = std::max(out.next_copy, is_unused ? one.copy : one.copy + 1);
  }
  std::ranges::sort(list.copies, std::greater(), [](const auto& one) { return one.last.sequence; });
  for (const auto& one : list.copies) {
    CUSTOS_TRY(const bool is_ours, passes_through(directory_, one.last, through));
    if (is_ours && one.problem.empty())
      return position{one.copy, out.next_copy, one.last};
    out.has_other_chain = out.has_other_chain || (!is_ours && one.last.sequence != 0);
  }
  return out;
}

result<std::uint64_t> copy_sender::send(std::uint64_t through) {
  auto at = std::exchange(position_, std::nullopt);
  if (!at || at->head.sequence >= through) {
    CUSTOS_TRY(at, ask_position(through));
    if (!std::exchange(has_reported_loss_, at->has_other_chain) && at->has_other_chain &&
        on_lost_records_)
      on_lost_records_();
  }
  if (at->head.sequence < through) {
    CUSTOS_TRY(const auto run, read_run(directory_, at->head.sequence, through));
    const bool continues =
        at->copy != 0 && at->head == chain_head{run.first.head.sequence - 1, run.first.previous};
    if (!continues)
      at->copy = at->next_copy++;
    // A node that has lost the copy must not begin it again in the middle of the log.
    const auto query = "?copy=" + std::to_string(at->copy) + (continues ? "&continues=1" : "");
    CUSTOS_TRY(const auto answer, post_(query, run.text));
    CUSTOS_TRY(const auto stored, copy_list_of(answer));
    const auto last = stored.copies.size() == 1 ? stored.copies.front().last : chain_head{};
    if (last.sequence < run.first.head.sequence || last.sequence > run.last.sequence)
      return make_error(errc::malformed, "the node acknowledged records that were not sent to it");
    at->head = last;
    has_reported_loss_ = false;
  }
  position_ = at;
  return at->head.sequence;
}

collector_sender::collector_sender(std::filesystem::path directory,
                                   std::filesystem::path position_file, std::string_view collector,
                                   deliver to_collector)
    : directory_(std::move(directory)), position_file_(std::move(position_file)),
      collector_digest_(crypto::hex(crypto::sha256(as_bytes(collector)))),
      deliver_(std::move(to_collector)) {}

result<std::uint64_t> collector_sender::load_position(std::uint64_t through) const {
  const auto text =
      files::read_file(position_file_, position_file_bytes_max, "the collector's position");
  if (!text && text.failure().code == errc::not_found)
    return std::uint64_t{0};
  const auto stored = text ? collector_position_of(as_text(*text)) : text.failure();
  if (!stored)
    return corrupted(position_file_.string() + " cannot be read: " + stored.failure().message +
                     "; delete it to send the whole log again");
  if (stored->collector_digest != collector_digest_)
    return std::uint64_t{0};
  CUSTOS_TRY(const bool is_ours, passes_through(directory_, stored->head, through));
  return is_ours ? stored->head.sequence : 0;
}

result<std::uint64_t> collector_sender::send(std::uint64_t through) {
  if (!acknowledged_) {
    CUSTOS_TRY(acknowledged_, load_position(through));
  }
  if (*acknowledged_ >= through)
    return *acknowledged_;
  CUSTOS_TRY(auto run, read_run(directory_, *acknowledged_, through));
  const auto before = run.first.head.sequence - 1;
  if (run.last.sequence - before > batch_max_) {
    CUSTOS_TRY(run, read_run(directory_, before, before + batch_max_));
  }
  if (const auto delivered = deliver_(run.text); !delivered) {
    const auto count = run.last.sequence - before;
    if (delivered.failure().code != errc::too_large || count == 1)
      return delivered.failure();
    batch_max_ = count / 2;
    return *acknowledged_;
  }
  acknowledged_ = run.last.sequence;
  const auto text =
      boost::json::serialize(boost::json::object{{"collector_sha256", collector_digest_},
                                                 {"sequence", run.last.sequence},
                                                 {"hash", crypto::hex(run.last.hash)}});
  CUSTOS_CHECK(files::replace_file(position_file_, as_bytes(text), position_file_mode));
  return *acknowledged_;
}

std::string syslog_frames(std::string_view lines, std::string_view host, std::string_view process) {
  constexpr std::size_t process_bytes_max = 128;
  constexpr std::size_t host_bytes_max = 255;
  // Priority 110 is the facility "log audit" with the severity "informational" (RFC 5424, 6.2.1).
  constexpr std::string_view start = "<110>1 ";
  const auto field = [](std::string_view text, std::size_t bytes_max) {
    std::string shown(text.empty() ? "-" : text.substr(0, bytes_max));
    std::ranges::replace_if(
        shown, [](char c) { return c < '!' || c > '~'; }, '_');
    return shown;
  };
  const auto middle = " " + field(host, host_bytes_max) + " custos " +
                      field(process, process_bytes_max) + " audit - ";
  std::string out;
  while (!lines.empty()) {
    const auto line = lines.substr(0, lines.find('\n'));
    lines.remove_prefix(std::min(lines.size(), line.size() + 1));
    const auto time = syslog_time_of(line);
    out += std::to_string(start.size() + time.size() + middle.size() + line.size());
    out.append(" ").append(start).append(time).append(middle).append(line);
  }
  return out;
}

} // namespace custos::audit
