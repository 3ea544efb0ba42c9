#include "actors/attestation/boot/measured_boot.hpp"

#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/writer.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>
#include <array>

namespace custos::attestation {

namespace {

namespace et = eventlog::event_type;

/// Measured into PCR 5 when the firmware hands over (TCG PC Client Platform Firmware Profile 1.06,
/// 3.3.4.6).
constexpr std::array<std::string_view, 2> end_of_boot_services{
    "Exit Boot Services Invocation", "Exit Boot Services Returned with Success"};
/// systemd-pcrosseparator: 0-7, 9, 12-14.
constexpr std::uint32_t os_separated_pcrs = 0xFF | 1U << 9 | 7U << 12;

void extend(crypto::hash_alg alg, bytes& value, byte_view digest) {
  crypto::digest_into(alg, {value, digest}, value);
}

} // namespace

result<measured_boot> measured_boot::read(byte_view firmware_log, byte_view os_log,
                                          std::span<const quoted_bank> quoted,
                                          const eventlog::limits& limits) {
  measured_boot out;
  if (firmware_log.empty()) {
    std::vector<crypto::hash_alg> banks;
    for (const auto& b : quoted)
      banks.push_back(b.alg);
    if (banks.empty())
      banks.push_back(crypto::hash_alg::sha256);
    out.header_ = eventlog::writer(banks).log();
    firmware_log = out.header_;
  }
  CUSTOS_TRY(out.firmware_, eventlog::parse(firmware_log, limits));
  out.take_os_log(os_log);
  const auto banks = quoted.empty() ? out.firmware_.known_banks() : logged_banks(quoted, out.log());
  CUSTOS_TRY(out.before_os_, eventlog::replay(out.firmware_, banks));
  out.replayed_ = out.before_os_;
  eventlog::replay_from(out.log(), out.firmware_.events.size(), out.replayed_);
  out.find_unlogged(quoted);
  out.note_unmeasured_data();
  return out;
}

void measured_boot::take_os_log(byte_view os_log) {
  if (os_log.empty())
    return;
  const auto records = eventlog::parse_os_log(os_log);
  if (records)
    joined_.emplace(firmware_, *records);
  else
    notes_.push_back({records.failure().check, records.failure().message + "; it is left out"});
}

bytes measured_boot::value_with(crypto::hash_alg alg, std::uint32_t pcr,
                                const unlogged& also) const {
  auto value = to_bytes(before_os_.find(alg)->value(pcr));
  if (also.end_of_boot_services)
    for (const auto text : end_of_boot_services)
      extend(alg, value, crypto::digest(alg, {as_bytes(text)}));
  for (auto i = firmware_.events.size(); i < log().events.size(); ++i)
    if (const auto& e = log().events[i]; e.pcr == pcr)
      extend(alg, value, log().digest(e, alg));
  if (also.os_separator)
    extend(alg, value, crypto::digest(alg, {as_bytes(eventlog::os_separator_word)}));
  return value;
}

/// A PCR whose log falls short of the quoted value by exactly these measurements, in every bank,
/// has them. Both say where something ended, and nothing of what was booted.
void measured_boot::find_unlogged(std::span<const quoted_bank> quoted) {
  const auto differs = [&](std::uint32_t pcr, const auto& value_of) {
    return std::ranges::any_of(replayed_.banks, [&](const auto& bank) {
      const auto* const q = find_bank(quoted, bank.alg);
      if (q == nullptr || !has(q->mask, pcr))
        return false;
      const auto value = value_of(bank);
      return !std::ranges::equal(value, q->values.at(pcr));
    });
  };
  for (const auto pcr : pcrs_in(os_separated_pcrs)) {
    if (!differs(pcr, [pcr](const auto& bank) { return bank.value(pcr); }))
      continue;
    const bool ended = pcr != boot_manager_pcr || logs(pcr, end_of_boot_services.front());
    const bool separated = logs(pcr, eventlog::os_separator_word);
    for (const auto& also : {unlogged{true, false}, unlogged{false, true}, unlogged{true, true}}) {
      if ((also.end_of_boot_services && ended) || (also.os_separator && separated) ||
          differs(pcr, [&](const auto& bank) { return value_with(bank.alg, pcr, also); }))
        continue;
      take_unlogged(pcr, also);
      break;
    }
  }
}

void measured_boot::take_unlogged(std::uint32_t pcr, const unlogged& also) {
  for (auto& bank : replayed_.banks) {
    const auto value = value_with(bank.alg, pcr, also);
    std::ranges::copy(value, bank.values.at(pcr).begin());
  }
  if (!also.end_of_boot_services)
    return;
  for (auto& bank : before_os_.banks) {
    auto value = to_bytes(bank.value(pcr));
    for (const auto text : end_of_boot_services)
      extend(bank.alg, value, crypto::digest(bank.alg, {as_bytes(text)}));
    std::ranges::copy(value, bank.values.at(pcr).begin());
  }
  notes_.push_back({"event-log-replay", "PCR 5: the firmware measured the end of its boot "
                                        "services and logged nothing of it"});
}

bool measured_boot::logs(std::uint32_t pcr, std::string_view text) const {
  const auto alg = replayed_.banks.front().alg;
  const auto digest = crypto::digest(alg, {as_bytes(text)});
  return std::ranges::any_of(log().events, [&](const eventlog::event& e) {
    const auto one = log().digest(e, alg);
    return e.pcr == pcr && std::ranges::equal(one, digest);
  });
}

/// Data is a hint unless its digest is of it; where the profile promises that, people rely on it.
void measured_boot::note_unmeasured_data() {
  if (replayed_.banks.empty())
    return;
  constexpr std::size_t named_max = 3;
  const auto alg = replayed_.banks.back().alg;
  std::size_t count = 0;
  std::string named;
  for (const auto& e : log().events) {
    if (!eventlog::data_is_hashed(e.type) || log().digest(e, alg).empty() ||
        eventlog::measured_data(log(), e, alg, {.shim_extra_byte = true}))
      continue;
    if (++count <= named_max)
      named += (count == 1 ? "" : ", ") + std::to_string(e.index) + " (" +
               eventlog::type_text(e.type) + ", PCR " + std::to_string(e.pcr) + ")";
  }
  if (count == 0)
    return;
  if (count > named_max)
    named += " and " + std::to_string(count - named_max) + " more";
  notes_.push_back({"event-data", "the log shows data that is not what was measured: event " +
                                      named + "; the digests were judged"});
}

} // namespace custos::attestation
