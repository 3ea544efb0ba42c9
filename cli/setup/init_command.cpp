// custos init: turns this machine into a cluster of one node with a coordinator, ready for hosts.
//
// The folder init-unfinished records that a run has begun. It becomes the stored login as the last
// step, so a repeated run continues an interrupted one and never changes a finished site. The user
// has the recovery secret before that step.

#include "adapters/files/files.hpp"
#include "adapters/json/member.hpp"
#include "cli/cluster/site_backup.hpp"
#include "cli/commands.hpp"
#include "cli/coordinator/first_login.hpp"
#include "cli/disaster/recovery_setup.hpp"
#include "cli/providers/provider_paths.hpp"
#include "cli/setup/context.hpp"
#include "cli/setup/first_providers.hpp"
#include "cli/setup/first_server.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cli/setup/setup_commands.hpp"
#include "cluster/store/node_store.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/impact/consent.hpp"
#include "messages/protocol/inventory_lists.hpp"
#include "messages/protocol/token_requests.hpp"
#include "runtime/program/machine_name.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <iostream>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr const char* first_fleet = "fleet";
constexpr std::uint32_t first_token_life_s = 3600;
constexpr std::size_t init_choices_bytes_max = 1024;

struct site_arguments {
  std::string name;
  server_arguments server;
  key_server_arguments kmip;
  secret_arguments secret;
};

result<void> check_not_there(const std::filesystem::path& path) {
  if (std::error_code unreadable; !std::filesystem::exists(path, unreadable))
    return {};
  return field_error(errc::already_exists, path,
                     "this belongs to an earlier setup, and is never overwritten. Use another "
                     "machine, or run `custos server set-aside`, which deletes nothing");
}

std::string choices_of(const site_arguments& a) {
  return a.name + (a.kmip.servers.empty() ? "" : " --kmip SERVER") + " --address " +
         a.server.address;
}

/// Returns whether an earlier run has created the node. Fails if that run had another name or
/// address, or if this machine cannot become a first server. Changes nothing.
result<bool> check_can_build(const site_arguments& a, const std::filesystem::path& unfinished,
                             const std::filesystem::path& context) {
  const auto earlier = files::read_text_file(unfinished / "init", init_choices_bytes_max);
  if (earlier && cluster::is_initialized(node_data_folder)) {
    if (*earlier == choices_of(a))
      return true;
    return make_error(
        errc::already_exists,
        "an earlier run was interrupted. To finish it, run `custos init " + *earlier +
            "`. To start over before any host has a key, run `custos server set-aside --yes`");
  }
  CUSTOS_CHECK(check_machine_is_new());
  if (auto is_new = check_not_there(context); !is_new) {
    is_new.failure().message += ". If it is a login for another site, move it away";
    return is_new.failure();
  }
  CUSTOS_CHECK(check_address(a.server.address));
  if (has_identity(unfinished))
    return field_error(errc::already_exists, unfinished,
                       "this holds the key of a cluster whose node is gone. Move it away");
  return false;
}

result<void> record_beginning(const site_arguments& a, const std::filesystem::path& unfinished) {
  auto failed = files::make_folders(unfinished);
  if (!failed)
    std::filesystem::permissions(unfinished, std::filesystem::perms::owner_all, failed);
  if (failed)
    return field_error(errc::storage_failure, unfinished, "cannot be created: " + failed.message());
  CUSTOS_CHECK(files::replace_file(unfinished / "init", as_bytes(choices_of(a)), 0644));
  return files::sync_folder(unfinished.parent_path());
}

result<void> configure_site(session& s, const site_arguments& a) {
  CUSTOS_TRY(const auto ca, files::read_text_file(cluster_ca_file, files::pem_file_bytes_max));
  const protocol::inventory_cluster authority{a.name, "trust-authority"};
  const protocol::inventory_member node{runtime::machine_name(), first_node_url(a.server.address),
                                        ca};
  const protocol::inventory_cluster fleet{first_fleet, "trusted"};
  CUSTOS_CHECK(ensure_created(s, clusters_path, protocol::encode(authority)));
  CUSTOS_CHECK(ensure_created(s, clusters_path + "/" + segment(a.name) + "/members",
                              protocol::encode(node)));
  CUSTOS_CHECK(ensure_created(s, clusters_path, protocol::encode(fleet)));
  CUSTOS_CHECK(s.ask("PUT", clusters_path + "/" + first_fleet + "/following",
                     bj::object{{"trust_authority_cluster", a.name}}));
  return {};
}

result<std::string> token_in(const result<bj::value>& answer) {
  CUSTOS_CHECK(answer);
  return needed_text(*answer, "token", "the server sent no token");
}

/// Returns new tokens for the other machines. There is none for a login once it has been used.
result<bj::object> invite_machines(session& s) {
  const auto& coordinator = s.options().coordinator;
  CUSTOS_TRY(const auto where, http::parse_url(coordinator));
  CUSTOS_TRY(auto out, invite_servers(s, first_node_url(where.host)));
  out["console"] = coordinator;
  const protocol::login_token_request first_login{
      .name = std::string(first_login_name), .url = coordinator, .role = "administrator"};
  s.allow_only_harmless(true); // A repeated run must not take over the account.
  const auto login = token_in(s.ask("POST", login_tokens_path, protocol::encode(first_login)));
  s.allow_only_harmless(false);
  if (login)
    out["login_token"] = *login;
  else if (login.failure().code != errc::already_exists &&
           login.failure().check != protocol::unconfirmed_check)
    return login.failure();
  CUSTOS_TRY(out["host_token"],
             token_in(s.ask("POST", clusters_path + "/" + first_fleet + "/join-tokens",
                            protocol::encode(protocol::host_token_request{coordinator}))));
  return out;
}

/// Runs every step that changes something, and prints the answer.
result<void> build_site(const session& s, const site_arguments& a,
                        const std::filesystem::path& context) {
  const auto unfinished = context.parent_path() / "init-unfinished";
  CUSTOS_TRY(const bool continues, check_can_build(a, unfinished, context));
  CUSTOS_CHECK(a.server.check_node_key());
  CUSTOS_TRY(const auto secret, new_secret::prepare(s, a.secret));
  if (!continues)
    CUSTOS_CHECK(record_beginning(a, unfinished));
  CUSTOS_CHECK(check_client_certificate(a.kmip, a.name, unfinished));
  s.say("Starting the server...");
  CUSTOS_CHECK(start_first_node(s, a.name, a.server, unfinished));
  s.say("Starting its console...");
  CUSTOS_CHECK(start_first_coordinator(a.server, unfinished));
  global_options options;
  options.output = s.options().output;
  options.yes = true; // An unfinished site has no host, and its secret opens no key of one.
  apply_context(unfinished, options);
  session admin(options);
  s.say("Creating the primary keys disk and root, and the first backup...");
  CUSTOS_CHECK(configure_site(admin, a));
  CUSTOS_CHECK(create_first_providers(admin, a.kmip, unfinished));
  const bool is_in_answer = secret.is_in_answer(s);
  if (!is_in_answer)
    CUSTOS_CHECK(secret.hand_over(s));
  CUSTOS_CHECK(send_recovery_key(admin, secret.key()));
  CUSTOS_TRY(auto backup, back_up_site(admin, {}));
  CUSTOS_TRY(auto site, invite_machines(admin));
  site["backup"] = std::move(backup);
  if (is_in_answer)
    CUSTOS_CHECK(secret.hand_over(s, site));
  std::error_code failed;
  std::filesystem::rename(unfinished, context, failed);
  if (failed)
    return field_error(errc::storage_failure, context, "cannot be created: " + failed.message());
  CUSTOS_CHECK(forget_client_key(context));
  CUSTOS_CHECK(files::sync_folder(context.parent_path()));
  if (!is_in_answer)
    print_invitations(s, a.name, site);
  return {};
}

/// Fails unless the provider `disk` is on the key servers that the options name.
result<void> check_key_servers(session& s, const key_server_arguments& kmip) {
  if (kmip.servers.empty())
    return {};
  CUSTOS_TRY(const auto named, server_list(kmip.servers));
  CUSTOS_TRY(const auto disk, s.ask("GET", below(contract_providers(s), "/disk")));
  const auto& settings = json::object_of(json::object_in(disk), "key_server");
  const auto& used = json::array_of(json::object_of(settings, "kmip_server"), "servers");
  const auto address = [](const bj::value& server) {
    return json::object_of(json::object_in(server), "address");
  };
  if (std::ranges::is_permutation(named, used, {}, address, address))
    return {};
  return field_error(errc::invalid_argument, "--kmip",
                     "the site's provider disk is not on these key servers, and this command does "
                     "not change it. See `custos provider show disk`, or add a provider with "
                     "`custos provider create`");
}

result<void> init_site(session& s, const site_arguments& given) {
  CUSTOS_CHECK(check_installed("node"));
  CUSTOS_CHECK(check_installed("coordinator"));
  auto a = given;
  a.server.address = a.server.own_address();
  if (!is_object_name(a.name) || a.name == first_fleet)
    return field_error(errc::invalid_argument, "name",
                       a.name + " cannot be used. Choose a name other than fleet, of letters, "
                                "digits, dots and hyphens");
  CUSTOS_TRY(const auto context, context_folder());
  const auto finished = files::read_text_file(context / "init", init_choices_bytes_max);
  if (!finished || !finished->starts_with(a.name + " "))
    return build_site(s, a, context);
  if (!given.server.address.empty() && !finished->ends_with(" " + a.server.address))
    return field_error(errc::invalid_argument, "--address",
                       "the site was set up as `custos init " + *finished +
                           "`, and this command does not move it. Leave the option out");
  CUSTOS_CHECK(a.server.check_node_key());
  global_options options;
  apply_context(context, options);
  session admin(options);
  CUSTOS_CHECK(check_key_servers(admin, a.kmip));
  CUSTOS_TRY(const auto site_key, read_recovery_key(admin));
  CUSTOS_CHECK(check_is_site_secret(s, a.secret, site_key));
  CUSTOS_TRY(const auto site, invite_machines(admin));
  print_invitations(s, a.name, site);
  return {};
}

} // namespace

result<void> check_has_no_node() {
  if (!cluster::is_initialized(node_data_folder))
    return {};
  return make_error(
      errc::already_exists,
      "this machine is a server already, so nothing was changed. To add a server to its "
      "site, get a token from `custos server token`. Only if the site has removed it, "
      "or was restored without it, run `custos server set-aside` and try again");
}

result<void> check_machine_is_new() {
  CUSTOS_CHECK(check_has_no_node());
  for (const auto& path :
       {coordinator_data_folder / "db", coordinator_data_folder / "group",
        std::filesystem::path(coordinator_key_file), std::filesystem::path(cluster_ca_file)})
    CUSTOS_CHECK(check_not_there(path));
  return {};
}

result<bj::object> invite_servers(session& s, const std::string& node) {
  bj::object out;
  for (const auto* const name : {"second_node_token", "third_node_token"}) {
    CUSTOS_TRY(out[name],
               token_in(s.ask_node(node, "POST", "/cluster/v1/tokens",
                                   bj::object{{"life_s", first_token_life_s}, {"url", node}})));
  }
  return out;
}

void print_invitations(const session& s, const std::string& name, const bj::object& site) {
  if (s.options().output == "json")
    return s.show(site);
  const auto line = [&s, &site](const char* where, const char* command, const char* token,
                                runtime::token_use use) {
    if (const auto text = text_in(site, token))
      std::cout << "\n"
                << where << ":\n    " << command << " " << shown_token(s, use, *text) << "\n";
  };
  std::cout << "The site " << name << " is running. Its console is at "
            << text_in(site, "console").value_or("") << "\nTo log in there, first run `"
            << command_for_site("password")
            << "`.\nEach token below works once, "
               "within an hour. Keep them secret.\n";
  line("On a second server", "custos join", "second_node_token", runtime::token_use::server);
  line("On a third server", "custos join", "third_node_token", runtime::token_use::server);
  line("On your own machine", "custos login", "login_token", runtime::token_use::login);
  if (site.contains("login_token"))
    std::cout << "That login has the name operator, and the role administrator.\n";
  line("On the first host", "custos-host join", "host_token", runtime::token_use::host);
}

void add_init_command(command_set& commands) {
  const auto [c, a] = commands.command(commands.root(), "init",
                                       "Create a site with this machine as its first server, and "
                                       "print the commands for the other machines",
                                       init_site);
  c->add_option("name", a.name, "Name of the site")->required();
  a.server.add_to(c);
  a.secret.add_to(c);
  a.kmip.add_to(c);
}

} // namespace custos::cli
