#include "actors/gateway/serving/claims.hpp"

#include "adapters/jose/jose.hpp"
#include "adapters/json/json.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

/// Whole seconds of a NumericDate, which may have a fraction (RFC 7519, 2).
std::optional<std::int64_t> time_claim(const bj::object& claims, std::string_view name) {
  constexpr std::int64_t time_max = 1'000'000'000'000;
  const auto* const v = claims.if_contains(name);
  std::int64_t out = -1;
  if (v != nullptr && v->is_int64())
    out = v->get_int64();
  else if (v != nullptr && v->is_double() && v->get_double() >= 0 && v->get_double() <= time_max)
    out = static_cast<std::int64_t>(v->get_double());
  if (out < 0 || out > time_max)
    return std::nullopt;
  return out;
}

} // namespace

error bad_claim(std::string_view check, std::string_view claim, std::string message) {
  auto out = field_error(errc::token_invalid, std::string(claim), std::move(message));
  out.check = check;
  return out;
}

result<bj::object> claims_of(std::string_view payload) {
  auto parsed = json::parse_any(payload, jose::token_bytes_max);
  if (!parsed || !parsed->is_object())
    return bad_claim("token-claims", "payload", "expected a JSON object of claims");
  return std::move(parsed->get_object());
}

std::optional<std::string> text_claim(const bj::object& claims, std::string_view name) {
  const auto* const v = claims.if_contains(name);
  if (v == nullptr || !v->is_string() || v->get_string().empty())
    return std::nullopt;
  return std::string(v->get_string());
}

std::vector<std::string> list_claim(const bj::object& claims, std::string_view name) {
  std::vector<std::string> out;
  const auto* const v = claims.if_contains(name);
  if (v != nullptr && v->is_string())
    out.emplace_back(v->get_string());
  if (v != nullptr && v->is_array())
    for (const auto& one : v->get_array())
      if (one.is_string())
        out.emplace_back(one.get_string());
  return out;
}

result<void> check_claims(const bj::object& claims, std::string_view audience, std::int64_t now) {
  const auto given = list_claim(claims, "aud");
  if (std::ranges::find(given, audience) == given.end())
    return bad_claim("token-audience", "aud", "expected " + std::string(audience));
  const auto expires = time_claim(claims, "exp");
  if (!expires || *expires + token_leeway_s <= now)
    return bad_claim("token-expired", "exp", "expected a time that has not passed");
  const auto from = time_claim(claims, "nbf");
  if (claims.contains("nbf") && (!from || *from - token_leeway_s > now))
    return bad_claim("token-not-yet", "nbf", "expected a time that has passed");
  return {};
}

} // namespace custos::gateway
