#pragma once
// The FilterSpecs of the contract: in the query of a GET each member is a parameter, repeated for a
// set; in a POST the body is the structure, which may be missing. What is not named lets everything
// pass. Errors name the parameter or member. Pure.

#include "actors/coordinator/api/contract.hpp"
#include "adapters/http/http.hpp"
#include "adapters/json/json.hpp"

#include <algorithm>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

/// Whether one set of a FilterSpec lets a value pass.
template <class T, class U = T>
bool lets_pass(const std::vector<T>& wanted, const U& value) {
  return wanted.empty() || std::find(wanted.begin(), wanted.end(), value) != wanted.end();
}

/// One set of a FilterSpec.
class wanted_set {
public:
  wanted_set() = default;
  explicit wanted_set(std::vector<std::string> values) : values_(std::move(values)) {}
  [[nodiscard]] bool takes(std::string_view value) const;

private:
  std::vector<std::string> values_; ///< empty: everything
};

using words = std::initializer_list<std::string_view>;

/// `enumeration`: the values there are; empty: any.
result<wanted_set> wanted_in(const http::request& r, std::string_view name, words enumeration = {});
result<wanted_set> wanted_in(json::object& spec, std::string_view name, words enumeration = {});

/// A parameter that an operation does not have is an error, for it would be a filter that does not
/// filter. `known` beside those that every operation has.
result<void> check_parameters(const http::request& r, words known);

/// The body of a POST that takes a FilterSpec; one that is not set is missing or null.
result<json::object> filter_body(std::string_view body);

/// A list of ti:NetworkAddress; empty: any.
result<std::vector<network_address>> addresses_in(json::object& spec, std::string_view name);

} // namespace custos::coordinator
