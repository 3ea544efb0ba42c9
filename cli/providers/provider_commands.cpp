// custos provider: trusted key providers.

#include "actors/coordinator/providers/provider_documents.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/characters.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/deletion.hpp"
#include "cli/earlier/missing_routes.hpp"
#include "cli/earlier/unowned_providers.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/providers/provider_paths.hpp"
#include "cli/providers/provider_policy.hpp"
#include "cli/warn.hpp"
#include "messages/configuration/member_name.hpp"
#include "messages/key_owner.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

result<std::string> contract_providers(session& s) {
  return below(contract_authority(s), "/kms/providers");
}

result<std::string> own_providers(session& s) {
  return below(own_authority(s), "/kms/providers");
}

result<kmip::device_identity> device_identity_of(const std::vector<std::string>& texts) {
  kmip::device_identity out;
  for (const auto& text : texts) {
    const auto split = std::min(text.find('='), text.size());
    const auto name = text.substr(0, split);
    const bool known = std::any_of(kmip::device_fields.begin(), kmip::device_fields.end(),
                                   [&name](const auto& field) { return field.first == name; });
    if (!known || split + 1 >= text.size())
      return field_error(errc::invalid_argument, "--device",
                         "expected NAME=VALUE with one of " + device_field_names() + ", got " +
                             text);
    out[name] = text.substr(split + 1);
  }
  return out;
}

std::string device_field_names() {
  std::string out;
  for (const auto& [name, tag] : kmip::device_fields)
    out.append(out.empty() ? "" : ", ").append(name);
  return out;
}

namespace {

/// A server is named after its address, in the characters that names may have.
std::string name_of_server(const std::string& address) {
  std::string out;
  for (const char c : address)
    if (const bool plain = text::is_letter_or_digit(c) || c == '.' || c == '_';
        plain || (!out.empty() && out.back() != '-'))
      out += plain ? c : '-';
  while (!out.empty() && out.back() == '-')
    out.pop_back();
  return out;
}

} // namespace

result<bj::array> server_list(const std::vector<std::string>& servers) {
  bj::array out;
  for (const auto& text : servers) {
    const auto url = http::parse_url("https://" + text);
    if (!url || url->path != "/")
      return field_error(errc::invalid_argument, "--server", "expected host:port, got " + text);
    // What was not said is KMIP's port, not HTTPS's.
    const bool has_port = text.back() != ']' && text.rfind(':') != std::string::npos;
    out.push_back(bj::object{{"name", name_of_server(text)},
                             {"address", bj::object{{"hostname", url->host},
                                                    {"port", has_port ? url->port : kmip_port}}}});
  }
  return out;
}

namespace {

struct provider_arguments {
  std::string name;
  std::vector<std::string> servers;
  std::string primary_key;
  std::string username;
  std::vector<std::string> device; ///< NAME=VALUE; {"none"}: none any more
  std::string description;
  std::uint32_t timeout_s = 0; ///< 0: not said
  provider_policy policy;
  bool native = false, create_key = false;
};

/// What is said of the key servers; empty: nothing.
result<bj::object> key_server_of(const provider_arguments& a) {
  bj::object out;
  bj::object kmip;
  if (!a.servers.empty()) {
    CUSTOS_TRY(kmip["servers"], server_list(a.servers));
  }
  if (!a.username.empty())
    kmip["username"] = a.username;
  if (!kmip.empty())
    out["kmip_server"] = std::move(kmip);
  if (a.timeout_s != 0)
    out["connection_timeout"] = a.timeout_s;
  if (!a.description.empty())
    out["description"] = a.description;
  if (!out.empty())
    out["type"] = "KMIP";
  return out;
}

/// The member "custos"; `present` is that of the provider as it is. Empty: nothing was said.
result<bj::object> extension_of(const provider_arguments& a, const bj::object& present) {
  CUSTOS_TRY(auto out, a.policy.extension(present));
  if (a.device.empty())
    return out;
  bj::object device;
  if (!is_cleared(a.device)) {
    CUSTOS_TRY(const auto given, device_identity_of(a.device));
    for (const auto& [name, text] : given)
      device[name] = text;
  }
  out[cluster::member_name(&key_provider::device)] = std::move(device);
  return out;
}

result<bj::object> native_spec(const provider_arguments& a) {
  if (!a.servers.empty() || !a.primary_key.empty() || !a.username.empty() || !a.device.empty() ||
      a.timeout_s != 0 || !a.description.empty())
    return field_error(errc::invalid_argument, "--native",
                       "expected no options of key servers: a native provider has none");
  CUSTOS_TRY(auto ours, a.policy.extension({}));
  ours[cluster::member_name(&key_provider::type)] = "native";
  return bj::object{{"provider", a.name}, {"custos", std::move(ours)}};
}

result<bj::object> kmip_spec(const provider_arguments& a) {
  if (a.servers.empty())
    return field_error(errc::invalid_argument, "--server", "expected a key server, or --native");
  CUSTOS_TRY(auto server, key_server_of(a));
  if (a.timeout_s == 0)
    server["connection_timeout"] = key_server_timeout_s;
  bj::object out{
      {"provider", a.name}, {"master_key_id", a.primary_key}, {"key_server", std::move(server)}};
  CUSTOS_TRY(auto ours, extension_of(a, {}));
  if (!ours.empty())
    out["custos"] = std::move(ours);
  return out;
}

/// Adds the defaults for those options about owners that were not given.
bj::object with_default_owners(bj::object body, const provider_arguments& a) {
  const auto child = [](bj::object& parent, std::string_view name) -> bj::object& {
    return parent.emplace(name, bj::object()).first->value().as_object();
  };
  const auto defaults = coordinator::default_owners(!a.primary_key.empty());
  child(child(body, "custos"), cluster::member_name(&key_provider::owners))
      .insert(defaults.begin(), defaults.end());
  return body;
}

result<bj::value> post_provider(session& s, const bj::object& body, const provider_arguments& a) {
  auto answer = s.ask("POST", contract_providers(s), with_default_owners(body, a));
  if (answer || a.policy.names_owners())
    return answer;
  return retry_without_owners(s, a.name, body, answer.failure());
}

/// Warns if the options about owners name a host group that the cluster does not have.
void warn_of_missing_groups(session& s, const bj::object& body) {
  const auto owners = cluster::decode_object<key_provider>(json::object_of(body, "custos")).owners;
  const auto choice = parse_owner_choice(owners.new_keys).value_or(owner_choice{});
  for (const auto& group : {std::string(choice.group), owners.machine_group}) {
    if (group.empty())
      continue;
    const auto found = s.ask("GET", below(own_authority(s), "/kms/host-groups/" + segment(group)));
    if (!found && found.failure().code == errc::not_found)
      s.warn("there is no host group " + group +
             ", so no host gets these keys. Correct the name, or run `custos host-group create`");
  }
}

result<void> create_provider(session& s, const provider_arguments& a) {
  CUSTOS_TRY(const auto body, a.native ? native_spec(a) : kmip_spec(a));
  CUSTOS_TRY(const auto answer, post_provider(s, body, a));
  s.show(answer);

  warn_of_missing_groups(s, body);
  // The provider may have existed before this command.
  const auto info = s.ask("GET", below(contract_providers(s), "/" + segment(a.name)));
  const auto shown = info ? json::object_in(*info) : bj::object();
  const auto is_backed_up = [](const bj::value& key) {
    return json::is_true(json::object_in(key), "backed_up");
  };
  if (a.native &&
      std::ranges::none_of(json::array_of(json::object_of(shown, "custos"), "primary_keys"),
                           is_backed_up))
    warn("the provider gives out no keys until its primary key is in a backup. Run `custos backup "
         "create`.");
  else if (!a.native && a.primary_key.empty() && json::text_of(shown, "master_key_id").empty())
    s.say("next: client-certificate or csr, trust-server, then rotate");
  return {};
}

result<bj::value> set_provider(session& s, const provider_arguments& a) {
  CUSTOS_TRY(const auto base, contract_providers(s));
  const auto path = base + "/" + segment(a.name);
  bj::object body;
  CUSTOS_TRY(auto server, key_server_of(a));
  if (!server.empty())
    body["key_server"] = std::move(server);
  if (!a.primary_key.empty())
    body["master_key_id"] = a.primary_key;
  if (a.policy.given() || !a.device.empty()) {
    CUSTOS_TRY(const auto info, s.ask("GET", path));
    const auto& current = json::object_of(json::object_in(info), "custos");
    CUSTOS_TRY(body["custos"], extension_of(a, current));
  }
  if (body.empty())
    return field_error(errc::invalid_argument, "provider set", "expected something to change");
  CUSTOS_TRY(auto answer, s.ask("PATCH", path, body));
  warn_of_missing_groups(s, body);
  return answer;
}

result<bj::value> primary_key(session& s, const provider_arguments& a) {
  if (a.create_key == !a.primary_key.empty())
    return field_error(errc::invalid_argument, "--create",
                       "expected exactly one of --create and --id");
  if (a.create_key)
    return s.ask("POST", below(own_providers(s), "/" + segment(a.name) + "/primary-key"));
  return s.ask("PATCH", below(contract_providers(s), "/" + segment(a.name)),
               bj::object{{"master_key_id", a.primary_key}});
}

void add_primary_key(command_set& commands, CLI::App* group) {
  const auto [c, k] = commands.command(
      group, "primary-key", "Create the primary key, or choose an existing one", primary_key);
  c->add_option("name", k.name, "Name of the provider")->required();
  c->add_flag("--create", k.create_key, "Create and activate a key on the key server");
  c->add_option("--id", k.primary_key, "Unique identifier of an existing key");
}

result<bj::value> delete_provider(session& s, const std::string& name) {
  CUSTOS_TRY(const auto can_judge, has_dry_runs(s));
  if (!can_judge)
    CUSTOS_CHECK(require_consent(
        s, "The coordinator runs an earlier release and cannot list the affected hosts."));
  return delete_if_there(s, below(contract_providers(s), "/" + segment(name)), "provider " + name);
}

/// Options of the key servers, for create and set.
void add_server_options(CLI::App* c, provider_arguments& a) {
  c->add_option("name", a.name, "Its name")->required();
  c->add_option("--server", a.servers, "KMIP servers that replicate each other, host:port")
      ->delimiter(',');
  c->add_option("--primary-key", a.primary_key,
                "Unique identifier of the primary key; default: create one later with `rotate`");
  auto* const user = c->add_option("--username", a.username,
                                   "User name at the key server; set its password with `password`");
  c->add_option("--device", a.device,
                "Device credential for key servers that require one: NAME=VALUE with " +
                    device_field_names() + "; set its password with `password`. none: no device")
      ->excludes(user);
  c->add_option("--connection-timeout-seconds", a.timeout_s,
                "Timeout for a connection to a key server; default for a new provider: 10")
      ->check(CLI::Range(1, 60));
  c->add_option("--description", a.description, "Description");
}

} // namespace

void add_provider_commands(command_set& commands) {
  auto* const group = commands.group("provider", "Trusted key providers");
  const auto [create, a] =
      commands.command(group, "create", "Create a trusted key provider", create_provider);
  add_server_options(create, a);
  create->add_flag("--native", a.native,
                   "Keep the primary keys in the cluster, encrypted, instead of on key servers");
  a.policy.add_to(create);

  const auto [set, e] =
      commands.command(group, "set", "Change the given options and no others", set_provider);
  add_server_options(set, e);
  add_yes_flag(set);
  e.policy.add_to(set);

  add_shown(commands, group, "list", "List all providers", contract_providers);
  add_single(commands, group, "show", "Show a provider",
             {"GET", contract_providers, "Name of the provider"});
  const auto [remove, d] = commands.command(
      group, "delete",
      "Delete a provider. Its keys stay on the key servers; those of a native provider remain only "
      "in backups, and for `custos undo`",
      delete_provider);
  remove->add_option("name", d, "Name of the provider")->required();
  add_yes_flag(remove);
  add_single(commands, group, "status", "Show the provider's key servers as every node sees them",
             {"GET", own_providers, "Name of the provider", "/status"});
  add_provider_trust_commands(commands, group);
  add_primary_key(commands, group);
  add_primary_key_commands(commands, group);
  add_provider_retire_command(commands, group);
}

} // namespace custos::cli
