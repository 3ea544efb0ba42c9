#include "messages/protocol/attestation/image_parts.hpp"

#include "adapters/crypto/x509.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/octets/octets.hpp"
#include "adapters/text/printable.hpp"
#include "messages/protocol/attestation/pcrs.hpp"
#include "messages/protocol/attestation/secure_boot_states.hpp"
#include "messages/secure_boot_updates.hpp"

#include <algorithm>
#include <boost/json/array.hpp>
#include <optional>

namespace custos::attestation {
namespace {

constexpr std::size_t part_id_digits = 12;
constexpr std::size_t part_name_bytes_max = 128;

image_part with_part_id(image_part part) {
  part.id = id_of(part);
  return part;
}

void append_parts(std::vector<image_part>& to, std::vector<image_part> more) {
  for (auto& one : more)
    to.push_back(std::move(one));
}

std::optional<part_kind> kind_of_list(const image_event& e) {
  if (e.type == eventlog::event_type::efi_variable_driver_config && e.hint.starts_with("dbx ("))
    return part_kind::dbx;
  if (e.type == eventlog::event_type::efi_variable_authority && e.hint.starts_with("SbatLevel ("))
    return part_kind::sbat_level;
  return std::nullopt;
}

/// Returns the hint of a variable without the GUID of its vendor.
std::string hint_without_vendor(const image_event& e) {
  const auto end = e.hint.find(')');
  return end == std::string::npos ? e.hint
                                  : e.hint.substr(0, e.hint.find(" (")) + e.hint.substr(end + 1);
}

std::string label_of_golden_signers(std::span<const image_event> events) {
  std::string out;
  for (const auto* const name : {"PK (", "KEK (", "db ("}) {
    const auto found = std::ranges::find_if(
        events, [name](const image_event& e) { return e.hint.starts_with(name); });
    if (found != events.end())
      out.append(out.empty() ? "" : "; ").append(hint_without_vendor(*found));
  }
  return out;
}

bool policy_enforces_signatures(const pcr_policy& policy, crypto::hash_alg bank) {
  return std::ranges::any_of(
             policy.events,
             [bank](const image_event& e) { return enables_verification(e.digest, bank); }) &&
         std::ranges::none_of(policy.events, [bank](const image_event& e) {
           return disables_verification(e.digest, bank);
         });
}

accepted_pcr value_after_events(const pcr_policy& policy, crypto::hash_alg bank) {
  bytes value(crypto::digest_size(bank), 0);
  for (const auto& e : policy.events)
    value = crypto::digest(bank, {value, e.digest});
  return {policy.pcr, std::move(value)};
}

std::vector<image_part> parts_of_policy(const pcr_policy& policy, crypto::hash_alg bank) {
  const auto name = "PCR " + std::to_string(policy.pcr);
  std::vector<image_part> out;
  if (policy.form == pcr_form::exact) {
    for (const auto& value : policy.values)
      out.push_back(part_of_value({policy.pcr, value}, "a value of " + name));
    return out;
  }
  if (policy.pcr == secure_boot_pcr && policy_enforces_signatures(policy, bank))
    return split_secure_boot(policy.events, policy.form == pcr_form::set);
  out.push_back(part_of_value(value_after_events(policy, bank),
                              policy.pcr == secure_boot_pcr ? "signatures are not enforced"
                                                            : "all measurements of " + name));
  return out;
}

} // namespace

std::string_view kind_name(part_kind kind) {
  return part_kind_names.at(static_cast<std::size_t>(kind) - 1);
}

std::uint32_t pcr_of(part_kind kind) {
  if (kind == part_kind::settings)
    return settings_pcr;
  return kind == part_kind::disk_settings ? boot_manager_pcr : secure_boot_pcr;
}

std::string id_of(const image_part& part) {
  octet_writer all;
  all.part(as_bytes(kind_name(part.kind)), 1)
      .part(part.digest, 4)
      .number(part.any_order ? 1 : 0, 1);
  for (const auto& e : part.events)
    all.number(e.type, 4).part(e.digest, 4);
  return crypto::hex(crypto::sha256(all.view())).substr(0, part_id_digits);
}

image_part part_of_value(const accepted_pcr& value, std::string label) {
  const auto kind = value.pcr == settings_pcr       ? part_kind::settings
                    : value.pcr == boot_manager_pcr ? part_kind::disk_settings
                                                    : part_kind::secure_boot_state;
  return with_part_id({"", kind, std::move(label), value.value});
}

std::vector<image_part> split_secure_boot(std::span<const image_event> events, bool any_order) {
  std::vector<image_part> out;
  image_part signers{"", part_kind::signers, label_of_golden_signers(events)};
  signers.any_order = any_order;
  for (const auto& e : events) {
    const auto list = kind_of_list(e);
    if (!list) {
      signers.events.push_back(e);
      continue;
    }
    if (!any_order || std::ranges::count(out, *list, &image_part::kind) == 0)
      signers.events.push_back({e.type, {}, {}});
    out.push_back(with_part_id({"", *list, hint_without_vendor(e), e.digest}));
  }
  out.push_back(with_part_id(std::move(signers)));
  return out;
}

std::vector<image_part> golden_parts(const base_image& image, std::uint32_t pcr) {
  std::vector<image_part> out;
  for (const auto& entry : image.own_firmware)
    if (std::ranges::count(entry.settings, pcr, &accepted_pcr::pcr) != 0)
      append_parts(out, parts_of_entry(entry));
  std::erase_if(out, [pcr](const image_part& one) { return pcr_of(one.kind) != pcr; });
  const auto policy = std::ranges::find(image.pcrs, pcr, &pcr_policy::pcr);
  const auto bank = crypto::hash_alg_of(image.bank);
  // The digests of shared settings cover all that the events of their PCR accept.
  if (bank && policy != image.pcrs.end() && policy->form != pcr_form::ignored &&
      (out.empty() || pcr == secure_boot_pcr))
    append_parts(out, parts_of_policy(*policy, *bank));
  for (auto& one : out)
    one.inherited = true;
  return out;
}

std::vector<image_part> golden_parts(const base_image& image) {
  std::vector<image_part> out;
  for (const auto pcr : {settings_pcr, boot_manager_pcr, secure_boot_pcr})
    append_parts(out, golden_parts(image, pcr));
  return out;
}

void add_golden_ids(const base_image& image, std::set<std::string>& ids) {
  for (const auto& one : golden_parts(image))
    ids.insert(one.id);
}

std::vector<image_part> parts_of_entry(const firmware_entry& entry) {
  std::vector<image_part> out;
  out.reserve(entry.settings.size());
  for (const auto& one : entry.settings)
    out.push_back(
        part_of_value(one, "PCR " + std::to_string(one.pcr) + " as with the firmware " + entry.id));
  return out;
}

std::vector<image_part> advance_parts(const base_image& image) {
  std::vector<image_part> out;
  if (!image.allowed_updates)
    return out;
  for (const auto& der : image.allowed_updates->certificates) {
    const auto certificate = crypto::certificate_from_der(der);
    auto label = certificate ? text::printable(certificate->common_name(), part_name_bytes_max)
                             : std::string("a certificate");
    label += " may be added to db and KEK";
    out.push_back(with_part_id(
        {"", part_kind::certificate, std::move(label), to_bytes(byte_view(crypto::sha256(der)))}));
  }
  if (image.allowed_updates->revocations)
    out.push_back(with_part_id({"", part_kind::dbx_updates, "anything may be added to dbx"}));
  return out;
}

std::vector<image_part> accepted_parts(const base_image& image) {
  auto out = image.parts;
  append_parts(out, golden_parts(image));
  for (const auto& entry : image.firmware)
    append_parts(out, parts_of_entry(entry));
  append_parts(out, advance_parts(image));
  std::erase_if(
      out, [&image](const image_part& one) { return one.has_lapsed || is_withdrawn(image, one); });
  return out;
}

bool is_withdrawn(const base_image& image, part_kind kind, byte_view digest) {
  return std::ranges::any_of(image.withdrawn_parts, [&](const image_part& one) {
    return one.kind == kind && std::ranges::equal(one.digest, digest);
  });
}

bool is_withdrawn(const base_image& image, const image_part& part) {
  return std::ranges::count(image.withdrawn_parts, part.id, &image_part::id) != 0;
}

boost::json::object json_of(const image_part& part) {
  boost::json::object out{{"id", part.id}, {"kind", kind_name(part.kind)}, {"label", part.label}};
  if (!part.digest.empty())
    out["digest"] = crypto::hex(part.digest);
  boost::json::array events;
  for (const auto& e : part.events) {
    boost::json::object one{{"type", e.type}, {"hint", e.hint}};
    if (!e.digest.empty())
      one["digest"] = crypto::hex(e.digest);
    events.emplace_back(std::move(one));
  }
  if (!events.empty())
    out["events"] = std::move(events);
  if (part.any_order)
    out["any_order"] = true;
  if (part.inherited)
    out["inherited"] = true;
  return out;
}

} // namespace custos::attestation
