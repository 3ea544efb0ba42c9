#include "messages/protocol/keyprovider/register/key_label.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/text/printable.hpp"

#include <boost/json.hpp>

namespace custos::keyprovider {

namespace {

constexpr std::size_t given_label_text_bytes_max = 8192;

std::string shown_label_text(std::string_view given) {
  return text::printable(given, key_label_text_bytes_max);
}

} // namespace

boost::json::object json_of(const key_label& label) {
  boost::json::object out;
  if (!label.kind.empty())
    out["kind"] = label.kind;
  if (!label.name.empty())
    out["name"] = shown_label_text(label.name);
  if (!label.file.empty())
    out["file"] = shown_label_text(label.file);
  if (label.kept)
    out["kept"] = true;
  if (label.is_given_up)
    out["given_up"] = true;
  return out;
}

result<key_label> read_key_label(json::object o) {
  CUSTOS_TRY(const auto kind, o.optional_string("kind", key_kind_bytes_max));
  CUSTOS_TRY(const auto name, o.optional_string("name", given_label_text_bytes_max));
  CUSTOS_TRY(const auto file, o.optional_string("file", given_label_text_bytes_max));
  CUSTOS_TRY(const auto kept, o.optional_boolean("kept"));
  CUSTOS_TRY(const auto given_up, o.optional_boolean("given_up"));
  if (kind && kind->find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string::npos)
    return field_error(errc::invalid_argument, o.path() + "/kind",
                       "expected a word of lower-case letters, digits and hyphens, such as disk");
  return key_label{kind.value_or(""), shown_label_text(name.value_or("")),
                   shown_label_text(file.value_or("")), kept.value_or(false),
                   given_up.value_or(false)};
}

std::string encode_key_label(const key_label& label) {
  return crypto::base64url(as_bytes(boost::json::serialize(json_of(label))));
}

key_label decode_key_label(std::string_view encoded) {
  if (encoded.empty() || encoded.size() > encoded_key_label_bytes_max)
    return {};
  const auto read = [encoded]() -> result<key_label> {
    CUSTOS_TRY(const auto document, crypto::from_base64url(encoded));
    CUSTOS_TRY(auto o, json::parse_object(as_text(document)));
    return read_key_label(std::move(o));
  };
  auto label = read();
  return label ? *std::move(label) : key_label();
}

bool is_named_key(std::string_view file) {
  return file.substr(0, file.rfind('/')) == named_keys_folder;
}

} // namespace custos::keyprovider
