#include "runtime/program/program.hpp"

#include "adapters/crypto/providers.hpp"
#include "adapters/process/output.hpp"
#include "adapters/rocksdb/data_format.hpp"
#include "adapters/text/invisible.hpp"
#include "adapters/text/printable.hpp"
#include "messages/secrets/secret_bytes.hpp"
#include "messages/version.hpp"
#include "runtime/program/fips_report.hpp"
#include "runtime/program/log.hpp"
#include "runtime/program/option_values.hpp"
#include "runtime/program/stop_signal.hpp"
#include "runtime/program/tls_groups_option.hpp"
#include "runtime/program/typed_arguments.hpp"
#include "runtime/usage/completion.hpp"
#include "runtime/usage/completion_scripts.hpp"
#include "runtime/usage/durations.hpp"
#include "runtime/usage/examples.hpp"
#include "runtime/usage/manual_page.hpp"
#include "runtime/usage/mistakes.hpp"
#include "runtime/usage/programs.hpp"
#include "runtime/usage/short_help.hpp"
#include "runtime/usage/terminal_help.hpp"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <charconv>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <sstream>
#include <sys/resource.h>
#include <thread>
#include <unistd.h>

namespace custos::runtime {

namespace {

constexpr unsigned completion_s_max = 1;

} // namespace

program::program(std::string name, std::string description, std::string examples)
    : name_(std::move(name)), examples_(std::move(examples)), app_(std::move(description), name_) {
  filter_standard_streams();
  // Of the two only the second is handed down to commands.
  app_.footer([this] { return "Examples:\n" + examples_; });
  app_.footer(
      "Exit codes: 0 done, 1 refused, 2 would change something, 64 wrong options, 65 bad input,\n"
      "66 no input, 69 unavailable, 70 internal error, 73 cannot write, 75 not yet,\n"
      "77 not allowed, 78 wrong configuration.");
  app_.set_version_flag("--version", std::string(name_) + " " + release_version);
  app_.set_config("--config", "", "TOML file whose keys are the option names")
      ->type_name(usage::file_type)
      ->envname(environment_name("config"));
  app_.config_formatter(std::make_shared<configuration_reader>(app_, lists_));
  app_.allow_config_extras(CLI::config_extras_mode::error);
  app_.add_flag("--print-config", print_config_, "Print the current configuration as TOML and exit")
      ->configurable(false);
  app_.add_option("--print-manual", manual_date_, "Print the man page with this date and exit")
      ->configurable(false)
      ->group(""); // for who builds packages
}

std::string program::environment_name(const std::string& option) const {
  auto result = boost::to_upper_copy(name_ + "_" + option, std::locale::classic());
  std::replace(result.begin(), result.end(), '-', '_');
  return result;
}

void program::add_common(common_options& o) {
  option("--log-level", o.log_level, "Lowest level that is logged")
      ->check(CLI::IsMember({"debug", "info", "warning", "error"}));
  option("--log-format", o.log_format,
         "Format of log lines on standard error, or journal: entries of systemd's journal with "
         "fields")
      ->check(CLI::IsMember({"text", "json", "journal"}));
  o.ops_listen_default = o.ops_listen;
  option("--ops-listen", o.ops_listen,
         "Address:port for /healthz, /readyz and /metrics, on loopback unless one of the next two "
         "options is set; port 0: any free port; off: none");
  file("--ops-client-ca", o.ops_client_ca,
       "PEM file: serve them over HTTPS, to client certificates of this authority");
  file("--ops-token-file", o.ops_token_file,
       "File: serve them over HTTPS, to callers with the bearer token in its first line");
  option("--threads", o.threads, "Threads for actors; 0: one for each core")
      ->check(CLI::Range(0, 256));
  option("--io-threads", o.io_threads, "Threads for connections; 0: one for each core")
      ->check(CLI::Range(0, 64));
  option("--secure-heap-bytes", o.secure_heap_bytes, "Locked memory for secrets, a power of two")
      ->check(CLI::Range(65536, 1 << 30));
  option("--drain-seconds", o.drain_s, "Longest time to finish requests after a signal to stop")
      ->check(CLI::Range(1, 600));
  add_tls_groups(app_, environment_name("tls-groups"));
}

void program::add_completion(name_source names) {
  names_ = std::move(names);
  completion_ = app_.add_subcommand(
      "completion", "Print a script for shell completion of commands, options and values");
  completion_->fallthrough()->configurable(false);
  completion_->add_option("shell", completed_shell_, "Name of the shell")
      ->required()
      ->check(CLI::IsMember(usage::completed_shells()));
}

namespace {

/// Whether this argument is the option, by any of its names.
bool names(const std::string& argument, const CLI::Option& o) {
  return argument.starts_with("--") && o.check_lname(argument.substr(2, argument.find('=') - 2));
}

} // namespace

/// The arguments with, in front of them, the environment's value of every flag that is not among
/// them: CLI11 would let the file win over the environment.
std::vector<std::string> program::with_environment(std::vector<std::string> arguments) const {
  std::vector<std::string> out;
  // What follows belongs to another program.
  const auto own_end = std::find(arguments.begin(), arguments.end(), "--");
  for (const auto* const o : app_.get_options()) {
    if (o->get_envname().empty() ||
        std::any_of(arguments.begin(), own_end, [o](const auto& a) { return names(a, *o); }))
      continue;
    for (const auto& name : o->get_lnames())
      if (const char* const value = std::getenv(environment_name(name).c_str());
          value != nullptr && *value != '\0') {
        out.push_back("--" + name + "=" + value);
        break;
      }
  }
  out.insert(out.end(), arguments.begin(), arguments.end());
  return out;
}

std::string program::complaint(std::string message, const std::vector<std::string>& typed) const {
  for (const auto& argument : typed)
    for (const auto* const o : app_.get_options())
      if (names(argument, *o))
        if (const auto first = "--" + o->get_lnames().front(); message.starts_with(first + ":"))
          return argument.substr(0, argument.find('=')) + message.substr(first.size());
  return message;
}

namespace {

/// A list as TOML has it: CLI11 writes a default that is a list as the text "[a,b]".
std::string with_array(const std::string& line) {
  const auto start = line.find("=\"[");
  if (start == std::string::npos || !line.ends_with("]\""))
    return line;
  const auto items = line.substr(start + 3, line.size() - start - 5);
  std::string out = line.substr(0, start) + "=[";
  std::istringstream list(items);
  for (std::string item, gap; std::getline(list, item, ','); gap = ", ") {
    const bool number = item.find_first_not_of("0123456789") == std::string::npos;
    out += gap + (number ? item : '"' + item + '"');
  }
  return out + "]";
}

/// The configuration in force, without what belongs to commands: a file cannot set that.
std::string configuration_of(const CLI::App& app) {
  std::istringstream lines(app.config_to_str(true, true));
  std::string out;
  std::string described; // comment lines that belong to the option after them
  for (std::string line; std::getline(lines, line);) {
    if (line.empty() || line.front() == '#') {
      described += line + "\n";
      continue;
    }
    if (line.substr(0, line.find('=')).find('.') == std::string::npos)
      out += described + with_array(line) + "\n";
    described.clear();
  }
  return out;
}

} // namespace

std::optional<std::string> program::own_answer() const {
  if (print_config_)
    return configuration_of(app_);
  if (!manual_date_.empty())
    return usage::manual_page(usage::usage_of(app_), usage::manual_notes_of(name_, examples_),
                              release_version, manual_date_);
  if (completion_ != nullptr && completion_->parsed())
    return usage::completion_script(completed_shell_, name_);
  return std::nullopt;
}

void program::print_completion(const std::vector<std::string>& typed) {
  auto offered = usage::complete(usage::usage_of(app_), typed);
  if (names_ && !offered.argument.empty()) {
    // Somebody waits for the next letter.
    std::signal(SIGALRM, [](int) { ::_exit(exit_ok); });
    ::alarm(completion_s_max);
    const auto options = with_environment(offered.options);
    try {
      app_.parse(std::vector(options.rbegin(), options.rend()));
      offered.add(names_(offered.command, offered.argument));
    } catch (const CLI::Error&) { // then there are none
    }
    ::alarm(0);
  }
  std::cout << usage::lines_of(offered) << std::flush;
}

std::optional<int> program::parse(int argc, const char* const* argv) {
  usage::use_terminal_help(app_);
  usage::use_short_help(app_);
  accept_typed_values(app_);
  if (completion_ != nullptr && argc > 1 && std::string_view(argv[1]) == "complete") {
    print_completion({argv + 2, argv + argc});
    return exit_ok;
  }
  usage::add_examples(app_);
  usage::add_units(app_);

  const auto arguments = with_environment(
      with_clean_host_lists(with_help_as_option({argv + std::min(argc, 1), argv + argc})));
  try {
    app_.parse(std::vector(arguments.rbegin(), arguments.rend())); // as CLI11 takes them
  } catch (const CLI::Success& e) {                                // help or version
    return app_.exit(e);
  } catch (const CLI::ConfigError& e) {
    const auto file = app_.get_config_ptr()->as<std::string>();
    app_.exit(CLI::ConfigError(file + ": " + e.what()));
    return exit_usage;
  } catch (const CLI::ParseError& e) {
    std::cerr << text::with_invisible_shown(usage::mistake_of(
        app_, CLI::ParseError(complaint(e.what(), arguments), e.get_exit_code())));
    return exit_usage;
  }
  const auto answer = own_answer();
  if (!answer)
    return std::nullopt;
  print_unfiltered(*answer); // a file to be saved, made only of our text and the user's own options
  std::cout.flush();
  return std::cout ? exit_ok : exit_cannot_create;
}

namespace {

/// A coordinator has a connection to each of thousands of hosts. The soft limit protects programs
/// that use select(); we do not.
void raise_file_limit() {
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur == files.rlim_max)
    return;
  files.rlim_cur = files.rlim_max;
  if (::setrlimit(RLIMIT_NOFILE, &files) != 0)
    log_warning("process.file_limit", {{"detail", "the limit of open files could not be raised"}});
}

} // namespace

std::optional<int> start_process(const std::string& name, const common_options& o) {
  const auto level = o.log_level == "debug"     ? log_level::debug
                     : o.log_level == "warning" ? log_level::warning
                     : o.log_level == "error"   ? log_level::error
                                                : log_level::info;
  start_log(name, level,
            o.log_format == "json"      ? log_format::json
            : o.log_format == "journal" ? log_format::journal
                                        : log_format::text);
  // Before anything is logged, which makes a thread.
  if (!watch_for_stop(std::chrono::seconds(o.drain_s)) || std::signal(SIGPIPE, SIG_IGN) == SIG_ERR)
    return exit_internal;
  raise_file_limit();
  if ((o.secure_heap_bytes & (o.secure_heap_bytes - 1)) != 0) {
    log_error("process.secure_heap",
              {{"option", "--secure-heap-bytes"}, {"expected", "a power of two"}});
    return exit_configuration;
  }
  if (!crypto::start_secure_heap(o.secure_heap_bytes))
    log_warning("process.secure_heap",
                {{"detail", "memory for secrets could not be locked; raise LimitMEMLOCK"}});
  if (const auto usable = crypto::check_providers(); !usable) {
    log_error("process.openssl", {{"detail", usable.failure().message}});
    return exit_configuration;
  }
  report_fips_mode();
  return std::nullopt;
}

clock_source system_clock_source() {
  return [] {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::seconds>(now).count();
  };
}

std::optional<host_port> parse_listen(const std::string& text) {
  const auto colon = text.rfind(':');
  if (colon == std::string::npos || colon == 0)
    return std::nullopt;
  host_port result;
  result.host = text.substr(0, colon);
  if (result.host.front() == '[') {
    if (result.host.size() < 3 || result.host.back() != ']')
      return std::nullopt;
    result.host = result.host.substr(1, result.host.size() - 2);
  } else if (result.host.find(':') != std::string::npos) {
    return std::nullopt; // an IPv6 address without brackets: where the port begins is a guess
  }
  unsigned port = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data() + colon + 1, end, port);
  if (parsed.ec != std::errc{} || parsed.ptr != end || port > 65535)
    return std::nullopt;
  result.port = static_cast<std::uint16_t>(port);
  return result;
}

unsigned actor_threads(unsigned configured) {
  if (configured != 0)
    return configured;
  return std::max(2U, std::thread::hardware_concurrency());
}

int exit_code_of_start(const error& why) {
  const bool passes = why.code == errc::unavailable || why.code == errc::io_failure ||
                      (why.code == errc::storage_failure && why.field.empty());
  return passes ? exit_unavailable : exit_configuration;
}

} // namespace custos::runtime
