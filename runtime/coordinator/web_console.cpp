#include "runtime/coordinator/web_console.hpp"

#include "adapters/files/files.hpp"
#include "runtime/program/log.hpp"

#include <filesystem>

namespace custos::runtime {

result<coordinator::console_files> read_installed_console() {
  namespace fs = std::filesystem;
  constexpr std::size_t console_bytes_max = 16U << 20U;
  coordinator::console_files out;
  std::error_code failed;
  const auto program = fs::read_symlink("/proc/self/exe", failed);
  const auto folder = program.parent_path().parent_path() / "share/custos/console";
  if (failed || !fs::is_directory(folder, failed)) {
    log_info("console.not_installed", {{"folder", folder.string()}});
    return out;
  }
  auto room_bytes = console_bytes_max;
  for (fs::recursive_directory_iterator one(folder, failed), end; !failed && one != end;
       one.increment(failed)) {
    if (one->is_directory(failed))
      continue;
    CUSTOS_TRY(auto content, files::read_octet_file(one->path(), room_bytes));
    room_bytes -= content.size();
    out["/" + one->path().lexically_relative(folder).string()] = std::move(content);
  }
  if (failed)
    return field_error(errc::storage_failure, folder, failed.message());
  return out;
}

} // namespace custos::runtime
