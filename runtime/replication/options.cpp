#include "runtime/replication/options.hpp"

#include "actors/audit/retention.hpp"

namespace custos::runtime {

void etcd_options::add_to(program& app) {
  app.option(
         "--etcd", members,
         "Members of etcd, as https://host:port; they are used after the command `use-log etcd`")
      ->delimiter(',');
  app.file("--etcd-ca", ca, "PEM file: issuer of etcd's certificates");
  app.file("--etcd-certificate", certificate, "PEM file: client certificate for etcd");
  app.file("--etcd-key", key, "PEM file: its private key");
  app.option("--etcd-prefix", prefix, "Prefix of all keys in etcd");
}

void audit_copy_options::add_to(program& app) {
  app.option("--audit-copies", copies, "Number of nodes that get a copy of this audit log")
      ->check(CLI::Range(0, 6));
  app.option("--audit-keep-days", keep_days,
             "Days after which full files of audit logs and their copies are deleted; 0: never")
      ->check(CLI::Range(audit::keep_days_min, 100 * audit::keep_days_min) | CLI::IsMember({0}));
  app.option("--audit-collector", collector,
             "Collector that gets every audit record: https://host:port/path, or "
             "syslog+tls://host:port; empty: none");
  app.option("--audit-collector-format", collector_format,
             "What an HTTPS collector gets: ndjson, a record on each line, or json, an array")
      ->check(CLI::IsMember({"ndjson", "json"}));
  app.file("--audit-collector-ca", collector_ca, "PEM file: issuer of the collector's certificate");
  app.file("--audit-collector-token-file", collector_token_file,
           "File with a bearer token for an HTTPS collector, in its first line");
}

} // namespace custos::runtime
