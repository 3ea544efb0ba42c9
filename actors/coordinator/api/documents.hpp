#pragma once
// What the bodies of requests, the answers of nodes and stored documents have in common: limits,
// and how their parts are read. Pure.

#include "adapters/json/json.hpp"
#include "messages/error.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

/// Of a request, unless its operation says otherwise.
inline constexpr std::size_t body_bytes_max = 1U << 20U;
inline constexpr std::size_t node_answer_bytes_max = 8U << 20U;
inline constexpr std::size_t text_bytes_max = 512;
inline constexpr std::size_t name_bytes_max = 128;
inline constexpr std::size_t url_bytes_max = 512;
inline constexpr std::size_t pem_bytes_max = 65536;
/// Of one list, and lists of one CA.
inline constexpr std::size_t crl_pem_bytes_max = 1U << 20U;
inline constexpr std::size_t crls_max = 32;

/// A list of texts; if it is `optional`, one that is not there is empty.
result<std::vector<std::string>> read_texts(json::object& o, std::string_view name,
                                            std::size_t texts_max, std::size_t bytes_max,
                                            bool optional = false);

/// Parses a document that the coordinator has already checked. Returns an empty object if it is not
/// one.
boost::json::object stored_object(std::string_view document);

/// "a, b".
template <class Texts>
std::string joined(const Texts& texts) {
  std::string out;
  for (const auto& text : texts)
    out.append(out.empty() ? "" : ", ").append(text);
  return out;
}

/// errc::not_found: `field` names nothing that is there.
error no_such(std::string field);
/// errc::invalid_argument: what was expected of the name of an object.
error bad_object_name(std::string_view field);

} // namespace custos::coordinator
