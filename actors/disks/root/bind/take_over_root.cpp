// `custos-host bind-root --from-clevis`. Only a boot tests a root volume's binding, so the command
// is run twice.

#include "actors/disks/root/own_slots.hpp"
#include "actors/disks/volumes/clevis.hpp"
#include "adapters/files/files.hpp"
#include "adapters/process/exit_codes.hpp"

namespace custos::root {

namespace {

bool was_opened_by_custos(const folders& in, const std::string& uuid) {
  constexpr std::size_t line_bytes_max = 64;
  std::error_code absent;
  for (std::filesystem::directory_iterator at(in.run + "/opened", absent); at != end(at);
       at.increment(absent))
    if (const auto line = files::read_octet_file(at->path(), line_bytes_max);
        line && line->starts_with(uuid))
      return true;
  return false;
}

} // namespace

result<int> take_over_root(const host::agent_address& agent, const folders& in,
                           const bind_options& o) {
  CUSTOS_TRY(const auto before, luks::volume::open(o.device));
  CUSTOS_TRY(const auto token, read_token(before));
  const bool has_booted = token && !o.replaces && was_opened_by_custos(in, before.uuid());
  CUSTOS_TRY(const auto keys, volumes::bind_with_clevis(agent, in, o, before, has_booted));
  CUSTOS_TRY(const auto lock, lock_settings(in));
  CUSTOS_TRY(auto v, open_bound(o.device));
  if (v.volume.token_numbers(volumes::clevis_token_type).empty())
    return runtime::exit_ok;
  if (!token || !has_booted || v.token.slot != token->slot) {
    say("warning: Clevis can still unlock " + o.device +
        " without attestation. Its key slots stay until Custos has opened the volume at a boot. "
        "Reboot with the new initramfs, and run this command again");
    return runtime::exit_ok;
  }
  return volumes::remove_clevis(v.volume, keys);
}

} // namespace custos::root
