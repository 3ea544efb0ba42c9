#include "messages/protocol/gateway/unsure_answer.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"

#include <algorithm>

namespace custos::gateway {

namespace {

constexpr std::size_t unsure_body_bytes_max = 8U << 20U;
constexpr const char* unsure_but_served = "served";

const http::header* unsure_mark_of(const http::response& answer) {
  const auto found = std::ranges::find_if(answer.headers, [](const http::header& one) {
    return one.name.size() == std::string_view(unsure_header).size() &&
           text::lower_case(one.name) == text::lower_case(unsure_header);
  });
  return found == answer.headers.end() ? nullptr : &*found;
}

bool is_revoked(const boost::json::value& key) {
  return std::ranges::any_of(std::array{"error", "not_opened"}, [&key](const char* name) {
    return json::text_of(json::object_of(json::object_in(key), name), "check") ==
           checks::key_revoked;
  });
}

/// Returns whether another node would only refuse the host too, or should not get the call.
bool stands_without_leader(const error& e) {
  return about_check(e.check).concerns == concern::exclusion || e.check == checks::key_revoked ||
         e.reason == cause::quarantined || e.reason == cause::denied ||
         e.code == errc::rate_limited;
}

void mark_failures_of_keys(boost::json::array& keys) {
  for (auto& key : keys)
    for (const auto* const name : {"error", "not_opened"})
      if (auto* const failure = key.is_object() ? key.get_object().if_contains(name) : nullptr;
          failure != nullptr && failure->is_object() &&
          json::text_of(failure->get_object(), "check") != checks::key_revoked)
        failure->get_object()["retryable"] = true;
}

} // namespace

void mark_as_unsure(http::response& answer, bool is_rewrap) {
  const bool is_refusal = answer.status >= 400 && answer.status < 500;
  if (is_refusal ? stands_without_leader(http::error_of(answer)) : answer.status != 200)
    return;
  if (!is_refusal && !is_rewrap) // The host need not wait for other nodes, which may be down.
    return answer.headers.push_back({unsure_header, unsure_but_served});
  auto body = json::parsed_object(answer.body, unsure_body_bytes_max);
  auto* const keys = body && !is_refusal ? body->if_contains("keys") : nullptr;
  if (keys != nullptr && keys->is_array() && keys->get_array().size() == 1 &&
      is_revoked(keys->get_array().front()))
    return;
  answer.headers.push_back({unsure_header, "no-leader"});
  if (!body)
    return;
  if (is_refusal)
    (*body)["retryable"] = true;
  else if (keys != nullptr && keys->is_array())
    mark_failures_of_keys(keys->get_array());
  answer.body = boost::json::serialize(*body);
}

bool is_unsure(const http::response& answer) {
  const auto* const mark = unsure_mark_of(answer);
  return mark != nullptr && mark->value != unsure_but_served;
}

bool may_be_behind(const http::response& answer) {
  return unsure_mark_of(answer) != nullptr;
}

} // namespace custos::gateway
