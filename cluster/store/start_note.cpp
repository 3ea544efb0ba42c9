#include "cluster/store/start_note.hpp"

#include "adapters/files/files.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"

#include <sstream>

namespace custos::cluster {

namespace {

constexpr std::size_t start_note_bytes_max = 1U << 30U;

std::filesystem::path start_note_file(const std::filesystem::path& data_dir,
                                      const std::string& id) {
  return data_dir / ("start-note-" + id);
}

} // namespace

result<void> leave_start_note(const std::filesystem::path& data_dir, const std::string& cluster_id,
                              const std::string& action, const std::string& detail,
                              const std::vector<start_record>& further) {
  auto text = action + " " + detail;
  for (const auto& one : further)
    text += "\n" + boost::json::serialize(boost::json::object{
                       {"action", one.action}, {"object", one.object}, {"detail", one.detail}});
  return files::replace_file(start_note_file(data_dir, cluster_id), as_bytes(text), 0644);
}

result<void> take_start_note(const std::filesystem::path& data_dir, const std::string& cluster_id,
                             const std::function<result<void>(std::vector<start_record>)>& write) {
  const auto file = start_note_file(data_dir, cluster_id);
  std::error_code failed;
  if (!std::filesystem::exists(file, failed))
    return {};
  CUSTOS_TRY(const auto text, files::read_octet_file(file, start_note_bytes_max));
  std::istringstream lines{std::string(text)};
  std::vector<start_record> records(1);
  std::getline(lines, records.front().action, ' ');
  std::getline(lines, records.front().detail);
  for (std::string line; std::getline(lines, line);) {
    CUSTOS_TRY(const auto document, json::parse_any(line));
    const auto& one = json::object_in(document);
    records.push_back(
        {json::text_of(one, "action"), json::text_of(one, "object"), json::text_of(one, "detail")});
  }
  CUSTOS_CHECK(write(std::move(records)));
  std::filesystem::remove(file, failed);
  return failed ? field_error(errc::storage_failure, file, failed.message()) : result<void>();
}

} // namespace custos::cluster
