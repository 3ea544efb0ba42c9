#pragma once
// What every program of ours has: flags, TOML file and environment under the same names, and
// --print-config; and what a server begins with: log, secure heap, stop signals.

#include "adapters/process/exit_codes.hpp"
#include "messages/clock.hpp"
#include "messages/error.hpp"
#include "runtime/program/configuration_file.hpp"

#include <CLI/CLI.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace custos::runtime {

/// Options whose values are names of files and folders, which shells complete.
template <class T>
CLI::Option* add_file(CLI::App* command, const std::string& name, T& variable,
                      const std::string& description) {
  return command->add_option(name, variable, description)->type_name("FILE");
}
template <class T>
CLI::Option* add_folder(CLI::App* command, const std::string& name, T& variable,
                        const std::string& description) {
  return command->add_option(name, variable, description)->type_name("FOLDER");
}

/// An option with one of these values; help shows the default.
inline CLI::Option* add_choice(CLI::App* command, const std::string& name, std::string& variable,
                               std::vector<std::string> values, const std::string& description) {
  return command->add_option(name, variable, description)
      ->check(CLI::IsMember(std::move(values)))
      ->capture_default_str();
}
/// The same of a number from `min` to `max`.
template <class T, class Limit>
CLI::Option* add_number(CLI::App* command, const std::string& name, T& variable, Limit min,
                        Limit max, const std::string& description) {
  return command->add_option(name, variable, description)
      ->check(CLI::Range(min, max))
      ->capture_default_str();
}

/// Options every daemon has.
struct common_options {
  std::string log_level = "info";
  std::string log_format = "text";
  std::string ops_listen = "127.0.0.1:0"; ///< /healthz /readyz /metrics; "off" for none
  std::string ops_listen_default = {};    ///< what it is if nobody says; set by add_common()
  std::string ops_client_ca = {};         ///< PEM; who may read them from elsewhere, over HTTPS
  std::string ops_token_file = {};        ///< the same by a bearer token
  unsigned threads = 0;                   ///< actor threads; 0: one per core
  unsigned io_threads = 2;
  std::uint32_t secure_heap_bytes = 1U << 20U;
  std::uint32_t drain_s = 10; ///< longest graceful stop
};

/// A command-line application whose options may also come from a TOML file (--config) and from the
/// environment (CUSTOS_<PROGRAM>_<OPTION>); precedence: flag, environment, file, default.
class program {
public:
  /// `name` as in "custos-node"; `examples` is shown at the end of --help.
  program(std::string name, std::string description, std::string examples);

  CLI::App& app() { return app_; }

  /// Adds "--name" with an environment variable and a place in the TOML file. Earlier names of it,
  /// as in "--name,--earlier", go on to be taken everywhere.
  template <class T>
  CLI::Option* option(const std::string& names, T& variable, const std::string& description) {
    auto* const o = app_.add_option(names, variable, description)->capture_default_str();
    add_list(o, variable);
    return o->envname(environment_name(o->get_lnames().front()));
  }
  /// The same for names of files and folders, which shells complete.
  template <class T>
  CLI::Option* file(const std::string& names, T& variable, const std::string& description) {
    return option(names, variable, description)->type_name("FILE");
  }
  template <class T>
  CLI::Option* folder(const std::string& names, T& variable, const std::string& description) {
    return option(names, variable, description)->type_name("FOLDER");
  }
  void add_common(common_options& options);
  /// Names that a server knows: which ones an argument or option ("host", "--host") of a command
  /// ("host verdict") may have. The program's own options are set when it is asked.
  using name_source = std::function<std::vector<std::string>(const std::string& command,
                                                             const std::string& argument)>;
  /// Adds the command `completion`, for programs that people type, and `complete`, which shells run
  /// while they do.
  void add_completion(name_source names = {});

  /// Parses; a value means: exit with it now (help, version, --print-config, usage error).
  std::optional<int> parse(int argc, const char* const* argv);

private:
  template <class Element>
  void add_list(CLI::Option* o, std::vector<Element>& variable) {
    lists_[o] = [o, &variable] {
      variable.clear();
      o->default_str("[]"); // for --print-config
    };
  }
  template <class Other>
  void add_list(CLI::Option* /*o*/, Other& /*variable*/) {}

  [[nodiscard]] std::string environment_name(const std::string& option) const;
  [[nodiscard]] std::vector<std::string> with_environment(std::vector<std::string> arguments) const;

  /// Prints what the last of these words may become. Whatever goes wrong, that is nothing.
  void print_completion(const std::vector<std::string>& typed);

  /// An error of CLI11, which has the first name of an option whichever was typed.
  [[nodiscard]] std::string complaint(std::string message,
                                      const std::vector<std::string>& typed) const;
  /// What is asked of the program about itself; null if nothing is.
  [[nodiscard]] std::optional<std::string> own_answer() const;

  std::string name_;
  std::string examples_;
  list_options lists_;
  CLI::App app_;
  bool print_config_ = false;
  std::string manual_date_; ///< not empty: print the man page
  CLI::App* completion_ = nullptr;
  std::string completed_shell_;
  name_source names_;
};

/// Starts log, secure heap and signal handling; call before any thread is made. Fails only if the
/// options are wrong.
std::optional<int> start_process(const std::string& name, const common_options& options);

/// How a program ends that could not start: what only has to wait for something, as for room on the
/// disk, is started again by the service manager; what an administrator has to mend is not.
int exit_code_of_start(const error& why);

/// The system's clock; the only place that reads it.
clock_source system_clock_source();

struct host_port {
  std::string host;
  std::uint16_t port = 0;
};
/// "address:port" or "[v6]:port".
std::optional<host_port> parse_listen(const std::string& text);

/// Number of actor threads for `threads` == 0: one per core, at least 2.
unsigned actor_threads(unsigned configured);

} // namespace custos::runtime
