// The checks of check-boot on the volumes that `custos-host bind` has bound.

#include "actors/disks/root/bind/bind_warnings.hpp"
#include "actors/disks/root/boot/verified_header.hpp"
#include "actors/disks/root/check/boot_checks.hpp"
#include "actors/disks/root/crypttab.hpp"
#include "actors/disks/root/own_slots.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/text/shell_word.hpp"

namespace custos::root {

namespace {

/// Fails if the volume would not open. A thorough check runs the plug-in itself.
result<void> try_data_volume(const check_request& request, const bound_volume& v,
                             const known_volume& known) {
  const auto* const type = host::token_type_of(host::volume_kind::data);
  CUSTOS_TRY(const bool has_entry, check_data_entry(request.crypttab, v.volume));
  if (!has_entry)
    return make_error(errc::not_found, "fstab needs it or another missing device, but " +
                                           request.crypttab + " has no entry for it");
  CUSTOS_CHECK(host::read_token_to_open(v.volume.token(type).value_or(""), v.volume.uuid()));
  CUSTOS_TRY(const auto layout, v.volume.layout());
  if (!has_key_slot(v) || layout.segment != known.layout)
    return make_error(errc::forbidden, "its key slot or its layout has changed since it was bound");
  if (!request.thorough)
    return {};
  // The plug-in would wait for a node, and does not return the reason for a failure.
  CUSTOS_TRY(const auto key, ask_key(request.agent, v.token));
  CUSTOS_CHECK(verify_header(v, known, key));
  auto tested = v.volume.test_plugin(type);
  if (!tested) // The key was just released, so this is no outage.
    tested.failure().code = errc::malformed;
  return tested;
}

} // namespace

void check_data_volumes(const check_request& request, const boot_settings& data,
                        boot_findings& out) {
  for (const auto& [uuid, known] : data.volumes) {
    const auto device = request.in.volumes + "/" + uuid;
    const auto use = use_at_boot(request.crypttab, uuid, device);
    if (use == boot_use::none)
      continue;
    const auto name = "the data volume " + uuid;
    const auto v = open_bound(device, host::volume_kind::data);
    boot_finding found{"data-volumes", check_result::ok, name + " opens"};
    if (const auto file = v ? key_file_at_boot(request.crypttab, v->volume) : ""; !file.empty()) {
      found = {found.check, check_result::unknown,
               name + " has the key file " + file + ", which is not tested",
               "To let Custos open the volume, remove that file and its name in " +
                   request.crypttab};
    } else if (const auto opens = v ? try_data_volume(request, *v, known) : v.failure(); !opens) {
      const bool is_unknown = runtime::exit_code_of(opens.failure()) == runtime::exit_unavailable ||
                              (!v && v.failure().code == errc::forbidden);
      found = {found.check, is_unknown ? check_result::unknown : check_result::failed,
               name + " does not open: " + opens.failure().message,
               "As root, try `cryptsetup open --test-passphrase " + text::shell_operand(device) +
                   "`. If the disk is gone, remove it from " + request.crypttab};
    } else if (!request.thorough) {
      found = check_key_rules(request, *v, data.host).value_or(found);
    }
    if (use == boot_use::optional)
      found.result = std::min(found.result, check_result::warning);
    out.push_back(std::move(found));
    if (v)
      if (auto recovery = check_recovery_key(*v); recovery.result != check_result::ok)
        out.push_back(std::move(recovery));
    if (v && request.thorough)
      std::ranges::move(other_ways_in(*v, request.crypttab), std::back_inserter(out));
  }
}

} // namespace custos::root
