// custos join: turns this machine into a running node of the cluster that issued a token.

#include "cli/cluster/admission.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/cluster/node_key_options.hpp"
#include "cli/readable.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cli/setup/setup_commands.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/protocol/join_token.hpp"
#include "runtime/program/machine_name.hpp"
#include "runtime/program/typed_token.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::cli {

namespace {

struct node_join_arguments {
  std::string token;
  server_arguments server;
  bool without_coordinator = false;
};

/// Returns the URL in the token, if that node is connected to this server and accepts its
/// coordinator, as after a join with these arguments.
std::optional<std::string> node_that_lists_this_server(const session& s,
                                                       const node_join_arguments& a,
                                                       const std::string& token) {
  const auto parsed = protocol::parse_join_token(token);
  const auto options = as_local_coordinator(s, "");
  if (a.without_coordinator || !parsed || !options)
    return std::nullopt;
  session local(*options);
  const auto status = read_cluster_report(local, parsed->url);
  const auto is_this_server = [&a](const protocol::reported_node& one) {
    return one.node == runtime::machine_name() && one.is_up() &&
           (a.server.address.empty() || one.address == a.server.link_address());
  };
  if (!status || std::ranges::none_of(status->members, is_this_server))
    return std::nullopt;
  return parsed->url;
}

result<boost::json::value> join_as_node(session& s, const node_join_arguments& a) {
  if (a.token.starts_with(runtime::with_token_prefix(runtime::token_use::host, "")))
    CUSTOS_CHECK(
        runtime::clean_token(a.token, runtime::token_use::server)); // It names the right command.
  CUSTOS_CHECK(check_installed("node"));
  CUSTOS_TRY(const auto token, runtime::read_token_argument(a.token, runtime::token_use::server));
  if (const auto is_new = check_has_no_node(); !is_new) {
    const auto through = node_that_lists_this_server(s, a, token);
    if (!through)
      return is_new.failure();
    CUSTOS_CHECK(a.server.check_node_key());
    if (is_for_people(s))
      return boost::json::value("The server " + runtime::machine_name() +
                                " belongs to the site already.");
    return boost::json::value(boost::json::object{{"node", runtime::machine_name()},
                                                  {"joined_through", *through},
                                                  {"has_coordinator", true}});
  }
  CUSTOS_CHECK(a.server.check_node_key());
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
  note_key_file(s, node_data_folder, node_key.choice);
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
