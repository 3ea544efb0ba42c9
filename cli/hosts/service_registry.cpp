#include "cli/hosts/service_registry.hpp"

#include "adapters/crypto/x509.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/warn.hpp"

#include <algorithm>
#include <boost/algorithm/string/join.hpp>
#include <boost/json.hpp>
#include <set>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t service_text_bytes_max = 512;
constexpr std::size_t pem_bytes_max = 65536;
constexpr std::size_t certificates_max = 16;
constexpr std::size_t services_max = 4096;
constexpr std::uint16_t https_port = 443;
constexpr std::string_view services_format = "custos-services";

/// An entry with nothing but that address.
result<service_entry> read_address(json::object& address) {
  service_entry out;
  CUSTOS_TRY(out.hostname, address.string("hostname", service_text_bytes_max));
  CUSTOS_TRY(const auto port, address.optional_integer("port", 1, 65535));
  out.port = static_cast<std::uint16_t>(port.value_or(https_port));
  return out;
}

/// The members that a service has in every structure; `cluster` is the name of the last one.
result<service_entry> read_entry(json::object& o, std::string_view cluster) {
  CUSTOS_TRY(auto address, o.child("address"));
  CUSTOS_TRY(auto out, read_address(address));
  CUSTOS_CHECK(address.finish());
  if (!entry_at(address_of(out)))
    return field_error(errc::invalid_argument, address.path() + "/hostname",
                       "expected a host name or an IP address");
  CUSTOS_TRY(auto chain, o.child("trusted_CA"));
  CUSTOS_TRY(out.trusted_ca, read_chain(chain));
  CUSTOS_TRY(out.group, o.string("group", service_text_bytes_max));
  CUSTOS_TRY(out.cluster, o.string(cluster, service_text_bytes_max));
  return out;
}

bj::object entry_json(const service_entry& e, std::string_view cluster) {
  return {{"address", bj::object{{"hostname", e.hostname}, {"port", e.port}}},
          {"trusted_CA", chain_json(e.trusted_ca)},
          {"group", e.group},
          {cluster, e.cluster}};
}

std::string registry_path(service_kind kind) {
  return infrastructure_path + to_string(kind) + "/services";
}

std::string applied_path(service_kind kind, const std::string& trusted_cluster) {
  return infrastructure_path + "trusted-clusters/" + segment(trusted_cluster) + "/" +
         to_string(kind) + "/services";
}

/// Trusted clusters that use a service.
result<std::vector<std::string>> users_of(session& s, service_kind kind, const std::string& id) {
  std::vector<std::string> out;
  CUSTOS_TRY(const auto clusters, s.clusters(cluster_kind::trusted));
  for (const auto& cluster : clusters) {
    CUSTOS_TRY(const auto used, used_services(s, kind, cluster));
    if (std::any_of(used.begin(), used.end(), [&id](const auto& u) { return u.second == id; }))
      out.push_back(cluster);
  }
  return out;
}

} // namespace

result<std::vector<json::object>> objects_in(const bj::value& answer) {
  if (!answer.is_array())
    return make_error(errc::malformed, "unexpected response from the coordinator: expected a list");
  std::vector<json::object> out;
  for (const auto& one : answer.get_array()) {
    CUSTOS_TRY(auto o, json::reader_of(one));
    out.push_back(std::move(o));
  }
  return out;
}

result<std::string> id_in(const bj::value& answer) {
  if (!answer.is_string())
    return make_error(errc::malformed, "the coordinator answered without an id");
  return std::string(answer.get_string());
}

std::string to_string(service_kind kind) {
  return kind == service_kind::attestation ? "attestation" : "kms";
}

const std::vector<service_entry>& service_entries::of(service_kind kind) const {
  return kind == service_kind::attestation ? attestation : kms;
}

std::vector<service_entry>& service_entries::of(service_kind kind) {
  return kind == service_kind::attestation ? attestation : kms;
}

std::string address_of(const service_entry& entry) {
  return text::host_and_port(entry.hostname, entry.port);
}

result<service_entry> entry_at(std::string_view address) {
  const auto url = http::parse_url("https://" + std::string(address));
  if (!url || url->path != "/")
    return make_error(errc::invalid_argument, "expected host:port, got " + std::string(address));
  service_entry out;
  out.hostname = url->host;
  out.port = url->port;
  return out;
}

std::vector<std::string> differences(const service_entry& a, const service_entry& b) {
  std::vector<std::string> out;
  if (a.trusted_ca != b.trusted_ca)
    out.emplace_back("trusted_CA");
  if (a.group != b.group)
    out.emplace_back("group");
  if (a.cluster != b.cluster)
    out.emplace_back("cluster");
  return out;
}

result<std::vector<std::string>> read_chain(json::object& chain) {
  CUSTOS_TRY(const auto items, chain.array("cert_chain", certificates_max));
  std::vector<std::string> out;
  for (std::size_t i = 0; i < items.size(); ++i) {
    CUSTOS_TRY(const auto pem, items[i].as_string(pem_bytes_max));
    const auto read = crypto::certificates_from_pem(as_bytes(pem));
    if (!read)
      return field_error(errc::invalid_argument, chain.path() + "/cert_chain/" + std::to_string(i),
                         read.failure().message);
    for (const auto& one : *read)
      out.push_back(one.pem());
  }
  if (out.empty())
    return field_error(errc::invalid_argument, chain.path() + "/cert_chain",
                       "expected at least one certificate");
  CUSTOS_CHECK(chain.finish());
  return out;
}

bj::object chain_json(const std::vector<std::string>& certificates) {
  return {{"cert_chain", bj::array(certificates.begin(), certificates.end())}};
}

// ---- the file -----------------------------------------------------------------------------------

result<void> check_format(json::object& file, std::string_view format, const std::string& command) {
  CUSTOS_TRY(const auto found, file.string("format", service_text_bytes_max));
  if (found != format)
    return field_error(errc::malformed, "/format",
                       "expected \"" + std::string(format) + "\", of `" + command + "`");
  CUSTOS_TRY(const auto version, file.integer("version", 1, INT64_MAX));
  if (version != exchange_format_version)
    return field_error(errc::unsupported, "/version",
                       "expected 1: the file is of a later version of custos");
  return {};
}

result<service_entries> read_services_file(std::string_view text) {
  CUSTOS_TRY(auto file, json::parse_object(text, services_file_bytes_max));
  CUSTOS_CHECK(check_format(file, services_format, "custos services export"));
  service_entries out;
  for (const auto kind : service_kinds) {
    CUSTOS_TRY(const auto items, file.array(to_string(kind), services_max));
    std::set<std::string> addresses;
    for (const auto& item : items) {
      CUSTOS_TRY(auto o, item.as_object());
      CUSTOS_TRY(auto entry, read_entry(o, "cluster"));
      CUSTOS_CHECK(o.finish());
      if (!addresses.insert(address_of(entry)).second)
        return field_error(errc::invalid_argument, o.path() + "/address",
                           "expected each address once");
      out.of(kind).push_back(std::move(entry));
    }
  }
  CUSTOS_CHECK(file.finish());
  return out;
}

bj::object services_file(const service_entries& entries) {
  bj::object out{{"format", services_format}, {"version", exchange_format_version}};
  for (const auto kind : service_kinds) {
    bj::array list;
    for (const auto& e : entries.of(kind))
      list.push_back(entry_json(e, "cluster"));
    out[to_string(kind)] = std::move(list);
  }
  return out;
}

// ---- coordinators -------------------------------------------------------------------------------

result<service_entries> offered_services(session& s, const std::string& cluster) {
  bj::object filter;
  if (!cluster.empty())
    filter["clusters"] = bj::array{bj::value(cluster)};
  service_entries out;
  for (const auto kind : service_kinds) {
    // Of the two only the second has an action in the contract.
    const auto path = infrastructure_path + "trust-authority-hosts/" +
                      (kind == service_kind::attestation ? "attestation?" : "kms?action=query&") +
                      "projection=FULL";
    CUSTOS_TRY(const auto answer, s.ask("POST", path, filter));
    CUSTOS_TRY(auto items, objects_in(answer));
    for (auto& o : items) {
      auto entry = read_entry(o, "cluster");
      if (entry && entry->group.empty())
        entry = field_error(errc::unavailable, "/group", "no node of its cluster has answered yet");
      if (!entry) {
        const auto host = o.optional_string("host", service_text_bytes_max);
        return make_error(errc::malformed, "the " + to_string(kind) + " service of " +
                                               (host && *host ? **host : "a node") + ": " +
                                               entry.failure().field + ": " +
                                               entry.failure().message);
      }
      out.of(kind).push_back(*std::move(entry));
    }
    // What is registered keeps its group: a key service takes tokens of its own group only.
    CUSTOS_TRY(const auto registered, registered_services(s, kind));
    std::map<std::string, std::string> groups;
    for (const auto& one : registered)
      groups.emplace(address_of(one.entry), one.entry.group);
    for (auto& entry : out.of(kind))
      if (const auto known = groups.find(address_of(entry)); known != groups.end())
        entry.group = known->second;
  }
  return out;
}

result<std::vector<registered_service>> registered_services(session& s, service_kind kind) {
  const auto path = registry_path(kind);
  CUSTOS_TRY(const auto answer, s.ask("POST", path + "?action=query", bj::object()));
  CUSTOS_TRY(auto items, objects_in(answer));
  std::vector<registered_service> out;
  for (auto& o : items) {
    registered_service one;
    CUSTOS_TRY(one.id, o.string("service", service_text_bytes_max));
    // A summary lacks the certificates.
    const auto info = s.ask("GET", path + "/" + segment(one.id));
    if (!info && info.failure().code == errc::not_found)
      continue; // The coordinator has just dropped the service of a removed node.
    if (!info)
      return info.failure();
    CUSTOS_TRY(auto whole, json::reader_of(*info));
    CUSTOS_TRY(one.entry, read_entry(whole, "trust_authority_cluster"));
    out.push_back(std::move(one));
  }
  return out;
}

result<std::string> register_service(session& s, service_kind kind, const service_entry& entry) {
  CUSTOS_TRY(const auto id,
             s.ask("POST", registry_path(kind), entry_json(entry, "trust_authority_cluster")));
  return id_in(id);
}

result<std::string> ensure_service(session& s, service_kind kind, const service_entry& entry) {
  auto id = register_service(s, kind, entry);
  if (id || id.failure().code != errc::already_exists)
    return id;
  CUSTOS_TRY(const auto registered, registered_services(s, kind));
  for (const auto& one : registered)
    if (address_of(one.entry) == address_of(entry) && differences(one.entry, entry).empty())
      return one.id;
  return id;
}

result<void> forget_service(session& s, service_kind kind, const std::string& id) {
  const auto deleted = s.ask("DELETE", registry_path(kind) + "/" + segment(id));
  if (!deleted && deleted.failure().code != errc::not_found)
    return deleted.failure();
  return {};
}

result<std::string> replace_service(session& s, service_kind kind, const std::string& id,
                                    const service_entry& entry) {
  CUSTOS_TRY(const auto users, users_of(s, kind, id));
  for (const auto& cluster : users)
    CUSTOS_CHECK(leave_service(s, kind, cluster, id));
  const auto renew = [&]() -> result<std::string> {
    CUSTOS_CHECK(forget_service(s, kind, id));
    CUSTOS_TRY(auto next, ensure_service(s, kind, entry));
    for (const auto& cluster : users)
      CUSTOS_CHECK(use_service(s, kind, cluster, next));
    return next;
  };
  auto next = renew();
  if (next || users.empty())
    return next;
  auto failure = next.failure();

  failure.message += "; look whether these trusted clusters use the " + to_string(kind) +
                     " service at " + address_of(entry) +
                     " as they did: " + boost::join(users, ", ");
  return failure;
}

result<std::map<std::string, std::string>> used_services(session& s, service_kind kind,
                                                         const std::string& trusted_cluster) {
  CUSTOS_TRY(const auto answer,
             s.ask("POST", applied_path(kind, trusted_cluster) + "?action=query", bj::object()));
  CUSTOS_TRY(auto items, objects_in(answer));
  std::map<std::string, std::string> out;
  for (auto& o : items) {
    CUSTOS_TRY(auto address, o.child("address"));
    CUSTOS_TRY(const auto at, read_address(address));
    CUSTOS_TRY(out[address_of(at)], o.string("service", service_text_bytes_max));
  }
  return out;
}

namespace {

/// Changes what a trusted cluster shall use. The coordinator has taken that in before it tells the
/// hosts: that some are away does not undo it.
result<void> change_use(session& s, service_kind kind, const std::string& trusted_cluster,
                        const std::string& id, bool used) {
  const auto path = applied_path(kind, trusted_cluster);
  const auto told = used ? s.ask("POST", path, bj::object{{"type", "SERVICE"}, {"service", id}})
                         : s.ask("DELETE", path + "/" + segment(id));
  if (told)
    return {};
  const auto now = used_services(s, kind, trusted_cluster);
  const bool in_use =
      now && std::any_of(now->begin(), now->end(), [&id](const auto& u) { return u.second == id; });
  if (!now || in_use != used)
    return told.failure();
  if (told.failure().code == (used ? errc::already_exists : errc::not_found))
    return {}; // The coordinator, which follows the nodes, made the change first.
  warn("not every host of " + trusted_cluster + " knows its services yet (" +
       told.failure().message + "); remediate them when they are back");
  return {};
}

} // namespace

result<void> use_service(session& s, service_kind kind, const std::string& trusted_cluster,
                         const std::string& id) {
  return change_use(s, kind, trusted_cluster, id, true);
}

result<void> leave_service(session& s, service_kind kind, const std::string& trusted_cluster,
                           const std::string& id) {
  return change_use(s, kind, trusted_cluster, id, false);
}

} // namespace custos::cli
