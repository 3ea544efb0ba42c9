#include "messages/configuration/config_codec.hpp"

#include "adapters/octets/octets.hpp"
#include "adapters/text/strings.hpp"
#include "messages/configuration/config_members.hpp"
#include "messages/configuration/sealed_form.hpp"
#include "messages/protocol/software/catalogue.hpp"

namespace custos::cluster {

namespace {

template <class T>
result<void> read_named(std::string_view name, json::object& o, T& out) {
  if constexpr (requires { out.name; })
    out.name = std::string(name);
  else if constexpr (requires { out.host; })
    out.host = std::string(name);
  return codec::kind<T>::read(o, out);
}

} // namespace

object_kind kind_of(const config_object& object) {
  return static_cast<object_kind>(object.index() + 1);
}

result<void> check_object_name(object_kind kind, std::string_view name) {
  if (kind == object_kind::settings) {
    if (name != settings_name)
      return field_error(errc::invalid_argument, "name",
                         "expected \"settings\": there is one settings object");
    return {};
  }
  if (kind == object_kind::cluster_version && name != cluster_version_name)
    return field_error(errc::invalid_argument, "name", "expected \"cluster\": it has one version");
  if (kind == object_kind::host || kind == object_kind::host_boots ||
      kind == object_kind::quarantine) {
    if (!is_host_name(name))
      return field_error(errc::invalid_argument, "name",
                         "expected a host id: 1-128 characters of A-Z a-z 0-9 . _ -");
    return {};
  }
  if (kind == object_kind::data_key && !data_key_id_of(name))
    return field_error(errc::invalid_argument, "name", "expected a key id: 8 hex digits");
  if (kind == object_kind::software_package && !text::is_lower_hex(name, 2 * sizeof(code_digest)))
    return field_error(errc::invalid_argument, "name", "expected a SHA-256 digest in hex");
  if (kind == object_kind::software_allowance && !protocol::read_allowance_name(name))
    return field_error(errc::invalid_argument, "name",
                       "expected a SHA-256 digest in hex, and any host group after a dot");
  const bool endorses = kind == object_kind::tpm_ca || kind == object_kind::endorsement_key;
  if (!(endorses ? is_endorsement_name(name) : is_object_name(name)))
    return field_error(errc::invalid_argument, "name",
                       "expected 1-128 characters of A-Z a-z 0-9 . _ -, the first a letter or "
                       "digit");
  return {};
}

result<config_object> read_object(object_kind kind, std::string_view name,
                                  std::string_view document) {
  CUSTOS_CHECK(check_object_name(kind, name));
  CUSTOS_TRY(auto o, json::parse_object(document, config_document_bytes_max));
  CUSTOS_TRY(const auto said, o.optional_string("name", object_name_bytes_max));
  if (said && *said != name)
    return field_error(errc::invalid_argument, "/name",
                       "expected \"" + std::string(name) + "\", the name of the object addressed");
  config_object object;
  if (!emplace_number(object, static_cast<std::size_t>(kind)))
    return field_error(errc::invalid_argument, "kind", "expected a kind of configuration object");
  CUSTOS_CHECK(std::visit([&](auto& x) { return read_named(name, o, x); }, object));
  CUSTOS_CHECK(o.finish());
  return object;
}

std::string write_object(const config_object& object) {
  return json::canonical(std::visit(
      []<class T>(const T& x) { return boost::json::value(codec::kind<T>::write(x)); }, object));
}

} // namespace custos::cluster
