#include "cli/declarative/documents.hpp"

#include "actors/coordinator/inventory/member_documents.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/json/json.hpp"
#include "cli/coordinator/consumer_principals.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/configuration/member_name.hpp"

#include <boost/json.hpp>

namespace custos::declarative {

namespace bj = boost::json;
using cluster::member_name;

namespace {

constexpr std::size_t text_bytes_max = 2048;
constexpr std::size_t pem_bytes_max = std::size_t{64} << 10;
constexpr std::size_t certificates_max = 16;

std::optional<object_kind> stored_kind(part p) {
  constexpr std::pair<part, object_kind> stored[] = {
      {part::denial, object_kind::denial},
      {part::tpm_ca, object_kind::tpm_ca},
      {part::endorsement_key, object_kind::endorsement_key},
      {part::settings, object_kind::settings},
      {part::base_image, object_kind::base_image},
      {part::host_group, object_kind::host_group},
      {part::key_provider, object_kind::key_provider},
  };
  for (const auto& [known, kind] : stored)
    if (known == p)
      return kind;
  return std::nullopt;
}

result<bj::object> normal(object_kind kind, const std::string& name, const bj::object& document) {
  CUSTOS_TRY(const auto object, cluster::read_object(kind, name, bj::serialize(document)));
  CUSTOS_TRY(auto out, json::parse_any(cluster::write_object(object)));
  return std::move(out.as_object());
}

/// Certificates in one text, each as we write it.
result<std::string> normal_pem(const std::string& text, const std::string& field) {
  const auto chain = crypto::certificates_from_pem(as_bytes(text));
  if (!chain)
    return field_error(errc::invalid_argument, field, chain.failure().message);
  std::string out;
  for (const auto& one : *chain)
    out += one.pem();
  return out;
}

/// What the codec reads of a native provider takes keys that only a node makes. What a file may say
/// of one is said of both types alike, so it is read as of a provider with some key server.
result<bj::object> normal_native(const std::string& name, bj::object document) {
  document.erase(member_name(&key_provider::type));
  for (const auto member :
       {member_name(&key_provider::servers), member_name(&key_provider::username),
        member_name(&key_provider::timeout_ms), member_name(&key_provider::legacy_ciphers),
        member_name(&key_provider::cache), member_name(&key_provider::trusted_peer_certificates),
        member_name(&key_provider::client_certificate), member_name(&key_provider::primary_key_id),
        member_name(&key_provider::mode)})
    if (document.contains(member))
      return field_error(
          errc::invalid_argument, "/" + std::string(member),
          "this member is not allowed, because a native provider has no key servers");
  cluster::editable<key_provider> with_server(std::move(document));
  with_server->servers.push_back({"none", "none"});
  CUSTOS_TRY(auto read, normal(object_kind::key_provider, name, with_server.document()));
  bj::object out{{member_name(&key_provider::type), "native"}};
  for (const auto member :
       {member_name(&key_provider::access), member_name(&key_provider::owners),
        member_name(&key_provider::limits), member_name(&key_provider::rotation),
        member_name(&key_provider::description)})
    if (const auto* const value = read.if_contains(member); value != nullptr)
      out[member] = *value;
  return out;
}

result<bj::object> normal_provider(const std::string& name, bj::object document) {
  document.erase(member_name(&key_provider::client_certificate_request));
  // Since when the interval counts, and for which key, is the cluster's to know.
  if (auto* const rotation = document.if_contains(member_name(&key_provider::rotation));
      rotation != nullptr && rotation->is_object()) {
    rotation->get_object().erase(member_name(&rotation_schedule::key));
    rotation->get_object().erase(member_name(&rotation_schedule::since));
  }
  if (const auto* const type = document.if_contains(member_name(&key_provider::type));
      type != nullptr && *type == bj::value("native"))
    return normal_native(name, std::move(document));
  const bool names_key = document.contains(member_name(&key_provider::primary_key_id));
  // A certificate reads only with its sealed key, which no file has.
  std::string certificate;
  if (const auto* const pem = document.if_contains(member_name(&key_provider::client_certificate));
      pem != nullptr) {
    if (!pem->is_string())
      return field_error(errc::invalid_argument, "/client_certificate", "expected a PEM text");
    CUSTOS_TRY(certificate, normal_pem(std::string(pem->get_string()), "/client_certificate"));
    document.erase(member_name(&key_provider::client_certificate));
  }
  CUSTOS_TRY(auto out, normal(object_kind::key_provider, name, document));
  if (!names_key)
    out.erase(member_name(&key_provider::primary_key_id));
  if (!certificate.empty())
    out[member_name(&key_provider::client_certificate)] = certificate;
  return out;
}

/// A node or host of the inventory.
result<bj::object> normal_member(const bj::object& document) {
  CUSTOS_TRY(auto o, json::reader_of(document));
  CUSTOS_TRY(const auto address, o.string("url", text_bytes_max));
  CUSTOS_CHECK(coordinator::check_member_url(address, "/url"));
  CUSTOS_TRY(const auto text, o.string("certificate", pem_bytes_max));
  CUSTOS_TRY(const auto certificate, normal_pem(text, "/certificate"));
  CUSTOS_CHECK(o.finish());
  return bj::object{{"url", address}, {"certificate", certificate}};
}

/// As the contract has it, but for the alias, which is its name here.
result<bj::object> normal_principal(const std::string& name, bj::object document) {
  if (document.contains("issuer_alias"))
    return field_error(errc::invalid_argument, "/issuer_alias",
                       "this member is not allowed, because the object's name is the alias");
  document["issuer_alias"] = name;
  CUSTOS_TRY(auto o, json::reader_of(document));
  CUSTOS_TRY(const auto read, cli::read_principal_spec(o));
  CUSTOS_CHECK(o.finish());
  auto out = cli::principal_spec(read);
  out.erase("issuer_alias");
  return out;
}

result<bj::object> normal_service(const bj::object& document) {
  CUSTOS_TRY(auto o, json::reader_of(document));
  CUSTOS_TRY(const auto items, o.array("trusted_ca", certificates_max));
  std::string all;
  for (const auto& item : items) {
    CUSTOS_TRY(const auto pem, item.as_string(pem_bytes_max));
    all += pem;
  }
  const auto chain = crypto::certificates_from_pem(as_bytes(all));
  if (!chain)
    return field_error(errc::invalid_argument, "/trusted_ca", chain.failure().message);
  bj::array certificates;
  for (const auto& one : *chain)
    certificates.emplace_back(one.pem());
  CUSTOS_TRY(const auto group, o.string("group", text_bytes_max));
  CUSTOS_TRY(const auto cluster, o.string("trust_authority_cluster", text_bytes_max));
  CUSTOS_CHECK(o.finish());
  return bj::object{{"trusted_ca", std::move(certificates)},
                    {"group", group},
                    {"trust_authority_cluster", cluster}};
}

} // namespace

std::string_view kind_name(part p) {
  const auto kind = stored_kind(p);
  return kind ? custos::to_string(*kind) : std::string_view();
}

result<bj::object> canonical(part kind, const std::string& name, const bj::object& document) {
  switch (kind) {
  case part::key_provider:
    return normal_provider(name, document);
  case part::node:
  case part::host:
    return normal_member(document);
  case part::consumer_principal:
    return normal_principal(name, document);
  case part::service:
    return normal_service(document);
  case part::settings: {
    CUSTOS_TRY(auto settings, normal(object_kind::settings, name, document));
    settings.erase(member_name(&attestation_settings::strict_changes)); // It has no effect.
    return settings;
  }
  default:
    break;
  }
  if (const auto stored = stored_kind(kind))
    return normal(*stored, name, document);
  return document;
}

object_key service_key(cli::service_kind kind, const cli::service_entry& entry,
                       const std::string& trusted_cluster) {
  return {trusted_cluster.empty() ? part::service : part::used_service, trusted_cluster,
          cli::to_string(kind) + " " + cli::address_of(entry)};
}

result<named_service> service_of(const object_key& key) {
  named_service out;
  const auto space = key.name.find(' ');
  for (const auto kind : cli::service_kinds)
    if (key.name.substr(0, space) == cli::to_string(kind))
      out.kind = kind;
  CUSTOS_TRY(out.entry, cli::entry_at(std::string_view(key.name).substr(space + 1)));
  return out;
}

bj::object document_of(const cli::service_entry& entry) {
  return {{"trusted_ca", bj::array(entry.trusted_ca.begin(), entry.trusted_ca.end())},
          {"group", entry.group},
          {"trust_authority_cluster", entry.cluster}};
}

void read_document(const bj::object& document, cli::service_entry& entry) {
  entry.trusted_ca.clear();
  for (const auto& pem : document.at("trusted_ca").as_array())
    entry.trusted_ca.emplace_back(pem.as_string());
  entry.group = document.at("group").as_string();
  entry.cluster = document.at("trust_authority_cluster").as_string();
}

} // namespace custos::declarative
