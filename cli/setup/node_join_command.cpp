// custos join: turns this machine into a running node of the cluster that issued a token.

#include "cli/cluster/admission.hpp"
#include "cli/cluster/node_key_options.hpp"
#include "cli/readable.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cli/setup/setup_commands.hpp"
#include "cluster/store/bootstrap.hpp"
#include "runtime/program/machine_name.hpp"
#include "runtime/program/typed_token.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace {

struct node_join_arguments {
  std::string token;
  server_arguments server;
  bool without_coordinator = false;
};

result<boost::json::value> join_as_node(session& s, const node_join_arguments& a) {
  if (a.token.starts_with(runtime::with_token_prefix(runtime::token_use::host, "")))
    CUSTOS_CHECK(
        runtime::clean_token(a.token, runtime::token_use::server)); // It names the right command.
  CUSTOS_CHECK(check_installed("node"));
  CUSTOS_CHECK(check_has_no_node());
  CUSTOS_TRY(const auto token, runtime::read_token_argument(a.token, runtime::token_use::server));
  CUSTOS_CHECK(check_address(a.server.own_address()));
  cluster::node_request request;
  request.name = runtime::machine_name();
  runtime::sort_addresses({a.server.own_address(), "127.0.0.1"}, request.dns_names,
                          request.ip_addresses);
  request.cluster_address = a.server.link_address();
  CUSTOS_TRY(const auto attempt, cluster::make_join_request(node_data_folder, token, request));
  CUSTOS_TRY(const auto node_key, prepare_node_key(a.server));
  CUSTOS_CHECK(cluster::rehearse_node_store(node_data_folder, false, node_key));
  CUSTOS_TRY(const auto answer, request_admission(s, attempt, true));
  if (auto stored = cluster::accept_join_answer(node_data_folder, attempt, answer,
                                                runtime::system_clock_source()(), node_key);
      !stored) {
    stored.failure().message += ". The token is used up. Run `custos cluster remove " +
                                request.name + " --node " + attempt.token.url +
                                "` as an administrator, and join with a new token. If the TPM is "
                                "the cause, add --node-key file";
    return stored.failure();
  }
  warn_of_key_file(s, node_key.choice);
  auto coordinator = a.without_coordinator ? result<void>() : certify_coordinator(a.server);
  CUSTOS_CHECK(enable_node());
  if (coordinator && !a.without_coordinator) {
    CUSTOS_TRY(const auto other, http::parse_url(attempt.token.url));
    coordinator = join_coordinator(a.server, other.host);
  }
  if (!coordinator)
    s.warn("the node is running, but this server has no coordinator: " +
           coordinator.failure().message +
           ". See \"More than one coordinator\" in the manual for adding one.");
  if (is_for_people(s))
    return boost::json::value("The server " + request.name + " has joined the site.");
  return boost::json::value(
      boost::json::object{{"node", request.name},
                          {"joined_through", attempt.token.url},
                          {"node_key", text_of(node_key.choice)},
                          {"has_coordinator", coordinator && !a.without_coordinator}});
}

} // namespace

void add_node_join_command(command_set& commands) {
  const auto [c, a] =
      commands.command(commands.root(), "join",
                       "Add this machine to a site as a server, and start it", join_as_node);
  c->add_option(
       "token", a.token,
       "Token from `custos init` or `custos server token`, or a file with it; -: standard input")
      ->required();
  a.server.add_to(c);
  c->add_flag("--no-coordinator", a.without_coordinator, "Start only a node on this machine");
}

} // namespace custos::cli
