#include "actors/disks/volumes/clevis.hpp"

#include "actors/disks/root/own_slots.hpp"
#include "actors/disks/volumes/child_output.hpp"
#include "adapters/process/consent.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/text/shell_word.hpp"

namespace custos::volumes {

namespace {

/// Clevis makes passphrases of about 55 characters.
constexpr std::size_t clevis_key_bytes_max = 4096;

/// Returns an empty key if Clevis fails. It has then printed the reason.
result<crypto::secret_bytes> run_clevis(const std::string& device, int slot) {
  const auto number = std::to_string(slot);
  const char* const arguments[] = {"clevis",       "luks", "pass",         "-d",
                                   device.c_str(), "-s",   number.c_str(), nullptr};
  crypto::secret_bytes key(clevis_key_bytes_max);
  const auto size =
      read_child_output(arguments, environ, STDIN_FILENO, key.writable_secret().data(), key.size());
  if (size < 0)
    return make_error(errc::not_found,
                      "clevis cannot be run: " + files::reason(static_cast<int>(-size)) +
                          ". Install the package clevis-luks");
  key.shrink(static_cast<std::size_t>(size));
  return key;
}

result<clevis_keys> ask_clevis(const luks::volume& volume) {
  clevis_keys keys;
  for (const int token : volume.token_numbers(clevis_token_type))
    for (const int slot : volume.slots_of_token(token)) {
      CUSTOS_TRY(auto key, run_clevis(volume.device(), slot));
      if (!key.empty() && volume.test(slot, key))
        keys.emplace(slot, std::move(key));
    }
  return keys;
}

} // namespace

result<clevis_keys> bind_with_clevis(const host::agent_address& agent, const root::folders& in,
                                     const root::bind_options& o, const luks::volume& volume,
                                     bool removes) {
  CUSTOS_TRY(auto keys, ask_clevis(volume));
  if (removes && !keys.empty())
    CUSTOS_CHECK(runtime::require_consent(
        o.yes, "Clevis will lose its key slots, and will no longer open " + o.device));
  CUSTOS_CHECK(root::bind(agent, in, o, [&]() -> result<crypto::secret_bytes> {
    if (!keys.empty())
      return keys.begin()->second.clone();
    return make_error(errc::not_found,
                      o.device +
                          ": Clevis cannot unlock any key slot. Check `clevis luks list` and the "
                          "Tang servers, or omit --from-clevis and give a passphrase");
  }));
  return keys;
}

result<int> remove_clevis(luks::volume& volume, const clevis_keys& keys) {
  const auto device = volume.device();
  int code = runtime::exit_ok;
  for (const int token : volume.token_numbers(clevis_token_type)) {
    const auto slots = volume.slots_of_token(token);
    for (const int slot : slots) {
      const auto name = "key slot " + std::to_string(slot) + " of " + device;
      const auto key = keys.find(slot);
      if (key != keys.end() && !root::own_slot(volume, slot) && volume.test(slot, key->second)) {
        CUSTOS_CHECK(volume.remove_slot(slot));
        root::say(name + " belonged to Clevis, and was removed");
        continue;
      }
      root::say("warning: " + name +
                " stays, because Custos cannot prove that it belongs to Clevis. If none of your "
                "keys is in it, run `clevis luks unbind -d " +
                text::shell_word(device) + " -s " + std::to_string(slot) + "`");
      code = runtime::exit_failure;
    }
    if (slots.empty())
      root::say("a token of Clevis lists no key slot. To remove it, run `cryptsetup token remove "
                "--token-id " +
                std::to_string(token) + " " + text::shell_operand(device) + "`");
    else if (volume.slots_of_token(token).empty())
      CUSTOS_CHECK(volume.remove_token(token));
  }
  return code;
}

} // namespace custos::volumes
