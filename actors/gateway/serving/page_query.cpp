#include "actors/gateway/serving/page_query.hpp"

namespace custos::gateway {

result<std::optional<page_query>> page_query_of(const http::request& request, std::uint32_t usual,
                                                std::uint32_t most, std::string_view what) {
  const auto after = request.query.find("after");
  const auto limit = request.query.find("limit");
  if (after == request.query.end() && limit == request.query.end())
    return std::optional<page_query>();
  const auto count =
      limit == request.query.end() ? std::optional(usual) : number_in<std::uint32_t>(limit->second);
  if (!count || *count == 0 || *count > most)
    return field_error(errc::invalid_argument, "limit",
                       "expected a number of " + std::string(what) + ", 1 to " +
                           std::to_string(most));
  return std::optional(page_query{after == request.query.end() ? "" : after->second, *count});
}

} // namespace custos::gateway
