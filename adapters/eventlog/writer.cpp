#include "adapters/eventlog/writer.hpp"

#include "adapters/eventlog/event_types.hpp"

#include <array>
#include <cassert>
#include <string_view>

namespace custos::eventlog {

writer::writer(std::span<const crypto::hash_alg> banks) : banks_(banks.begin(), banks.end()) {
  assert(!banks_.empty() && banks_.size() <= banks_max);
  // TCG_EfiSpecIDEvent: platform class client, version 2.0 errata 5, 64-bit UINTN.
  little_endian_writer header;
  header.octets(as_bytes(std::string_view("Spec ID Event03\0", 16))).number(0, 4);
  header.octets(std::array<std::uint8_t, 4>{0, 2, 5, 2}).number(banks_.size(), 4);
  for (const auto alg : banks_)
    header.number(static_cast<std::uint16_t>(alg), 2).number(crypto::digest_size(alg), 2);
  header.number(0, 1); // no vendor information
  const bytes no_digest(crypto::digest_size(crypto::hash_alg::sha1));
  log_.number(0, 4).number(event_type::no_action, 4).octets(no_digest).part(header.view(), 4);
}

void writer::add_startup_locality(std::uint8_t locality) {
  bytes data = to_bytes(std::string_view("StartupLocality\0", 16));
  data.push_back(locality);
  std::vector<bytes> zeros;
  zeros.reserve(banks_.size());
  for (const auto alg : banks_)
    zeros.emplace_back(crypto::digest_size(alg), std::uint8_t{0});
  add(0, event_type::no_action, data, zeros);
}

void writer::add(std::uint32_t pcr, std::uint32_t type, byte_view data,
                 std::span<const bytes> digests) {
  assert(pcr < pcrs_max && digests.size() == banks_.size());
  log_.number(pcr, 4).number(type, 4).number(banks_.size(), 4);
  for (std::size_t i = 0; i < banks_.size(); ++i) {
    assert(digests[i].size() == crypto::digest_size(banks_[i]));
    log_.number(static_cast<std::uint16_t>(banks_[i]), 2).octets(digests[i]);
  }
  log_.part(data, 4);
}

std::vector<bytes> writer::add_measured(std::uint32_t pcr, std::uint32_t type, byte_view data,
                                        byte_view measured) {
  std::vector<bytes> digests;
  digests.reserve(banks_.size());
  for (const auto alg : banks_)
    digests.push_back(crypto::digest(alg, {measured}));
  add(pcr, type, data, digests);
  return digests;
}

bytes make_uefi_variable(std::span<const std::uint8_t, 16> guid, std::string_view name,
                         byte_view data) {
  little_endian_writer out;
  out.octets(guid).number(name.size(), 8).number(data.size(), 8);
  for (const auto c : as_bytes(name))
    out.number(c, 2);
  return out.octets(data).take();
}

bytes make_signature(std::span<const std::uint8_t, 16> owner, byte_view data) {
  return little_endian_writer(owner.size() + data.size()).octets(owner).octets(data).take();
}

bytes make_signature_list(signature_kind kind, std::span<const std::uint8_t, 16> owner,
                          std::span<const bytes> signatures) {
  assert(!signatures.empty());
  constexpr std::size_t header_bytes = 28;
  const auto one_bytes = owner.size() + signatures.front().size();
  little_endian_writer out;
  out.octets(kind == signature_kind::x509 ? x509_list_guid : sha256_list_guid);
  out.number(header_bytes + signatures.size() * one_bytes, 4);
  out.number(0, 4); // no header of the type
  out.number(one_bytes, 4);
  for (const auto& s : signatures) {
    assert(s.size() + owner.size() == one_bytes);
    out.octets(make_signature(owner, s));
  }
  return out.take();
}

} // namespace custos::eventlog
