#include "messages/protocol/config_batch.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/json/json.hpp"
#include "messages/config.hpp"

#include <boost/json.hpp>

namespace custos::protocol {

namespace {

constexpr std::size_t batch_document_bytes_max = 8U << 20U;

result<config_write> read_batch_write(json::object o) {
  config_write out;
  CUSTOS_TRY(const auto kind, o.string("kind", object_name_bytes_max));
  const auto known = object_kind_of(kind);
  if (!known || is_made_by_cluster(*known))
    return field_error(errc::invalid_argument, o.path() + "/kind",
                       "expected a kind of object that administrators write, such as hosts");
  out.kind = *known;
  CUSTOS_TRY(out.name, o.string("name", object_name_bytes_max));
  CUSTOS_TRY(const auto document, o.optional_child("object"));
  if (document)
    out.document = document->text();
  CUSTOS_TRY(out.expected, o.optional_string("expected", 2 * sizeof(crypto::sha256_digest)));
  CUSTOS_CHECK(o.finish());
  return out;
}

} // namespace

config_command config_write::command() const {
  return {
      "", document.empty() ? config_action::erase : config_action::put, kind, name, document, {},
      ""};
}

std::string digest_of_document(std::string_view canonical) {
  return canonical.empty() ? "" : crypto::hex(crypto::sha256(as_bytes(canonical)));
}

std::string encode_batch(const config_writes& writes) {
  std::string out = R"({"writes":[)";
  for (const auto& one : writes) {
    boost::json::object head{{"kind", to_string(one.kind)}, {"name", one.name}};
    if (one.expected)
      head["expected"] = *one.expected;
    out.append(out.back() == '[' ? "" : ",").append(boost::json::serialize(head));
    if (!one.document.empty())
      out.insert(out.size() - 1, R"(,"object":)" + one.document);
  }
  return out + "]}";
}

result<config_writes> decode_batch(std::string_view document) {
  CUSTOS_TRY(auto o, json::parse_object(document, batch_document_bytes_max));
  CUSTOS_TRY(const auto items, o.array("writes", batch_writes_max));
  CUSTOS_CHECK(o.finish());
  if (items.empty())
    return field_error(errc::invalid_argument, "/writes", "expected at least one write");
  config_writes out;
  for (const auto& item : items) {
    CUSTOS_TRY(auto one, item.as_object());
    CUSTOS_TRY(out.emplace_back(), read_batch_write(std::move(one)));
  }
  return out;
}

} // namespace custos::protocol
