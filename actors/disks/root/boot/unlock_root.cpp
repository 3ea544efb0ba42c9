#include "actors/disks/root/bind/recovery_key.hpp"
#include "actors/disks/root/bind/volume_key.hpp"
#include "actors/disks/root/boot/boot_agent.hpp"
#include "actors/disks/root/boot/boot_plan.hpp"
#include "actors/disks/root/boot/verified_header.hpp"
#include "actors/disks/root/check/used_network.hpp"
#include "actors/host/tpm/phase_marks.hpp"
#include "adapters/files/files.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/tpm/host_tpm.hpp"
#include "messages/boot_ids.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/attestation/phase_words.hpp"
#include "messages/protocol/rekey/service_rekey.hpp"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <poll.h>
#include <termios.h>
#include <unistd.h>

namespace custos::root {

namespace {

namespace fs = std::filesystem;
using steady = std::chrono::steady_clock;

/// The longest wait for the volumes that the system needs.
constexpr std::chrono::seconds volumes_patience{30};
/// The wait for the other volumes, counted from when the latest volume appeared.
constexpr std::chrono::seconds spare_volumes_patience{10};
constexpr std::chrono::milliseconds between_first_attempts{200};
constexpr std::chrono::milliseconds between_attempts{1000};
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

/// Returns the first of `needs` that has no volume in `found`, or nullptr if all are met.
const uuid_set* unmet_need(const std::vector<uuid_set>& needs, const uuid_set& found) {
  for (const auto& one_of : needs)
    if (std::ranges::none_of(one_of, [&found](const auto& uuid) { return found.contains(uuid); }))
      return &one_of;
  return nullptr;
}

void wait_for_volumes(const boot_settings& settings, const boot_plan& plan, const folders& in) {
  const auto needs = needed_volumes(plan, settings);
  const auto began = steady::now();
  auto latest = began;
  uuid_set found;
  do {
    bool complete = true;
    for (const auto& [uuid, known] : settings.volumes) {
      if (std::error_code failed; !fs::exists(in.volumes + "/" + uuid, failed))
        complete = complete && plan.absent.contains(uuid);
      else if (found.insert(uuid).second)
        latest = steady::now();
    }
    if (unmet_need(needs, found) != nullptr
            ? steady::now() > began + volumes_patience
            : complete || steady::now() > latest + spare_volumes_patience)
      return;
  } while (pause_unless_typed(std::chrono::milliseconds(100)));
}

result<bound_volume> open_listed(const folders& in, const std::string& uuid) {
  const auto device = in.volumes + "/" + uuid;
  if (std::error_code failed; !fs::exists(device, failed))
    return make_error(errc::not_found, "the volume " + uuid + " is missing");
  CUSTOS_TRY(auto v, open_bound(device));
  if (v.volume.uuid() != uuid)
    return make_error(errc::malformed, device + " has another UUID");
  return v;
}

/// Returns the volumes whose headers can be read, and lists the others in `run`/missing. Fails if
/// the system needs one of those: with no volume open, a typed key can still start the system.
result<std::vector<bound_volume>> find_volumes(const boot_settings& settings, const folders& in) {
  auto plan = load_plan(in);
  wait_for_volumes(settings, plan, in);
  std::vector<bound_volume> out;
  uuid_set found;
  std::map<std::string, error> missing;
  for (const auto& [uuid, known] : settings.volumes) {
    if (auto v = open_listed(in, uuid)) {
      out.push_back(*std::move(v));
      found.insert(uuid);
    } else {
      missing.emplace(uuid, v.failure());
    }
  }
  const auto needs = needed_volumes(plan, settings);
  if (const auto* unmet = unmet_need(needs, found)) {
    for (const auto& [uuid, why] : missing)
      if (unmet->contains(uuid))
        return why;
    return make_error(errc::malformed, "the initramfs needs a volume that is not bound");
  }
  for (const auto& [uuid, why] : missing) {
    say(why.message + "; the boot continues without it. If it is gone for good, run " +
        "`custos-host unbind-root UUID=" + uuid + "` and make a new initramfs");
    CUSTOS_CHECK(
        files::write_file(in.run + "/missing/" + uuid, as_bytes(plan.mapping_names[uuid]), 0400));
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
    if (host::ends_kept_keys(why) && std::exchange(v.token.kept, std::nullopt))
      report(save(v));
    if (!v.token.kept || !host::is_silence(why))
      return why;
    say(why.message);
    return take_kept(v);
  }

  /// Drops the volume's kept key if the nodes refuse it. Otherwise half of a mirror would open
  /// without them, after they have refused the other half.
  void drop_if_refused(bound_volume& v) {
    if (!v.token.kept)
      return;
    if (const auto key = agent_.open(v.token); !key && host::ends_kept_keys(key.failure())) {
      v.token.kept.reset();
      report(save(v));
    }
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
    const auto patience =
        v.token.kept ? std::min(wait, std::chrono::seconds(settings_.kept_key_wait_s)) : wait;
    for (std::string said;;) {
      auto key = agent_.open(v.token);
      const auto left = std::chrono::ceil<std::chrono::seconds>(began_ + patience - steady::now());
      if (key || !may_pass(key.failure()) || left.count() <= 0 || interrupted_ ||
          (key.failure().reason == cause::servers_unreachable && has_usable_lease(v)))
        return key;
      const bool is_early = steady::now() <= began_ + network_start;
      if (!is_early && std::exchange(said, key.failure().message) != key.failure().message)
        say(said + "; trying for " + std::to_string(left.count()) +
            " s more. Press Enter to stop waiting");
      interrupted_ = !pause_unless_typed(
          is_early && host::is_silence(key.failure()) ? between_first_attempts : between_attempts);
      if (interrupted_)
        return key;
    }
  }

  /// Servers that are starting get the whole wait if the kept key would not open the volume.
  bool has_usable_lease(const bound_volume& v) {
    if (!v.token.kept)
      return false;
    const auto& key = unsealed(v);
    return key && host::check_lease(*v.token.kept, *key->secret, agent_.time());
  }

  /// Returns what the TPM has answered for the volume's kept key. It is asked only once.
  const result<boot_secret>& unsealed(const bound_volume& v) {
    const auto found = unsealed_.find(v.volume.uuid());
    return found != unsealed_.end()
               ? found->second
               : unsealed_.emplace(v.volume.uuid(), agent_.unseal(v.token.kept->sealed))
                     .first->second;
  }

  static bool may_pass(const error& e) {
    return !host::is_refusal(e) && (host::is_silence(e) || e.retryable || !e.check.empty());
  }

  result<void> take(bound_volume& v, const key_ready& given) {
    CUSTOS_CHECK(hand_over(v, *given.key));
    say("attested; " + v.volume.uuid() + " has its key from the provider " + v.token.provider);
    report(record_used_network(in_));
    v.token.is_untested = false;
    const auto before = std::exchange(v.token.kept, std::nullopt);
    // A node that may be behind neither ends a kept key, nor brings one back.
    if (given.days_without_node != 0 && (before || !given.is_unsure))
      report(keep(v, given, before));
    else if (given.is_unsure)
      v.token.kept = before;
    report(save(v));
    report(maintain_slots(v, *given.key, settings_.volumes.at(v.volume.uuid()).recipient));
    report(follow_rekey(v, *given.key));
    return {};
  }

  /// Replaces a key from before the rekey. This boot goes on with its copy of the old header.
  result<void> follow_rekey(bound_volume& v, const crypto::secret_bytes& old_key) {
    const auto rekey = protocol::rekey_number_of(settings_.trusted);
    if (v.token.rekey >= rekey)
      return {};
    new_key next{v.token, {}};
    CUSTOS_TRY(const auto made, agent_.generate(next.token, root_key_bytes));
    next.token.key.ciphertext = made.ciphertext;
    CUSTOS_TRY(const auto opened, agent_.open(next.token));
    next.key = crypto::secret_bytes(opened.key->reveal_secret());
    CUSTOS_CHECK(replace_slot_key(v, old_key, next, rekey));
    if (opened.days_without_node != 0)
      CUSTOS_CHECK(keep(v, opened, std::nullopt));
    return save(v);
  }

  /// Seals the key, unless `before` has the same one for the same TPM and PCRs.
  result<void> keep(bound_volume& v, const key_ready& given,
                    const std::optional<host::kept_key>& before) {
    CUSTOS_TRY(const auto lease_key, leave_lease_key(v, *given.key));
    CUSTOS_TRY(const auto state, agent_.boot_state());
    auto kept = before.value_or(host::kept_key());
    if (!before ||
        !crypto::equal(before->boot_mark, host::mark_of_boot(before->sealed, lease_key, state))) {
      CUSTOS_TRY(kept.sealed, agent_.seal(given.key));
    }
    kept.boot_mark = host::mark_of_boot(kept.sealed, lease_key, state);
    host::renew(kept, lease_key, agent_.time(), given.days_without_node);
    v.token.kept = std::move(kept);
    return {};
  }

  /// No key leaves before its use is in the header.
  result<void> take_kept(bound_volume& v) {
    CUSTOS_TRY(const auto key, result<boot_secret>(unsealed(v)));
    CUSTOS_TRY(const auto now, host::check_lease(*v.token.kept, *key.secret, agent_.time()));
    host::add_event(v.token.key.events, opened_without_node, now);
    CUSTOS_CHECK(save(v));
    CUSTOS_CHECK(leave_lease_key(v, *key.secret));
    CUSTOS_CHECK(hand_over(v, *key.secret));
    constexpr std::int64_t seconds_of_an_hour = 3600;
    const auto until = v.token.kept->until;
    // `now` is later than the host's clock only if the TPM's has decided.
    say(v.volume.uuid() + " has its key from the TPM, which keeps it " +
        (now <= agent_.time().now
             ? "until " + timestamp(until)
             : "for " + std::to_string((until - now) / seconds_of_an_hour) +
                   " more hours with power, because the clock is behind the last renewal"));
    return {};
  }

  result<crypto::secret_bytes> leave_lease_key(const bound_volume& v,
                                               const crypto::secret_bytes& key) const {
    CUSTOS_TRY(auto lease_key, host::lease_key_of(key));
    CUSTOS_CHECK(
        files::write_file(lease_file(in_, v.volume.uuid()), lease_key.reveal_secret(), 0400));
    return lease_key;
  }

  result<void> hand_over(bound_volume& v, const crypto::secret_bytes& key) const {
    const auto header = in_.run + "/headers/" + v.volume.uuid();
    CUSTOS_TRY(v.token.quick_digest,
               copy_verified_header(v, settings_.volumes.at(v.volume.uuid()), key, header));
    CUSTOS_CHECK(files::write_file(header + ".slot", as_bytes(std::to_string(v.token.slot)), 0400));
    return files::write_file(in_.run + "/keys/" + v.volume.uuid(), key.reveal_secret(), 0400);
  }

  boot_agent& agent_;
  const boot_settings& settings_;
  const folders& in_;
  steady::time_point began_ = steady::now();
  bool interrupted_ = false;
  std::map<std::string, result<boot_secret>> unsealed_; ///< By UUID.
};

result<void> make_run_folder(const folders& in) {
  std::error_code failed;
  for (const auto* name : {"/keys", "/headers", "/missing"})
    if (!failed)
      failed = files::make_folders(in.run + name);
  if (!failed)
    fs::permissions(in.run, fs::perms::owner_all, failed);
  if (failed)
    return make_error(errc::storage_failure, in.run + ": " + failed.message());
  return {};
}

result<void> unlock_all(const boot_environment& host, const boot_settings& settings,
                        const folders& in) {
  CUSTOS_CHECK(host::extend_phase(host.tcti, attestation::enter_initramfs_word));
  CUSTOS_CHECK(make_run_folder(in));
  CUSTOS_TRY(auto volumes, find_volumes(settings, in));
  CUSTOS_TRY(const auto agent, host.start_agent(in.run, settings, volumes));
  unlocking all(*agent, settings, in);
  for (auto v = volumes.begin(); v != volumes.end(); ++v) {
    const auto unlocked = all.unlock(*v);
    if (!unlocked && host::is_refusal(unlocked.failure()))
      std::for_each(std::next(v), volumes.end(),
                    [&all](auto& other) { all.drop_if_refused(other); });
    CUSTOS_CHECK(unlocked);
  }
  return {};
}

/// Returns the first line of the boot screen. `custos host verdict` has a refused boot in full.
std::string reason_at_prompt(const boot_environment& host, const error& why) {
  constexpr std::size_t change_bytes_max = 200;
  if (why.reason == cause::rolled_back)
    return "the host has returned to a snapshot, or is a copy";
  const auto reason = host.shorten_refusal(why.message);
  return is_check_of_boot(why.check) ? text::printable(reason, change_bytes_max) : reason;
}

/// Returns the second line of the boot screen. `restarts` is set if the machine keeps asking.
std::string advice_at_prompt(const error& why, const std::string& name, bool restarts) {
  const auto approve = "`custos host approve " + text::shell_operand(name) + "`";
  if (is_check_of_boot(why.check) || why.reason == cause::rolled_back)
    return "if you expected this, run " + approve +
           (restarts ? ", and it restarts by itself" : ", and restart") +
           ". Or type the recovery key";
  if (why.check == checks::ek_not_trusted || why.check == checks::host_binding)
    return "after a new mainboard, type the recovery key, and have an administrator run " + approve;
  return "to go on, type the recovery key or a passphrase";
}

} // namespace

result<int> unlock(const boot_environment& host, const folders& in) {
  CUSTOS_TRY(const auto settings, load_settings(in));
  if (settings.volumes.empty())
    return runtime::exit_ok;
  if (std::signal(SIGPIPE, SIG_IGN) == SIG_ERR)
    return runtime::exit_internal;
  const auto done = unlock_all(host, settings, in);
  if (done)
    return runtime::exit_ok;
  // A key that is typed at the prompt opens a volume unverified, so no other volume may be open.
  std::error_code failed;
  fs::remove_all(in.run + "/keys", failed);
  fs::remove_all(in.run + "/headers", failed);
  fs::remove_all(in.run + "/missing", failed);
  for (const auto& [uuid, known] : settings.volumes)
    fs::remove(lease_file(in, uuid), failed);
  const auto& why = done.failure();
  say("no key for the disk: " + reason_at_prompt(host, why));
  if (about_check(why.check).concerns == concern::exclusion || why.reason == cause::quarantined ||
      why.reason == cause::denied) {
    const auto id = crypto::hex(crypto::random_bytes(16));
    if (const auto noted = files::write_file(host.shut_out_file, as_bytes(id), 0644); !noted)
      say(noted.failure().message);
  }
  bool restarts = false;
  if (is_check_of_boot(why.check) || why.reason == cause::rolled_back) {
    const auto noted = files::write_file(in.run + "/refused", {}, 0400);
    restarts = noted.ok();
    if (!noted)
      say(noted.failure().message);
  }
  say(advice_at_prompt(why, settings.host, restarts));
  return host::is_refusal(why) ? runtime::exit_denied : runtime::exit_code_of(why);
}

result<int> leave_initramfs(const boot_environment& host) {
  CUSTOS_CHECK(host::extend_phase(host.tcti, attestation::leave_initramfs_word));
  return runtime::exit_ok;
}

} // namespace custos::root
