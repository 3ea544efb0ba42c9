// custos-kubernetes is the KMS v2 plug-in for the API server on an attested control-plane host.

#include "actors/integrations/kubernetes/grpc_connection.hpp"
#include "actors/integrations/kubernetes/kms_service.hpp"
#include "adapters/text/printable.hpp"
#include "runtime/integrations/service_process.hpp"
#include "runtime/program/log.hpp"

#include <iostream>

namespace {

using namespace custos;
using namespace custos::integrations;
using namespace custos::runtime;

constexpr std::size_t connections_max = 32;
constexpr std::size_t uid_bytes_max = 64;
constexpr std::chrono::seconds check_interval{5};

struct plugin_options {
  std::string listen = "/run/custos-kubernetes/kms.sock";
  std::string provider = "kubernetes";
  std::string host_group = "kubernetes";
  std::vector<std::string> also_open;
  service_options service;
};

void log_call(std::string_view method, std::string_view uid, const error* failure) {
  log(failure != nullptr ? log_level::warning : log_level::info, "kubernetes.call",
      {{"method", std::string(method)},
       {"uid", text::printable(uid, uid_bytes_max)},
       {"outcome", failure != nullptr ? failure->message : "ok"}});
}

/// The plug-in stores nothing, so only the register of keys shows what came before settings that
/// were changed.
std::vector<std::string> earlier_sources(const plugin_options& options) {
  const plugin_options usual;
  if (!options.also_open.empty() ||
      (options.provider == usual.provider && options.host_group == usual.host_group))
    return options.also_open;
  return {registered_key_sources};
}

int serve(const plugin_options& options) {
  if (!options.listen.starts_with('/')) { // Any local user could connect to a port.
    std::cerr << "custos-kubernetes: --listen: expected the absolute path of a socket, not "
              << options.listen << "\n";
    return exit_configuration;
  }
  kms_service service({options.provider, options.host_group, agent_at(options.service.agent_socket),
                       seconds_since_boot, log_call, earlier_sources(options)});
  auto check = [&service, logged = std::string()]() mutable {
    const auto status = service.check();
    const auto& state = status ? *status : status.failure().message;
    if (std::exchange(logged, state) == state)
      return;
    if (status)
      log_info("kubernetes.ready", {{"key_id", state}});
    else
      log_warning("kubernetes.not_ready", {{"detail", state}});
  };
  const auto accept = [&service] {
    return accept_grpc(std::bind_front(&kms_service::serve, &service));
  };
  return run_service("custos-kubernetes", options.service,
                     {.addresses = {options.listen},
                      .socket_mode = 0660,
                      .connections_max = connections_max,
                      .accept = accept,
                      .work = {{check_interval, check},
                               {std::chrono::seconds(1), [&service] { service.sweep(); }}}});
}

} // namespace

int main(int argc, char** argv) try {
  program app("custos-kubernetes",
              "The KMS v2 plug-in that encrypts Kubernetes' secrets with keys that only attested "
              "hosts get.",
              "  custos-kubernetes --config /etc/custos/kubernetes.toml\n"
              "  custos-kubernetes --provider staging --host-group staging-control-plane\n");
  plugin_options options;
  app.file("--listen", options.listen, "Unix socket for the API server");
  app.option("--provider", options.provider, "Key provider for new keys")
      ->check(object_name_check());
  app.option("--host-group", options.host_group,
             "Host group of this cluster's control-plane hosts, which owns new keys")
      ->check(object_name_check());
  app.option(
         "--also-open", options.also_open,
         "Every PROVIDER:GROUP that this cluster has had; default: those that this host has used")
      ->check(key_source_check());
  add_service_options(app, options.service);
  if (const auto code = app.parse(argc, argv))
    return *code;
  return serve(options);
} catch (const std::exception& e) {
  std::cerr << "custos-kubernetes: " << e.what() << "\n";
  return exit_internal;
}
