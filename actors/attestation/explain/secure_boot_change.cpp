#include "actors/attestation/explain/secure_boot_change.hpp"

#include "actors/attestation/boot/database_updates.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/signature_list.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>

namespace custos::attestation {

namespace {

namespace et = eventlog::event_type;

constexpr std::size_t named_certificates_max = 3;
/// Variables that are told of in other words, or in this order.
constexpr std::array<std::string_view, 4> databases{"PK", "KEK", "db", "dbx"};

/// "db (d719b2cb-...), 3143 bytes: signatures 2" -> "db" (eventlog::describe).
std::string_view name_in(std::string_view text) {
  return text.substr(0, text.find(" ("));
}

std::string_view behind_colon(std::string_view text) {
  const auto colon = text.rfind(": ");
  return colon == std::string_view::npos ? std::string_view() : text.substr(colon + 2);
}

byte_view value_of(const boot_event& e) {
  const auto variable = eventlog::parse_uefi_variable(e.variable, eventlog::surplus_bytes_max);
  return variable ? variable->data : byte_view();
}

/// Certificates by their names, hashes by their number.
struct listed {
  std::vector<std::string> names;
  std::size_t hashes = 0;
};

void tell(std::string& out, char sign, const listed& some) {
  const auto shown = std::min(some.names.size(), named_certificates_max);
  for (std::size_t i = 0; i < shown; ++i)
    out.append(" ").append(1, sign).append(some.names[i]);
  if (const auto more = some.names.size() - shown; more != 0)
    out.append(" ").append(1, sign).append(std::to_string(more)).append(" certificates");
  if (some.hashes != 0)
    out.append(" ")
        .append(1, sign)
        .append(std::to_string(some.hashes))
        .append(some.hashes == 1 ? " hash" : " hashes");
}

/// What `all` lists and `known` does not.
listed only_in(const eventlog::signature_lists& all, const std::set<std::string_view>& known) {
  listed out;
  for (const auto& s : all.signatures) {
    if (known.contains(as_text(s.data)))
      continue;
    if (s.kind != eventlog::signature_kind::x509) {
      ++out.hashes;
      continue;
    }
    const auto certificate = crypto::certificate_from_der(s.data);
    const auto name = certificate ? certificate->common_name() : std::string();
    out.names.push_back(name.empty() ? "a certificate" : plain_name(name));
  }
  return out;
}

std::set<std::string_view> data_of(const eventlog::signature_lists& all) {
  std::set<std::string_view> out;
  for (const auto& s : all.signatures)
    out.insert(as_text(s.data));
  return out;
}

/// Names the entries if both logs are there or the change only appended some. Otherwise it gives
/// their number, which images know as well, and optionally the certificates that it has now.
std::string database_change(const boot_event& before, const boot_event& after,
                            bool with_certificates) {
  std::string out = ":";
  const auto old = eventlog::parse_signature_lists(value_of(before));
  const auto now = eventlog::parse_signature_lists(value_of(after));
  if (!before.variable.empty() && !after.variable.empty() && old && now) {
    tell(out, '+', only_in(*now, data_of(*old)));
    tell(out, '-', only_in(*old, data_of(*now)));
    return out.ends_with(':') ? out + " listed otherwise" : out;
  }
  if (const auto added = appended_signatures(after.variable, before.digest)) {
    tell(out, '+', only_in(*added, {}));
    if (!out.ends_with(':'))
      return out;
  }
  constexpr std::string_view count = "signatures ";
  const auto had = behind_colon(before.text);
  const auto has = behind_colon(after.text);
  if (!had.starts_with(count) || !has.starts_with(count) || had == has)
    out += " other entries";
  else
    out.append(" ")
        .append(had.substr(count.size()))
        .append(" -> ")
        .append(has.substr(count.size()))
        .append(" entries");
  auto current = now && with_certificates ? only_in(*now, {}) : listed();
  current.hashes = 0;
  if (!current.names.empty()) {
    std::ranges::reverse(current.names); // The newest certificates are usually the last.
    out += " (now";
    tell(out, '=', current);
    out += ")";
  }
  return out;
}

/// Returns a phrase about these certificates. It stands out if one of them is named like the
/// signers of distributions, such as "Debian Secure Boot CA".
change_phrase certificate_phrase(std::string label, std::string_view names) {
  const bool is_unusual = names.find("Secure Boot") != std::string_view::npos;
  return {is_unusual ? unusual_change(boot_part::secure_boot)
                     : routine_change(boot_part::secure_boot),
          std::move(label.append(names))};
}

using variable_events = std::map<std::string_view, const boot_event*>;

variable_events variables_in(std::span<const boot_event* const> events) {
  variable_events out;
  for (const auto* const e : events)
    if (e->type == et::efi_variable_driver_config)
      out.emplace(name_in(e->text), e);
  return out;
}

std::vector<change_phrase> variable_changes(const variable_events& before,
                                            const variable_events& after) {
  const auto unusual = unusual_change(boot_part::secure_boot);
  const auto routine = routine_change(boot_part::secure_boot);
  std::vector<change_phrase> out;
  if (const auto state = after.find("SecureBoot"); state != after.end())
    out.push_back({unusual, behind_colon(state->second->text) == "01" ? "Secure Boot on"
                                                                      : "Secure Boot off"});
  for (const auto name : databases) {
    const auto old = before.find(name);
    const auto now = after.find(name);
    if (old != before.end() && now != after.end())
      // With another platform key everything differs, and the names would hide the rest.
      out.push_back(certificate_phrase(
          std::string(name),
          database_change(*old->second, *now->second, name != "dbx" && !after.contains("PK"))));
    else if (old != before.end() || now != after.end())
      out.push_back(
          {routine, std::string(name) + (now == after.end() ? " is missing" : " is new")});
  }
  for (const auto& [name, event] : after)
    if (name != "SecureBoot" && std::ranges::find(databases, name) == databases.end())
      out.push_back({unusual, "Secure Boot's " + plain_name(name)});
  return out;
}

/// Firmware and shim log whatever vouched for a program, and shim its settings the same way.
change_phrase authority_phrase(const boot_event& e) {
  const auto other_signer = routine_change(boot_part::secure_boot);
  const auto name = name_in(e.text);
  auto value = value_of(e);
  for (const std::size_t owner : {std::size_t{0}, eventlog::owner_bytes})
    if (value.size() > owner)
      if (const auto signer = crypto::certificate_from_der(value.subspan(owner)))
        return certificate_phrase("signed by ", plain_name(signer->common_name()));
  const bool is_signer = name == "db" || name == "Shim" || name == "vendor_db" ||
                         name == "MokList" || name == "MokListRT";
  if (is_signer)
    return {other_signer, "another signer"};
  return {name.starts_with("MokList") ? unusual_change(boot_part::mok_list)
                                      : routine_change(boot_part::others),
          plain_name(name)};
}

} // namespace

std::vector<change_phrase> secure_boot_changes(std::span<const boot_event* const> gone,
                                               std::span<const boot_event* const> come) {
  return variable_changes(variables_in(gone), variables_in(come));
}

std::vector<change_phrase> authority_changes(std::span<const boot_event* const> come) {
  std::map<std::string, changed_part> by_text;
  for (const auto* const e : come)
    if (e->type == et::efi_variable_authority && by_text.size() < authorities_max) {
      auto phrase = authority_phrase(*e);
      by_text.emplace(std::move(phrase.text), std::move(phrase.fact));
    }
  std::vector<change_phrase> out;
  out.reserve(by_text.size());
  for (const auto& [text, fact] : by_text)
    out.push_back({fact, text});
  return out;
}

} // namespace custos::attestation
