#include "runtime/program/last_backup.hpp"

#include "adapters/files/files.hpp"
#include "runtime/program/log.hpp"

#include "adapters/text/characters.hpp"

namespace custos::runtime {

namespace {

constexpr std::size_t time_bytes_max = 32;

std::int64_t read_backup_time(const std::string& file) {
  const auto text = files::read_octet_file(file, time_bytes_max);
  return text ? text::number_of<std::int64_t>(*text).value_or(0) : 0;
}

void write_backup_time(const std::string& file, std::int64_t time) {
  if (auto kept = files::write_file(file, as_bytes(std::to_string(time)), 0600); !kept)
    log_warning("backup.time_not_kept", {{"detail", kept.failure().message}});
}

} // namespace

last_backup::last_backup(const std::string& data_dir)
    : night_file_(data_dir + "/" + protocol::unreported_night_file),
      file_(data_dir + "/last-backup"), stored_file_(data_dir + "/last-stored-backup"),
      at_(read_backup_time(file_)), stored_at_(read_backup_time(stored_file_)) {}

std::optional<protocol::backup_night> last_backup::unreported_night() const {
  // JSON needs up to six bytes for each one of the problem.
  constexpr std::size_t night_file_bytes_max = 8 * protocol::night_problem_bytes_max;
  const auto text = files::read_octet_file(night_file_, night_file_bytes_max);
  const auto document = text ? json::parsed_object(*text) : std::nullopt;
  if (!document)
    return std::nullopt;
  return protocol::decode<protocol::backup_night>(*document);
}

void last_backup::made(std::int64_t now) {
  const std::lock_guard guard(writing_);
  at_ = now;
  write_backup_time(file_, now);
}

void last_backup::stored(std::int64_t now) {
  made(now);
  const std::lock_guard guard(writing_);
  stored_at_ = now;
  write_backup_time(stored_file_, now);
}

} // namespace custos::runtime
