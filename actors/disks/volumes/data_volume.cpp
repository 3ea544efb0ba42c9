#include "actors/disks/volumes/data_volume.hpp"

#include "actors/disks/root/boot/device_stack.hpp"
#include "actors/disks/root/boot/verified_header.hpp"
#include "actors/disks/root/crypttab.hpp"
#include "actors/disks/root/own_slots.hpp"
#include "actors/disks/volumes/clevis.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <unistd.h>

namespace custos::volumes {

namespace {

constexpr const char* data_token_type = host::token_type_of(host::volume_kind::data);
/// LUKS2 allows 4 MiB of metadata, and libcryptsetup indents it.
constexpr std::size_t dumped_metadata_bytes_max = 16U << 20U;

/// Fails if the agent cannot start before this volume is open.
result<void> check_not_needed_by_agent(const luks::volume& volume) {
  const auto is_volume = [uuid = text::lower_case(volume.uuid())](const root::luks_mapping& m) {
    return text::lower_case(m.volume_uuid) == uuid;
  };
  for (const char* const folder : root::folders_of_agent)
    if (!root::needed_mappings(folder, is_volume).empty())
      return make_error(
          errc::invalid_argument,
          volume.device() + " holds " + folder +
              ", which the agent needs in order to start. Use `custos-host bind-root` instead");
  return {};
}

result<int> test_binding(const luks::volume& volume) {
  auto tested = volume.test_plugin(data_token_type);
  if (tested)
    return runtime::exit_ok;
  tested.failure().message += ". Keep the recovery key, check the installation and `custos-host "
                              "status`, and run the command again";
  return tested.failure();
}

result<int> bind_with_passphrase(const host::agent_address& agent, root::bind_options o) {
  crypto::secret_bytes handed_over;
  root::passphrase_source source;
  if (o.is_moved) {
    CUSTOS_TRY(const auto v, root::open_bound(o.device, host::volume_kind::data));
    CUSTOS_CHECK(
        host::read_token_to_open(v.volume.token(data_token_type).value_or(""), v.volume.uuid()));
    CUSTOS_TRY(handed_over, root::ask_key(agent, v.token));
    source = [&handed_over] { return handed_over.clone(); };
    if (!std::exchange(o.has_provider, true))
      o.provider = v.token.provider;
  }
  CUSTOS_CHECK(root::bind(agent, data_folders(), o, source));
  CUSTOS_TRY(const auto volume, luks::volume::open(o.device));
  return test_binding(volume);
}

result<int> take_over_from_clevis(const host::agent_address& agent, const luks::volume& before,
                                  const root::bind_options& o) {
  CUSTOS_TRY(const auto keys, bind_with_clevis(agent, data_folders(), o, before, true));
  CUSTOS_TRY(const auto lock, root::lock_settings(data_folders()));
  CUSTOS_TRY(auto volume, luks::volume::open(o.device));
  CUSTOS_CHECK(test_binding(volume));
  return remove_clevis(volume, keys);
}

/// systemd calls the plug-in only once, so this waits for the agent and a node unless the host is
/// refused.
result<crypto::secret_bytes> wait_for_key(host::agent_address agent, const root::bound_volume& v,
                                          unsigned wait_s) {
  auto key = root::ask_key(agent, v.token, true);
  if (!key && wait_s != 0 && runtime::exit_code_of(key.failure()) == runtime::exit_unavailable &&
      !root::is_host_refused(agent)) {
    root::say(v.volume.device() + ": waiting up to " + std::to_string(wait_s) +
              " s for its key: " + key.failure().message);
    agent.wait_s = wait_s;
    key = root::ask_key(agent, v.token, true);
  }
  if (!key)
    key.failure().message.insert(0, v.volume.device() + " gets no key: ");
  return key;
}

/// A disk can answer each read differently, so the header that is verified must be the caller's.
result<void> check_callers_header(const luks::volume& volume, int token) {
  CUSTOS_TRY(const auto metadata, volume.metadata());
  const auto given = files::read_up_to(STDIN_FILENO, dumped_metadata_bytes_max);
  if (!given || as_text(*given) != metadata)
    return make_error(errc::forbidden,
                      volume.device() +
                          ": its header has changed since the caller read it. Try again");
  const auto tokens = volume.token_numbers(data_token_type);
  if (tokens.empty() || tokens.front() != token)
    return make_error(errc::forbidden, volume.device() + ": token " + std::to_string(token) +
                                           " is ignored, because only the first one of the type " +
                                           data_token_type + " counts");
  return {};
}

} // namespace

root::folders data_folders() {
  return {.settings = "/etc/custos/volumes", .kind = host::volume_kind::data};
}

result<int> bind(const host::agent_address& agent, const root::bind_options& o) {
  CUSTOS_TRY(const auto volume, luks::volume::open(o.device));
  CUSTOS_CHECK(root::check_kind(volume, host::volume_kind::data));
  CUSTOS_CHECK(check_not_needed_by_agent(volume));
  const auto has_entry = root::check_data_entry(o.crypttab, volume);
  // Without Clevis, such an entry would stop a boot that works today.
  if (!has_entry && o.from_clevis)
    return has_entry.failure();
  CUSTOS_TRY(const int code, o.from_clevis ? take_over_from_clevis(agent, volume, o)
                                           : bind_with_passphrase(agent, o));
  if (!has_entry)
    root::say("warning: " + has_entry.failure().message);
  else if (!*has_entry)
    root::say("to open it at boot, add the line `NAME UUID=" + volume.uuid() +
              " none luks,_netdev` to " + o.crypttab);
  return code;
}

result<int> unlock(const host::agent_address& agent, const std::string& device, int token) {
  CUSTOS_TRY(auto volume, luks::volume::open(device));
  CUSTOS_CHECK(check_callers_header(volume, token));
  CUSTOS_TRY(const auto settings, root::load_settings(data_folders()));
  const auto known = settings.volumes.find(volume.uuid());
  if (known == settings.volumes.end())
    return make_error(errc::forbidden,
                      device + ": the volume " + volume.uuid() +
                          " is not bound on this host. `custos-host bind` does that");
  auto parsed = host::read_token_to_open(volume.token(data_token_type).value_or(""), volume.uuid());
  if (!parsed) {
    auto& why = parsed.failure();
    why.message = device + ": its token cannot be used: " + why.message +
                  ". Restore the header from a backup, or bind the volume again";
    return why;
  }
  const root::bound_volume v{std::move(volume), *std::move(parsed)};
  CUSTOS_TRY(const auto key, wait_for_key(agent, v, settings.wait_s));
  CUSTOS_CHECK(root::verify_header(v, known->second, key));
  if (!files::write_all(STDOUT_FILENO, key.reveal_secret()))
    return make_error(errc::storage_failure,
                      "standard output cannot be written: " + files::reason());
  return runtime::exit_ok;
}

} // namespace custos::volumes
