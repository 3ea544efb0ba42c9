#include "actors/audit/verification.hpp"

#include "actors/audit/log_files.hpp"
#include "actors/audit/marks.hpp"

#include <algorithm>
#include <utility>

namespace custos::audit {

namespace {

std::string number(std::uint64_t n) {
  return std::to_string(n);
}

/// A coordinator signs with its server certificate, which may be replaced by one of another name.
/// The certificates of nodes and administrators must not continue such a log.
bool is_of_coordinator(const checkpoint& one) {
  const auto& signer = one.certificates.front();
  return !one.signer().starts_with("node:") &&
         !(signer.dns_names().empty() && signer.ip_addresses().empty());
}

} // namespace

verification::verification(std::optional<chain_head> before, verify_demands demands)
    : before_(before), demands_(std::move(demands)) {
  if (before_)
    found_.before = found_.last = *before_;
}

result<void> verification::compare_known(const chain_head& with) const {
  const auto& known = demands_.known;
  if (!known || known->head.sequence != with.sequence || known->head.hash == with.hash)
    return {};
  return corrupted("record " + number(with.sequence) + " is not the one of which \"" +
                   known->signer() + "\" signed a checkpoint: the chain was written anew, or is " +
                   "that of another log");
}

result<void> verification::follow_checkpoint(std::string_view line) {
  CUSTOS_TRY(const auto logged, record_of(line));
  CUSTOS_TRY(auto found, read_checkpoint(logged.record.detail));
  if (found.head != found_.last)
    return corrupted("the checkpoint is about another record than the one before it");
  if (!demands_.anchors.empty())
    CUSTOS_CHECK(check_signer(found, demands_.anchors));
  if (found_.newest && found_.newest->signer() != found.signer() &&
      !(is_of_coordinator(*found_.newest) && is_of_coordinator(found)))
    return corrupted("the checkpoint is signed by \"" + found.signer() +
                     "\", those before it by \"" + found_.newest->signer() + "\"");
  ++found_.checkpoints;
  found_.newest = std::move(found);
  return {};
}

result<void> verification::follow(std::string_view line) {
  CUSTOS_TRY(const chain_link link, read_line(line));
  if (found_.lines == 0) {
    found_.before = found_.last =
        before_.value_or(chain_head{link.head.sequence - 1, link.previous});
    signed_through_ = found_.before.sequence;
    CUSTOS_CHECK(compare_known(found_.before));
  }
  if (link.head.sequence != found_.last.sequence + 1)
    return corrupted("record " + number(link.head.sequence) + " follows record " +
                     number(found_.last.sequence) + ": records are missing");
  if (link.previous != found_.last.hash)
    return corrupted("the record does not continue the one before: a record was exchanged");
  CUSTOS_CHECK(compare_known(link.head));
  static const auto unvouched_mark = std::string(R"(,"action":")") + unvouched_action + '"';
  if (demands_.checkpoints && line.find(unvouched_mark) != std::string_view::npos)
    found_.unvouched += link.head.sequence - signed_through_ - 1;
  if (demands_.checkpoints && is_checkpoint(line)) {
    CUSTOS_CHECK(follow_checkpoint(line));
    signed_through_ = link.head.sequence;
  }
  if (demands_.checkpoints && link.head.sequence - signed_through_ > unsigned_records_max)
    return corrupted("there is no checkpoint behind record " + number(signed_through_) +
                     ": the log was written by somebody who cannot sign");
  found_.last = link.head;
  ++found_.lines;
  return {};
}

result<chain_summary> verification::end() const {
  const auto& known = demands_.known;
  if (known && known->head.sequence > found_.last.sequence)
    return corrupted("the log ends with record " + number(found_.last.sequence) + ", but \"" +
                     known->signer() + "\" signed a checkpoint of record " +
                     number(known->head.sequence) + ": its end was cut off");
  if (known && known->head.sequence < found_.before.sequence)
    return corrupted("the log begins with record " + number(found_.before.sequence + 1) +
                     ", behind the checkpoint of record " + number(known->head.sequence) +
                     ": nothing can be said about it");
  if (demands_.checkpoints && found_.checkpoints == 0)
    return corrupted("there is no checkpoint: nobody signed for these records");
  return found_;
}

namespace {

error at_line(const std::filesystem::path& file, std::uint64_t line, error e) {
  e.message = file.filename().string() + " line " + number(line) + ": " + e.message;
  return e;
}

/// Goes on in the chain of `check`. The log may be being written: an unfinished last line of its
/// newest file counts for nobody.
result<void> follow_file(const descriptor& fd, const std::filesystem::path& name,
                         verification& check, bool newest) {
  std::string pending;
  std::uint64_t offset = 0;
  std::uint64_t line_number = 1;
  while (true) {
    CUSTOS_TRY(const auto chunk, read_at(fd, offset, chunk_bytes, name));
    if (chunk.empty())
      break;
    offset += chunk.size();
    pending += chunk;
    std::size_t begin = 0;
    for (std::size_t end = 0; (end = pending.find('\n', begin)) != std::string::npos;
         begin = end + 1, ++line_number)
      if (auto done = check.follow(std::string_view(pending).substr(begin, end - begin)); !done)
        return at_line(name, line_number, std::move(done).failure());
    pending.erase(0, begin);
    if (pending.size() > line_bytes_max)
      return at_line(name, line_number, corrupted("the line is too long"));
  }
  if (!pending.empty() && !newest)
    return at_line(name, line_number, corrupted("the last line is not finished"));
  return {};
}

result<void> follow_files(std::span<const std::filesystem::path> files, verification& check) {
  for (const auto& file : files) {
    CUSTOS_TRY(const auto fd, open_for_reading(file));
    CUSTOS_CHECK(follow_file(fd, file, check, false));
  }
  return {};
}

} // namespace

result<chain_summary> verify_files(std::span<const std::filesystem::path> files,
                                   verification check) {
  CUSTOS_CHECK(follow_files(files, check));
  return check.end();
}

namespace {

/// By the number of their first record; what is there twice, once.
result<std::vector<std::filesystem::path>>
by_first_record(const std::vector<std::filesystem::path>& files) {
  std::vector<std::pair<std::uint64_t, std::filesystem::path>> found;
  for (const auto& file : files) {
    CUSTOS_TRY(const auto fd, open_for_reading(file));
    CUSTOS_TRY(const auto start, read_at(fd, 0, 64, file));
    found.emplace_back(sequence_of(start), file);
  }
  std::stable_sort(found.begin(), found.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  const auto twice = std::unique(found.begin(), found.end(), [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.filename() == b.second.filename();
  });
  std::vector<std::filesystem::path> out;
  for (auto one = found.begin(); one != twice; ++one)
    out.push_back(std::move(one->second));
  return out;
}

} // namespace

result<chain_summary> verify_log(const std::vector<std::filesystem::path>& parts,
                                 verify_demands demands) {
  std::vector<std::filesystem::path> files;
  std::filesystem::path written;
  descriptor newest; // open, since it may become full at any time
  std::error_code ignored;
  for (const auto& part : parts) {
    if (!std::filesystem::is_directory(part, ignored)) {
      files.push_back(part);
      continue;
    }
    CUSTOS_TRY(auto log, view_of_log(part));
    if (log.full.empty() && !log.newest)
      return make_error(errc::not_found, "there is no audit log in " + part.string());
    files.insert(files.end(), log.full.begin(), log.full.end());
    if (log.newest && newest)
      return make_error(errc::invalid_argument,
                        written.string() + " and " + part.string() + " are two logs");
    if (log.newest) {
      newest = std::move(log.newest);
      written = part;
    }
  }
  CUSTOS_TRY(const auto ordered, by_first_record(files));
  verification check({}, std::move(demands));
  CUSTOS_CHECK(follow_files(ordered, check));
  if (newest)
    CUSTOS_CHECK(follow_file(newest, written / active_file_name, check, true));
  return check.end();
}

} // namespace custos::audit
