#include "actors/attestation/tools/image_predict.hpp"

#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/rule/rule_match.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/signature_list.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>
#include <array>

namespace custos::attestation {

namespace {

constexpr auto predicted_bank = crypto::hash_alg::sha256;
/// As shim names them in PCR 7. "MokList" has what the machine's owner enrolled.
constexpr std::array<std::string_view, 3> brought_by_shim{"Shim", "vendor_db", "MokListRT"};

struct measured {
  std::uint32_t type = 0;
  bytes digest;
  std::string hint;
};

/// In the order of the boot: the boot loader's events, and behind them those of the system that it
/// starts, which an update leaves as they are.
std::vector<measured> events_in(std::uint32_t pcr, const predicted_boot& next,
                                const eventlog::parsed_log& last) {
  std::vector<measured> out;
  for (const auto& e : next.events)
    if (e.pcr == pcr) {
      eventlog::event shown;
      shown.pcr = pcr;
      shown.type = eventlog::event_type::ipl; // it is a text, whatever a log has in its place
      shown.data = as_bytes(e.text);
      out.push_back({e.type, e.digest, eventlog::describe(shown)});
    }
  if (out.empty())
    return out;
  for (const auto& e : last.events)
    if (e.pcr == pcr && eventlog::event_type::is_of_os(e.type))
      out.push_back({e.type, to_bytes(last.digest(e, predicted_bank)), eventlog::describe(e)});
  return out;
}

bytes value_of(const std::vector<measured>& events) {
  bytes value(crypto::digest_size(predicted_bank), 0);
  for (const auto& e : events)
    value = to_bytes(byte_view(crypto::digest(predicted_bank, {value, e.digest})));
  return value;
}

/// Shim logs a certificate by itself, with its owner in front, or a whole list of them.
std::vector<crypto::certificate> certificates_in(byte_view data) {
  std::vector<crypto::certificate> out;
  const auto owned = data.subspan(std::min(data.size(), eventlog::owner_bytes));
  for (const auto one : {data, owned})
    if (auto found = crypto::certificate_from_der(one))
      out.push_back(*std::move(found));
  if (!out.empty())
    return out;
  if (const auto lists = eventlog::parse_signature_lists(data))
    for (const auto& s : lists->signatures)
      if (s.kind == eventlog::signature_kind::x509)
        if (auto found = crypto::certificate_from_der(s.data))
          out.push_back(*std::move(found));
  return out;
}

/// Replaces the last boot's events, so that the image accepts that boot only if its new rule does.
/// The default entry's measurements remain, to describe how other boots differ.
void keep_only_default_entry(base_image& image, const boot_rule& last, const boot_rule& next) {
  const auto& entry = next.entries.front();
  const auto line = entry.name + " " + entry.arguments;
  const auto event = [](const bytes& digest, const std::string& hint) {
    return image_event{eventlog::event_type::ipl, digest, hint.substr(0, eventlog::hint_chars_max)};
  };
  for (auto& policy : image.pcrs) {
    if (policy.pcr == commands_pcr) {
      policy.events = {
          event(crypto::digest(predicted_bank, {as_bytes(line)}), "kernel_cmdline: " + line)};
    } else if (policy.pcr == files_pcr) {
      policy.events = {event(entry.kernel, entry.name)};
      for (const auto& initrd : entry.initrds)
        policy.events.push_back(event(initrd, "initrd"));
    } else if (policy.pcr == programs_pcr) {
      const auto& chain = next.loaders.front();
      const auto loaders = std::min(chain.size(), last.loaders.front().size());
      for (std::size_t i = 0; i < policy.events.size(); ++i)
        policy.events[i].digest = i < loaders ? chain[i] : entry.program;
    }
  }
}

bool is_of_microsoft(const crypto::certificate& c) {
  return c.subject().find("Microsoft") != std::string::npos;
}

} // namespace

result<base_image> image_of_next_boot(base_image image, const predicted_boot& next,
                                      const eventlog::parsed_log& last) {
  if (image.bank != crypto::to_string(predicted_bank))
    return make_error(errc::unsupported, "boots are predicted in the bank sha256, not in " +
                                             image.bank + ": make the image of a boot");
  for (auto& policy : image.pcrs) {
    auto events = events_in(policy.pcr, next, last);
    if (events.empty())
      continue;
    if (policy.form == pcr_form::exact) {
      policy.values = {value_of(events)};
    } else if (policy.form != pcr_form::ignored) {
      policy.events.clear();
      for (auto& e : events)
        if (e.type != eventlog::event_type::os_separator) // says nothing of what was booted
          policy.events.push_back({e.type, std::move(e.digest), std::move(e.hint)});
    }
  }
  return image;
}

result<base_image> with_rule_of_next_boot(base_image image, const predicted_boot& next,
                                          const program_check& check_program) {
  const auto last = std::exchange(image.rule, nullptr);
  result<accepted_menu> menu =
      make_error(errc::unsupported, "GRUB's script cannot be predicted, so the image needs a boot "
                                    "rule: leave out --no-rule, and keep PCRs 4, 8 and 9");
  if (last && next.menu) {
    const auto is_default = [&next](const std::string& arguments) {
      return same_arguments(arguments, next.menu->entries.front().arguments);
    };
    menu = accept_menu(next, {*last, is_default, check_program});
  }
  if (!menu)
    return next.events.empty() ? result<base_image>(menu.failure()) : std::move(image);
  if (next.events.empty())
    keep_only_default_entry(image, *last, menu->rule);
  image.rule = std::make_shared<const boot_rule>(std::move(menu->rule));
  return image;
}

result<update_rule> rule_of_distribution(const eventlog::parsed_log& log, crypto::hash_alg bank) {
  update_rule out;
  for (const auto& e : log.events) {
    if (e.pcr != secure_boot_pcr || e.type != eventlog::event_type::efi_variable_authority)
      continue;
    CUSTOS_TRY(const auto data, eventlog::measured_data(log, e, bank, {.shim_extra_byte = true}));
    const auto variable = eventlog::parse_uefi_variable(data, eventlog::surplus_bytes_max);
    if (!variable || std::ranges::find(brought_by_shim, variable->name) == brought_by_shim.end())
      continue;
    for (const auto& one : certificates_in(variable->data))
      if (!is_of_microsoft(one) && std::ranges::find(out.signers, one.der()) == out.signers.end())
        out.signers.push_back(one.der());
  }
  if (out.signers.empty())
    return make_error(errc::not_found,
                      std::string("the boot log names no certificate that shim brought: ") +
                          (digests_show_verification(log, bank)
                               ? "there is no shim, or a certificate of db vouched for what it "
                                 "started"
                               : "Secure Boot is off") +
                          ". Give the signers of updates after the import, with "
                          "`custos image updates NAME on --signer FILE`");
  return out;
}

} // namespace custos::attestation
