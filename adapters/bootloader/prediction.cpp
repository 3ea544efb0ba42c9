#include "adapters/bootloader/prediction.hpp"

#include "adapters/bootloader/kernel_stub.hpp"
#include "adapters/bootloader/last_boot.hpp"
#include "adapters/bootloader/systemd_boot.hpp"
#include "adapters/eventlog/event_types.hpp"

#include <map>

namespace custos::bootloader {

namespace {

namespace et = eventlog::event_type;
constexpr auto bank = predicted_bank;

bool is_of_loaders(const eventlog::event& e) {
  return (e.pcr == programs_pcr || e.pcr == commands_pcr || e.pcr == files_pcr) &&
         eventlog::is_judged(e, e.pcr) && !et::is_of_os(e.type);
}

class prediction {
public:
  prediction(const eventlog::parsed_log& log, last_grub_boot last, const boot_files& files)
      : log_(log), last_(std::move(last)), files_(files, last_.places), esp_(files.esp) {}

  result<predicted_boot> all() {
    predicted_boot out;
    std::vector<predicted_event> last_grub;
    std::vector<predicted_event> last_stub;
    std::set<bytes> present;
    for (std::size_t i = 0; i < log_.events.size(); ++i) {
      const auto& e = log_.events[i];
      if (!is_of_loaders(e))
        continue;
      if (e.pcr == programs_pcr)
        present.insert(to_bytes(log_.digest(e, bank)));
      if (i < last_.first) {
        CUSTOS_TRY(auto same, before_scripts(e));
        out.events.push_back(std::move(same));
      } else {
        const bool by_grub = e.type == et::ipl || e.type == et::efi_boot_services_application;
        (by_grub ? last_grub : last_stub).push_back(as_logged(log_, e));
      }
    }
    CUSTOS_TRY(auto grub, run_grub(files_, last_.facts));
    CUSTOS_TRY(auto stub, predict_stub(last_stub, last_grub, grub));
    for (auto* const part : {&grub, &stub})
      std::ranges::move(*part, std::back_inserter(out.events));
    out.signatures = files_.signatures(present);
    return out;
  }

private:
  /// What happens before GRUB's scripts: as it was, with the programs and files as they are now.
  result<predicted_event> before_scripts(const eventlog::event& e) {
    auto out = as_logged(log_, e);
    if (e.type == et::efi_boot_services_application) {
      if (!names_a_place(e.data)) // older versions of shim
        return make_error(errc::unsupported, "event " + std::to_string(e.index) +
                                                 " of the last boot: a program without a name");
      if (const auto path = file_of_program(e.data);
          !path.empty() && !is_program_of_firmware(log_, e, esp_)) {
        out.text = path;
        CUSTOS_TRY(const auto digest, files_.esp_program_digest(path));
        out.digest = to_bytes(byte_view(digest));
      }
    } else if (e.pcr == files_pcr) {
      CUSTOS_TRY(const auto digest, files_.digest(out.text));
      out.digest = to_bytes(byte_view(digest));
    } else if (e.pcr == commands_pcr) {
      // Whoever reads the text looks at what stands behind the colon.
      CUSTOS_TRY(const auto measured, eventlog::measured_data(log_, e, bank));
      if (measured.empty())
        return make_error(errc::unsupported, "event " + std::to_string(e.index) +
                                                 " of the last boot: PCR 8 has a measurement "
                                                 "that the log does not show");
      out.text = "grub_cmd: " + std::string(as_text(measured));
    }
    return out;
  }

  const eventlog::parsed_log& log_;
  last_grub_boot last_;
  machine_files files_;
  std::filesystem::path esp_;
};

} // namespace

result<predicted_boot> predict_boot(byte_view last_log, const boot_files& files) {
  CUSTOS_TRY(const auto log, eventlog::parse(last_log));
  if (!log.has_events_of(bank))
    return make_error(errc::unsupported, "expected a boot log with the bank sha256");
  if (started_unified_kernel(log))
    return predict_systemd_boot(log, files);
  CUSTOS_TRY(auto last, read_grub_boot(log));
  return prediction(log, std::move(last), files).all();
}

bool measures_as_logged(const predicted_boot& next, const eventlog::parsed_log& log) {
  std::map<std::uint32_t, std::vector<bytes>> predicted;
  std::map<std::uint32_t, std::vector<bytes>> logged;
  for (const auto& e : next.events)
    predicted[e.pcr].push_back(e.digest);
  for (const auto& e : log.events)
    if (predicted.contains(e.pcr) && eventlog::is_judged(e, e.pcr) &&
        !eventlog::event_type::is_of_os(e.type))
      logged[e.pcr].push_back(to_bytes(log.digest(e, predicted_bank)));
  return !predicted.empty() && predicted == logged;
}

} // namespace custos::bootloader
