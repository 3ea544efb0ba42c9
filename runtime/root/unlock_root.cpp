#include "actors/attestation/boot_phase.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/tpm/host_tpm.hpp"
#include "runtime/files.hpp"
#include "runtime/root/boot_agent.hpp"
#include "runtime/root/recovery_key.hpp"
#include "runtime/root/verified_header.hpp"

#include <csignal>
#include <ctime>
#include <filesystem>
#include <poll.h>
#include <termios.h>
#include <unistd.h>

namespace custos::root {

namespace {

namespace fs = std::filesystem;
using steady = std::chrono::steady_clock;

constexpr std::chrono::seconds volumes_patience{30};
/// With the network, where the TPM has the key anyway.
constexpr std::chrono::seconds kept_key_patience{30};
constexpr std::chrono::seconds between_attempts{1};
/// Failures are usual for so long, and not worth a line on the screen.
constexpr std::chrono::seconds network_start{5};

/// Sleeps; false if somebody has pressed Enter at the console.
bool pause_unless_typed(std::chrono::milliseconds time) {
  pollfd console{::isatty(STDIN_FILENO) == 1 ? STDIN_FILENO : -1, POLLIN, 0};
  if (::poll(&console, 1, static_cast<int>(time.count())) <= 0)
    return true;
  ::tcflush(STDIN_FILENO, TCIFLUSH); // it is no passphrase
  return false;
}

result<void> extend_phase(const runtime::host_options& host, std::string_view word) {
  CUSTOS_TRY(const auto device, tpm::host_tpm::open(host.tcti));
  CUSTOS_TRY(const auto banks, device->active_banks());
  std::vector<bytes> digests;
  digests.reserve(banks.size());
  for (const auto bank : banks)
    digests.push_back(crypto::digest(bank, {as_bytes(word)}));
  return device->extend(attestation::phase_pcr, banks, digests);
}

/// Waits for them to appear.
result<std::vector<bound_volume>> find_volumes(const boot_settings& settings, const folders& in) {
  std::vector<bound_volume> out;
  const auto until = steady::now() + volumes_patience;
  for (const auto& [uuid, known] : settings.volumes) {
    const auto device = in.volumes + "/" + uuid;
    for (std::error_code failed; !fs::exists(device, failed) && steady::now() < until;)
      if (!pause_unless_typed(std::chrono::milliseconds(100)))
        break;
    CUSTOS_TRY(auto v, open_bound(device));
    if (v.volume.uuid() != uuid)
      return make_error(errc::malformed, device + " has another UUID");
    out.push_back(std::move(v));
  }
  return out;
}

class unlocking {
public:
  unlocking(boot_agent& agent, const boot_settings& settings, const folders& in)
      : agent_(agent), settings_(settings), in_(in) {}

  result<void> unlock(bound_volume& v) {
    auto given = ask_nodes(v);
    if (given)
      return take(v, *given);
    auto why = given.failure();
    if (host::is_refusal(why) && std::exchange(v.token.kept, std::nullopt))
      report(save(v));
    if (!v.token.kept || !host::is_silence(why))
      return why;
    say(why.message);
    return take_kept(v);
  }

private:
  /// What goes wrong beside the key does not keep the machine from starting.
  static void report(const result<void>& outcome) {
    if (!outcome)
      say(outcome.failure().message);
  }

  /// Until a node gives the key or refuses it, or the time is over. After a power cut switches and
  /// nodes start, too.
  result<key_ready> ask_nodes(const bound_volume& v) {
    const std::chrono::seconds wait(settings_.wait_s);
    const auto patience = v.token.kept ? std::min(wait, kept_key_patience) : wait;
    for (std::string said;;) {
      auto key = agent_.open(v.token);
      const auto left = std::chrono::ceil<std::chrono::seconds>(began_ + patience - steady::now());
      if (key || !may_pass(key.failure()) || left.count() <= 0 || interrupted_)
        return key;
      if (steady::now() > began_ + network_start &&
          std::exchange(said, key.failure().message) != key.failure().message)
        say(said + "; trying for " + std::to_string(left.count()) +
            " s more. Press Enter to stop waiting");
      interrupted_ = !pause_unless_typed(between_attempts);
      if (interrupted_)
        return key;
    }
  }

  static bool may_pass(const error& e) {
    return !host::is_refusal(e) && (host::is_silence(e) || e.retryable || !e.check.empty());
  }

  result<void> take(bound_volume& v, const key_ready& given) {
    CUSTOS_CHECK(hand_over(v, *given.key));
    say("attested; " + v.volume.uuid() + " has its key from the provider " + v.token.provider);
    v.token.kept.reset();
    if (given.days_without_node != 0)
      report(keep(v, given));
    report(save(v));
    if (v.token.recovery.shown)
      report(replace_recovery_key(v, *given.key, settings_.volumes.at(v.volume.uuid()).recipient));
    return {};
  }

  result<void> keep(bound_volume& v, const key_ready& given) {
    host::kept_key kept;
    CUSTOS_TRY(kept.sealed, agent_.seal(given.key));
    CUSTOS_TRY(const auto lease_key, leave_lease_key(v, *given.key));
    host::renew(kept, lease_key, std::time(nullptr), given.days_without_node);
    v.token.kept = std::move(kept);
    return {};
  }

  /// No key leaves before its use is in the header.
  result<void> take_kept(bound_volume& v) {
    CUSTOS_TRY(const auto key, agent_.unseal(v.token.kept->sealed));
    const auto now = std::time(nullptr);
    CUSTOS_CHECK(host::check_lease(*v.token.kept, *key.secret, now));
    host::add_event(v.token.key.events, opened_without_node, now);
    CUSTOS_CHECK(save(v));
    CUSTOS_CHECK(leave_lease_key(v, *key.secret));
    CUSTOS_CHECK(hand_over(v, *key.secret));
    say(v.volume.uuid() + " has its key from the TPM, which keeps it until " +
        timestamp(v.token.kept->until));
    return {};
  }

  result<crypto::secret_bytes> leave_lease_key(const bound_volume& v,
                                               const crypto::secret_bytes& key) const {
    CUSTOS_TRY(auto lease_key, host::lease_key_of(key));
    CUSTOS_CHECK(
        runtime::write_file(lease_file(in_, v.volume.uuid()), lease_key.reveal_secret(), 0400));
    return lease_key;
  }

  result<void> hand_over(const bound_volume& v, const crypto::secret_bytes& key) const {
    const auto header = in_.run + "/headers/" + v.volume.uuid();
    CUSTOS_CHECK(copy_verified_header(v, settings_.volumes.at(v.volume.uuid()), key, header));
    CUSTOS_CHECK(
        runtime::write_file(header + ".slot", as_bytes(std::to_string(v.token.slot)), 0400));
    return runtime::write_file(in_.run + "/keys/" + v.volume.uuid(), key.reveal_secret(), 0400);
  }

  boot_agent& agent_;
  const boot_settings& settings_;
  const folders& in_;
  steady::time_point began_ = steady::now();
  bool interrupted_ = false;
};

result<void> make_run_folder(const folders& in) {
  std::error_code failed;
  fs::create_directories(in.run + "/keys", failed);
  if (!failed)
    fs::create_directories(in.run + "/headers", failed);
  if (!failed)
    fs::permissions(in.run, fs::perms::owner_all, failed);
  if (failed)
    return make_error(errc::storage_failure, in.run + ": " + failed.message());
  return {};
}

result<void> unlock_all(runtime::host_options options, const boot_settings& settings,
                        const folders& in) {
  CUSTOS_CHECK(extend_phase(options, attestation::enter_initramfs_word));
  CUSTOS_CHECK(make_run_folder(in));
  CUSTOS_TRY(auto volumes, find_volumes(settings, in));
  options.data_dir = in.run;
  // They are secrets, and so not in the initramfs. An attestation key in the TPM needs neither.
  options.tpm_owner_password_file.clear();
  options.tpm_endorsement_password_file.clear();
  CUSTOS_TRY(const auto agent, boot_agent::start(options, settings, volumes.front().token));
  unlocking all(*agent, settings, in);
  for (auto& v : volumes)
    CUSTOS_CHECK(all.unlock(v));
  return {};
}

} // namespace

result<int> unlock(const runtime::host_options& host, const folders& in) {
  CUSTOS_TRY(const auto settings, load_settings(in));
  if (settings.volumes.empty())
    return runtime::exit_ok;
  if (std::signal(SIGPIPE, SIG_IGN) == SIG_ERR)
    return runtime::exit_internal;
  const auto done = unlock_all(host, settings, in);
  if (done)
    return runtime::exit_ok;
  // All or none: a system that somebody put in the place of one volume must not find another open.
  std::error_code failed;
  fs::remove_all(in.run + "/keys", failed);
  fs::remove_all(in.run + "/headers", failed);
  for (const auto& [uuid, known] : settings.volumes)
    fs::remove(lease_file(in, uuid), failed);
  const auto& why = done.failure();
  say("no key for the disk: " + why.message);
  if (why.check == "base-image")
    say("if this boot is as it should be, an administrator runs `custos host approve " +
        text::shell_operand(settings.host) + "`");
  say("to go on, type the recovery key or a passphrase");
  return host::is_refusal(why) ? runtime::exit_denied : runtime::exit_code_of(why);
}

result<int> leave_initramfs(const runtime::host_options& host) {
  CUSTOS_CHECK(extend_phase(host, attestation::leave_initramfs_word));
  return runtime::exit_ok;
}

} // namespace custos::root
