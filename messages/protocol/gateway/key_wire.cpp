#include "messages/protocol/gateway/key_wire.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/http/http.hpp"
#include "adapters/json/json.hpp"
#include "messages/config.hpp"
#include "messages/protocol/gateway/wire_detail.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

/// Of an answer, as long as a request: ciphertexts only grow with their primary key's id.
constexpr std::size_t rewrapped_body_bytes_max = rewrap_body_bytes_max;
constexpr std::int64_t retry_after_s_max = 24 * 3600;

bj::object failure_object(const error& e) {
  auto members = bj::parse(http::problem(e).body).as_object();
  if (e.retry_after_s)
    members["retry_after_s"] = *e.retry_after_s;
  return members;
}

/// As a client reads a whole answer that is a problem document.
result<rewrapped_key> failure_of(json::object problem) {
  CUSTOS_TRY(const auto status, problem.integer("status", 400, 599));
  CUSTOS_TRY(const auto after, problem.optional_integer("retry_after_s", 0, retry_after_s_max));
  http::response r;
  r.status = static_cast<unsigned>(status);
  r.body = problem.text();
  auto e = http::error_of(r);
  if (after)
    e.retry_after_s = static_cast<std::uint32_t>(*after);
  rewrapped_key k;
  k.failure = std::move(e);
  return k;
}

result<rewrapped_key> outcome_of(json::object o) {
  CUSTOS_TRY(auto problem, o.optional_child("error"));
  if (problem)
    return failure_of(*std::move(problem));
  rewrapped_key k;
  CUSTOS_TRY(k.ciphertext, o.base64url("ciphertext", kek_ciphertext_bytes_max));
  CUSTOS_TRY(k.changed, o.boolean("changed"));
  CUSTOS_TRY(auto not_opened, o.optional_child("not_opened"));
  if (not_opened) {
    CUSTOS_TRY(auto failed, failure_of(*std::move(not_opened)));
    k.failure = std::move(failed.failure);
  }
  return k;
}

bj::object outcome_object(const rewrapped_key& k) {
  if (k.failure && k.ciphertext.empty())
    return {{"error", failure_object(*k.failure)}};
  bj::object out{{"ciphertext", b64(k.ciphertext)}, {"changed", k.changed}};
  if (k.failure)
    out["not_opened"] = failure_object(*k.failure);
  return out;
}

error too_many() {
  return field_error(errc::too_large, "/keys",
                     "a rewrap takes at most " + std::to_string(rewrap_items_max) +
                         " keys in a body of at most " + std::to_string(rewrap_body_bytes_max) +
                         " bytes; send them in several calls");
}

result<rewrap_keys> decode_key_batch(std::string_view body, bool only_reports) {
  if (body.size() > rewrap_body_bytes_max)
    return too_many();
  CUSTOS_TRY(auto o, json::parse_object(body, rewrap_body_bytes_max));
  const auto items = o.array("keys", rewrap_items_max);
  if (!items)
    return items.failure().code == errc::too_large ? too_many() : items.failure();
  rewrap_keys r;
  r.only_reports = only_reports;
  r.items.reserve(items->size());
  std::size_t events = 0;
  for (const auto& item : *items) {
    CUSTOS_TRY(auto member, item.as_object());
    CUSTOS_TRY(auto one, read_rewrap_item(member));
    if (only_reports) {
      CUSTOS_TRY(one.label, member.string("label", keyprovider::encoded_key_label_bytes_max));
    }
    CUSTOS_CHECK(member.finish());
    events += one.events.size();
    if (events > key_events_max)
      return field_error(errc::too_large, member.path() + "/events",
                         "expected at most " + std::to_string(key_events_max) +
                             " events in one call");
    r.items.push_back(std::move(one));
  }
  CUSTOS_CHECK(o.finish());
  return r;
}

} // namespace

std::string encode_encrypt(std::string_view jwe, byte_view context) {
  return bj::serialize(with_context({{"jwe", jwe}}, context));
}

result<encrypt_key> decode_encrypt(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, small_body_bytes_max));
  encrypt_key r;
  CUSTOS_TRY(r.jwe, o.string("jwe", key_jwe_bytes_max));
  CUSTOS_TRY(r.context, context_of(o));
  CUSTOS_TRY(r.owner, requested_owner(o));
  CUSTOS_CHECK(o.finish());
  return r;
}

std::string encode_encrypted(const key_encrypted& k) {
  return bj::serialize(bj::object{{"ciphertext", b64(k.ciphertext)}});
}

result<key_encrypted> decode_encrypted(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, small_body_bytes_max));
  key_encrypted k;
  CUSTOS_TRY(k.ciphertext, o.base64url("ciphertext", kek_ciphertext_bytes_max));
  return k;
}

result<std::uint32_t> read_days_without_node(json::object& answer) {
  CUSTOS_TRY(const auto days,
             answer.optional_integer("days_without_node", 0, days_without_node_max));
  return static_cast<std::uint32_t>(days.value_or(0));
}

bj::object json_of(const rewrap_item& item) {
  auto out = with_context({{"ciphertext", b64(item.ciphertext)}}, item.context);
  if (item.events.empty())
    return out;
  auto& events = out["events"].emplace_array();
  for (const auto& event : item.events)
    events.emplace_back(bj::object{{"what", event.what}, {"at", event.at}});
  return out;
}

result<rewrap_item> read_rewrap_item(json::object& o) {
  constexpr std::int64_t end_of_9999 = 253402300799;
  rewrap_item out;
  CUSTOS_TRY(out.ciphertext, o.base64url("ciphertext", kek_ciphertext_bytes_max));
  CUSTOS_TRY(out.context, context_of(o));
  CUSTOS_TRY(const auto events, o.array("events", key_events_max, true));
  for (const auto& item : events) {
    CUSTOS_TRY(auto one, item.as_object());
    auto& event = out.events.emplace_back();
    CUSTOS_TRY(event.what, one.string("what", 64));
    if (event.what != opened_without_node && event.what != recovery_key_shown)
      return field_error(errc::invalid_argument, one.path() + "/what",
                         "expected opened-without-node or recovery-key-shown");
    CUSTOS_TRY(event.at, one.integer("at", 0, end_of_9999));
    CUSTOS_CHECK(one.finish());
  }
  return out;
}

std::string encode_rewrap(const std::vector<rewrap_item>& items) {
  bj::array list;
  for (const auto& item : items)
    list.emplace_back(json_of(item));
  return bj::serialize(bj::object{{"keys", std::move(list)}});
}

result<rewrap_keys> decode_rewrap(std::string_view body) {
  return decode_key_batch(body, false);
}

std::string encode_report(const std::vector<rewrap_item>& items) {
  bj::array list;
  for (const auto& item : items) {
    auto one = json_of(item);
    one["label"] = item.label;
    list.emplace_back(std::move(one));
  }
  return bj::serialize(bj::object{{"keys", std::move(list)}});
}

result<rewrap_keys> decode_report(std::string_view body) {
  return decode_key_batch(body, true);
}

std::string encode_rewrapped(const keys_rewrapped& k) {
  bj::array list;
  for (const auto& one : k.keys)
    list.emplace_back(outcome_object(one));
  bj::object out{{"keys", std::move(list)}};
  if (k.days_without_node != 0)
    out["days_without_node"] = k.days_without_node;
  return bj::serialize(out);
}

result<keys_rewrapped> decode_rewrapped(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, rewrapped_body_bytes_max));
  CUSTOS_TRY(const auto items, o.array("keys", rewrap_items_max));
  keys_rewrapped k;
  k.keys.reserve(items.size());
  for (const auto& item : items) {
    CUSTOS_TRY(auto member, item.as_object());
    CUSTOS_TRY(auto one, outcome_of(std::move(member)));
    k.keys.push_back(std::move(one));
  }
  CUSTOS_TRY(k.days_without_node, read_days_without_node(o));
  return k;
}

} // namespace custos::gateway
