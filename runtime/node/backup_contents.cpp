#include "runtime/node/backup_contents.hpp"

#include "adapters/files/files.hpp"
#include "runtime/program/log.hpp"

#include <algorithm>

namespace custos::runtime {

backup_contents::backup_contents(const std::string& data_dir)
    : file_(data_dir + "/last-backup-keys") {
  constexpr std::size_t list_bytes_max = 16U << 20U;
  if (auto stored = files::read_octet_file(file_, list_bytes_max))
    counted_.store(std::make_shared<const std::string>(*std::move(stored)));
}

void backup_contents::made(const config_snapshot& config) {
  std::string ids;
  for (const auto& [name, provider] : config.key_providers)
    for (const auto& key : provider.primary_keys)
      ids.append(key.id).append("\n");
  made_.store(std::make_shared<const std::string>(std::move(ids)));
}

void backup_contents::count() {
  const auto ids = made_.load();
  if (!ids) // The node has restarted before the receipt, so the earlier list is the safer one.
    return;
  counted_.store(ids);
  if (const auto kept = files::write_file(file_, as_bytes(*ids), 0600); !kept)
    log_warning("backup.keys_not_kept", {{"detail", kept.failure().message}});
}

std::vector<std::string> backup_contents::lacking(const config_snapshot& config) const {
  std::vector<std::string> out;
  const auto ids = counted_.load();
  const auto is_lacking = [&ids](const native_key& key) {
    return key.backed_up && ids->find(key.id + "\n") == std::string::npos;
  };
  for (const auto& [name, provider] : config.key_providers)
    if (ids && std::ranges::any_of(provider.primary_keys, is_lacking))
      out.push_back(name);
  return out;
}

} // namespace custos::runtime
