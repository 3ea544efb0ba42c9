#include "runtime/program/last_backup.hpp"

#include "adapters/files/files.hpp"
#include "runtime/program/log.hpp"

#include "adapters/text/characters.hpp"

namespace custos::runtime {

namespace {

constexpr std::size_t time_bytes_max = 32;

} // namespace

last_backup::last_backup(const std::string& data_dir) : file_(data_dir + "/last-backup") {
  const auto text = files::read_octet_file(file_, time_bytes_max);
  at_ = text ? text::number_of<std::int64_t>(*text).value_or(0) : 0;
}

void last_backup::made(std::int64_t now) {
  at_ = now;
  if (auto kept = files::write_file(file_, as_bytes(std::to_string(now)), 0600); !kept)
    log_warning("backup.time_not_kept", {{"detail", kept.failure().message}});
}

} // namespace custos::runtime
