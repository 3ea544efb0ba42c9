#pragma once
// Selects hosts by the facts of their boots. The result is for people, and grants nothing. Pure.

#include "adapters/http/http.hpp"
#include "messages/boot_facts.hpp"
#include "messages/error.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace custos::attestation {

inline constexpr std::size_t boot_conditions_max = 8;
/// A condition of this kind is about one argument of the command line.
inline constexpr std::string_view argument_kind = "argument";

struct boot_condition {
  std::string kind;  ///< One of fact_kinds, or argument_kind.
  std::string value; ///< The beginning of a digest, whole words of a label, or an argument.
  bool is_negated = false;
  friend bool operator==(const boot_condition&, const boot_condition&) = default;
};
/// A boot must meet all conditions.
using boot_filter = std::vector<boot_condition>;

/// Reads conditions of the form KIND=VALUE. An error names `prefix` followed by "with" or
/// "without".
result<boot_filter> read_boot_filter(const std::vector<std::string>& with,
                                     const std::vector<std::string>& without,
                                     std::string_view prefix = {});
/// Reads the parameters `with` and `without`.
result<boot_filter> boot_filter_of(const http::request& request);
/// Returns those parameters, each after an ampersand.
std::string parameters_of(const boot_filter& filter);

/// Finds one kind of fact in many boots. It first looks where the previous boot had it, because
/// reading the other facts of a large fleet costs more than the rest of a list.
class fact_finder {
public:
  explicit fact_finder(std::string_view kind) : kind_(kind) {}
  /// Returns null if the boot has no such fact.
  const fact_ptr* find(const boot_facts& boot);

private:
  std::string kind_;
  std::size_t position_ = 0;
};

struct filter_answer {
  std::optional<bool> matches = {}; ///< This is unset if a fact or its label is not known.
  bool rests_on_claim = false;      ///< A label was compared that the TPM does not prove.
};

class boot_matcher {
public:
  explicit boot_matcher(const boot_filter& filter);
  filter_answer test(const boot_facts& boot);

private:
  struct prepared {
    boot_condition condition;
    fact_finder finder;
    bool is_argument = false;
    bool may_be_digest = false;
  };
  static filter_answer compare(const prepared& wanted, const boot_fact& fact);

  std::vector<prepared> conditions_;
};

} // namespace custos::attestation
