// What TPMs are trusted by: CAs and endorsement keys; the settings of attestation; and how base
// images are added.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/images/image_versions.hpp"
#include "actors/coordinator/impact/dependents.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/http/encoding.hpp"
#include "adapters/json/json.hpp"
#include "messages/config_commands.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/configuration/member_name.hpp"
#include "messages/tpm_ca_limits.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

constexpr std::size_t authority_body_bytes_max = 5U << 20U;
constexpr std::size_t profile_bytes_max = 32;
/// The names of 262,144 endorsement keys, which are the longest list there is, take less.
constexpr std::size_t names_bytes_max = 64U << 20U;

const std::string authority_path =
    "/vcenter/trusted-infrastructure/trust-authority-clusters/{cluster}";

/// {"cert_chain":[PEM...]} of the contract (ti:X509CertChain).
result<bj::array> chain_of(json::object& o, std::string_view member_name) {
  CUSTOS_TRY(auto chain, o.child(member_name));
  CUSTOS_TRY(const auto items, chain.array("cert_chain", tpm_ca_certificates_max));
  bj::array out;
  for (const auto& item : items) {
    CUSTOS_TRY(const auto pem, item.as_string(pem_bytes_max));
    out.emplace_back(pem);
  }
  CUSTOS_CHECK(chain.finish());
  return out;
}

struct named_document {
  std::string name;
  std::string document;
};

/// The name of an object to be made, from member "name".
result<std::string> new_object_name(json::object& spec) {
  CUSTOS_TRY(auto name, spec.string("name", name_bytes_max));
  if (!is_endorsement_name(name))
    return bad_object_name("/name");
  return name;
}

result<named_document> ca_of(std::string_view body) {
  CUSTOS_TRY(auto spec, json::parse_object(body, authority_body_bytes_max));
  named_document out;
  CUSTOS_TRY(out.name, new_object_name(spec));
  CUSTOS_TRY(auto chain, chain_of(spec, "cert_chain"));
  cluster::editable<tpm_ca> authority;
  authority.set_verbatim(&tpm_ca::certificates, std::move(chain));
  // Ours beside the contract's members; what they may be is the nodes' to say.
  CUSTOS_TRY(const auto profile, spec.optional_string("custos_profile", profile_bytes_max));
  if (profile)
    authority.set_verbatim(&tpm_ca::profile, bj::string(*profile));
  CUSTOS_TRY(const auto crls, spec.array("custos_crls", crls_max, true));
  bj::array lists;
  for (const auto& item : crls) {
    CUSTOS_TRY(const auto pem, item.as_string(crl_pem_bytes_max));
    lists.emplace_back(pem);
  }
  if (!lists.empty())
    authority.set_verbatim(&tpm_ca::crls, std::move(lists));
  CUSTOS_CHECK(spec.finish());
  out.document = bj::serialize(authority.document());
  return out;
}

result<named_document> endorsement_key_of(std::string_view body) {
  CUSTOS_TRY(auto spec, json::parse_object(body, authority_body_bytes_max));
  named_document out;
  CUSTOS_TRY(out.name, new_object_name(spec));
  CUSTOS_TRY(const auto public_key, spec.optional_string("public_key", pem_bytes_max));
  CUSTOS_TRY(const auto certificate, spec.optional_string("certificate", pem_bytes_max));
  CUSTOS_CHECK(spec.finish());
  if (public_key.has_value() == certificate.has_value())
    return field_error(errc::invalid_argument, "/public_key",
                       "expected exactly one of public_key and certificate");
  cluster::editable<endorsement_key> key;
  if (public_key)
    key.set_verbatim(&endorsement_key::public_key, bj::string(*public_key));
  else
    key.set_verbatim(&endorsement_key::certificate, bj::string(*certificate));
  out.document = bj::serialize(key.document());
  return out;
}

/// A base image file is the node's own document with its name beside it.
result<named_document> image_of(std::string_view body) {
  CUSTOS_TRY(auto parsed, json::parse_any(body, authority_body_bytes_max));
  auto* const object = parsed.if_object();
  auto* const name = object == nullptr ? nullptr : object->if_contains("name");
  if (name == nullptr || !name->is_string())
    return field_error(errc::invalid_argument, "/name", "expected the name of the base image");
  named_document out{std::string(name->get_string()), ""};
  if (!is_object_name(out.name))
    return bad_object_name("/name");
  object->erase("name");
  out.document = bj::serialize(*object);
  return out;
}

/// A TPM CA as the contract has it, with ours beside it where there is any.
bj::object ca_info_of(bj::object& document) {
  auto& chain = document["certificates"];
  if (!chain.is_array())
    chain.emplace_array();
  bj::object out{{"cert_chain", bj::object{{"cert_chain", chain}}}};
  for (const auto* const ours : {"profile", "crls"})
    if (const auto* const value = document.if_contains(ours))
      out["custos_" + std::string(ours)] = *value;
  return out;
}

/// An endorsement key as the contract has it: always with its public key, whatever it was named by.
bj::object endorsement_key_info(const bj::object& document) {
  bj::object out{{"public_key", ""}};
  for (const auto& [member, value] : document)
    if (member == "public_key")
      out["public_key"] = value;
    else
      out["custos_" + std::string(member)] = value;
  const auto* const pem = document.if_contains("certificate");
  if (pem == nullptr || !pem->is_string())
    return out;
  const auto read = crypto::certificate_from_pem(as_bytes(std::string_view(pem->get_string())));
  if (read)
    out["public_key"] = read->public_key().public_pem();
  return out;
}

/// [{"name", "health"}]. Of all that is read only this stays in memory.
async<reply> read_names(const cluster_nodes& nodes, std::string kind) {
  std::string list = "[";
  list_order order{{}, kind};
  order.each = [&list](const kept_object& one) {
    list += list.size() == 1 ? "" : ",";
    list += bj::serialize(bj::object{{"name", one.name}, {"health", health_of(one.details)}});
    return list.size() < names_bytes_max;
  };
  CUSTOS_CO_TRY(const auto end, co_await nodes.list(std::move(order)));
  if (!end.next.empty())
    co_return make_error(errc::too_large,
                         "the names of all " + kind + " do not fit into one answer");
  co_return reply::json(list + "]");
}

/// As the contract has it, with health: do the nodes agree.
async<reply> read_endorsement(const cluster_nodes& nodes, std::string kind, std::string name) {
  http::call get("GET", "/config/v1/" + kind + "/" + http::percent_encoded(name));
  CUSTOS_CO_TRY(const auto one, one_of_all(name, co_await nodes.ask_all(std::move(get))));
  boost::system::error_code failed;
  auto document = bj::parse(one.document, failed).as_object();
  document = kind == "tpm-cas" ? ca_info_of(document) : endorsement_key_info(document);
  document["health"] = health_of(one.details);
  document["details"] = messages_of(one.details);
  co_return document;
}

/// The settings that the contract has; the others are ours.
constexpr const char* contract_settings[] = {"require_endorsement_keys",
                                             "require_certificate_validation"};

/// ti.tac.attestation.tpm2:Settings.UpdateSpec.
result<bj::object> settings_update_of(std::string_view body) {
  CUSTOS_TRY(auto spec, json::parse_object(body, authority_body_bytes_max));
  bj::object out;
  for (const auto* const name : contract_settings) {
    CUSTOS_TRY(const auto value, spec.optional_boolean(name));
    if (value)
      out[name] = *value;
  }
  CUSTOS_CHECK(spec.finish());
  return out;
}

/// All settings, with what holds where nothing is stored.
async<bj::object> read_settings(const cluster_nodes& nodes) {
  CUSTOS_CO_TRY(const auto seen, co_await nodes.read_all("settings"));
  bj::object out{{"require_endorsement_keys", false}, {"require_certificate_validation", true}};
  auto details = seen.details;
  if (!seen.objects.empty()) {
    const auto& one = seen.objects.front();
    details = one.details;
    for (const auto& [name, value] : stored_object(one.document))
      if (name != cluster::member_name(&attestation_settings::strict_changes)) // It has no effect.
        out[name] = value;
  }
  out["health"] = health_of(details);
  out["details"] = messages_of(details);
  co_return out;
}

async<> change_settings(call& c, const bj::object& change) {
  return c.nodes.edit("settings", "settings", [&change](bj::object& document) {
    for (const auto& [name, value] : change)
      document[name] = value;
    return result<void>();
  });
}

/// What they may be is the nodes' to say.
result<bj::object> any_settings_of(std::string_view body) {
  CUSTOS_TRY(auto parsed, json::parse_any(body, authority_body_bytes_max));
  if (!parsed.is_object())
    return make_error(errc::malformed, "expected a JSON object");
  return std::move(parsed.get_object());
}

/// Whom it hits if a CA or an endorsement key goes.
async<reply> tell_vouched_for(cluster_nodes nodes, std::string kind, std::string name) {
  CUSTOS_CO_TRY(const auto present, co_await nodes.read(kind, name));
  const protocol::config_write erase{object_kind_of(kind).value(), name};
  const dependence words{"needs " + name + " to attest", "need " + name + " to attest",
                         "Hosts that cannot attest get no keys."};
  CUSTOS_CO_TRY(const auto out, co_await dependents_of(nodes, erase, words));
  co_return out;
}

/// The same of a base image.
async<reply> tell_image_users(cluster_nodes nodes, std::string kind, std::string name) {
  CUSTOS_CO_TRY(const auto document, co_await nodes.read(kind, name));
  const auto image = version_in(name, document);
  const auto title = image.name + " " + image.version;
  const protocol::config_write erase{object_kind_of(kind).value(), name};
  const dependence words{"runs " + title, "run " + title,
                         "Without the image, hosts that run it lose their keys at once."};
  CUSTOS_CO_TRY(const auto out, co_await dependents_of(nodes, erase, words));
  co_return out;
}

} // namespace

void add_endorsement_operations(operations& to, const rooms&) {
  struct family {
    std::string path, kind, service;
    result<named_document> (*read)(std::string_view);
    privilege writes;
    async<reply> (*tell)(cluster_nodes, std::string kind, std::string name);
  };
  for (const auto& f : {family{"/attestation/tpm2/ca-certificates", "tpm-cas",
                               "ti.tac.attestation.tpm2:CaCertificates", ca_of,
                               p::configure_host_certificates, tell_vouched_for},
                        family{"/attestation/tpm2/endorsement-keys", "endorsement-keys",
                               "ti.tac.attestation.tpm2:EndorsementKeys", endorsement_key_of,
                               p::configure_host_certificates, tell_vouched_for},
                        family{"/attestation/os/linux/base-images", "base-images",
                               "custos.attestation.linux:BaseImages", image_of,
                               p::configure_host_metadata, tell_image_users}}) {
    const auto path = authority_path + f.path;
    to.change({"POST", path, f.service + ".create", f.writes,
               "Adds the certificate or key on every node", 201},
              f.read, [kind = f.kind](call& c, const named_document& spec) {
                return created(c.nodes, kind, spec.name, spec.document);
              });
    to.change({"DELETE", path + "/{name}", f.service + ".delete", f.writes,
               "Removes the certificate or key from every node"},
              [kind = f.kind](call& c) { return c.nodes.erase(kind, c.at("name")); });
    to.read({"DELETE", path + "/{name}?dry_run=true", "", f.writes,
             "Lists the hosts that depend on the certificate or key, and changes nothing"},
            [kind = f.kind, tell = f.tell](call& c) { return tell(c.nodes, kind, c.at("name")); });
    if (f.kind == "base-images")
      continue; // they have more to show: images.cpp
    to.read({"GET", path, f.service + ".list", p::retrieve_tpm_host_certificates,
             "Lists the trusted certificates or keys, and whether the nodes agree on them"},
            [kind = f.kind](call& c) { return read_names(c.nodes, kind); });
    to.read({"GET", path + "/{name}", f.service + ".get", p::retrieve_tpm_host_certificates,
             "One trusted certificate or key"},
            [kind = f.kind](call& c) { return read_endorsement(c.nodes, kind, c.at("name")); });
  }
}

void add_attestation_settings_operations(operations& to, const rooms&) {
  const auto path = authority_path + "/attestation/tpm2/settings";
  to.read({"GET", path, "ti.tac.attestation.tpm2:Settings.get", p::retrieve_tpm_host_certificates,
           "Settings of the TPM 2.0 attestation protocol"},
          [](call& c) -> async<reply> {
            CUSTOS_CO_TRY(auto all, co_await read_settings(c.nodes));
            bj::object told;
            for (const auto* const name :
                 {contract_settings[0], contract_settings[1], "health", "details"})
              told[name] = all[name];
            co_return told;
          });
  to.change({"PATCH", path, "ti.tac.attestation.tpm2:Settings.update",
             p::configure_host_certificates, "Changes settings on every node"},
            settings_update_of, change_settings);
  const std::string ours = "/custos/v1/trust-authority-clusters/{cluster}/attestation/settings";
  to.read({"GET", ours, "custos.attestation:Settings.get", p::retrieve_tpm_host_certificates,
           "All settings of the Attestation Service"},
          [](call& c) -> async<reply> {
            CUSTOS_CO_TRY(const auto all, co_await read_settings(c.nodes));
            co_return all;
          });
  to.change({"PATCH", ours, "custos.attestation:Settings.update", p::configure_host_certificates,
             "Changes the given settings on every node"},
            any_settings_of, change_settings);
}

} // namespace custos::coordinator
