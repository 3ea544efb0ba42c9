#pragma once
// The order of a host's boots, by which the coordinator finds the newest of the nodes' verdicts.

#include "messages/host_verdict.hpp"

#include <boost/json/object.hpp>

namespace custos::protocol {

inline constexpr const char* boot_order_member = "boot_order";
inline constexpr const char* log_order_member = "log_order";

/// Returns the length of the software's log in the host's last verdict, or 0. Within a boot, this
/// orders verdicts more exactly than the clocks of two nodes.
inline std::int64_t log_order_of(const host_record& record) {
  const bool has_log = record.last.accepted && record.software && record.is_software_current;
  return has_log ? static_cast<std::int64_t>(record.software->state->entries) : 0;
}

/// The bits of an order that change with each approved return to a snapshot.
inline constexpr std::int64_t boot_order_rollback_bits = std::int64_t{0xF} << 48U;

/// Returns those bits and two bytes of the attestation key's name, above the TPM's 32-bit count of
/// boots, or 0 if the node has seen no quote.
inline std::int64_t boot_order_of(const host_record& record) {
  const auto& name = record.ak_name;
  if (name.size() < 2)
    return 0;
  return static_cast<std::int64_t>(std::uint64_t{record.rollbacks % 16U} << 48U |
                                   std::uint64_t{name[name.size() - 2]} << 40U |
                                   std::uint64_t{name.back()} << 32U | record.reset_count);
}

/// Returns a document about the host's last verdict with the order of its boot. The document is
/// unchanged if the host did not sign that evidence.
inline boost::json::object with_boot_order(boost::json::object document,
                                           const host_record& record) {
  const bool is_signed = record.last.accepted || record.failed_since == record.last.at;
  if (const auto order = boot_order_of(record); is_signed && order != 0)
    document[boot_order_member] = order;
  return document;
}

/// Returns the document as users get it.
inline boost::json::object without_boot_order(boost::json::object document) {
  document.stable_erase(boot_order_member);
  return document;
}

} // namespace custos::protocol
