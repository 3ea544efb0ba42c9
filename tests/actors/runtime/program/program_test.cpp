#include "messages/version.hpp"
#include "runtime/program/program.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>

namespace custos::runtime {

namespace {

/// A variable of the environment for as long as the test runs.
class environment {
public:
  environment(const char* name, const char* value) : name_(name) { ::setenv(name, value, 1); }
  ~environment() { ::unsetenv(name_); }
  environment(const environment&) = delete;
  environment& operator=(const environment&) = delete;

private:
  const char* name_;
};

class program_test : public ::testing::Test {
protected:
  program_test()
      : file(std::filesystem::temp_directory_path() /
             ("custos-program-" + std::to_string(::getpid()) + ".toml")) {
    p.add_common(common);
    p.option("--listen", listen, "Where to listen");
  }
  ~program_test() override {
    std::error_code ignored;
    std::filesystem::remove(file, ignored);
  }
  std::optional<int> parse(std::vector<const char*> arguments) {
    arguments.insert(arguments.begin(), "custos-test");
    ::testing::internal::CaptureStdout();
    ::testing::internal::CaptureStderr();
    const auto result = p.parse(static_cast<int>(arguments.size()), arguments.data());
    written = ::testing::internal::GetCapturedStdout();
    complained = ::testing::internal::GetCapturedStderr();
    return result;
  }
  void configure(const std::string& toml) { std::ofstream(file) << toml; }

  std::filesystem::path file;
  program p{"custos-test", "A test", "  custos-test --listen 127.0.0.1:443\n"};
  common_options common;
  std::string listen = "0.0.0.0:443";
  std::string written;
  std::string complained;
};

} // namespace

TEST_F(program_test, has_defaults) {
  EXPECT_EQ(parse({}), std::nullopt);
  EXPECT_EQ(common.log_level, "info");
  EXPECT_EQ(listen, "0.0.0.0:443");
}

TEST_F(program_test, takes_flags_before_environment_before_file_before_defaults) {
  configure("listen = \"file:1\"\nlog-level = \"error\"\ndrain-seconds = 3\n");
  const environment variable("CUSTOS_TEST_LISTEN", "environment:1");
  const environment level("CUSTOS_TEST_LOG_LEVEL", "warning");
  EXPECT_EQ(parse({"--config", file.c_str(), "--listen", "flag:1"}), std::nullopt) << complained;
  EXPECT_EQ(listen, "flag:1");
  EXPECT_EQ(common.log_level, "warning");
  EXPECT_EQ(common.drain_s, 3U);
  EXPECT_EQ(common.io_threads, 2U);
}

TEST_F(program_test, takes_earlier_names_everywhere) {
  unsigned wait = 1;
  p.option("--wait-seconds,--wait-s", wait, "How long")->check(CLI::Range(1, 9));
  EXPECT_EQ(parse({"--wait-s=2"}), std::nullopt) << complained;
  EXPECT_EQ(wait, 2U);
  configure("wait-s = 3\n");
  EXPECT_EQ(parse({"--config", file.c_str()}), std::nullopt) << complained;
  EXPECT_EQ(wait, 3U);
  {
    const environment variable("CUSTOS_TEST_WAIT_S", "4");
    EXPECT_EQ(parse({"--config", file.c_str()}), std::nullopt) << complained;
    EXPECT_EQ(wait, 4U);
    EXPECT_EQ(parse({"--wait-seconds", "5"}), std::nullopt) << complained;
    EXPECT_EQ(wait, 5U);
  }
  EXPECT_EQ(parse({"--wait-s"}), exit_usage);
  EXPECT_EQ(complained.find("--wait-s: "), 0U) << complained;
  EXPECT_EQ(parse({"--wait-s", "6", "--print-config"}), exit_ok);
  EXPECT_NE(written.find("\nwait-seconds=6\n"), std::string::npos) << written;
}

TEST_F(program_test, takes_empty_lists_from_the_file) {
  std::vector<std::string> callers{"admin"};
  p.option("--callers", callers, "Who may call");
  for (const auto* const toml : {"callers = []\n", "callers = [ ]\n", "callers = [\n# none\n]\n"}) {
    callers = {"admin"};
    configure(toml);
    EXPECT_EQ(parse({"--config", file.c_str()}), std::nullopt) << complained;
    EXPECT_EQ(callers, std::vector<std::string>()) << toml;
  }
  EXPECT_EQ(parse({"--config", file.c_str(), "--callers", "eve"}), std::nullopt) << complained;
  EXPECT_EQ(callers, std::vector<std::string>{"eve"});
  EXPECT_EQ(parse({"--config", file.c_str(), "--print-config"}), exit_ok);
  EXPECT_NE(written.find("\ncallers=[]\n"), std::string::npos) << written;
  configure("listen = []\n");
  EXPECT_EQ(parse({"--config", file.c_str()}), exit_usage) << "an address is not a list";
}

TEST_F(program_test, takes_the_name_of_the_file_from_the_environment) {
  configure("listen = \"file:1\"\n");
  const environment variable("CUSTOS_TEST_CONFIG", file.c_str());
  EXPECT_EQ(parse({}), std::nullopt) << complained;
  EXPECT_EQ(listen, "file:1");
}

TEST_F(program_test, refuses_what_it_does_not_know) {
  EXPECT_EQ(parse({"--colour", "red"}), exit_usage);
  EXPECT_NE(complained.find("--colour"), std::string::npos) << complained;
}

TEST_F(program_test, refuses_a_file_that_says_what_it_does_not_know) {
  configure("colour = \"red\"\n");
  EXPECT_EQ(parse({"--config", file.c_str()}), exit_usage);
  EXPECT_NE(complained.find("colour"), std::string::npos) << complained;
}

TEST_F(program_test, refuses_values_that_are_not_allowed) {
  for (const auto& [flag, value] :
       std::vector<std::pair<const char*, const char*>>{{"--log-level", "loud"},
                                                        {"--log-format", "xml"},
                                                        {"--threads", "257"},
                                                        {"--threads", "many"},
                                                        {"--io-threads", "65"},
                                                        {"--drain-seconds", "0"},
                                                        {"--tls-groups", "P-255"},
                                                        {"--secure-heap-bytes", "1024"}}) {
    program fresh{"custos-test", "A test", ""};
    common_options options;
    fresh.add_common(options);
    const std::vector<const char*> arguments{"custos-test", flag, value};
    ::testing::internal::CaptureStderr();
    EXPECT_EQ(fresh.parse(3, arguments.data()), exit_usage) << flag << " " << value;
    const auto text = ::testing::internal::GetCapturedStderr();
    EXPECT_NE(text.find(flag), std::string::npos) << text;
  }
}

TEST_F(program_test, reads_a_file_however_it_was_saved) {
  std::string wide = "\xFF\xFE"; // UTF-16, as PowerShell and Notepad write it
  for (const char c : std::string("# where\r\nlisten = \"file:1\"\r\n"))
    wide.append({c, '\0'});
  for (const auto& saved : {wide, std::string("\xEF\xBB\xBFlisten = \"file:1\"\r\n")}) {
    configure(saved);
    listen.clear();
    program fresh{"custos-test", "A test", ""};
    fresh.option("--listen", listen, "Where to listen");
    const std::vector<const char*> arguments{"custos-test", "--config", file.c_str()};
    EXPECT_EQ(fresh.parse(3, arguments.data()), std::nullopt);
    EXPECT_EQ(listen, "file:1");
  }
}

TEST_F(program_test, names_file_and_line_of_what_is_no_utf8) {
  configure("log-level = \"error\"\nlisten = \"caf\xE9:1\"\n");
  EXPECT_EQ(parse({"--config", file.c_str()}), exit_usage);
  EXPECT_NE(complained.find(file.string() + ": line 2: expected UTF-8"), std::string::npos)
      << complained;
}

TEST_F(program_test, says_when_the_file_is_not_there) {
  EXPECT_EQ(parse({"--config", "/nonexistent/custos.toml"}), exit_usage);
  EXPECT_FALSE(complained.empty());
}

TEST_F(program_test, tells_version_help_and_configuration) {
  EXPECT_EQ(parse({"--version"}), 0);
  EXPECT_EQ(written, std::string("custos-test ") + release_version + "\n");
}

TEST_F(program_test, shows_examples_and_exit_codes_in_its_help) {
  EXPECT_EQ(parse({"--help"}), 0);
  EXPECT_NE(written.find("custos-test --listen 127.0.0.1:443"), std::string::npos);
  EXPECT_NE(written.find("Exit codes"), std::string::npos);
  EXPECT_NE(written.find("CUSTOS_TEST_LISTEN"), std::string::npos);
}

TEST_F(program_test, prints_a_configuration_that_it_reads_again) {
  EXPECT_EQ(parse({"--listen", "192.0.2.1:8443", "--print-config"}), exit_ok);
  configure(written);
  program again{"custos-test", "A test", ""};
  common_options options;
  std::string where;
  again.add_common(options);
  again.option("--listen", where, "Where to listen");
  const std::vector<const char*> arguments{"custos-test", "--config", file.c_str()};
  EXPECT_EQ(again.parse(3, arguments.data()), std::nullopt) << written;
  EXPECT_EQ(where, "192.0.2.1:8443");
  EXPECT_EQ(options.secure_heap_bytes, common.secure_heap_bytes);
}

TEST_F(program_test, prints_its_manual_page) {
  EXPECT_EQ(parse({"--print-manual", "2026-01-31"}), exit_ok);
  EXPECT_TRUE(written.starts_with(".TH CUSTOS\\-TEST 1 2026-01-31 ")) << written;
  EXPECT_NE(written.find("CUSTOS_TEST_LISTEN"), std::string::npos);
  EXPECT_EQ(parse({"--help"}), exit_ok);
  EXPECT_EQ(written.find("--print-manual"), std::string::npos) << written;
}

TEST_F(program_test, prints_completion_for_shells_that_it_knows) {
  EXPECT_EQ(parse({"completion", "bash"}), exit_usage); // only where it was asked for
  p.add_completion();
  EXPECT_EQ(parse({"completion", "bash"}), exit_ok);
  EXPECT_NE(written.find("complete -o default -F _custos_test custos-test\n"), std::string::npos);
  EXPECT_EQ(parse({"completion", "zsh"}), exit_ok);
  EXPECT_TRUE(written.starts_with("#compdef custos-test\n")) << written;
  EXPECT_EQ(parse({"completion", "tcsh"}), exit_usage);
}

TEST_F(program_test, completes_names_that_a_server_knows) {
  std::string host;
  p.app().add_subcommand("show")->add_option("host", host, "Its id");
  p.add_completion([this](const std::string& command, const std::string& argument) {
    return std::vector<std::string>{"web-" + command, "web-" + argument, "web-" + listen};
  });
  EXPECT_EQ(parse({"complete", "--listen", "there", "show", "w"}), exit_ok);
  EXPECT_EQ(written, "web-show\nweb-host\nweb-there\n");
  EXPECT_EQ(parse({"complete", "--io-threads", "many", "show", "w"}), exit_ok);
  EXPECT_EQ(written + complained, "");
}

TEST_F(program_test, says_what_was_probably_meant) {
  EXPECT_EQ(parse({"--lsiten", "a:1"}), exit_usage);
  EXPECT_EQ(complained, "there is no option --lsiten: did you mean --listen?\n"
                        "Run `custos-test --help` for more information.\n");
  EXPECT_EQ(parse({"--log-level", "eror"}), exit_usage);
  EXPECT_NE(complained.find("did you mean error?"), std::string::npos) << complained;
}

TEST(listen_address, reads_names_and_addresses) {
  const auto v4 = parse_listen("192.0.2.1:443");
  ASSERT_TRUE(v4.has_value());
  EXPECT_EQ(v4->host, "192.0.2.1");
  EXPECT_EQ(v4->port, 443);
  const auto v6 = parse_listen("[2001:db8::1]:8443");
  ASSERT_TRUE(v6.has_value());
  EXPECT_EQ(v6->host, "2001:db8::1");
  EXPECT_EQ(v6->port, 8443);
  EXPECT_EQ(parse_listen("localhost:0")->port, 0);
  EXPECT_EQ(parse_listen("a:65535")->port, 65535);
}

TEST(listen_address, refuses_what_could_be_read_in_two_ways) {
  for (const auto* text : {"",
                           ":",
                           ":443",
                           "443",
                           "host",
                           "host:",
                           "host:65536",
                           "host:99999999999999999999",
                           "host:-1",
                           "host:+1",
                           "host: 1",
                           "host:1 ",
                           "host:0x50",
                           "host:http",
                           "::1",
                           "::1:443",
                           "2001:db8::1:443",
                           "[::1]",
                           "[::1",
                           "[::1:443",
                           "[]:443",
                           "[:443",
                           "[::1]443",
                           "a:b:1"})
    EXPECT_FALSE(parse_listen(text).has_value()) << text;
}

TEST(actor_thread_count, is_what_was_configured_or_at_least_two) {
  EXPECT_EQ(actor_threads(1), 1U);
  EXPECT_EQ(actor_threads(64), 64U);
  EXPECT_GE(actor_threads(0), 2U);
}

TEST_F(program_test, what_passes_by_itself_is_started_again) {
  EXPECT_EQ(exit_code_of_start(make_error(errc::storage_failure, "no space left on device")),
            exit_unavailable);
  EXPECT_EQ(exit_code_of_start(make_error(errc::io_failure, "address in use")), exit_unavailable);
  EXPECT_EQ(exit_code_of_start(make_error(errc::corrupted, "a bad block")), exit_configuration);
  EXPECT_EQ(exit_code_of_start(field_error(errc::storage_failure, "--data-dir", "cannot be made")),
            exit_configuration);
}

} // namespace custos::runtime
