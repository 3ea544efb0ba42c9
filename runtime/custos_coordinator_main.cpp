// custos-coordinator: one API for all nodes and hosts.

#include "runtime/coordinator/coordinator_users.hpp"
#include "runtime/coordinator/group/group_commands.hpp"
#include "runtime/coordinator/group/supervisor.hpp"
#include "runtime/coordinator/keys/protect_command.hpp"
#include "runtime/program/machine_name.hpp"
#include "runtime/server/server_memory.hpp"

#include <boost/algorithm/string/trim.hpp>

namespace {

using namespace custos::runtime;

/// One value may hold several names: "admin, bob".
void add_names(program& app, const std::string& option, std::vector<std::string>& names,
               const std::string& description) {
  app.option(option, names, description)->delimiter(',')->transform([](const std::string& name) {
    return boost::trim_copy(name);
  });
}

void add_options(program& app, coordinator_options& options) {
  app.folder("--data-dir", options.data_dir, "Data directory: inventory, audit log, certificate");
  app.option("--listen", options.listen, "Address:port of the HTTPS API");
  app.option("--trusted-proxies", options.trusted_proxies,
             "Addresses or networks (10.0.0.0/8) of load balancers whose PROXY protocol and "
             "X-Forwarded-For headers are accepted");
  app.option("--name", options.name,
             "Common name of the server certificate that is made at the first start");
  app.option("--addresses", options.addresses,
             "DNS names and IP addresses in that certificate; empty: the machine's full name, and "
             "127.0.0.1");
  app.file("--tls-certificate", options.tls_certificate,
           "PEM file: server certificate with its chain; empty: one is made in the data directory");
  app.file("--tls-key", options.tls_key, "PEM file: its private key");
  app.option("--tls-min", options.tls_min,
             "Lowest version of TLS that is accepted: 1.3, or 1.2 for old clients of vCenter")
      ->check(CLI::IsMember({"1.2", "1.3"}));
  app.file("--client-ca", options.client_ca, "PEM file: issuer of the callers' certificates");
  add_names(app, "--administrators", options.administrators,
            "Common names of client certificates that may change the configuration");
  add_names(app, "--auditors", options.auditors,
            "Common names of client certificates that may only read");
  app.file("--client-certificate", options.client_certificate,
           "PEM file: certificate with which the coordinator calls nodes and hosts");
  app.file("--client-key", options.client_key, "PEM file: its private key");
  app.file("--node-key-passphrase-file", options.node_key_passphrase_file,
           "File or pipe with the passphrase that protects the private keys, if one does");
  app.option("--tcti", options.tcti,
             "TPM in the syntax of tss2-tctildr; used only if it protects the private keys");
  app.file("--issuers", options.issuers,
           "JSON files, one for each identity provider whose bearer tokens are accepted");
  app.option("--webhook-url", options.webhook.url,
             "URL that receives signed events as they happen; empty: none");
  app.file("--webhook-secret-file", options.webhook.secret_file,
           "File whose first line is the secret that signs the events");
  app.file("--webhook-ca", options.webhook.ca, "PEM file: issuer of the receiver's certificate");
  app.option("--member-name", options.member_name,
             "Name of this coordinator among those that take over from each other; empty: the "
             "machine's name");
  app.option("--cluster-listen", options.cluster_listen,
             "Address:port for connections from other coordinators; it is used once there are any");
  options.etcd.add_to(app);
  options.audit.add_to(app);
  app.option("--session-idle-seconds,--session-idle-s", options.session_idle_s,
             "Time after which an unused session ends")
      ->check(CLI::Range(60, 86400));
  app.option("--session-life-seconds,--session-life-s", options.session_life_s,
             "Maximum lifetime of a session")
      ->check(CLI::Range(60, 7 * 86400));
  app.option("--fan-out-window", options.fan_out_window,
             "Members that are called at the same time during a change")
      ->check(CLI::Range(1, 10000));
  app.option("--fan-out-seconds,--fan-out-s", options.fan_out_s,
             "Longest time that a change of all members may take")
      ->check(CLI::Range(1, 3600));
  app.option("--fan-out-host-seconds,--fan-out-host-s", options.fan_out_host_s,
             "Longest time that a change waits for one node or host")
      ->check(CLI::Range(1, 3600));
  app.add_common(options.common);
}

} // namespace

int main(int argc, char** argv) {
  coordinator_options options;
  // `custos init` and `custos join` set these in the unit, and coordinator.toml overrides them.
  if (const char* const listen = std::getenv("CUSTOS_DEFAULT_LISTEN"))
    options.listen = listen;
  if (const char* const address = std::getenv("CUSTOS_DEFAULT_ADDRESSES"))
    options.addresses = {address};
  program app("custos-coordinator",
              "Configures trust authority clusters and trusted clusters: passes each change on to "
              "all nodes or hosts. Stores no keys of hosts and decides no attestation.",
              "  custos-coordinator --config /etc/custos/coordinator.toml\n"
              "  custos-coordinator --data-dir ./c user add alice --roles TrustedAdmin\n"
              "  custos-coordinator --data-dir ./c --listen 127.0.0.1:8440 --client-ca ca.crt \\\n"
              "      --client-certificate coordinator.crt --client-key coordinator.key\n"
              "  custos-coordinator --print-config > coordinator.toml\n");
  add_options(app, options);
  offline_user_commands users(app);
  offline_group_commands group(app);
  protect_command protect(app);
  if (const auto code = app.parse(argc, argv))
    return *code;
  if (const auto code = users.run(options.data_dir))
    return *code;
  options.addresses = addresses_or_own(std::move(options.addresses));
  if (options.member_name.empty())
    options.member_name = machine_name();
  if (const auto code = group.run(options))
    return *code;
  if (const auto code = protect.run(options))
    return *code;
  if (const auto code = start_process("custos-coordinator", options.common))
    return *code;
  return run_server("coordinator", make_coordinator(options));
}
