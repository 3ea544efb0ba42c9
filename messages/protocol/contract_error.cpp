#include "messages/protocol/contract_error.hpp"

#include "adapters/json/cause.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/causes.hpp"

namespace custos::protocol {

namespace {

constexpr std::size_t error_bytes_max = 65536;
constexpr unsigned first_gateway_status = 502;

} // namespace

std::string contract_error_id(errc code) {
  return "com.custos." + std::string(to_string(code));
}

error error_of_contract(const http::response& r) {
  auto out = make_error(errc::internal, "HTTP status " + std::to_string(r.status));
  if (r.status >= first_gateway_status)
    out = http::error_of(r); // A proxy has answered, or the server itself after a timeout.
  const auto parsed = json::parse_any(r.body, error_bytes_max);
  const auto* const root = parsed ? parsed->if_object() : nullptr;
  const auto* const list = root == nullptr ? nullptr : root->if_contains("messages");
  if (list == nullptr || !list->is_array() || list->get_array().empty() ||
      !list->get_array()[0].is_object())
    return out;
  const auto& message = list->get_array()[0].get_object();
  out.message = json::text_of(message, "default_message");
  out.check = json::text_of(*root, "custos_check");
  const auto id = json::text_of(message, "id");
  for (unsigned i = 1; i <= static_cast<unsigned>(errc::internal); ++i)
    if (id == contract_error_id(static_cast<errc>(i)))
      out.code = static_cast<errc>(i);
  return with_received_cause(std::move(out), json::cause_in(*root, "custos_cause"));
}

} // namespace custos::protocol
