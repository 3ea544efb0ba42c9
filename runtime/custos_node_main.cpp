// custos-node: one node of the trust authority cluster.

#include "runtime/node/node_process.hpp"
#include "runtime/server/server_memory.hpp"

int main(int argc, char** argv) {
  using namespace custos::runtime;
  node_options options;
  program app(
      "custos-node",
      "A node of a trust authority cluster: attests hosts, releases keys, and keeps the "
      "configuration.",
      "  custos cluster init --name prod --node-name n1 --addresses n1.example.org\n"
      "  custos-node --config /etc/custos/node.toml\n"
      "  custos-node --data-dir ./node-1 --listen 127.0.0.1:8443 --ops-listen 127.0.0.1:9100\n"
      "  custos-node --print-config > node.toml\n");
  app.folder("--data-dir", options.data_dir,
             "Data directory, made by `custos cluster init` or `custos cluster join`");
  app.option("--listen", options.listen, "Address:port of the HTTPS API");
  app.option("--trusted-proxies", options.trusted_proxies,
             "Addresses or networks (10.0.0.0/8) of load balancers whose PROXY protocol and "
             "X-Forwarded-For headers are accepted");
  app.option("--cluster-listen", options.cluster_listen,
             "Address:port for connections from other nodes");
  app.option("--cluster-address", options.cluster_address,
             "Host:port at which other nodes reach it; empty: as given when the node was created");
  app.option("--address", options.address,
             "New name or IP address of this node, for hosts and other nodes; empty: unchanged");
  options.etcd.add_to(app);
  options.audit.copies = 1; // Each copy adds to the cost of every key (docs/decisions/0048).
  options.audit.add_to(app);
  app.option("--audit-wait-for-copy", options.audit_wait_for_copy,
             "Release a key only after its audit record has reached another node or the collector");
  app.file("--node-key-passphrase-file", options.node_key_passphrase_file,
           "File or pipe with the passphrase of the node key, if it has one");
  app.option("--tcti", options.tcti,
             "TPM in the syntax of tss2-tctildr; used only if it protects the node key");
  app.option("--attestations-in-flight", options.attestations_in_flight,
             "Maximum attestation requests in flight; known hosts, new hosts and key certification "
             "each have this limit. Further requests get status 503")
      ->check(CLI::Range(1, 1000000));
  app.option("--key-requests-in-flight", options.key_requests_in_flight,
             "Maximum key requests in flight; further requests get status 503")
      ->check(CLI::Range(1, 1000000));
  app.option("--admin-requests-in-flight", options.admin_requests_in_flight,
             "Maximum administrative requests in flight; further requests get status 503")
      ->check(CLI::Range(1, 100000));
  options.common.io_threads = 0; // keys are made on them, and evidence is judged
  app.add_common(options.common);
  if (const auto code = app.parse(argc, argv))
    return *code;
  if (const auto code = start_process("custos-node", options.common))
    return *code;
  return run_server("node", make_node(options));
}
