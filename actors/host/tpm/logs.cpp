#include "actors/host/tpm/logs.hpp"

#include "adapters/eventlog/eventlog.hpp"
#include "adapters/files/files.hpp"

#include <algorithm>

namespace custos::host {

result<bytes> read_event_log(const std::filesystem::path& file) {
  auto log = files::read_file(file, event_log_bytes_max, "boot event log");
  if (log)
    return log;
  auto e = std::move(log).failure();
  if (e.code == errc::not_found)
    e.message += "; is securityfs mounted on /sys/kernel/security, and did the firmware hand its "
                 "log to the kernel?";
  if (e.code == errc::forbidden)
    e.message += "; the agent runs as root, or with CAP_DAC_READ_SEARCH";
  return e;
}

result<bytes> read_os_log(const std::filesystem::path& file) {
  if (file.empty())
    return bytes{};
  auto log = files::read_file(file, os_log_bytes_max, "log of systemd's measurements");
  if (!log)
    return log.failure().code == errc::not_found ? result<bytes>(bytes{}) : log;
  // systemd may be writing its next record (RFC 7464: each one ends with a line feed).
  const auto end = std::find(log->rbegin(), log->rend(), std::uint8_t{'\n'});
  log->erase(end.base(), log->end());
  return log;
}

std::vector<crypto::hash_alg> banks_to_quote(const std::vector<crypto::hash_alg>& active,
                                             const std::vector<std::uint16_t>& named,
                                             byte_view event_log) {
  std::vector<crypto::hash_alg> wanted;
  for (const auto bank : active)
    if (named.empty() ? bank != crypto::hash_alg::sha1
                      : std::find(named.begin(), named.end(), static_cast<std::uint16_t>(bank)) !=
                            named.end())
      wanted.push_back(bank);
  if (named.empty())
    return wanted;
  const auto log = eventlog::parse(event_log);
  if (!log)
    return wanted; // the node says what is wrong with it
  auto logged = wanted;
  std::erase_if(logged, [&](auto bank) { return !log->has_events_of(bank); });
  return logged.empty() ? wanted : logged;
}

} // namespace custos::host
