#include "actors/attestation/boot/machine_identity.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>

namespace custos::attestation {
namespace {

constexpr std::string_view nil_machine_uuid = "UUID: 00000000-0000-0000-0000-000000000000";

/// Returns true if the event's digest covers a text of that form, and nothing else.
bool is_machine_uuid(const eventlog::parsed_log& log, const eventlog::event& e,
                     crypto::hash_alg bank) {
  auto text = as_text(e.data);
  if (text.ends_with('\0'))
    text.remove_suffix(1);
  const auto fits = [](char found, char pattern) {
    return pattern == '0'
               ? std::string_view("0123456789ABCDEFabcdef").find(found) != std::string_view::npos
               : found == pattern;
  };
  return e.type == eventlog::event_type::compact_hash &&
         std::ranges::equal(text, nil_machine_uuid, fits) &&
         std::ranges::equal(log.digest(e, bank), crypto::digest(bank, {e.data}));
}

bool is_acpi_file(const eventlog::event& e) {
  return e.type == eventlog::event_type::platform_config_flags && as_text(e.data) == "ACPI DATA";
}

} // namespace

std::optional<bytes> value_without_machine_uuid(const eventlog::parsed_log& log,
                                                crypto::hash_alg bank, byte_view quoted) {
  const auto is_of_pcr = [](const auto& e) { return eventlog::is_judged(e, machine_uuid_pcr); };
  const auto first = std::ranges::find_if(log.events, is_of_pcr);
  if (first == log.events.end() || !is_machine_uuid(log, *first, bank))
    return std::nullopt;
  const auto value_after = [&](byte_view first_digest) {
    auto value = crypto::digest(bank, {bytes(crypto::digest_size(bank)), first_digest});
    for (auto e = std::next(first); e != log.events.end(); ++e)
      if (is_of_pcr(*e))
        value = crypto::digest(bank, {value, log.digest(*e, bank)});
    return value;
  };
  if (!leads_to(value_after(log.digest(*first, bank)), quoted, bank))
    return std::nullopt;
  return value_after(crypto::digest(bank, {as_bytes(nil_machine_uuid)}));
}

const eventlog::event* generation_id_event(const eventlog::parsed_log& log, crypto::hash_alg bank) {
  // The log has only digests. QEMU's files come in this order: the script that loads the others,
  // the root pointer, the empty TPM log, the ID if there is one, and last the tables with code.
  constexpr std::size_t files_with_id = 5, tpm_log_at = 2, id_at = 3, tpm_log_bytes = 64U << 10U;
  std::vector<const eventlog::event*> run;
  for (const auto& e : log.events) {
    if (!eventlog::is_judged(e, settings_pcr))
      continue;
    if (is_acpi_file(e))
      run.push_back(&e);
    else if (!run.empty())
      break;
  }
  const bool has_id = run.size() == files_with_id &&
                      std::ranges::equal(log.digest(*run[tpm_log_at], bank),
                                         crypto::digest(bank, {bytes(tpm_log_bytes)}));
  return has_id ? run[id_at] : nullptr;
}

} // namespace custos::attestation
