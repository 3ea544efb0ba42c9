#include "runtime/host/inspect.hpp"

#include "actors/host/tpm/ek_choice.hpp"
#include "actors/host/tpm/logs.hpp"
#include "actors/host/tpm/tpm_actor.hpp"
#include "adapters/bootloader/coverage.hpp"
#include "adapters/bootloader/grub_trace.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/os_log.hpp"
#include "adapters/files/files.hpp"
#include "adapters/files/output_file.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "adapters/tpm/host_tpm.hpp"
#include "adapters/tpm/structures.hpp"
#include "messages/tpm_fingerprint.hpp"
#include "runtime/host/hypervisor_advice.hpp"
#include "runtime/host/machine_report.hpp"

#include <boost/json.hpp>
#include <iomanip>
#include <iostream>

namespace custos::runtime {
namespace bj = boost::json;
namespace {

class machine_inspection {
public:
  explicit machine_inspection(const host_options& options) {
    const auto read = inspect_tpm(options);
    if (!read)
      add_obstacle("TPM",
                   read.failure().message +
                       ". Run this as root, and turn on the TPM 2.0 (PTT, fTPM) in the firmware");
    inspect_log(options.event_log);
    const auto has = [](const char* folder) {
      std::error_code absent;
      return std::filesystem::exists(folder, absent);
    };
    add("Root disk", has("/usr/share/initramfs-tools/init") ||
                             has("/usr/lib/dracut/dracut-init.sh") || has("/usr/bin/dracut")
                         ? "the initramfs can open one that is on LUKS2"
                         : "install initramfs-tools or dracut to bind it; other keys need neither");
    const missing_features missing{!has("/sys/firmware/efi"),
                                   !read && !has("/sys/class/tpmrm/tpmrm0"), lacks_secure_boot()};
    if (auto advice = hypervisor_advice(machine_model().value_or(""), missing); !advice.empty())
      add("Hypervisor", std::move(advice));
  }

  [[nodiscard]] bool can_attest() const { return can_attest_; }
  [[nodiscard]] const bj::object& bundle() const { return bundle_; }

  void print() const {
    constexpr int label_chars = 13;
    std::cout << (can_attest_ ? answer_ : "This machine cannot use Custos yet.") << "\n";
    for (const auto& [label, finding] : lines_)
      std::cout << std::left << std::setw(label_chars) << label << text::printable(finding) << "\n";
  }

private:
  static constexpr auto bank = crypto::hash_alg::sha256;

  /// Returns true if the firmware's variable is absent or off. It begins with four bytes of flags.
  static bool lacks_secure_boot() {
    const auto variable = files::read_file(
        "/sys/firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c", 16,
        "a variable");
    return variable ? !as_text(*variable).ends_with('\x01')
                    : variable.failure().code == errc::not_found;
  }

  void add(const char* label, std::string finding) {
    lines_.emplace_back(label, std::move(finding));
  }
  void add_obstacle(const char* label, const std::string& finding) {
    can_attest_ = false;
    bundle_.emplace("obstacle", label);
    add(label, "CHANGE THIS: " + finding);
  }

  result<void> inspect_tpm(const host_options& options) {
    CUSTOS_TRY(const auto wanted, tpm_options_of(options));
    CUSTOS_TRY(const auto device, tpm::host_tpm::open(options.tcti, wanted.ek, wanted.passwords));
    CUSTOS_TRY(const auto facts, device->facts());
    const auto name =
        text::joined(std::array{facts.manufacturer, facts.model, facts.firmware_version}, " ");
    bundle_["tpm"] = name;
    add("TPM", name);
    for (const auto& one : facts.pcrs)
      if (one.bank == static_cast<std::uint16_t>(bank))
        values_[one.pcr] = one.value;
    if (values_.empty() || values_[0] == bytes(values_[0].size()))
      add_obstacle("PCRs", "the firmware has measured nothing in SHA-256. Turn on that bank and "
                           "measured boot in the firmware");
    if (wanted.ek == tpm::ek_kind::automatic) {
      CUSTOS_TRY(const auto kind,
                 host::remembered_ek(*device, host::ek_choice_file(wanted.ak.file)));
      device->choose_ek(kind);
    }
    CUSTOS_TRY(const auto ek, device->read_ek_credentials());
    CUSTOS_TRY(const auto marshalled, device->ek_public());
    CUSTOS_TRY(const auto area, tpm::parse_public(marshalled));
    add("Fingerprint", short_fingerprint(crypto::hex(crypto::sha256(area.key.spki_der()))));
    const auto certificate = crypto::certificate_from_nv(ek.certificate);
    bundle_["ek_certificates"] = certificate ? 1 + ek.intermediates.size() : 0;
    add("Certificate", certificate ? "issued by " + certificate->issuer()
                                   : "none. Approve this host, or join with a token from `custos "
                                     "host join-token --trust-tpm`");
    inspect_attestation_key(*device, wanted.ak);
    return {};
  }

  /// Makes a key as the agent would, and discards it. The agent needs none if the TPM holds its
  /// own.
  void inspect_attestation_key(tpm::host_tpm& device, const host::ak_options& wanted) {
    const auto made = device.create_ak(wanted.algorithm);
    if (made)
      return;
    if (wanted.handle != 0)
      if (const auto held = device.persistent_public(wanted.handle); held && *held)
        return;
    add_obstacle("TPM key", "no attestation key can be made: " + made.failure().message);
  }

  void inspect_log(const std::string& file) {
    const auto content = host::read_event_log(file);
    if (content ? content->empty() : content.failure().code == errc::not_found) {
      add("Boot log", "none, so Custos cannot show or predict a boot. Turn on Secure Boot, "
                      "and mount securityfs");
      return inspect_coverage_without_log();
    }
    const auto log = content ? eventlog::parse(*content) : content.failure();
    const auto replayed = log ? eventlog::replay(*log, std::array{bank}) : log.failure();
    if (!replayed)
      return add_obstacle("Boot log",
                          replayed.failure().message +
                              ". Run this as root, turn on SHA-256, or update the firmware");
    inspect_replay(replayed->banks.front());
    inspect_boot(*log);
    inspect_coverage(*log);
    // Digests are left out too, because a serial number or an address could be guessed from them.
    auto& events = bundle_["events"].emplace_array();
    for (const auto& e : log->events)
      events.push_back({{"pcr", e.pcr},
                        {"type", eventlog::type_text(e.type)},
                        {"bytes", e.data.size()},
                        {"data_is_measured", eventlog::shows_what_was_measured(*log, e, bank)}});
  }

  /// PCRs 5 and 9 are left out, because firmware and systemd extend them without this log.
  void inspect_replay(const eventlog::replayed_bank& replayed) {
    if (values_.empty())
      return add("Boot log", "readable, but not compared with a TPM");
    const auto separator = crypto::digest(bank, {as_bytes(eventlog::os_separator_word)});
    std::vector<std::string> unexplained;
    bool hides_software = false;
    for (const auto pcr : {0U, 1U, 2U, 3U, 4U, 6U, 7U, 8U})
      if (!crypto::equal(values_[pcr], replayed.value(pcr)) &&
          !crypto::equal(values_[pcr], crypto::digest(bank, {replayed.value(pcr), separator}))) {
        unexplained.push_back(std::to_string(pcr));
        hides_software = hides_software || pcr == 4 || pcr >= 7;
      }
    const auto list = text::joined(unexplained, ",");
    bundle_["unexplained_pcrs"] = list;
    add("Boot log",
        list.empty()
            ? "it matches the TPM"
            : "it does not explain PCR " + list +
                  (hides_software ? ". Reboot; if that stays, export the image with --exact " + list
                                  : ", so Custos checks the value instead"));
  }

  void inspect_boot(const eventlog::parsed_log& log) {
    const bool is_secure = std::ranges::any_of(log.events, [](const eventlog::event& e) {
      const auto variable = eventlog::parse_uefi_variable(e.data);
      return variable && variable->name == "SecureBoot" && as_text(variable->data) == "\x01";
    });
    bundle_["secure_boot"] = is_secure;
    add("Secure Boot",
        is_secure
            ? "on"
            : "off, so each update needs an approval. Turn it on to accept signed updates by rule");
    const auto events = bootloader::loader_events_of(log, bank);
    constexpr std::uint32_t sections_pcr = 11;
    const auto trace = bootloader::read_grub_trace(events);
    add("Boot loader",
        trace ? "GRUB, so updates can be approved before the reboot"
        : std::ranges::count(log.events, sections_pcr, &eventlog::event::pcr) != 0
            ? "a unified kernel image"
            : "updates can be approved only after the reboot: " + trace.failure().message);
  }

  /// GRUB uses PCRs 8 and 9, Linux PCR 9, and a unified kernel image PCR 11.
  void inspect_coverage_without_log() {
    const bool are_unused =
        !values_.empty() && std::ranges::all_of(std::array{8U, 9U, 11U}, [this](auto pcr) {
          return values_[pcr] == bytes(values_[pcr].size());
        });
    answer_ = "This machine can attest, but it is unknown whether that covers its kernel.";
    add("Measured", are_unused ? "NOT the kernel's arguments or the initrd, so any would get keys. "
                                 "Whether the kernel is measured is unknown; with BIOS it is not"
                               : "unknown without a boot log");
  }

  void inspect_coverage(const eventlog::parsed_log& log) {
    std::vector<predicted_event> events;
    for (const auto& e : log.events)
      events.push_back({e.pcr, e.type, {}, eventlog::describe(e)});
    const auto covered = bootloader::coverage_of(events);
    bundle_["covers_kernel"] = covered.kernel;
    bundle_["covers_arguments"] = covered.arguments;
    bundle_["covers_initrd"] = covered.initrd;
    if (covered.is_complete())
      add("Measured", "the kernel, its arguments and the initrd");
    else if (!covered.is_uefi && !covered.kernel)
      add_obstacle("Measured", "nothing measures the kernel, as with BIOS. Boot with UEFI");
    else
      add("Measured", "NOT " + covered.missing() +
                          ", so any would get keys. Use GRUB with its module tpm, or a unified "
                          "kernel image");
    if (!covered.is_complete())
      answer_ = "This machine can attest, but that does not cover " + covered.missing() + ".";
  }

  bool can_attest_ = true;
  std::string answer_ = "This machine can use Custos."; ///< It applies if the machine can attest.
  std::map<std::uint32_t, bytes> values_;
  std::vector<std::pair<std::string, std::string>> lines_;
  bj::object bundle_{{"format", 1}};
};

} // namespace

result<int> inspect_machine(const host_options& options, const std::string& bundle) {
  const machine_inspection found(options);
  found.print();
  if (!bundle.empty()) {
    CUSTOS_CHECK(files::write_output(bundle, as_bytes(bj::serialize(found.bundle()) + "\n"), 0644));
    std::cerr << "Wrote " << bundle << ", which has no names, addresses, keys or digests.\n";
  }
  return found.can_attest() ? 0 : 1;
}

} // namespace custos::runtime
