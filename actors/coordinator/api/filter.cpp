#include "actors/coordinator/api/filter.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "adapters/http/query.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

constexpr std::size_t values_max = 4096;
constexpr std::size_t value_bytes_max = 512;

bool is_among(std::string_view value, words list) {
  return std::find(list.begin(), list.end(), value) != list.end();
}

result<wanted_set> checked(std::vector<std::string> values, const std::string& field,
                           words enumeration) {
  if (enumeration.size() > 0)
    for (const auto& value : values)
      if (!is_among(value, enumeration))
        return field_error(errc::invalid_argument, field, "expected one of " + joined(enumeration));
  return wanted_set(std::move(values));
}

} // namespace

bool wanted_set::takes(std::string_view value) const {
  return lets_pass(values_, value);
}

result<wanted_set> wanted_in(const http::request& r, std::string_view name, words enumeration) {
  return checked(http::values_of(r, name), std::string(name), enumeration);
}

result<wanted_set> wanted_in(json::object& spec, std::string_view name, words enumeration) {
  CUSTOS_TRY(auto values, read_texts(spec, name, values_max, value_bytes_max, true));
  return checked(std::move(values), spec.path() + "/" + std::string(name), enumeration);
}

result<void> check_parameters(const http::request& r, words known) {
  for (const auto& [name, value] : r.query)
    if (!is_among(name, known) && !is_among(name, {"action", "vmw-task"}))
      return field_error(errc::invalid_argument, name,
                         known.size() == 0 ? "expected no such parameter"
                                           : "expected one of " + joined(known));
  return {};
}

result<json::object> filter_body(std::string_view body) {
  body = body.substr(0, body.find_last_not_of(" \t\r\n") + 1); // Go's encoder ends the line
  return json::parse_object(body.empty() || body == "null" ? "{}" : body, body_bytes_max);
}

result<std::vector<network_address>> addresses_in(json::object& spec, std::string_view name) {
  CUSTOS_TRY(const auto items, spec.array(name, values_max, true));
  std::vector<network_address> out;
  for (const auto& item : items) {
    CUSTOS_TRY(auto address, item.as_object());
    network_address one;
    CUSTOS_TRY(one.hostname, address.string("hostname", value_bytes_max));
    CUSTOS_TRY(const auto port, address.optional_integer("port", 1, 65535));
    one.port = static_cast<std::uint16_t>(port.value_or(one.port));
    CUSTOS_CHECK(address.finish());
    out.push_back(std::move(one));
  }
  return out;
}

} // namespace custos::coordinator
