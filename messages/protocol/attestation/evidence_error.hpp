#pragma once
// Errors about evidence: which check failed, and which field of it is at fault.

#include "messages/error.hpp"

#include <exception>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

namespace custos::attestation {

inline error check_error(const char* check, const char* field, std::string message) {
  error e = field_error(errc::attestation_failed, field, std::move(message));
  e.check = check;
  return e;
}

/// The same about one PCR and, where one is at fault, an event of the log.
inline error check_error(const char* check, std::uint32_t pcr, std::optional<std::uint32_t> event,
                         std::string message) {
  error e = make_error(errc::attestation_failed, std::move(message));
  e.check = check;
  e.pcr = pcr;
  e.event = event;
  return e;
}

/// What parsers and matchers say is about the field of the evidence that they were given.
template <class T>
result<T> about(const char* field, result<T> r) {
  if (!r && r.failure().field.empty())
    r.failure().field = field;
  return r;
}

/// The name under which a refusal is counted and kept.
inline std::string reason_of(const error& why) {
  return why.check.empty() ? std::string(to_string(why.code)) : why.check;
}

/// What no check foresaw is a failure that is told and counted: a verifier that ends silently
/// would leave hosts unjudged (CVE-2022-3500).
template <class Call>
std::invoke_result_t<Call> guarded(Call call) {
  try {
    return call();
  } catch (const std::exception& thrown) {
    return make_error(errc::internal, std::string("appraisal: ") + thrown.what());
  }
}

} // namespace custos::attestation
