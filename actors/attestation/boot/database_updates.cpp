#include "actors/attestation/boot/database_updates.hpp"

#include "actors/attestation/boot/secure_boot.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/writer.hpp"
#include "messages/protocol/attestation/image_parts.hpp"
#include "messages/secure_boot_updates.hpp"

#include <algorithm>
#include <boost/endian/conversion.hpp>

namespace custos::attestation {

namespace {

constexpr std::size_t list_size_offset = 16;

/// Returns where each list of a well-formed variable starts.
std::vector<std::size_t> list_offsets(byte_view value) {
  std::vector<std::size_t> out;
  for (std::size_t at = 0; at < value.size();
       at += boost::endian::load_little_u32(value.data() + at + list_size_offset))
    out.push_back(at);
  return out;
}

/// The hint is the image's own, so it can be trusted.
bool is_authority_of_db(const image_event& e) {
  return e.type == eventlog::event_type::efi_variable_authority && e.hint.starts_with("db (");
}

} // namespace

std::optional<eventlog::signature_lists> appended_signatures(byte_view variable,
                                                             byte_view old_digest) {
  const auto parsed = eventlog::parse_uefi_variable(variable);
  const auto bank = std::ranges::find(crypto::hash_algs, old_digest.size(), crypto::digest_size);
  if (!parsed || bank == crypto::hash_algs.end() ||
      (parsed->name != "KEK" && parsed->name != "db" && parsed->name != "dbx") ||
      !eventlog::parse_signature_lists(parsed->data))
    return std::nullopt;
  auto offsets = list_offsets(parsed->data);
  for (std::size_t taken = 0; taken < appended_lists_max && !offsets.empty(); ++taken) {
    const auto old = eventlog::make_uefi_variable(parsed->guid, parsed->name,
                                                  parsed->data.first(offsets.back()));
    if (std::ranges::equal(crypto::digest(*bank, {old}), old_digest)) {
      auto added = eventlog::parse_signature_lists(parsed->data.subspan(offsets.back()));
      return added ? std::optional(*std::move(added)) : std::nullopt;
    }
    offsets.pop_back();
  }
  return std::nullopt;
}

byte_view update_matcher::verified_data(const eventlog::event& e) const {
  const auto data = eventlog::measured_data(log_, e, bank_);
  return data ? *data : byte_view();
}

bool update_matcher::is_allowed_certificate(byte_view der) const {
  return std::ranges::any_of(image_.allowed_updates->certificates,
                             [der](const bytes& one) { return std::ranges::equal(one, der); }) &&
         !is_withdrawn(image_, part_kind::certificate, crypto::sha256(der));
}

bool update_matcher::may_append(std::string_view variable, byte_view list) const {
  if (variable == "dbx")
    return image_.allowed_updates->revocations && !is_withdrawn(image_, part_kind::dbx_updates, {});
  const auto added = eventlog::parse_signature_lists(list);
  return (variable == "db" || variable == "KEK") && added && added->others == 0 &&
         std::ranges::all_of(added->signatures, [this](const eventlog::signature& s) {
           return s.kind == eventlog::signature_kind::x509 && is_allowed_certificate(s.data);
         });
}

/// A former digest covers the variable's name, so the name is the one that was accepted.
bool update_matcher::is_update(const eventlog::event& e, const digest_test& is_former) const {
  if (!image_.allowed_updates || e.type != eventlog::event_type::efi_variable_driver_config)
    return false;
  const auto variable = eventlog::parse_uefi_variable(verified_data(e));
  if (!variable || !eventlog::parse_signature_lists(variable->data))
    return false;
  auto value = variable->data;
  auto offsets = list_offsets(value);
  for (std::size_t taken = 0; taken < appended_lists_max && !offsets.empty(); ++taken) {
    if (!may_append(variable->name, value.subspan(offsets.back())))
      return false;
    value = value.first(offsets.back());
    offsets.pop_back();
    if (is_former(crypto::digest(
            bank_, {eventlog::make_uefi_variable(variable->guid, variable->name, value)})))
      return true;
  }
  return false;
}

bool update_matcher::is_allowed_authority(const eventlog::event& e) const {
  if (!image_.allowed_updates || e.type != eventlog::event_type::efi_variable_authority)
    return false;
  const auto variable = eventlog::parse_uefi_variable(verified_data(e));
  return variable && variable->name == "db" && variable->data.size() > eventlog::owner_bytes &&
         is_allowed_certificate(variable->data.subspan(eventlog::owner_bytes));
}

bool update_matcher::is_or_updates(const eventlog::event& e, const image_event& expected,
                                   const event_test& fills_gap) const {
  if (e.type != expected.type)
    return false;
  if (expected.digest.empty())
    return fills_gap && fills_gap(e);
  const auto is_expected = [&expected](byte_view digest) {
    return std::ranges::equal(digest, expected.digest);
  };
  return is_expected(log_.digest(e, bank_)) || is_update(e, is_expected);
}

bool update_matcher::follows(std::span<const image_event> expected, bool any_order,
                             const event_test& fills_gap) const {
  auto rest = expected;
  bool has_new_authority = false;
  // A new certificate may vouch for a program in place of an old one, or beside it.
  const auto skip_replaced = [&](const eventlog::event* next) {
    while (has_new_authority && !rest.empty() && is_authority_of_db(rest.front()) &&
           (next == nullptr || !is_or_updates(*next, rest.front(), fills_gap)))
      rest = rest.subspan(1);
  };
  for (const auto& e : log_.events) {
    if (!eventlog::is_judged(e, secure_boot_pcr))
      continue;
    const auto is_it = [&](const image_event& x) { return is_or_updates(e, x, fills_gap); };
    if (any_order) {
      if (std::ranges::none_of(expected, is_it) && !is_allowed_authority(e))
        return false;
      continue;
    }
    if (is_allowed_authority(e) && (rest.empty() || !is_it(rest.front()))) {
      has_new_authority = true;
      continue;
    }
    skip_replaced(&e);
    if (rest.empty() || !is_it(rest.front()))
      return false;
    rest = rest.subspan(1);
  }
  skip_replaced(nullptr);
  return any_order || rest.empty();
}

} // namespace custos::attestation
