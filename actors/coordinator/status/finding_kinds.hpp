#pragma once
// The table of all findings, and the words for each. Pure.

#include "messages/protocol/finding.hpp"

#include <span>

namespace custos::coordinator {

/// The most urgent comes first.
enum class severity : std::uint8_t { critical, warning, unknown, notice };

/// Returns the name that findings use.
std::string_view name_of_severity(severity level);
/// Returns the severity of a finding. One that this release cannot read is unknown.
severity severity_of(const protocol::finding& one);
/// Returns whether the finding makes the site unhealthy: it is no notice, and its code is not in
/// `ignored`.
bool needs_attention(const protocol::finding& one, std::span<const std::string> ignored = {});

/// How plain `custos status` shows a finding.
enum class status_form : std::uint8_t {
  own_line,
  in_summary, ///< The line of its topic includes it, and shows its remedy.
};

struct finding_kind {
  std::string_view code;
  severity level;
  std::string_view topic;
  status_form form;
  std::string_view sentence;  ///< A pattern for filled_in().
  std::string_view line = {}; ///< A pattern for its own line, if that is not the sentence.
};

/// Returns all kinds.
std::span<const finding_kind> finding_kinds();
/// Returns the kind with this code, or null if it is from a later release.
const finding_kind* finding_kind_of(std::string_view code);

/// Returns the pattern with the finding's facts in place of {subjects}, {hosts}, {count},
/// {cluster}, {provider}, {time} and {detail}. The result is printable.
std::string filled_in(std::string_view pattern, const protocol::finding& one);

/// Adds what follows from the code, which must be in the table, and limits the subjects.
protocol::finding completed_finding(protocol::finding facts);

} // namespace custos::coordinator
