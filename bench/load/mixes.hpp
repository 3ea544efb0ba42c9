#pragma once
// What can be run: each function makes the clients of one mix. What a mix measures is in
// bench/load/README.md.

#include "bench/load/engine.hpp"
#include "bench/load/fleet.hpp"

#include <optional>
#include <string>
#include <vector>

namespace custos::load {

/// The same request again and again, to any HTTP/1.1 server.
struct get_options {
  std::string method = "GET";
  std::string path; ///< empty: that of the URL
  std::vector<http::header> headers;
  std::string body;
  std::size_t connections = 16;
  std::optional<client_certificate> certificate;
};
mix get_mix(const run_options& run, get_options options);

/// Virtual hosts, each with a connection of its own to one of the targets.
struct host_options {
  std::shared_ptr<fleet> hosts;
  std::string provider;          ///< of keys; empty: none are asked for
  unsigned decrypt_percent = 50; ///< of the calls for keys; the others generate
  bool cold = false;             ///< The hosts of a storm do not contact the nodes before it.
  bool reconnect = false;        ///< each operation begins with a new connection
  bool update = false;           ///< hosts announce initrds of their own, and boot with them
};
/// A new certificate for the attestation key, each time.
mix enrol_mix(const run_options& run, host_options options);
/// Challenge, quote, token.
mix attest_mix(const run_options& run, host_options options);
mix keys_mix(const run_options& run, host_options options);

/// Every host boots: a new connection, an attestation, a key. All at once; with a rate or `again`
/// they do so for as long as the run lasts.
mix storm_mix(const run_options& run, host_options options, bool again);
/// Connections that rest, and then answer one request each.
mix idle_mix(const run_options& run, host_options options);

struct day_options {
  double hours = 8;     ///< of the fleet's time, in the seconds of the run
  double reboots = 0.1; ///< of a host, in these hours
  double mounts = 4;    ///< each needs a key
};
mix day_mix(const run_options& run, host_options options, day_options day);

} // namespace custos::load
