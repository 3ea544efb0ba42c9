// custos-transit serves Vault's transit API to the programs on an attested host.

#include "actors/integrations/transit/transit_service.hpp"
#include "adapters/text/printable.hpp"
#include "runtime/integrations/service_process.hpp"
#include "runtime/integrations/transit_clients.hpp"
#include "runtime/program/log.hpp"

#include <boost/json.hpp>
#include <iostream>

namespace {

using namespace custos;
using namespace custos::integrations;
using namespace custos::runtime;

/// Ceph's gateway has 512 threads, each of which may hold a connection.
constexpr std::size_t connections_max = 1024;

struct transit_options {
  /// Only root can take over a port below 1024 while the service is down.
  std::vector<std::string> listen{"127.0.0.1:290", "/run/custos-transit/transit.sock"};
  std::string programs = "/etc/custos/transit";
  unsigned cache_s = 10;
  service_options service;
};

int serve(const transit_options& options) {
  if (options.listen.empty()) {
    std::cerr << "custos-transit: --listen: expected at least one address or socket\n";
    return exit_configuration;
  }
  const auto log_failure = [](std::string_view name, const error& e) {
    log_warning("transit.failed",
                {{"client", std::string(name)}, {"field", e.field}, {"detail", e.message}});
  };
  transit_service service({std::bind_front(read_client, std::filesystem::path(options.programs)),
                           log_failure, agent_at(options.service.agent_socket), seconds_since_boot,
                           options.cache_s});
  const auto register_clients = [&] {
    const auto names = client_names(options.programs);
    if (!names)
      return log_failure("", names.failure());
    for (const auto& name : *names)
      service.register_client(name);
  };
  return run_service("custos-transit", options.service,
                     {.addresses = options.listen,
                      .socket_mode = 0666,
                      .connections_max = connections_max,
                      .accept = [&service] { return service.accept(); },
                      .work = {{std::chrono::hours(1), register_clients},
                               {std::chrono::seconds(1), [&service] { service.sweep(); }}}});
}

/// Adds a program, and warns if it will get no key. A script may create the group later.
result<void> add_and_check(const transit_options& options, const new_client& client) {
  CUSTOS_CHECK(add_client(options.programs, client));
  if (client.host_group.empty())
    return {};
  auto answer = agent_at(options.service.agent_socket)(
      {{"op", "own-keys"}, {"query", boost::json::object{{"group", client.host_group}}}});
  const auto is_member = answer ? answer->optional_boolean("in_group") : answer.failure();
  if (!is_member)
    std::cerr << "The host group was not checked: " << text::printable(is_member.failure().message)
              << "\n";
  else if (!is_member->value_or(false))
    std::cerr << "custos-transit: warning: the host group " << client.host_group
              << " does not exist or lacks this host, so the program gets no key. An administrator "
                 "can check that with `custos host-group list`\n";
  return {};
}

void add_commands(CLI::App& app, new_client& client) {
  const auto command = [&app](const char* name, const char* description) {
    return app.add_subcommand(name, description)->fallthrough()->configurable(false);
  };
  app.require_subcommand(0, 1);
  auto* const add = command("add", "Create the token of a program");
  auto* const remove = command("remove", "Revoke the token of a program");
  command("list", "List the programs that have a token");
  for (auto* const c : {add, remove}) {
    c->add_option("name", client.name, "Name of the program; its ciphertexts are bound to it")
        ->required()
        ->check(object_name_check());
    c->add_flag("--yes", client.yes, "Confirm the end of a token; a terminal asks instead");
  }
  add->add_option("--provider", client.provider, "Key provider for new keys; default: transit")
      ->check(object_name_check());
  add->add_option("--also-open", client.also_open,
                  "Earlier sources of the program's keys, as PROVIDER or PROVIDER:GROUP, separated "
                  "by commas; default: all that it has had on this host")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->take_all()
      ->check(key_source_check());
  add->add_option("--host-group", client.host_group,
                  "Host group that shares the program's new keys. Without one, they open only on "
                  "this host")
      ->check(object_name_check());
  add_file(add, "--token-file", client.token_file,
           "Write the token to this file instead of standard output");
  add->add_flag("--replace", client.replace,
                "Replace the program's token and its file. Existing ciphertexts stay readable");
}

} // namespace

int main(int argc, char** argv) try {
  program app("custos-transit",
              "Serves Vault's transit API to local programs, with keys that only an attested host "
              "gets.",
              "  custos-transit --config /etc/custos/transit.toml\n"
              "  custos-transit add vault --host-group vault\n");
  transit_options options;
  app.option("--listen", options.listen,
             "Loopback addresses with ports, and paths of Unix sockets");
  app.folder("--programs", options.programs, "Folder with the records of the programs");
  app.option("--cache-seconds", options.cache_s,
             "Longest time for which a key is used without asking a node again")
      ->check(CLI::Range(0, 3600));
  add_service_options(app, options.service);
  new_client client;
  add_commands(app.app(), client);
  if (const auto code = app.parse(argc, argv))
    return *code;
  result<void> done;
  if (app.app().got_subcommand("add"))
    done = add_and_check(options, client);
  else if (app.app().got_subcommand("remove"))
    done = remove_client(options.programs, client.name, client.yes);
  else if (app.app().got_subcommand("list"))
    done = list_clients(options.programs);
  else
    return serve(options);
  return done ? exit_ok : complain("custos-transit", done.failure());
} catch (const std::exception& e) {
  std::cerr << "custos-transit: " << e.what() << "\n";
  return exit_internal;
}
