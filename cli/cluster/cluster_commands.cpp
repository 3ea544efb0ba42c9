// custos cluster: how a trust authority cluster begins, grows, and who may administer it.
// init, join and recover work on the data directory of a node that does not run.

#include "adapters/files/files.hpp"
#include "adapters/files/output_file.hpp"
#include "adapters/json/member.hpp"
#include "cli/cluster/admission.hpp"
#include "cli/cluster/cluster_status.hpp"
#include "cli/cluster/credentials.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/cluster/log_commands.hpp"
#include "cli/cluster/node_key_options.hpp"
#include "cli/cluster/node_names.hpp"
#include "cli/cluster/past_removals.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/coordinator/key_list_commands.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "cli/rekey/rekey_command.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cli/setup/setup_commands.hpp"
#include "cluster/secrets/node_key_environment.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/configuration/member_name.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "messages/protocol/cluster_report.hpp"
#include "messages/protocol/decoded.hpp"
#include "messages/protocol/stored_objects.hpp"
#include "runtime/program/demo_machine.hpp"
#include "runtime/program/machine_name.hpp"
#include "runtime/program/program.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// Of the unit that packages install.
const std::string default_data_dir = runtime::machine_path("/var/lib/custos-node");

struct init_arguments {
  cluster::init_options init;
  std::string data_dir = default_data_dir;
  std::vector<std::string> addresses;
  std::string admin_dir = ".";
  node_key_arguments node_key;
};

result<bj::object> make_first_node(session& s, const init_arguments& a) {
  const std::string admin(cluster::first_administrator);
  auto init = a.init;
  init.data_dir = a.data_dir;
  if (init.node_name.empty())
    init.node_name = runtime::machine_name();
  runtime::sort_addresses(runtime::addresses_or_own(a.addresses), init.dns_names,
                          init.ip_addresses);
  CUSTOS_TRY(init.node_key, new_node_key_request(a.node_key));
  CUSTOS_CHECK(prepare_folder(a.admin_dir, admin));
  if (!cluster::is_initialized(a.data_dir))
    CUSTOS_CHECK(allow_tpm_for_node(a.data_dir, init.node_key.choice));
  CUSTOS_TRY(const auto made, cluster::init_cluster(init));
  CUSTOS_CHECK(write_credentials(a.admin_dir, admin, made.administrator.certificate_pem,
                                 made.administrator.private_key_pem));
  CUSTOS_CHECK(write_authority(s, a.admin_dir, made.administrator.ca_pem));
  note_key_file(s, a.data_dir, init.node_key.choice);
  return bj::object{{"cluster_id", made.cluster_id},
                    {"administrator", a.admin_dir + "/" + admin + ".crt"},
                    {"private_key", a.admin_dir + "/" + admin + ".key"},
                    {"ca", a.admin_dir + "/ca.crt"},
                    {"next", "start the node: systemctl enable --now custos-node"}};
}

struct recover_arguments {
  std::string data_dir;
  std::string name{cluster::first_administrator};
  std::string out_dir = ".";
  node_key_arguments node_key;
};

result<bj::object> recover_administrator(session& s, const recover_arguments& a) {
  CUSTOS_CHECK(prepare_folder(a.out_dir, a.name));
  CUSTOS_TRY(const auto node, cluster::node_store::open(
                                  a.data_dir, cluster::node_key_access_of(
                                                  a.node_key.tcti, a.node_key.passphrase_file)));
  const auto config = cluster::stored_configuration(*node);
  if (!config)
    s.warn("the certificate is refused if " + a.name +
           " was ever removed, because this node's configuration cannot be read: " +
           config.failure().message);
  const cluster::client_request request{a.name, "",
                                        config ? protocol::current_generation(**config, a.name) : 0,
                                        runtime::system_clock_source()()};
  CUSTOS_CHECK(cluster::leave_command(
      *node, cluster::principal_command(a.name, role::administrator, "offline")));
  CUSTOS_TRY(const auto issued, cluster::issue_offline(*node, request, "offline"));
  CUSTOS_CHECK(
      write_credentials(a.out_dir, a.name, issued.certificate_pem, issued.private_key_pem));
  return bj::object{{"certificate", a.out_dir + "/" + a.name + ".crt"},
                    {"private_key", a.out_dir + "/" + a.name + ".key"},
                    {"next", "start the node: the certificate counts as soon as the cluster has a "
                             "majority"}};
}

struct node_token_arguments {
  std::string node;
  std::uint32_t life_s = 3600;
  std::string out;
};

result<bj::value> make_join_token(session& s, const node_token_arguments& a) {
  CUSTOS_TRY(const auto url, chosen_node(s, a.node));
  CUSTOS_TRY(const auto answer, s.ask_node(url, "POST", "/cluster/v1/tokens",
                                           bj::object{{"life_s", a.life_s}, {"url", url}}));
  CUSTOS_TRY(const auto token, needed_text(answer, "token", "the node answered without a token"));
  return give_text(a.out.empty() ? shown_token(s, runtime::token_use::server, token) : token, a.out,
                   0600);
}

struct join_arguments {
  std::string data_dir = default_data_dir;
  std::string token_file;
  std::string node_name;
  std::vector<std::string> addresses;
  std::string cluster_address;
  bool replace = false;
  node_key_arguments node_key;
};

result<std::string> request_with_given_ca(session& s, const cluster::join_attempt& attempt) {
  // The token says which authority it is of; asking another one would only spend the token's
  // secret on a stranger.
  CUSTOS_TRY(const auto pem, files::read_text_file(s.options().ca, files::pem_file_bytes_max));
  CUSTOS_TRY(const auto ca, crypto::certificate_from_pem(as_bytes(pem)));
  if (ca.fingerprint() != attempt.token.ca_fingerprint)
    return field_error(errc::invalid_argument, "--ca",
                       "expected the certificate authority that the token names");
  return s.exchange(attempt.token.url, "POST", "/cluster/v1/join", attempt.request);
}

result<bj::object> join_cluster(session& s, const join_arguments& a) {
  CUSTOS_TRY(const auto how, a.replace ? replacing_node_key_request(a.data_dir, a.node_key)
                                       : new_node_key_request(a.node_key));
  // The cluster removes the old member as soon as it admits the replacement.
  if (a.replace && cluster::is_initialized(a.data_dir))
    CUSTOS_CHECK(cluster::check_stopped(a.data_dir));
  CUSTOS_TRY(auto text, runtime::read_token_file(a.token_file, runtime::token_use::server));
  cluster::node_request request;
  request.name = a.node_name.empty() ? runtime::machine_name() : a.node_name;
  request.cluster_address = a.cluster_address;
  runtime::sort_addresses(runtime::addresses_or_own(a.addresses), request.dns_names,
                          request.ip_addresses);
  auto attempt = cluster::make_join_request(a.data_dir, text, request, a.replace);
  crypto::wipe(text.data(), text.size());
  if (!attempt)
    return attempt.failure();
  CUSTOS_CHECK(cluster::rehearse_node_store(a.data_dir, a.replace, how));
  CUSTOS_CHECK(allow_tpm_for_node(a.data_dir, how.choice));
  CUSTOS_TRY(const auto answer, s.options().ca.empty() ? request_admission(s, *attempt)
                                                       : request_with_given_ca(s, *attempt));
  CUSTOS_CHECK(cluster::accept_join_answer(a.data_dir, *attempt, answer,
                                           runtime::system_clock_source()(), how));
  note_key_file(s, a.data_dir, how.choice);
  return bj::object{{"node", request.name}, {"data_dir", a.data_dir}};
}

struct member_arguments {
  std::string node;
  std::string name;
  std::string call; ///< what the node is asked to do
};

/// An empty --node, as from an unset variable, must not make an arbitrary node leave.
result<bj::value> call_node(session& s, const member_arguments& a) {
  return s.ask_node(a.node, "POST", "/cluster/v1/" + a.call, bj::object{});
}

/// Makes the node leave. Returns the next steps for a person, and the node's last status otherwise.
result<bj::value> leave_cluster(session& s, const member_arguments& a) {
  CUSTOS_TRY(const auto status, read_cluster_report(s, a.node));
  if (!status.members.empty() &&
      !std::ranges::contains(status.members, status.node, &protocol::reported_node::node))
    return is_for_people(s) ? bj::value("The node has left already.")
                            : bj::value(protocol::encode(status));
  CUSTOS_CHECK(require_consent(
      s, "The node " + status.node +
             " then gives out no more keys, and can return only with a new token."));
  CUSTOS_TRY(auto answer, call_node(s, a));
  if (!is_for_people(s))
    return answer;
  return bj::value("The node has left, which `custos status` shows within a minute. Stop it and "
                   "erase its data, which still holds the site's keys.");
}

result<bj::value> rotate_data_key(session& s, const member_arguments& a) {
  CUSTOS_TRY(const auto url, chosen_node(s, a.node));
  return s.ask_node(url, "POST", "/cluster/v1/data-key/rotate", bj::object{});
}

result<bj::value> remove_node(session& s, const member_arguments& a) {
  CUSTOS_TRY(const auto url, chosen_node(s, a.node, a.name));
  CUSTOS_TRY(const auto current, s.ask_node(url, "GET", protocol::cluster_report_path, {},
                                            {{"Custos-Consistency", "linearizable"}}));
  const auto before = protocol::decode<protocol::cluster_report>(json::object_in(current));
  const auto leaving = std::ranges::find(before.members, a.name, &protocol::reported_node::node);
  if (leaving == before.members.end()) {
    CUSTOS_TRY(const auto was_removed, has_removed_node(s, url, a.name));
    if (!was_removed)
      return field_error(errc::not_found, "NAME",
                         "no node is named " + a.name + ". `custos cluster status` lists them");
    s.warn(a.name + " has been removed already, so nothing has changed");
    return is_for_people(s) ? bj::value() : current;
  }
  CUSTOS_CHECK(require_consent(
      s, "The node " + a.name + (leaving->is_up() ? ", which is running," : "") +
             " then gives out no more keys, and can return only with a new token."));
  CUSTOS_TRY(auto answer, s.ask_node(url, "DELETE", "/cluster/v1/members/" + segment(a.name)));
  if (!is_for_people(s))
    return answer;
  // A follower's answer may still list the removed node.
  const auto stays = [&a](const protocol::reported_node& member) { return member.node != a.name; };
  const auto status = protocol::decode<protocol::cluster_report>(json::object_in(answer));
  if (std::ranges::count_if(status.members, stays) < 3)
    s.warn("with fewer than three nodes, losing the leader stops all changes. Add a node "
           "with a token from `custos cluster token`.");
  return bj::value(
      a.name +
      " is no longer a node, which `custos status` shows within a minute. If its disk may be in "
      "other hands, run `custos "
      "cluster rekey`. Also remove it from any file that you use with `custos apply`.");
}

result<bj::value> transfer_leadership(session& s, const member_arguments& a) {
  CUSTOS_TRY(const auto url, chosen_node(s, a.node));
  return s.ask_node(url, "POST", "/cluster/v1/transfer", bj::object{{"to", a.name}});
}

void add_member_commands(command_set& commands, CLI::App* group) {
  const auto [status, viewer] =
      commands.command(group, "status", "Show the nodes, which of them are up, and which one leads",
                       show_cluster_status);
  status->add_option("--node", viewer,
                     "Name or URL of a node whose own view is shown; --json has all its details");
  const auto add = [&](const char* name, const char* what, const char* node_help,
                       result<bj::value> (*run)(session&, const member_arguments&)) {
    const auto made = commands.command(group, name, what, run);
    made.command->add_option("--node", made.arguments.node, node_help)
        ->required(std::string_view(node_help) != any_node_help);
    return made;
  };
  const auto [leave, leaving] =
      add("leave", "Remove a running node from the cluster; stop it afterwards",
          "Name or URL of the node that leaves", leave_cluster);
  leaving.call = "leave";
  add_yes_flag(leave);
  add("renew-certificate", "Give a running node a new key and certificate; it needs no restart",
      "Name or URL of the node", call_node)
      .arguments.call = "certificate/renew";
  add("rotate-data-key", "Create a new data key and encrypt all secrets of the cluster with it",
      any_node_help, rotate_data_key);
  const auto [remove, removed] =
      add("remove", "Remove a lost node; its certificate is no longer accepted", any_node_help,
          remove_node);
  remove->add_option("NAME", removed.name, "Name of the node")->required();
  add_yes_flag(remove);
  const auto [transfer, next] =
      add("transfer", "Make another node the leader", any_node_help, transfer_leadership);
  transfer->add_option("NAME", next.name, "Name of the new leader")->required();
}

result<bj::value> enable_cluster(session& s) {
  return s.ask("PATCH", contract_authority(s), bj::object{{"state", "ENABLE"}});
}

result<bj::value> disable_cluster(session& s) {
  return s.ask("PATCH", contract_authority(s), bj::object{{"state", "DISABLE"}});
}

result<void> remediate_cluster(session& s) {
  CUSTOS_TRY(const auto answer, s.ask("POST", below(own_authority(s), "/remediate")));
  s.show(answer);
  if (text_in(answer, "health").value_or("OK") == "OK") // or it is a task
    return {};
  return make_error(errc::unavailable, "not every node has the newest configuration");
}

void add_state_commands(command_set& commands, CLI::App* group) {
  commands.command(group, "enable", "Let the cluster attest hosts and release keys",
                   enable_cluster);
  auto* const disable = commands.command(
      group, "disable",
      "Stop the cluster from attesting hosts and releasing keys; administration still works",
      disable_cluster);
  add_yes_flag(disable);
  commands.command(group, "remediate",
                   "Bring every node to the newest configuration and show the differences",
                   remediate_cluster);
}

struct certificate_arguments {
  std::string name;
  std::string role;
  std::string node;
  std::string out_dir = ".";
};

/// Returns the role that the name has, or nullopt for a new name.
result<std::optional<std::string>> current_role(const session& s, const std::string& node,
                                                const std::string& name) {
  session lookup(s.options()); // Its 404 must not turn a later usage error into a refusal.
  const auto stored = protocol::decoded<protocol::stored_document>(
      lookup.ask_node(node, "GET", "/config/v1/principals/" + segment(name)));
  if (stored)
    return std::optional(json::text_of(stored->object, cluster::member_name(&principal::may)));
  if (stored.failure().code != errc::not_found)
    return stored.failure();
  return std::optional<std::string>();
}

/// Returns the role that the coordinator knows for the name. It returns nothing if no coordinator
/// answers or it does not know the name, because the nodes issue certificates without one.
std::optional<std::string> role_at_coordinator(session& s, const std::string& name) {
  const auto people = s.ask("GET", std::string(administrators_path));
  if (people && people->is_array())
    for (const auto& one : people->get_array())
      if (json::text_of(json::object_in(one), "name") == name)
        return json::text_of(json::object_in(one), "role_at_coordinator");
  return std::nullopt;
}

result<bj::object> make_certificate(session& s, const certificate_arguments& a) {
  CUSTOS_TRY(const auto url, chosen_node(s, a.node));
  CUSTOS_TRY(const auto before, current_role(s, url, a.name));
  // A coordinator works with no other role.
  if (!before && a.role.empty() && a.name != coordinator_principal)
    return field_error(
        errc::invalid_argument, "--role",
        a.name +
            " is a new name. Add --role auditor, or --role administrator if it may do everything");
  const auto role = a.role.empty() ? before.value_or("administrator") : a.role;
  if (before && *before != role)
    CUSTOS_CHECK(require_consent(
        s, "This also makes the existing keys of " + a.name + " those of an " + role +
               " at the nodes. To end them instead, run `custos admin remove " + a.name +
               "` first."));
  CUSTOS_CHECK(prepare_folder(a.out_dir, a.name));
  CUSTOS_TRY(const auto issued, issue_credentials(s, url, a.name, role));
  CUSTOS_CHECK(write_credentials(a.out_dir, a.name, issued.certificate, issued.private_key));
  bj::object out{{"certificate", a.out_dir + "/" + a.name + ".crt"},
                 {"private_key", a.out_dir + "/" + a.name + ".key"},
                 {"role", role}};
  const auto other =
      before && a.name != coordinator_principal ? role_at_coordinator(s, a.name) : std::nullopt;
  if (other && !other->empty() && *other != role) {
    out["role_at_coordinator"] = *other;
    s.warn("at the coordinator, this key has the role " + *other + " like all keys of " + a.name +
           ". To change both roles, run `custos admin remove " + a.name +
           "` and `custos admin token " + a.name + " --role " + role + "`");
  }
  return out;
}

void add_addresses(CLI::App* c, std::vector<std::string>& addresses, std::string& of_cluster) {
  c->add_option("--addresses", addresses,
                "DNS names and IP addresses of the node; default: the machine's full name, and "
                "127.0.0.1")
      ->delimiter(',');
  c->add_option(
      "--cluster-address", of_cluster,
      "host:port at which other nodes reach this one; default: the first address, port 7443");
}

void add_offline_commands(command_set& commands, CLI::App* group) {
  const auto [init, i] = commands.command(
      group, "init", "Create the first node of a new cluster, offline", make_first_node);
  add_folder(init, "--data-dir", i.data_dir, "Data directory of the node")->capture_default_str();
  init->add_option("--name", i.init.cluster_name, "Name of the cluster")->required();
  init->add_option("--node-name", i.init.node_name,
                   "Name of the node; default: the machine's name");
  add_addresses(init, i.addresses, i.init.cluster_address);
  init->add_option("--issuer", i.init.issuer,
                   "Issuer of tokens, an https URL; default: derived from the first address");
  add_folder(init, "--admin-dir", i.admin_dir, "Folder for admin.crt, admin.key and ca.crt")
      ->capture_default_str();
  add_node_key_choice(init, i.node_key);

  const auto [join, j] = commands.command(
      group, "join", "Create another node with a join token, which names the cluster's CA",
      join_cluster);
  add_folder(join, "--data-dir", j.data_dir, "Data directory of the new node")
      ->capture_default_str();
  add_file(join, "--token-file", j.token_file, "File with the join token")->required();
  join->add_option("--node-name", j.node_name, "Name of the new node; default: the machine's name");
  add_addresses(join, j.addresses, j.cluster_address);
  join->add_flag("--replace", j.replace,
                 "Replace the lost or damaged node of that name; discards its stored configuration "
                 "and identity");
  add_node_key_choice(join, j.node_key);

  const auto [recover, r] = commands.command(group, "recover",
                                             "Create a new administrator certificate from the data "
                                             "directory of a stopped node; one node is enough",
                                             recover_administrator);
  add_folder(recover, "--data-dir", r.data_dir, "Data directory of the node")->required();
  recover->add_option("--name", r.name, "Name of the administrator")->capture_default_str();
  add_folder(recover, "--out-dir", r.out_dir, "Folder for NAME.crt and NAME.key")
      ->capture_default_str();
  add_node_key_access(recover, r.node_key);
  add_node_key_commands(commands, group);
}

} // namespace

void add_server_token_command(command_set& commands, CLI::App* group) {
  const auto [token, t] = commands.command(
      group, "token", "Create a token with which one server can join", make_join_token);
  token->add_option("--node", t.node,
                    "Name or URL of the node through which the new one joins; default: any");
  add_number(token, "--life-seconds", t.life_s, cluster::join_token_life_s_min,
             cluster::join_token_life_s_max, "Lifetime of the token; nodes allow up to one day");
  add_file(token, "--out", t.out, "File for the token, mode 0600; default: standard output");
}

void add_cluster_commands(command_set& commands) {
  auto* const group = commands.group("cluster", "Nodes of the trust authority cluster");
  add_offline_commands(commands, group);
  add_end_era_command(commands, group);
  add_server_token_command(commands, group);

  const auto [issue, i] = commands.command(
      group, "certificate",
      "Create a client certificate for an administrator, auditor or coordinator", make_certificate);
  issue->add_option("--name", i.name, "Common name of the certificate")->required();
  add_choice(issue, "--role", i.role, {"administrator", "auditor"},
             "Role of its owner, which a new name needs unless it is coordinator");
  add_yes_flag(issue);
  issue->add_option("--node", i.node, any_node_help);
  add_folder(issue, "--out-dir", i.out_dir, "Folder for NAME.crt and NAME.key")
      ->capture_default_str();

  add_member_commands(commands, group);
  add_state_commands(commands, group);
  add_rekey_command(commands, group);
  add_log_commands(commands, group);
  add_server_commands(commands);
}

} // namespace custos::cli
