#include "actors/coordinator/changes/consent.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/strings.hpp"
#include "messages/protocol/impact/shown_effects.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace custos::coordinator {

namespace {

std::string consent_in_header(const http::request& request) {
  const auto given = request.header_value(protocol::confirm_header);
  return given == "ask" || given == "yes" || given == "no" ? std::string(given) : "";
}

std::vector<std::string> shown_in_header(const http::request& request) {
  const std::string ids(request.header_value(protocol::shown_header));
  std::vector<std::string> out;
  for (const auto id : std::views::split(ids, ','))
    out.emplace_back(id.begin(), id.end());
  return out;
}

/// Returns whether one of VMware's clients could have sent the call. They know no header for
/// consent, and none of the members that we have added to their operations.
bool is_call_of_vcenter(std::string_view operation, const http::request& request) {
  if (!operation.starts_with("ti.") && !operation.starts_with("ti:") &&
      !operation.starts_with("com.vmware."))
    return false;
  const auto body = json::parsed_object(request.body, request.body.size());
  return !body || std::ranges::none_of(
                      *body, [](const auto& member) { return member.key().starts_with("custos"); });
}

result<void> check_consent_of(const task_change& change, std::vector<std::string> effect) {
  for (auto& line : effect) {
    std::ranges::replace(line, '\n', ' ');
    if (!line.ends_with('.') && !line.ends_with('?'))
      line += '.';
  }
  const auto was_shown = [&change](const std::string& line) {
    return std::ranges::contains(change.shown, protocol::id_of_sentence(line));
  };
  if (change.consent == "yes" && (change.shown.empty() || std::ranges::all_of(effect, was_shown)))
    return {};
  if (change.consent.empty())
    effect.emplace_back("To confirm this, send the header Custos-Confirm: yes.");
  auto refusal = make_error(errc::invalid_argument, text::joined(effect, "\n"));
  refusal.check = protocol::unconfirmed_check;
  return refusal;
}

} // namespace

void keep_consent_in_query(http::request& request) {
  request.query.erase(protocol::confirm_header);
  if (auto consent = consent_in_header(request); !consent.empty())
    request.query[protocol::confirm_header] = std::move(consent);
}

void begin_change(call& c, std::string operation, std::string object) {
  auto& change = c.run->change();
  auto& query = c.request.query;
  if (const auto given = query.extract(protocol::confirm_header))
    change.consent = given.mapped();
  else if (is_call_of_vcenter(operation, c.request))
    change.consent = "yes";
  change.shown = shown_in_header(c.request);
  const auto unchecked = query.find("unchecked-kernel");
  change.allows_unchecked_kernel = unchecked != query.end() && unchecked->second == "true";
  change.continues =
      text::number_of<std::uint64_t>(c.request.header_value(protocol::change_header)).value_or(0);
  change.user = c.principal;
  change.operation = std::move(operation);
  change.object = std::move(object);
}

http::response with_change(http::response answer, const task_change& change) {
  constexpr std::size_t remarks_bytes_max = 2500; // Proxies often allow 4 KiB for all headers.
  if (change.number != 0)
    answer.headers.push_back({protocol::change_header, std::to_string(change.number)});
  protocol::change_remarks sent;
  std::size_t size = 0;
  for (const auto list : {&protocol::change_remarks::warnings, &protocol::change_remarks::notes})
    for (const auto& one : change.remarks.*list) {
      size += one.size();
      (sent.*list)
          .push_back(size <= remarks_bytes_max ? one : "There are more effects than fit here.");
      if (size > remarks_bytes_max)
        break;
    }
  sent.is_final = change.remarks.is_final;
  if (size != 0 || sent.is_final)
    answer.headers.push_back(
        {protocol::remarks_header,
         crypto::base64url(as_bytes(boost::json::serialize(protocol::encode(sent))))});
  return answer;
}

result<void> check_consent(const task_ptr& run, std::vector<std::string> effect) {
  task_change unattended;
  unattended.consent = "no";
  return check_consent_of(run ? run->change() : unattended, std::move(effect));
}

result<void> settle_consent(const task_ptr& run, change_effect effect) {
  if (effect.needs_consent)
    CUSTOS_CHECK(check_consent(run, std::move(effect.sentences)));
  if (run) {
    run->change().consent = "yes";
    run->change().shown.clear();
  }
  return {};
}

result<void> require_consent(const call& c, std::string effect) {
  task_change of_request;
  of_request.consent = consent_in_header(c.request);
  of_request.shown = shown_in_header(c.request);
  auto& change = c.run ? c.run->change() : of_request;
  CUSTOS_CHECK(check_consent_of(change, std::vector<std::string>(1, effect)));
  change.remarks.warnings.push_back(std::move(effect));
  return {};
}

} // namespace custos::coordinator
