#include "messages/protocol/kept_members.hpp"

#include "adapters/json/member.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <set>

namespace custos::protocol {

namespace bj = boost::json;

namespace {

/// A member whose default gives more access than its other values, or that approvals have set.
struct restriction {
  object_kind kind;
  std::string_view name;
  const char* lifted; ///< The default, as JSON.
};

constexpr auto restrictions =
    std::to_array<restriction>({{object_kind::settings, "open_enrolment", "true"},
                                {object_kind::settings, "services_enabled", "true"},
                                {object_kind::settings, "require_endorsement_keys", "false"},
                                {object_kind::settings, "require_crls", "false"},
                                {object_kind::settings, "require_safe_clock", "false"},
                                {object_kind::tpm_ca, "crls", "[]"},
                                {object_kind::base_image, "ima", "null"},
                                {object_kind::base_image, "secure_boot", "null"},
                                {object_kind::base_image, "audit_only", "false"},
                                {object_kind::base_image, "unmarked_initrds", "[]"},
                                {object_kind::base_image, "firmware", "[]"},
                                {object_kind::base_image, "withdrawn_firmware", "[]"},
                                {object_kind::base_image, "parts", "[]"},
                                {object_kind::base_image, "withdrawn_parts", "[]"},
                                {object_kind::key_provider, "images", "[]"},
                                {object_kind::key_provider, "machines", "[]"},
                                {object_kind::key_provider, "claims", "{}"},
                                {object_kind::key_provider, "hosts", "[]"},
                                {object_kind::key_provider, "host_patterns", "[]"},
                                {object_kind::key_provider, "host_groups", "[]"}});

/// Returns the part of a document that has its restrictions.
bj::object restrictions_in(object_kind kind, const bj::object& document) {
  return kind == object_kind::key_provider ? json::object_of(document, "access") : document;
}

/// Sets each restriction that `stored` has and `written` omits, and returns their names.
std::vector<std::string> fill_restrictions(object_kind kind, const bj::object& stored,
                                           const bj::object& written, bj::object& into,
                                           bool keeps) {
  // These are copies, since `into` may be the same object.
  auto mentioned = restrictions_in(kind, written);
  const auto before = restrictions_in(kind, stored);
  for (const auto& one : restrictions)
    if (json::value_of(mentioned, one.name).is_null() && std::string_view(one.lifted) != "null")
      mentioned.erase(one.name);
  // The three lists of hosts are alternatives, so keeping one beside another would admit more.
  const bool names_hosts = !json::array_of(mentioned, "hosts").empty() ||
                           !json::array_of(mentioned, "host_patterns").empty() ||
                           !json::array_of(mentioned, "host_groups").empty();
  std::vector<std::string> out;
  for (const auto& one : restrictions) {
    const auto* const value = before.if_contains(one.name);
    if (one.kind != kind || value == nullptr || *value == bj::parse(one.lifted) ||
        mentioned.contains(one.name) || (names_hosts && one.name.starts_with("host")))
      continue;
    const bool is_rule = kind == object_kind::key_provider;
    if (is_rule && into["access"].is_null())
      into["access"].emplace_object();
    if (auto* const holder = is_rule ? into["access"].if_object() : &into)
      (*holder)[one.name] = keeps ? *value : bj::parse(one.lifted);
    out.push_back((is_rule ? "access." : "") + std::string(one.name));
  }
  return out;
}

/// Each claim is a restriction of its own. An empty list lifts one, and an empty object all of
/// them.
void keep_claims(const bj::object& stored, bj::object given, bj::object& into,
                 std::vector<std::string>& kept) {
  if (given.empty() || !json::value_of(json::object_of(into, "access"), "claims").is_object())
    return;
  auto& claims = into["access"].get_object()["claims"].get_object();
  for (const auto& [name, values] : stored)
    if (!given.contains(name)) {
      claims[name] = values;
      kept.push_back("access.claims." + std::string(name));
    } else if (given[name] == bj::array()) {
      claims.erase(name);
    }
}

const bj::object& claims_in(const bj::object& provider) {
  return json::object_of(json::object_of(provider, "access"), "claims");
}

std::vector<std::string> keep_joined_hosts(const bj::object& stored, const bj::object& written,
                                           bj::object& into) {
  std::vector<std::string> out;
  if (!json::value_of(into, "hosts").is_array())
    return out; // The nodes refuse it.
  const auto set_of = [](const bj::object& group, const char* member) {
    const auto list = json::texts_of(group, member);
    return std::set<std::string>(list.begin(), list.end());
  };
  const auto members = set_of(stored, "hosts");
  const auto known_to_writer = set_of(written, "joined");
  auto wanted = set_of(into, "hosts");
  bj::array joined;
  for (const auto& host : json::texts_of(stored, "joined")) {
    if (members.contains(host) && !known_to_writer.contains(host) && wanted.insert(host).second) {
      into["hosts"].get_array().emplace_back(host);
      out.push_back("the joined host " + host);
    }
    if (wanted.contains(host) || !members.contains(host))
      joined.emplace_back(host);
  }
  into.erase("joined");
  if (!joined.empty())
    into["joined"] = std::move(joined);
  return out;
}

} // namespace

bool is_member_made_by_cluster(object_kind kind, std::string_view member) {
  if (kind == object_kind::key_provider)
    return std::ranges::find(provider_secrets_and_keys, member) != provider_secrets_and_keys.end();
  return (kind == object_kind::host_boots && (member == "revision" || member == "waiting")) ||
         (kind == object_kind::key_holder && member == "generation");
}

void keep_provider_state(const bj::object& stored, bj::object& given) {
  const bool logs_in = given.contains("username") || !json::object_of(given, "device").empty();
  for (const auto name : provider_secrets_and_keys)
    if (const auto* const value = stored.if_contains(name);
        value != nullptr && (name != "sealed_password" || logs_in))
      given[name] = *value;
  if (const auto* const id = stored.if_contains("primary_key_id"))
    given.emplace("primary_key_id", *id);
  for (const auto* const name : {"key", "since"})
    if (const auto* const value = json::object_of(stored, "rotation").if_contains(name)) {
      auto& rotation = given["rotation"];
      if (rotation.is_null())
        rotation.emplace_object();
      if (rotation.is_object())
        rotation.get_object()[name] = *value;
    }
}

std::vector<std::string> keep_unmentioned(object_kind kind, const bj::object& stored,
                                          const bj::object& written, bj::object& into) {
  if (kind == object_kind::host_group)
    return keep_joined_hosts(stored, written, into);
  auto out = fill_restrictions(kind, stored, written, into, true);
  keep_claims(claims_in(stored), claims_in(written), into, out);
  return out;
}

void mention_all(object_kind kind, const bj::object& stored, bj::object& document) {
  if (const auto* const joined = stored.if_contains("joined"))
    document["joined"] = *joined;
  fill_restrictions(kind, stored, document, document, false);
  if (!claims_in(document).empty())
    for (const auto& claim : claims_in(stored))
      document["access"].get_object()["claims"].get_object().emplace(claim.key(), bj::array());
}

} // namespace custos::protocol
