#include "messages/protocol/gateway/next_boot_wire.hpp"

#include "adapters/text/text.hpp"
#include "messages/protocol/gateway/boot_rule_wire.hpp"
#include "messages/protocol/gateway/wire_detail.hpp"

namespace custos::gateway {

namespace bj = boost::json;

namespace {

/// GRUB measures a menu with all its entries as one text.
constexpr std::size_t event_text_bytes_max = 256U << 10U;
constexpr std::size_t signature_bytes_max = 64U << 10U;
constexpr std::size_t answer_bytes_max = 2048;
constexpr std::int64_t type_max = 0xFFFFFFFFLL;

result<predicted_event> read_event(json::object o) {
  predicted_event out;
  CUSTOS_TRY(const auto pcr, o.integer("pcr", 0, 15));
  out.pcr = static_cast<std::uint32_t>(pcr);
  CUSTOS_TRY(const auto type, o.integer("type", 0, type_max));
  out.type = static_cast<std::uint32_t>(type);
  CUSTOS_TRY(out.digest, o.hex("digest", sizeof(crypto::sha256_digest)));
  if (out.digest.size() != sizeof(crypto::sha256_digest))
    return field_error(errc::invalid_argument, o.path() + "/digest", "expected 64 hex digits");
  CUSTOS_TRY(out.text, or_default(o.optional_string("text", event_text_bytes_max)));
  CUSTOS_CHECK(o.finish());
  return out;
}

} // namespace

bj::object json_of(const predicted_boot& boot) {
  bj::array events;
  events.reserve(boot.events.size());
  for (const auto& e : boot.events) {
    bj::object one{{"pcr", e.pcr}, {"type", e.type}, {"digest", crypto::hex(e.digest)}};
    if (!e.text.empty() && e.text.size() <= event_text_bytes_max && json::is_utf8(e.text))
      one["text"] = e.text;
    events.emplace_back(std::move(one));
  }
  bj::array signatures;
  for (const auto& one : boot.signatures)
    signatures.emplace_back(b64(one));
  bj::object out{{"events", std::move(events)}, {"signatures", std::move(signatures)}};
  if (boot.menu)
    out["menu"] = json_of(*boot.menu);
  return out;
}

predicted_boot without_menu(predicted_boot boot) {
  boot.menu.reset();
  boot.signatures.resize(std::min(boot.signatures.size(), boot_signatures_max));
  return boot;
}

result<predicted_boot> read_predicted_boot(json::object o) {
  predicted_boot out;
  CUSTOS_TRY(const auto events, o.array("events", predicted_events_max));
  for (const auto& item : events) {
    CUSTOS_TRY(auto one, item.as_object());
    CUSTOS_TRY(auto event, read_event(std::move(one)));
    out.events.push_back(std::move(event));
  }
  CUSTOS_TRY(auto menu, o.optional_child("menu"));
  if (menu) {
    CUSTOS_TRY(auto rule, read_boot_rule(*std::move(menu), sizeof(crypto::sha256_digest)));
    out.menu = std::make_shared<const boot_rule>(std::move(rule));
  }
  CUSTOS_TRY(const auto signatures,
             o.array("signatures", out.menu ? menu_signatures_max : boot_signatures_max));
  for (const auto& item : signatures) {
    CUSTOS_TRY(const auto text, item.as_string(signature_bytes_max * 4 / 3 + 4));
    auto der = crypto::from_base64url(text);
    if (!der)
      return field_error(errc::invalid_argument, o.path() + "/signatures", der.failure().message);
    out.signatures.push_back(*std::move(der));
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

void write(json::writer& w, const next_boot_answer& answer) {
  w.begin_object().name("accepted").boolean(answer.accepted);
  // It may quote a command line of any length; the host must be able to read its token beside it.
  const auto detail = std::string_view(answer.detail).substr(0, answer_bytes_max);
  if (!detail.empty())
    w.name("detail").string(detail.substr(0, text::plain_bytes(detail)));
  if (answer.waiting)
    w.name("waiting").boolean(true);
  if (!answer.accepted_boot.empty())
    w.name("accepted_boot").string(answer.accepted_boot);
  w.end_object();
}

result<next_boot_answer> read_next_boot_answer(json::object o) {
  next_boot_answer out;
  CUSTOS_TRY(out.accepted, o.boolean("accepted"));
  CUSTOS_TRY(out.waiting, or_default(o.optional_boolean("waiting")));
  CUSTOS_TRY(out.detail, or_default(o.optional_string("detail", answer_bytes_max)));
  CUSTOS_TRY(out.accepted_boot, or_default(o.optional_string("accepted_boot", answer_bytes_max)));
  return out;
}

} // namespace custos::gateway
