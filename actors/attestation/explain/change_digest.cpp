#include "actors/attestation/explain/change_digest.hpp"

#include "actors/attestation/boot/firmware.hpp"
#include "actors/attestation/boot/machine_identity.hpp"
#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/boot/shared_settings.hpp"
#include "actors/attestation/boot/uefi_structures.hpp"
#include "actors/attestation/explain/boot_change.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/octets/octets.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/attestation/command_line_change.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>
#include <set>
#include <string_view>
#include <vector>

namespace custos::attestation {

namespace {

/// The signature at the start of a GPT header (UEFI 2.10, 5.3.2).

/// Each entry of the hashed input starts with one of these, so that no two inputs can be confused.
enum class change_entry : std::uint8_t { pcr = 1, value, digest, command, uuid, own };

class change_hasher {
public:
  change_hasher(const base_image& image, const boot_evidence& boot, const quoted_bank& quoted)
      : image_(image), boot_(boot), quoted_(quoted) {
    for (const auto& policy : image.pcrs)
      for (const auto& e : policy.events) {
        image_digests_.insert(as_text(e.digest));
        for (const auto uuid : uuids_in(has_parts(image) ? std::string_view() : e.hint))
          image_uuids_.insert(uuid);
      }
    input_.part(as_bytes(image.name), 4).part(as_bytes(image.version), 4);
  }

  void add_pcr(const accepted_pcr& p) {
    input_.number(static_cast<std::uint8_t>(change_entry::pcr), 1).number(p.pcr, 1);
    const bool has_events = is_logged(p.pcr);
    if (has_events && has_parts(image_) && (p.pcr == settings_pcr || p.pcr == boot_manager_pcr))
      add(change_entry::digest, shared_settings_digest(image_, boot_.log, quoted_.alg, p.pcr));
    else if (has_events && p.pcr == boot_manager_pcr)
      add_boot_manager();
    else if (has_events && p.pcr == commands_pcr)
      add_commands();
    else if (has_events && p.pcr == files_pcr && kernel_is_in_programs_pcr())
      add_files();
    else if (has_events && has_parts(image_) && p.pcr == machine_uuid_pcr)
      add(change_entry::value,
          value_without_machine_uuid(boot_.log, quoted_.alg, quoted_.values.at(p.pcr))
              .value_or(p.value));
    else
      add(change_entry::value, p.value);
  }

  [[nodiscard]] std::string finish() const {
    return crypto::hex(crypto::sha256(input_.view())).substr(0, change_digest_digits);
  }

private:
  void add(change_entry kind, byte_view content) {
    input_.number(static_cast<std::uint8_t>(kind), 1).part(content, 4);
  }

  /// A measurement of the host's own keeps its position, so a false label in the log cannot move
  /// another measurement into its place.
  void add_measurement(byte_view digest, bool may_be_own) {
    if (may_be_own && !image_digests_.contains(as_text(digest)))
      add(change_entry::own, {});
    else
      add(change_entry::digest, digest);
  }

  /// Returns whether the log has events of the PCR and the quote confirms them.
  [[nodiscard]] bool is_logged(std::uint32_t pcr) const {
    const auto* const replayed = boot_.replayed.find(quoted_.alg);
    return replayed != nullptr && has(quoted_.mask, pcr) && !has(replayed->broken, pcr) &&
           has_events_in(boot_.log, pcr) &&
           std::ranges::equal(replayed->value(pcr), quoted_.values.at(pcr));
  }

  /// Without Secure Boot, GRUB measures the kernel only into PCR 9, where nothing but the host's
  /// label distinguishes it from the initrd.
  [[nodiscard]] bool kernel_is_in_programs_pcr() const {
    return judged_policy(image_, programs_pcr) != nullptr && is_logged(secure_boot_pcr) &&
           check_signatures_enforced(boot_.log, quoted_.alg).ok();
  }

  /// Returns the data that the event's digest confirms, or an empty text.
  [[nodiscard]] std::string_view verified_data(const eventlog::event& e) const {
    const auto data = eventlog::measured_data(boot_.log, e, quoted_.alg);
    return data ? as_text(*data) : std::string_view();
  }

  void add_boot_manager() {
    for (const auto& e : boot_.log.events)
      if (eventlog::is_judged(e, boot_manager_pcr))
        add_measurement(boot_.log.digest(e, quoted_.alg),
                        is_partition_table(as_bytes(verified_data(e))));
  }

  void add_commands() {
    for (const auto& e : boot_.log.events) {
      if (!eventlog::is_judged(e, commands_pcr))
        continue;
      const auto command = verified_data(e);
      // The menu lists all installed kernels. GRUB measures the chosen entry again as it runs it.
      if (command.starts_with("menuentry ") || command.starts_with("submenu "))
        continue;
      if (command.empty()) {
        add(change_entry::digest, boot_.log.digest(e, quoted_.alg));
        continue;
      }
      const auto masked = without_uuids(command);
      add(change_entry::command, as_bytes(masked));
      for (const auto uuid : uuids_in(command))
        add(change_entry::uuid, image_uuids_.contains(uuid) ? as_bytes(uuid) : byte_view());
    }
  }

  /// Configuration files and the kernel's copy of its arguments contain UUIDs. They can be left out
  /// only if PCR 8 shows their effect.
  void add_files() {
    const bool commands_are_judged =
        judged_policy(image_, commands_pcr) != nullptr && is_logged(commands_pcr);
    const auto events = events_of(boot_.log, quoted_.alg);
    const auto parts = parts_of(events);
    for (std::size_t i = 0; i < events.size(); ++i) {
      if (events[i].pcr != files_pcr)
        continue;
      const bool is_setting =
          parts[i] == boot_part::boot_menu || parts[i] == boot_part::command_line;
      if (is_setting && commands_are_judged && has_parts(image_))
        add(change_entry::own, {}); // Otherwise the golden host would differ from all others.
      else
        add_measurement(events[i].digest,
                        parts[i] == boot_part::initrd || (is_setting && commands_are_judged));
    }
  }

  const base_image& image_;
  const boot_evidence& boot_;
  const quoted_bank& quoted_;
  std::set<std::string_view> image_digests_;
  std::set<std::string_view> image_uuids_;
  octet_writer input_;
};

} // namespace

std::string change_digest(const base_image& image, const accepted_boot& accepted,
                          const boot_evidence& boot, const quoted_bank& quoted) {
  change_hasher hasher(image, boot, quoted);
  for (const auto& p : accepted.pcrs)
    hasher.add_pcr(p);
  return hasher.finish();
}

std::string software_digest(base_image image, const boot_evidence& boot,
                            const quoted_bank& quoted) {
  for (auto& policy : image.pcrs)
    policy.events.clear();
  change_hasher hasher(image, boot, quoted);
  for (const auto pcr : {commands_pcr, files_pcr})
    hasher.add_pcr({pcr, to_bytes(quoted.values.at(pcr))});
  return hasher.finish();
}

} // namespace custos::attestation
