#include "actors/audit/open_changes.hpp"

#include "adapters/files/files.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"

#include <boost/json.hpp>
#include <fstream>

namespace custos::audit {

namespace {

constexpr const char* open_changes_name = "open-changes.jsonl";
constexpr unsigned open_changes_mode = 0640;
constexpr std::size_t appended_bytes_max = 1U << 20U;
/// A batch has up to 4,096 records.
constexpr std::size_t change_line_bytes_max = 32U << 20U;
/// Changes stay open while the log cannot be written. Beyond this number, the oldest is dropped.
constexpr std::size_t open_changes_max = 10000;

constexpr std::array intent_members{
    std::pair{"actor", &audit_record::actor},     std::pair{"remote", &audit_record::remote},
    std::pair{"action", &audit_record::action},   std::pair{"object", &audit_record::object},
    std::pair{"outcome", &audit_record::outcome}, std::pair{"detail", &audit_record::detail}};

/// Returns a line of the file. One without records closes its change.
std::string change_line(std::uint64_t number, const std::vector<audit_record>& records) {
  boost::json::array list;
  for (const auto& record : records) {
    auto& one = list.emplace_back(boost::json::object()).get_object();
    for (const auto& [name, member] : intent_members)
      one[name] = text::printable_document(record.*member);
  }
  // The line feed comes first too, so that a torn line spoils no other.
  return "\n" +
         boost::json::serialize(
             boost::json::object{{"change", number}, {"records", std::move(list)}}) +
         "\n";
}

/// Returns the records of the changes that the file leaves open, in their order.
std::vector<audit_record> interrupted_changes(const std::filesystem::path& file) {
  std::map<std::int64_t, boost::json::array> last;
  std::ifstream in(file, std::ios::binary);
  for (std::string line; std::getline(in, line);)
    if (const auto read = json::parsed_object(line, change_line_bytes_max))
      last[json::number_of(*read, "change")] = json::array_of(*read, "records");
  std::vector<audit_record> out;
  for (const auto& [number, records] : last)
    for (const auto& one : records) {
      auto& record = out.emplace_back();
      for (const auto& [name, member] : intent_members)
        record.*member = json::text_of(json::object_in(one), name);
    }
  return out;
}

} // namespace

std::shared_ptr<open_changes> open_changes::open(const std::filesystem::path& data_dir,
                                                 audit_log& log, std::int64_t now,
                                                 dependencies given) {
  std::shared_ptr<open_changes> out(
      new open_changes(data_dir / open_changes_name, std::move(given)));
  const auto interrupted = interrupted_changes(out->path_);
  for (const auto& record : interrupted)
    log.append(record, now);
  if (const auto synced = interrupted.empty() ? result<void>() : log.sync(); !synced) {
    out->deps_.complain(synced.failure());
    out->lines_[out->next_number()] = change_line(1, interrupted);
  }
  out->compact();
  return out;
}

std::uint64_t open_changes::next_number() {
  const std::lock_guard guard(mutex_);
  return ++last_number_;
}

void open_changes::describe(std::uint64_t number, const std::vector<audit_record>& records) {
  auto line = change_line(number, records);
  const std::lock_guard guard(mutex_);
  if (lines_.size() >= open_changes_max)
    lines_.erase(lines_.begin());
  append(lines_.insert_or_assign(number, std::move(line)).first->second);
}

void open_changes::finish(std::uint64_t number, std::function<void()> done) {
  deps_.after_flush([this, number, done = std::move(done)](bool is_on_disk) {
    if (is_on_disk)
      close(number);
    done();
  });
}

void open_changes::close(std::uint64_t number) {
  const std::lock_guard guard(mutex_);
  if (lines_.erase(number) == 0)
    return;
  append(change_line(number, {}));
  if (appended_bytes_ > appended_bytes_max)
    compact();
}

void open_changes::append(const std::string& line) {
  appended_bytes_ += line.size();
  if (!file_)
    file_ = files::open_file(path_, O_WRONLY | O_APPEND | O_CREAT, open_changes_mode);
  if (!file_ || !files::write_all(file_.get(), as_bytes(line)))
    deps_.complain(make_error(errc::storage_failure,
                              path_.string() + " cannot be written: " + files::reason()));
}

void open_changes::compact() {
  std::string all;
  for (const auto& [number, line] : lines_)
    all += line;
  file_ = {};
  appended_bytes_ = 0;
  // Removing the file needs no room on the disk.
  if (std::error_code failed; all.empty() && (std::filesystem::remove(path_, failed), !failed))
    return;
  if (const auto written = files::replace_file(path_, as_bytes(all), open_changes_mode); !written)
    deps_.complain(written.failure());
}

} // namespace custos::audit
