#include "cluster/store/start_note.hpp"

#include "adapters/files/files.hpp"

namespace custos::cluster {

namespace {

constexpr std::size_t start_note_bytes_max = 4096;

std::filesystem::path start_note_file(const std::filesystem::path& data_dir,
                                      const std::string& id) {
  return data_dir / ("start-note-" + id);
}

} // namespace

result<void> leave_start_note(const std::filesystem::path& data_dir, const std::string& cluster_id,
                              const std::string& action, const std::string& detail) {
  return files::replace_file(start_note_file(data_dir, cluster_id), as_bytes(action + " " + detail),
                             0644);
}

result<void> take_start_note(const std::filesystem::path& data_dir, const std::string& cluster_id,
                             const std::function<result<void>(std::string, std::string)>& record) {
  const auto file = start_note_file(data_dir, cluster_id);
  std::error_code failed;
  if (!std::filesystem::exists(file, failed))
    return {};
  CUSTOS_TRY(const auto text, files::read_octet_file(file, start_note_bytes_max));
  const auto space = text.find(' ');
  CUSTOS_CHECK(record(text.substr(0, space), text.substr(space + 1)));
  std::filesystem::remove(file, failed);
  return failed ? field_error(errc::storage_failure, file, failed.message()) : result<void>();
}

} // namespace custos::cluster
