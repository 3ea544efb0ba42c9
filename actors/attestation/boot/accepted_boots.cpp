#include "actors/attestation/boot/accepted_boots.hpp"

#include "actors/attestation/boot/boot_phase.hpp"
#include "actors/attestation/boot/firmware.hpp"
#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/boot/withdrawn_parts.hpp"
#include "actors/attestation/rule/rule_build.hpp"
#include "actors/attestation/rule/rule_match.hpp"
#include "adapters/eventlog/os_log.hpp"
#include "adapters/json/json.hpp"
#include "adapters/octets/octets.hpp"
#include "adapters/text/shortened.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/attestation/image_parts.hpp"
#include "messages/protocol/attestation/pcrs.hpp"
#include "messages/protocol/gateway/boot_rule_wire.hpp"

#include <algorithm>
#include <bit>
#include <boost/json.hpp>

namespace custos::attestation {

namespace {

constexpr std::size_t id_octets = 8;
constexpr std::size_t stored_change_bytes_max = 460;
constexpr std::uint32_t databases_pcrs = 1U << secure_boot_pcr;

bool was_quoted(const accepted_boot& accepted, const quoted_bank& bank, std::uint32_t except = 0) {
  return std::ranges::all_of(accepted.pcrs, [&](const accepted_pcr& p) {
    return has(except, p.pcr) ||
           (has(bank.mask, p.pcr) && leads_to(p.value, bank.values.at(p.pcr), bank.alg));
  });
}

bool was_quoted_for_image(const accepted_boot& boot, const config_snapshot& config,
                          std::span<const quoted_bank> banks, std::uint32_t except) {
  const auto image = config.base_images.find(boot.image);
  if (image == config.base_images.end())
    return false;
  const auto alg = bank_of(image->second);
  const auto* const bank = alg ? find_bank(banks, *alg) : nullptr;
  return bank != nullptr && was_quoted(boot, *bank, except);
}

/// Returns the values without those that one of the image's approved firmware has.
std::vector<accepted_pcr> beyond_nearest_firmware(std::vector<accepted_pcr> values,
                                                  const base_image& image,
                                                  const banked_boot& boot) {
  const auto beyond_image = pcrs_of(values);
  auto needed = beyond_image;
  for (const auto& entry : image.firmware) {
    const auto rest =
        (beyond_image & ~pcrs_of(entry.pcrs)) | (differing_pcrs(entry, boot) & judged_pcrs(image));
    if (std::popcount(rest) < std::popcount(needed))
      needed = rest;
  }
  values.clear();
  for (const auto pcr : pcrs_in(needed))
    values.push_back(boot.value_to_accept(pcr));
  return values;
}

boost::json::object json_of_approval(const accepted_boot& boot) {
  namespace bj = boost::json;
  bj::object out{
      {"id", boot.id}, {"image", boot.image}, {"pcrs", json_of(boot.pcrs)}, {"since", boot.since}};
  if (!boot.by.empty())
    out["by"] = boot.by;
  // The audit log has the whole description.
  const auto [whole, digest] = split_change(boot.change);
  if (const auto words = text::shortened(whole, stored_change_bytes_max); !boot.change.empty())
    out["change"] = digest.empty() ? words : join_change({words, digest});
  if (boot.rule)
    out["rule"] = gateway::json_of(*boot.rule);
  for (const auto& initrd : boot.unmarked_initrds)
    out.emplace("unmarked_initrds", bj::array())
        .first->value()
        .get_array()
        .emplace_back(crypto::hex(initrd));
  if (!boot.settings.empty())
    out["settings"] = crypto::hex(boot.settings);
  if (boot.announced)
    out["announced"] = true;
  return out;
}

image_outcome with_demands(image_ptr image, const demand_check& also) {
  image_outcome out;
  if (also)
    if (auto demanded = also(*image); !demanded)
      out.why = std::move(demanded).failure();
  out.image = std::move(image);
  return out;
}

} // namespace

/// A host attests before and after its operating system takes over, which systemd measures as a
/// word behind everything else: the boot is the same.
bool leads_to(byte_view value, byte_view quoted, crypto::hash_alg bank) {
  if (std::ranges::equal(value, quoted))
    return true;
  const auto word = crypto::digest(bank, {as_bytes(eventlog::os_separator_word)});
  return std::ranges::equal(crypto::digest(bank, {value, word}), quoted);
}

std::span<const accepted_boot> boots_of(const config_snapshot& config, std::string_view host,
                                        byte_view ek_spki_sha256) {
  const auto found = config.boots.find(host);
  if (found == config.boots.end() || !crypto::equal(found->second.ek_spki_sha256, ek_spki_sha256))
    return {};
  return found.shared()->boots;
}

const earliest_state* earliest_state_of(const config_snapshot& config, std::string_view host) {
  const auto found = config.boots.find(host);
  return found == config.boots.end() || !found->second.earliest ? nullptr
                                                                : &*found.shared()->earliest;
}

std::string id_of(const accepted_boot& boot) {
  octet_writer all(boot.image.size() + 2 + boot.pcrs.size() * 72);
  all.part(as_bytes(boot.image), 4);
  for (const auto& p : boot.pcrs)
    all.number(p.pcr, 4).part(p.value, 4);
  if (boot.rule)
    write_rule(all.octets(as_bytes("rule")), *boot.rule);
  return crypto::hex(byte_view(crypto::sha256(all.view())).first(id_octets));
}

const accepted_boot* accepted_boot_of(const config_snapshot& config, std::string_view host,
                                      byte_view ek_spki_sha256,
                                      std::span<const quoted_bank> banks) {
  const auto all = boots_of(config, host, ek_spki_sha256);
  for (auto boot = all.rbegin(); boot != all.rend(); ++boot) {
    const bool has_only_rule = boot->rule && (pcrs_of(*boot) & loader_pcrs) == 0;
    if (!has_only_rule && was_quoted_for_image(*boot, config, banks, 0))
      return &*boot;
  }
  return nullptr;
}

std::vector<const accepted_boot*> boots_with_rule_of(const config_snapshot& config,
                                                     std::string_view host,
                                                     byte_view ek_spki_sha256,
                                                     std::span<const quoted_bank> banks) {
  std::vector<const accepted_boot*> out;
  for (const auto& boot : boots_of(config, host, ek_spki_sha256))
    if (boot.rule && was_quoted_for_image(boot, config, banks, loader_pcrs | databases_pcrs))
      out.push_back(&boot);
  return out;
}

rule_outcome match_host_rules(std::span<const accepted_boot* const> accepted,
                              const boot_evidence& boot, const image_index& images,
                              const demand_check& also) {
  rule_outcome out;
  for (const auto* const one : accepted) {
    auto image = images.enforced(one->image);
    const auto by = image && image->rule ? in_bank_of(*image, boot) : std::nullopt;
    if (!by || (!has_kernel_of(*one->rule, boot.log, by->quoted.alg) &&
                !has_kernel_of(*image->rule, boot.log, by->quoted.alg)))
      continue;
    host_additions own{pcrs_still_approved(*one, *image) & ~loader_pcrs, one->rule.get()};
    // The host may have taken an update of Secure Boot that the image allows.
    if (!was_quoted(*one, by->quoted, loader_pcrs))
      own.pcrs &= ~databases_pcrs;
    auto differs = match_image(*image, by->quoted, boot.log, by->replayed, own);
    if (!differs) {
      // An announcement names PCRs that must stay empty, which the image does not need.
      const bool is_needed = own.is_rule_needed || (own.pcrs & pcrs_of(*image)) != 0;
      return {with_demands(std::move(image), also), is_needed ? one : nullptr, nullptr};
    }
    if (differs->why.check == checks::base_image &&
        has(loader_pcrs, differs->why.pcr.value_or(0))) {
      out.outcome.why = std::move(differs->why);
      out.refused_by = std::move(image);
    }
  }
  return out;
}

image_outcome image_behind(const accepted_boot& accepted, const boot_evidence& boot,
                           const image_index& images, const demand_check& also) {
  image_outcome out;
  auto image = images.enforced(accepted.image);
  if (!image)
    return out;
  const auto by = in_bank_of(*image, boot);
  if (!by || !was_quoted(accepted, by->quoted))
    return out;
  host_additions own{pcrs_still_approved(accepted, *image)};
  if (match_image(*image, by->quoted, boot.log, by->replayed, own))
    return out;
  return with_demands(std::move(image), also);
}

std::optional<accepted_boot> to_accept(const base_image& image, const boot_evidence& boot) {
  const auto by = in_bank_of(image, boot);
  if (!by || withdrawn_part_of(image, *by) != nullptr)
    return std::nullopt;
  const auto by_firmware = pcrs_accepted_by_firmware(image, *by, 0);
  const auto may_lack_log = !has_parts(image) ? 0 : boot.log.measures() ? fallback_pcrs : ~0U;
  accepted_boot out;
  out.image = image.name;
  base_image one;
  one.name = image.name;
  one.version = image.version;
  one.bank = image.bank;
  one.allowed_updates = image.allowed_updates;
  std::ranges::copy_if(image.withdrawn_parts, std::back_inserter(one.withdrawn_parts),
                       [](const image_part& part) { return pcr_of(part.kind) == secure_boot_pcr; });
  host_additions only_loaders{pcrs_of(image) & ~loader_pcrs & ~(1U << shim_pcr)};
  const bool follows_rule =
      image.rule && !match_image(image, by->quoted, boot.log, by->replayed, only_loaders);
  for (const auto& policy : image.pcrs) {
    if (has(by_firmware, policy.pcr) || (follows_rule && has(loader_pcrs, policy.pcr)))
      continue;
    one.pcrs = {policy};
    const auto differs = match_image(one, by->quoted, boot.log, by->replayed);
    // An approved value switches the rule off, and a set must not remain in its place.
    const bool is_open = image.rule && has(loader_pcrs, policy.pcr) && policy.form == pcr_form::set;
    if (!differs && !is_open)
      continue;
    if (differs && differs->why.check != checks::base_image &&
        (!has(may_lack_log, policy.pcr) || by->replays(policy.pcr)))
      return std::nullopt;
    out.pcrs.push_back(by->value_to_accept(policy.pcr));
  }
  if (!image.firmware.empty())
    out.pcrs = beyond_nearest_firmware(std::move(out.pcrs), image, *by);
  // With its own rule, the host keeps the approval when it picks another entry or grubenv changes.
  if (image.rule && (pcrs_of(out) & loader_pcrs) != 0)
    if (auto rule = rule_of_boot(boot.log, by->quoted.alg))
      out.rule = std::make_shared<const boot_rule>(*std::move(rule));
  out.unmarked_initrds =
      unmarked_initrds_of(boot.log, by->quoted.alg, by->quoted.values.at(phase_pcr));
  if (has_parts(image) && has(pcrs_of(out), settings_pcr))
    for (auto& setting : firmware_of(image, *by, 1U << settings_pcr).settings)
      out.settings = std::move(setting.value);
  out.id = id_of(out);
  return out;
}

std::uint32_t pcrs_of(const std::vector<accepted_pcr>& values) {
  std::uint32_t out = 0;
  for (const auto& p : values)
    out |= 1U << p.pcr;
  return out;
}

host_boots with_boot(host_boots all, byte_view ek_spki_sha256, accepted_boot boot) {
  if (!crypto::equal(all.ek_spki_sha256, ek_spki_sha256)) {
    all.ek_spki_sha256 = to_bytes(ek_spki_sha256);
    all.boots.clear();
  }
  std::erase_if(all.boots, [&boot](const accepted_boot& b) { return b.id == boot.id; });
  if (all.boots.size() >= accepted_boots_max)
    all.boots.erase(all.boots.begin(),
                    all.boots.end() - static_cast<std::ptrdiff_t>(accepted_boots_max - 1));
  all.boots.push_back(std::move(boot));
  all.waiting.reset();
  ++all.revision;
  return all;
}

result<host_boots> without_boot(host_boots all, std::string_view id) {
  if (std::erase_if(all.boots, [id](const accepted_boot& b) { return b.id == id; }) == 0)
    return make_error(errc::not_found, "no boot with the id " + std::string(id) +
                                           " is accepted of host " + all.host);
  all.waiting.reset(); // It may carry values of the boot that is withdrawn.
  ++all.revision;
  return all;
}

std::string document_of(const host_boots& all) {
  boost::json::array boots;
  for (const auto& boot : all.boots)
    boots.emplace_back(json_of_approval(boot));
  boost::json::object out{{"ek_spki_sha256", crypto::hex(all.ek_spki_sha256)},
                          {"boots", std::move(boots)},
                          {"revision", all.revision}};
  if (const auto& next = all.waiting) {
    out["waiting"] = {{"boot", json_of_approval(next->boot)},
                      {"change", next->change},
                      {"running", next->running},
                      {"reset_count", next->reset_count}};
    if (!next->facts.empty())
      out["waiting"].get_object()["facts"] = next->facts;
  }
  if (const auto& back = all.earliest)
    out["earliest"] = {{"rollbacks", back->rollbacks},
                       {"ak_name", crypto::hex(back->ak_name)},
                       {"reset_count", back->reset_count},
                       {"restart_count", back->restart_count},
                       {"clock", back->clock}};
  if (!all.rejected.empty()) {
    auto& list = out["rejected"].emplace_array();
    for (const auto& one : all.rejected)
      list.emplace_back(boost::json::object{{"id", one.id},
                                            {"by", one.by},
                                            {"since", one.since},
                                            {"reason", one.reason},
                                            {"marks", boost::json::value_from(one.marks)}});
  }
  return json::canonical(out);
}

} // namespace custos::attestation
