#pragma once
// A configuration as a set of named objects: what a file wants, and what a coordinator has. Pure.

#include <array>
#include <boost/json/object.hpp>
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace custos::declarative {

/// In the order in which they are made, so that each finds what it names; they are deleted in the
/// opposite order. Whom to refuse comes before whom to trust.
enum class part : std::uint8_t {
  cluster,
  node, ///< of a trust authority cluster
  denial,
  tpm_ca,
  endorsement_key,
  settings,
  base_image,
  host_group,
  key_provider,
  consumer_principal,
  service,      ///< one that is registered, by kind and address
  used_service, ///< the same, of a trusted cluster
  host,         ///< of a trusted cluster
};
/// "key provider".
std::string_view to_string(part p);

struct object_key {
  part kind = part::cluster;
  std::string cluster; ///< empty: of the coordinator
  std::string name;

  auto operator<=>(const object_key&) const = default;
};
/// "key provider disk of prod".
std::string to_string(const object_key& key);

/// Where a secret is; the file never holds one.
struct secret_source {
  std::string file;        ///< as an absolute path, or below the working directory
  std::string environment; ///< name of a variable
};
struct provider_secrets {
  std::optional<secret_source> password;
  std::optional<secret_source> private_key; ///< of client_certificate
};

/// A part of a cluster: what is not named there is unnamed only if the file speaks of the part.
struct section {
  part kind = part::cluster;
  std::string cluster;

  auto operator<=>(const section&) const = default;
};

struct configuration {
  /// Canonical documents: equal objects, equal values. Of a key provider all that may be seen.
  std::map<object_key, boost::json::object> objects;
  std::map<object_key, provider_secrets> secrets; ///< of key providers in a file
  std::set<section> sections;
  std::map<object_key, std::string> ids; ///< where a coordinator has another name for an object
  /// These are the documents as the file has them, before defaults were added or removed.
  std::map<object_key, boost::json::object> written;
  /// These are the kinds of services that the file has lists for, by trusted cluster or "".
  std::set<std::pair<std::string, std::string>> service_kinds;
};

/// Of a part::cluster: which of the two it is.
inline constexpr std::string_view type_member = "type";
inline constexpr std::string_view trust_authority_type = "trust-authority";
inline constexpr std::string_view trusted_type = "trusted";

/// The members of a cluster in the file, in the order in which they are written.
struct section_name {
  std::string_view text;
  part kind;
};
inline constexpr std::array trust_authority_sections{
    section_name{"nodes", part::node},
    section_name{"denials", part::denial},
    section_name{"tpm_cas", part::tpm_ca},
    section_name{"endorsement_keys", part::endorsement_key},
    section_name{"settings", part::settings},
    section_name{"base_images", part::base_image},
    section_name{"host_groups", part::host_group},
    section_name{"key_providers", part::key_provider},
    section_name{"consumer_principals", part::consumer_principal},
};
inline constexpr std::array trusted_sections{section_name{"services", part::used_service},
                                             section_name{"hosts", part::host}};

} // namespace custos::declarative
