#pragma once
// Recognises updates of Secure Boot's databases. A signed update appends signature lists to the
// variable (UEFI 2.10, 8.2.6), so the measured value without its last lists has the old digest.
// Pure.

#include "adapters/eventlog/eventlog.hpp"
#include "adapters/eventlog/signature_list.hpp"
#include "messages/config.hpp"

#include <functional>
#include <optional>
#include <span>

namespace custos::attestation {

/// At most so many lists are taken from the end of a variable.
inline constexpr std::size_t appended_lists_max = 32;

/// Returns the signatures that were appended to a variable whose event had `old_digest`, or nullopt
/// if it changed in another way. `variable` is the UEFI_VARIABLE_DATA that the result looks into.
std::optional<eventlog::signature_lists> appended_signatures(byte_view variable,
                                                             byte_view old_digest);

using digest_test = std::function<bool(byte_view)>;
using event_test = std::function<bool(const eventlog::event&)>;

/// Compares the PCR 7 of one log with accepted states, apart from the updates that an image allows.
/// The caller must check that the log leads to the quoted value.
class update_matcher {
public:
  update_matcher(const base_image& image, const eventlog::parsed_log& log, crypto::hash_alg bank)
      : image_(image), log_(log), bank_(bank) {}

  /// Returns whether allowed updates lead to the event's database from one whose digest passes
  /// `is_former`. That test sees the newest first.
  [[nodiscard]] bool is_update(const eventlog::event& e, const digest_test& is_former) const;

  /// Returns whether the firmware has logged here that it verified a program with an allowed
  /// certificate.
  [[nodiscard]] bool is_allowed_authority(const eventlog::event& e) const;

  /// Returns whether the log has the expected events, except for the allowed updates. `fills_gap`
  /// decides in place of an expected event that has no digest.
  [[nodiscard]] bool follows(std::span<const image_event> expected, bool any_order,
                             const event_test& fills_gap = {}) const;

private:
  [[nodiscard]] byte_view verified_data(const eventlog::event& e) const;
  [[nodiscard]] bool is_allowed_certificate(byte_view der) const;
  [[nodiscard]] bool may_append(std::string_view variable, byte_view list) const;
  [[nodiscard]] bool is_or_updates(const eventlog::event& e, const image_event& expected,
                                   const event_test& fills_gap) const;

  const base_image& image_;
  const eventlog::parsed_log& log_;
  crypto::hash_alg bank_;
};

} // namespace custos::attestation
