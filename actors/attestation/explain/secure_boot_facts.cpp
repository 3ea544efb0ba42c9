#include "actors/attestation/explain/secure_boot_facts.hpp"

#include "adapters/crypto/x509.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/signature_list.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/strings.hpp"
#include "messages/protocol/attestation/boot_facts.hpp"

#include <algorithm>
#include <map>

namespace custos::attestation {

namespace {

/// A longer database is only counted.
constexpr std::size_t database_entries_max = 48;

std::string entry_digest(const crypto::sha256_digest& digest) {
  return crypto::hex(digest).substr(0, fact_digest_digits);
}

/// Returns the name of a certificate, or nullopt if the data is none. All hosts have the same few
/// certificates, and parsing them would take longer than judging the boot.
std::optional<std::string> certificate_name(byte_view der) {
  constexpr std::size_t remembered_max = 256;
  thread_local std::map<crypto::sha256_digest, std::optional<std::string>> known;
  if (known.size() >= remembered_max)
    known.clear();
  const auto [place, is_new] = known.try_emplace(crypto::sha256(der));
  if (is_new)
    if (const auto certificate = crypto::certificate_from_der(der)) {
      const auto name = plain_name(certificate->common_name());
      place->second = name.empty() ? "a certificate" : name;
    }
  return place->second;
}

/// Returns an entry for each certificate and for each list of hashes.
std::vector<database_entry> entries_of(const eventlog::signature_lists& lists) {
  std::vector<database_entry> out;
  const auto& all = lists.signatures;
  for (auto first = all.begin(); first != all.end();) {
    if (first->kind == eventlog::signature_kind::x509) {
      out.push_back({entry_digest(crypto::sha256(first->data)),
                     certificate_name(first->data).value_or("a certificate")});
      ++first;
      continue;
    }
    bytes hashes;
    auto next = first;
    // The signatures of one list follow each other directly. A header separates two lists.
    for (const auto* end = first->owner.data(); next != all.end() && next->owner.data() == end;
         ++next) {
      hashes.insert(hashes.end(), next->data.begin(), next->data.end());
      end = next->data.subspan(next->data.size()).data();
    }
    out.push_back(
        {entry_digest(crypto::sha256(hashes)), "", static_cast<std::uint32_t>(next - first)});
    first = next;
  }
  return out;
}

/// An image has only the hint of an event, such as "db (d719...), 3143 bytes: signatures 2".
std::string_view value_in_hint(std::string_view hint) {
  const auto colon = hint.rfind(": ");
  return colon == std::string_view::npos ? std::string_view() : hint.substr(colon + 2);
}

void read_database(const boot_event& e, byte_view value, fact_item& item) {
  constexpr std::string_view count_label = "signatures ";
  if (const auto hint = value_in_hint(e.text); hint.starts_with(count_label))
    item.count = text::number_of<std::uint32_t>(hint.substr(count_label.size())).value_or(0);
  const auto lists = eventlog::parse_signature_lists(value);
  if (e.variable.empty() || !lists)
    return;
  item.entries = entries_of(*lists);
  item.is_listed = item.entries.size() <= database_entries_max;
  if (!item.is_listed)
    item.entries.clear();
}

void read_authority(byte_view value, fact_item& item) {
  if (item.name == sbat_variable) { // Its first line is "sbat,1,2023012900".
    const auto line = as_text(value).substr(0, as_text(value).find('\n'));
    item.label = plain_name(line.substr(line.rfind(',') + 1));
    return;
  }
  for (const std::size_t owner : {std::size_t{0}, eventlog::owner_bytes})
    if (const auto name =
            value.size() > owner ? certificate_name(value.subspan(owner)) : std::nullopt) {
      item.label = *name;
      item.is_listed = true;
      return;
    }
}

std::string database_label(const fact_item& item) {
  std::string out;
  std::uint32_t hashes = 0;
  for (const auto& entry : item.entries) {
    hashes += entry.hashes;
    if (entry.hashes == 0)
      out.append(out.empty() ? "" : ", ").append(entry.name);
  }
  if (item.name == "dbx" || !item.is_listed)
    out = std::to_string(item.count) + (item.count == 1 ? " entry" : " entries");
  else if (hashes != 0)
    out.append(out.empty() ? "" : ", ")
        .append(std::to_string(hashes))
        .append(hashes == 1 ? " hash" : " hashes");
  return item.name + ": " + (out.empty() ? "empty" : out);
}

} // namespace

std::string_view read_secure_boot_item(const boot_event& e, fact_item& item) {
  const bool is_authority = e.type == eventlog::event_type::efi_variable_authority;
  if (!is_authority && e.type != eventlog::event_type::efi_variable_driver_config)
    return "secure-boot";
  item.name = plain_name(std::string_view(e.text).substr(0, e.text.find(" (")));
  const auto variable = eventlog::parse_uefi_variable(e.variable, eventlog::surplus_bytes_max);
  const auto value = variable ? variable->data : byte_view();
  if (is_authority) {
    read_authority(value, item);
    return item.name == sbat_variable ? "revocations" : "authorities";
  }
  if (item.name == "PK" || item.name == "KEK" || item.name == "db" || item.name == "dbx") {
    read_database(e, value, item);
    return item.name == "dbx" ? "revocations" : "signers";
  }
  if (item.name == "SecureBoot")
    item.label = value_in_hint(e.text) == "01" ? "on" : "off";
  return "secure-boot";
}

std::string secure_boot_label(const boot_fact& fact) {
  std::vector<std::string> words;
  for (const auto& item : fact.items) {
    if (item.name == sbat_variable)
      words.push_back(item.name + ": " + item.label);
    else if (!item.name.empty() && (fact.kind == "signers" || fact.kind == "revocations"))
      words.push_back(database_label(item));
    else if (!item.label.empty() && std::ranges::count(words, item.label) == 0)
      words.push_back(item.label);
  }
  if (fact.kind == "signers") // Short forms keep the start, and db matters most.
    std::ranges::reverse(words);
  return text::joined(words, "; ");
}

} // namespace custos::attestation
