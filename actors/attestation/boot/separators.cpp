#include "actors/attestation/boot/separators.hpp"

#include "adapters/eventlog/event_types.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace custos::attestation {

namespace {

namespace et = eventlog::event_type;

constexpr std::uint32_t boot_loader_pcr = 4;
constexpr std::string_view calling = "Calling EFI Application from Boot Option";

using separator_value = std::array<std::uint8_t, 4>;
constexpr std::array<separator_value, 2> success_values{{{0, 0, 0, 0}, {0xFF, 0xFF, 0xFF, 0xFF}}};
/// The profile gives a number and no byte order.
constexpr std::array<separator_value, 2> error_values{{{1, 0, 0, 0}, {0, 0, 0, 1}}};

/// The digest of a fixed value, computed once for a whole log.
class digest_of {
public:
  digest_of(crypto::hash_alg bank, byte_view value) : size_(crypto::digest_size(bank)) {
    crypto::digest_into(bank, {value}, std::span(octets_).first(size_));
  }
  [[nodiscard]] bool is(byte_view digest) const {
    return digest.size() == size_ && std::equal(digest.begin(), digest.end(), octets_.begin());
  }

private:
  std::array<std::uint8_t, eventlog::digest_bytes_max> octets_{};
  std::size_t size_;
};

error refused(std::uint32_t pcr, std::optional<std::uint32_t> event, const std::string& what) {
  return check_error("separator", pcr, event, "PCR " + std::to_string(pcr) + ": " + what);
}

result<void> check_one(const eventlog::event& e, byte_view digest, crypto::hash_alg bank,
                       const digest_of& success) {
  if (success.is(digest))
    return {};
  const auto kind = kind_of_separator(digest, bank);
  if (kind == separator_kind::success)
    return {};
  if (kind == separator_kind::firmware_error)
    return refused(e.pcr, e.index, "the firmware ended it with an error separator");
  return refused(e.pcr, e.index,
                 "expected a separator over 00000000, found one over something else");
}

} // namespace

separator_kind kind_of_separator(byte_view digest, crypto::hash_alg bank) {
  for (const auto& value : success_values)
    if (digest_of(bank, value).is(digest))
      return separator_kind::success;
  for (const auto& value : error_values)
    if (digest_of(bank, value).is(digest))
      return separator_kind::firmware_error;
  return separator_kind::other;
}

result<void> check_separators(const eventlog::parsed_log& log, crypto::hash_alg bank,
                              std::uint32_t pcrs) {
  pcrs &= firmware_pcrs;
  const digest_of success(bank, success_values.front());
  const digest_of call(bank, as_bytes(calling));
  std::uint32_t ended = 0;
  bool called = false;
  for (const auto& e : log.events) {
    if (e.pcr >= eventlog::pcrs_max || !has(pcrs, e.pcr) || e.type == et::no_action)
      continue;
    const auto digest = log.digest(e, bank);
    const bool separated = has(ended, e.pcr);
    if (e.type == et::separator) {
      if (separated)
        return refused(e.pcr, e.index, "a second separator");
      CUSTOS_CHECK(check_one(e, digest, bank, success));
      ended |= 1U << e.pcr;
    } else if (e.pcr == boot_loader_pcr && call.is(digest)) {
      // Behind the separator the firmware says so again for each further boot option it tries.
      if (!called && separated)
        return refused(e.pcr, e.index, "the first call of a boot option lies behind the separator");
      if (called && !separated)
        return refused(e.pcr, e.index, "a second call of a boot option before the separator");
      called = true;
    }
  }
  if (const auto missing = pcrs & ~ended; missing != 0)
    return refused(*pcrs_in(missing).begin(), std::nullopt,
                   "expected a separator; the log has none");
  return {};
}

} // namespace custos::attestation
