// The command line's side of the guard: consent, warnings and the number of the change.

#include "adapters/crypto/crypto.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/confirm.hpp"
#include "cli/impact/announcement.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/contract_error.hpp"

#include <sstream>

namespace custos::cli {

namespace {

std::string_view header_of_answer(const http::response& answer, std::string_view name) {
  for (const auto& one : answer.headers)
    if (text::lower_case(one.name) == text::lower_case(name))
      return one.value;
  return {};
}

void take_remarks(const session& s, const http::response& answer) {
  if (const auto number = header_of_answer(answer, protocol::change_header); !number.empty())
    s.remarks().change = number;
  const auto sent = crypto::from_base64url(header_of_answer(answer, protocol::remarks_header));
  if (const auto document = sent ? json::parsed_object(as_text(*sent)) : std::nullopt) {
    const auto remarks = protocol::decode<protocol::change_remarks>(*document);
    s.remarks().is_final |= remarks.is_final;
    announce(s, remarks);
  }
}

} // namespace

result<http::response> session::send_change(const http::call& call) {
  const bool asks = can_prompt(*this) && !options_.as_task;
  const bool is_confirmed = !is_harmless_only_ && (options_.yes || remarks_.has_consent);
  auto sent = call;
  if (is_harmless_only_)
    sent.headers.push_back({protocol::confirm_header, "no"});
  else
    sent.headers.push_back({protocol::confirm_header, is_confirmed ? "yes" : "ask"});
  if (!remarks_.change.empty())
    sent.headers.push_back({protocol::change_header, remarks_.change});
  auto sending = send(std::move(sent));
  if (!sending && sending.failure().field == call.url &&
      sending.failure().reason == cause::response_lost)
    sending.failure().message += ". The change may have been made, so check before you repeat it";
  CUSTOS_TRY(auto answer, std::move(sending));
  take_remarks(*this, answer);
  auto refusal = refused_ ? protocol::error_of_contract(answer) : error();
  if (refusal.check != protocol::unconfirmed_check || is_confirmed)
    return answer;
  refused_ = false;
  std::istringstream effect(refusal.message);
  std::ranges::replace(refusal.message, '\n', ' ');
  refusal.field = "--yes";
  if (is_harmless_only_)
    return refusal;
  if (!asks) {
    refusal.message = "the change needs this option. " + refusal.message;
    return refusal;
  }
  for (std::string line; std::getline(effect, line);)
    if (remarks_.is_new(line))
      say(text::printable(line));
  CUSTOS_CHECK(require_consent(*this, "Make this change?"));
  return send_change(call);
}

} // namespace custos::cli
