#pragma once
// Documents of configuration objects in their canonical form, so that equal objects are equal
// values. Pure. Errors: as cluster::read_object.

#include "cli/declarative/objects.hpp"
#include "cli/hosts/service_registry.hpp"
#include "messages/error.hpp"

namespace custos::declarative {

/// Members of a key provider that a coordinator tells and a file does not want.
inline constexpr std::string_view password_set = "password_set";
inline constexpr std::string_view next_certificate = "next_client_certificate";
inline constexpr std::string_view own_keys = "primary_keys";

/// Of a key provider the members that a file may have; primary_key_id and client_certificate are
/// there only if `document` says them. Not of clusters and used services, which have no document.
result<boost::json::object> canonical(part kind, const std::string& name,
                                      const boost::json::object& document);

/// Of the parts that are documents of the nodes, as paths name them: "tpm-cas". Else empty.
std::string_view kind_name(part p);

/// Services are named by kind and address: "kms n1.example.org:443". With a trusted cluster: one
/// that it uses.
object_key service_key(cli::service_kind kind, const cli::service_entry& entry,
                       const std::string& trusted_cluster);
struct named_service {
  cli::service_kind kind = cli::service_kind::attestation;
  cli::service_entry entry; ///< its address only
};
result<named_service> service_of(const object_key& key);
/// A registered service but for its address, and back from a canonical document.
boost::json::object document_of(const cli::service_entry& entry);
void read_document(const boost::json::object& document, cli::service_entry& entry);

} // namespace custos::declarative
