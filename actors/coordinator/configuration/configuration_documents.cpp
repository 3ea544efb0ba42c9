#include "actors/coordinator/configuration/configuration_documents.hpp"

#include "actors/coordinator/providers/provider_documents.hpp"
#include "adapters/json/member.hpp"
#include "messages/protocol/kept_members.hpp"

#include <array>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::string_view password = "sealed_password";
constexpr std::string_view keys = "primary_keys";
bj::value written_type(const bj::object& document) {
  const auto* const type = document.if_contains("type");
  return type == nullptr ? bj::value("kmip") : *type;
}

} // namespace

bj::object visible_provider(const bj::object& document) {
  bj::object out;
  for (const auto& [name, value] : document)
    if (!std::string_view(name).starts_with("sealed_"))
      out[name] = value;
  if (auto* const list = out.if_contains(keys); list != nullptr && list->is_array())
    for (auto& key : list->get_array())
      if (key.is_object())
        key.get_object().erase("sealed_key");
  out["password_set"] = document.contains(password);
  return out;
}

result<bj::object> rewritten_provider(const bj::object& stored, bj::object given) {
  given.erase("client_certificate_request"); // Exports of earlier releases have it.
  for (const auto name : protocol::provider_secrets_and_keys)
    if (given.contains(name))
      return field_error(errc::invalid_argument, "/" + std::string(name),
                         "this member cannot be set here, because it has an operation of its own");
  if (stored.empty())
    return given;
  if (written_type(stored) != written_type(given))
    return field_error(errc::invalid_argument, "/type", "expected the type that the provider has");
  protocol::keep_provider_state(stored, given);
  // A file that was written before keys had owners must not take the owners away.
  if (const auto* const owners = stored.if_contains("owners");
      owners != nullptr && owners->is_object())
    if (auto& wanted = given.emplace("owners", *owners).first->value(); wanted.is_object())
      wanted = owners_with(wanted.get_object(), owners->get_object());
  return given;
}

} // namespace custos::coordinator
