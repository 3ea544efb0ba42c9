#pragma once
// Shortens a node's refusal for a person at a terminal.

#include "messages/first_difference.hpp"

#include <string>
#include <string_view>

namespace custos::runtime::usage {

/// A node describes a refused boot in words, and then names the first event of the boot log that
/// differs. This returns the text without that event, and any other text unchanged.
inline std::string without_boot_event(std::string_view text) {
  const auto start = text.find(first_difference_label);
  if (start == std::string_view::npos)
    return std::string(text);
  const auto end = text.find('\n', start);
  return std::string(text.substr(0, start + 1))
      .append(end == std::string_view::npos ? std::string_view() : text.substr(end));
}

/// Returns a refusal without the boot log's event, and with an unknown TPM described in everyday
/// words.
inline std::string plain_refusal(std::string_view text) {
  auto out = without_boot_event(text);
  for (const std::string_view reason :
       {"the endorsement key is not listed and no TPM CA is configured",
        "the endorsement key is not listed and came without a certificate"})
    if (const auto at = out.find(reason); at != std::string::npos)
      out.replace(at, reason.size(), "its TPM is not approved yet");
  return out;
}

/// Returns the text without the digest of a change, which only programs compare.
inline std::string without_change_digest(std::string text) {
  if (const auto start = text.rfind(" [digest "); start != std::string::npos)
    if (const auto end = text.find(']', start); end != std::string::npos)
      text.erase(start, end + 1 - start);
  return text;
}

/// Returns a refusal for the boot screen, which has room only for its cause.
inline std::string refusal_at_boot(std::string_view text) {
  auto out = plain_refusal(text);
  if (constexpr std::string_view lead = "the host is not attested: "; out.starts_with(lead))
    out.erase(0, lead.size());
  if (const auto unchanged = out.rfind("; ");
      unchanged != std::string::npos && out.ends_with(" equal."))
    out.erase(unchanged);
  return out;
}

} // namespace custos::runtime::usage
