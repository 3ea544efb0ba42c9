#pragma once
// The option --tls-groups, which every program has that makes or takes connections.

#include "adapters/tls/groups.hpp"

#include <CLI/CLI.hpp>
#include <string>

namespace custos::runtime {

/// The value holds for the process as soon as the arguments are parsed.
inline void add_tls_groups(CLI::App& app, const std::string& environment_name) {
  const std::string name = "--tls-groups";
  app.add_option_function<std::string>(
         name,
         [name](const std::string& groups) {
           if (const auto chosen = tls::choose_groups(groups); !chosen)
             throw CLI::ValidationError(name, chosen.failure().message);
         },
         "Groups for the key exchange of TLS, with colons between them and the preferred one "
         "first; empty: those of the system's OpenSSL settings, which are post-quantum on "
         "Debian 13")
      ->envname(environment_name)
      ->run_callback_for_default(); // --print-config then shows it without a value, too
}

} // namespace custos::runtime
