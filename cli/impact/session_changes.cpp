// The command line's side of the guard: consent, warnings and the number of the change.

#include "adapters/crypto/crypto.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/confirm.hpp"
#include "cli/fallback/node_fallback.hpp"
#include "cli/impact/announcement.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/contract_error.hpp"
#include "messages/protocol/impact/shown_effects.hpp"

#include <algorithm>
#include <ranges>
#include <set>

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

std::vector<std::string> lines_of_effect(const std::string& message) {
  std::vector<std::string> out;
  for (const auto line : std::views::split(message, '\n'))
    out.emplace_back(line.begin(), line.end());
  return out;
}

/// Returns the refusal for a caller who cannot be asked.
error needing_option(error refusal, bool is_harmless_only) {
  std::ranges::replace(refusal.message, '\n', ' ');
  refusal.field = "--yes";
  if (!is_harmless_only)
    refusal.message.insert(0, "the change needs this option. ");
  return refusal;
}

} // namespace

result<http::response> session::send_change(const http::call& call) {
  bool agrees_to_all = !is_harmless_only_ && (options_.yes || remarks_.has_consent);
  std::set<std::string> shown;
  for (;;) {
    auto sent = call;
    const auto* const consent = agrees_to_all || !shown.empty() ? "yes" : "ask";
    sent.headers.push_back({protocol::confirm_header, is_harmless_only_ ? "no" : consent});
    if (!agrees_to_all && !shown.empty())
      sent.headers.push_back({protocol::shown_header, text::joined(shown, ",")});
    if (!remarks_.change.empty())
      sent.headers.push_back({protocol::change_header, remarks_.change});
    auto answer = nodes_ ? nodes_->serve(std::move(sent)) : send(std::move(sent));
    if (nodes_)
      refused_ = !answer;
    if (answer)
      take_remarks(*this, *answer);
    else if (answer.failure().field == call.url && answer.failure().reason == cause::response_lost)
      answer.failure().message += ". The change may have been made, so check before you repeat it";
    if (!refused_ || agrees_to_all)
      return answer;
    auto refusal = answer ? protocol::error_of_contract(*answer) : answer.failure();
    if (refusal.check != protocol::unconfirmed_check)
      return answer;
    refused_ = false;
    if (is_harmless_only_ || options_.as_task || !can_prompt(*this))
      return needing_option(std::move(refusal), is_harmless_only_);
    // The same question can only come again if a line has not arrived as the guard wrote it.
    agrees_to_all = true;
    for (const auto& line : lines_of_effect(refusal.message)) {
      agrees_to_all = !shown.insert(protocol::id_of_sentence(line)).second && agrees_to_all;
      if (remarks_.is_new(line))
        say(text::printable(line));
    }
    if (!agrees_to_all)
      CUSTOS_CHECK(require_consent(*this, "Make this change?"));
  }
}

} // namespace custos::cli
