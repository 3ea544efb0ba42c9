#include "actors/attestation/boot/parts_of_boot.hpp"

#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shortened.hpp"
#include "messages/protocol/attestation/image_parts.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

namespace custos::attestation {
namespace {

constexpr std::size_t signer_events_max = 64;
constexpr std::size_t described_name_bytes_max = 64;
constexpr std::size_t named_settings_max = 4;
constexpr std::size_t described_database_bytes_max = 800;

void append_listed(std::string& to, std::string_view separator, std::string_view more) {
  to.append(to.empty() ? "" : separator).append(more);
}

/// Returns the common name in quotes, so that it cannot pass for more of the description.
std::string quoted_signer(byte_view der) {
  const auto certificate = crypto::certificate_from_der(der);
  if (!certificate)
    return "";
  auto name = text::printable_ascii(certificate->common_name(), described_name_bytes_max);
  std::ranges::replace(name, '\'', '_');
  return "'" + name + "'";
}

/// The newest certificates are usually the last, so they are named first.
std::string describe_database(byte_view value) {
  const auto lists = eventlog::parse_signature_lists(value);
  if (!lists)
    return "unreadable";
  std::string out;
  auto others = lists->others;
  for (auto one = lists->signatures.rbegin(); one != lists->signatures.rend(); ++one) {
    const bool is_named =
        one->kind == eventlog::signature_kind::x509 && out.size() < described_database_bytes_max;
    if (const auto name = is_named ? quoted_signer(one->data) : std::string(); !name.empty())
      append_listed(out, ", ", name);
    else
      ++others;
  }
  if (others != 0 || out.empty())
    append_listed(out, " and ", std::to_string(others) + (others == 1 ? " entry" : " entries"));
  return out;
}

/// Firmware logs a certificate with its owner, and shim sometimes without.
std::string describe_authority(const eventlog::uefi_variable& variable) {
  auto name = quoted_signer(variable.data);
  if (name.empty() && variable.data.size() > eventlog::owner_bytes)
    name = quoted_signer(variable.data.subspan(eventlog::owner_bytes));
  return name.empty() ? text::printable_ascii(variable.name, described_name_bytes_max)
                      : "programs signed by " + name;
}

std::string describe_variable(const eventlog::event& e) {
  const auto variable = eventlog::parse_uefi_variable(e.data, eventlog::surplus_bytes_max);
  if (!variable)
    return "";
  if (variable->name == "SbatLevel") {
    std::string lines(as_text(variable->data));
    std::ranges::replace(lines, '\n', ' ');
    lines.erase(lines.find_last_not_of(' ') + 1);
    return text::printable_ascii(lines, described_name_bytes_max);
  }
  if (e.type == eventlog::event_type::efi_variable_authority)
    return describe_authority(*variable);
  if (variable->name == "dbx")
    return describe_database(variable->data);
  const bool has_signers =
      variable->name == "PK" || variable->name == "KEK" || variable->name == "db";
  return has_signers ? variable->name + ": " + describe_database(variable->data) : "";
}

/// Returns nothing unless the digests vouch for every variable, and each is in its place.
std::vector<image_part> described_secure_boot(const banked_boot& boot) {
  if (!check_signatures_enforced(boot.log, boot.quoted.alg))
    return {};
  std::vector<image_event> events;
  std::vector<std::string> descriptions;
  for (const auto& e : boot.log.events) {
    if (!eventlog::is_judged(e, secure_boot_pcr))
      continue;
    if (events.size() == signer_events_max)
      return {};
    events.push_back(
        {e.type, to_bytes(boot.log.digest(e, boot.quoted.alg)), eventlog::describe(e)});
    descriptions.push_back(describe_variable(e));
  }
  auto out = split_secure_boot(events, false);
  std::string of_signers;
  for (std::size_t i = 0; i < events.size(); ++i) {
    if (const auto list = std::ranges::find(out, events[i].digest, &image_part::digest);
        list != out.end())
      list->label = descriptions[i];
    else if (!descriptions[i].empty())
      append_listed(of_signers, "; ", descriptions[i]);
  }
  out.back().label = text::shortened(of_signers, part_label_bytes_max - text::cut_mark.size());
  return out;
}

/// Names the measurements that the golden hosts lack, as the log calls them.
std::string describe_settings(const base_image& image, const banked_boot& boot, std::uint32_t pcr) {
  namespace type = eventlog::event_type;
  const auto* const policy = judged_policy(image, pcr);
  if (policy == nullptr || !is_by_events(*policy) || !boot.replays(pcr))
    return "";
  std::string out;
  std::size_t count = 0;
  for (const auto& e : boot.log.events) {
    const bool is_own = e.type == type::efi_variable_boot || e.type == type::efi_variable_boot2 ||
                        e.type == type::efi_gpt_event || e.type == type::efi_gpt_event2;
    if (!eventlog::is_judged(e, pcr) || is_own ||
        std::ranges::count(policy->events, to_bytes(boot.log.digest(e, boot.quoted.alg)),
                           &image_event::digest) != 0)
      continue;
    if (++count <= named_settings_max)
      append_listed(out, ", ", text::shortened(eventlog::describe(e), described_name_bytes_max));
  }
  if (count > named_settings_max)
    out += " and " + std::to_string(count - named_settings_max) + " more";
  return out.empty() ? "" : "; its log differs from version " + image.version + " in: " + out;
}

} // namespace

std::vector<image_part> parts_of_boot(const base_image& image, const banked_boot& boot) {
  const auto entry =
      firmware_of(image, boot, 1U << settings_pcr | 1U << boot_manager_pcr | 1U << secure_boot_pcr);
  std::vector<image_part> out;
  for (auto& part : parts_of_entry(entry)) {
    const auto pcr = pcr_of(part.kind);
    auto split = pcr == secure_boot_pcr ? described_secure_boot(boot) : std::vector<image_part>();
    if (split.empty()) {
      part.label += describe_settings(image, boot, pcr);
      out.push_back(std::move(part));
    }
    for (auto& one : split)
      out.push_back(std::move(one));
  }
  return out;
}

} // namespace custos::attestation
