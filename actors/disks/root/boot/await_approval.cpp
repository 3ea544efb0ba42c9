// A prompt may appear only after the end of the initramfs has been marked, and the nodes then give
// no root key in this boot. So this only watches the verdict, and the caller restarts the machine.

#include "actors/disks/root/boot/boot_agent.hpp"
#include "actors/disks/root/commands.hpp"
#include "adapters/files/files.hpp"
#include "adapters/process/exit_codes.hpp"
#include "messages/boot_ids.hpp"
#include "messages/checks.hpp"

#include <csignal>
#include <filesystem>
#include <thread>

namespace custos::root {
namespace {

constexpr std::chrono::seconds approval_pause_min{2};
constexpr std::chrono::seconds approval_pause_max{30};
/// If the nodes refuse only the initramfs, a person still has this long to type between two
/// restarts.
constexpr std::chrono::minutes typing_time{2};

bool is_at_prompt(const boot_settings& settings, const folders& in) {
  namespace fs = std::filesystem;
  std::error_code absent;
  return fs::exists(in.run + "/refused", absent) &&
         std::ranges::none_of(settings.volumes, [&](const auto& one) {
           const auto device = fs::canonical(in.volumes + "/" + one.first, absent).filename();
           return !fs::is_empty("/sys/class/block" / device / "holders", absent) && !absent;
         });
}

/// Returns false as soon as the boot goes on.
bool stays_at_prompt(const boot_settings& settings, const folders& in, std::chrono::seconds time) {
  constexpr std::chrono::milliseconds step{100};
  for (std::chrono::milliseconds left = time; is_at_prompt(settings, in); left -= step) {
    if (left.count() <= 0)
      return true;
    std::this_thread::sleep_for(step);
  }
  return false;
}

} // namespace

result<int> await_approval(const boot_environment& host, const folders& in) {
  CUSTOS_TRY(const auto settings, load_settings(in));
  std::vector<bound_volume> volumes;
  for (const auto& [uuid, known] : settings.volumes)
    if (auto one = open_bound(in.volumes + "/" + uuid)) // unlock-root has reported the others.
      volumes.push_back(*std::move(one));
  if (volumes.empty() || !is_at_prompt(settings, in))
    return make_error(errc::not_found,
                      "no refused boot is waiting. Only the initramfs runs this command");
  if (std::signal(SIGPIPE, SIG_IGN) == SIG_ERR)
    return runtime::exit_internal;
  const auto data_dir = in.run + "/waiting";
  if (const auto failed = files::make_folders(data_dir))
    return make_error(errc::storage_failure, data_dir + ": " + failed.message());
  CUSTOS_TRY(const auto agent, host.start_agent(data_dir, settings, volumes));

  bool was_refused = false;
  for (auto pause = approval_pause_min;;
       pause = std::min(pause + std::chrono::seconds(1), approval_pause_max)) {
    CUSTOS_TRY(const auto status, agent->attest());
    const bool is_approved = status.state == "attested";
    was_refused = was_refused || is_check_of_boot(status.check) || status.check == checks::clock;
    const std::chrono::seconds before_restart = was_refused ? std::chrono::seconds(0) : typing_time;
    if (!stays_at_prompt(settings, in, is_approved ? before_restart : pause))
      return runtime::exit_not_yet;
    if (is_approved)
      return runtime::exit_ok;
  }
}

} // namespace custos::root
