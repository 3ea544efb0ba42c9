#pragma once
// One thing that is wrong with a site, or that is unknown about it (docs/reference/findings.md).

#include "messages/protocol/document.hpp"

namespace custos::protocol {

inline constexpr std::size_t finding_subjects_max = 10;

struct finding {
  std::string code;
  std::string severity = {}; ///< It is critical, warning, unknown or notice.
  std::string topic = {};    ///< The line of `custos status` that it belongs to.
  /// Whether `custos status` exits with 1 even without --check.
  bool fails_status = false;
  std::string cluster = {};
  std::vector<std::string> subjects =
      {};                 ///< The first hosts, servers or other things that it concerns.
  std::int64_t count = 0; ///< The number of all subjects.
  std::string provider = {};
  std::int64_t at = 0;      ///< The Unix time of a backup, a refusal or an expiry.
  std::string detail = {};  ///< The source's own words, which are untrusted text.
  std::string message = {}; ///< A sentence that is made from the other members.
  std::string remedy = {};  ///< A command that shows more or mends it.
};
BOOST_DESCRIBE_STRUCT(finding, (),
                      (code, severity, topic, fails_status, cluster, subjects, count, provider, at,
                       detail, message, remedy))
inline bool keeps_empty(const finding& one, const void* member) {
  return member != &one.cluster && member != &one.provider && member != &one.at &&
         member != &one.detail;
}

} // namespace custos::protocol
