#include "adapters/http/http.hpp"
#include "adapters/process/exit_codes.hpp"
#include "runtime/host/consumer/agent_answers.hpp"
#include "runtime/host/consumer/commands.hpp"
#include "runtime/host/local_socket.hpp"
#include "tests/unit/actors/host/temporary_folder.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace custos::runtime {

namespace {

namespace bj = boost::json;
using ::testing::HasSubstr;

/// An agent that answers as the test says, at a socket of its own.
class announce_test : public ::testing::Test {
protected:
  announce_test() {
    agent.socket = (folder / "agent.sock").string();
    options.predict = []() -> result<predicted_boot> {
      return predicted_boot{{{4, 5, bytes(32, 1), "shim"}}, {}};
    };
  }
  ~announce_test() override {
    if (socket)
      socket->close();
    pool.stop();
  }
  void start() {
    local_socket_options o;
    o.path = agent.socket;
    auto made = listen_for_consumers(
        pool, o, [this](std::string_view line, unsigned, const local_responder& respond) {
          const bool status = bj::parse(line).at("op") == "status";
          respond(crypto::secret_bytes(as_bytes(status ? host_status : answer)));
        });
    ASSERT_TRUE(made.ok()) << made.failure().message;
    socket = *std::move(made);
  }
  int announce() {
    ::testing::internal::CaptureStdout();
    ::testing::internal::CaptureStderr();
    const auto code = announce_next_boot(agent, options);
    const int ended = code ? *code : complain(code.failure());
    written = ::testing::internal::GetCapturedStdout();
    complained = ::testing::internal::GetCapturedStderr();
    return ended;
  }

  host::test::temporary_folder folder;
  http::io_pool pool{1};
  std::unique_ptr<local_listener> socket;
  host::agent_address agent;
  announce_options options;
  std::string host_status = R"({"host":"web-1","state":"attested","error":""})";
  std::string answer = R"({"accepted":true,"detail":"kernel 6.1.0-1 -> 6.1.0-2"})";
  std::string written, complained;
};

} // namespace

TEST_F(announce_test, says_first_whether_the_next_boot_is_accepted) {
  start();
  EXPECT_EQ(announce(), exit_ok);
  EXPECT_EQ(written, "The next boot is accepted: kernel 6.1.0-1 -> 6.1.0-2.\n");
  answer = R"({"accepted":false,"detail":"nobody signed /boot/vmlinuz"})";
  EXPECT_EQ(announce(), exit_not_yet);
  EXPECT_EQ(written,
            "The next boot needs approval: nobody signed /boot/vmlinuz. After the reboot an "
            "administrator approves it with `custos host approve web-1`.\n");
}

TEST_F(announce_test, tells_what_to_do_where_the_files_do_not_tell_the_boot) {
  start();
  options.predict = []() -> result<predicted_boot> {
    return make_error(errc::unsupported, "grub.cfg has the command `loopback`");
  };
  EXPECT_EQ(announce(), exit_bad_data);
  EXPECT_THAT(complained, HasSubstr("loopback"));
  EXPECT_THAT(complained, HasSubstr("custos host approve web-1"));
}

TEST_F(announce_test, needs_an_agent_that_has_joined) {
  EXPECT_EQ(announce(), exit_unavailable);
  start();
  host_status = R"({"host":"web-1","state":"unconfigured","error":""})";
  EXPECT_EQ(announce(), exit_unavailable);
  EXPECT_THAT(complained, HasSubstr("custos-host join"));
}

TEST_F(announce_test, never_stops_a_package_and_says_only_what_matters) {
  options.quiet = true;
  EXPECT_EQ(announce(), exit_ok);
  EXPECT_EQ(written + complained, "") << "no agent runs";
  start();
  EXPECT_EQ(announce(), exit_ok);
  EXPECT_EQ(written + complained, "") << "it is accepted";
  answer = R"({"accepted":false,"detail":"x"})";
  EXPECT_EQ(announce(), exit_ok);
  EXPECT_EQ(written, "");
  EXPECT_THAT(complained, HasSubstr("custos-host: The next boot needs approval: x."));
  answer = R"({"error":"unavailable","message":"the host is not attested"})";
  EXPECT_EQ(announce(), exit_ok);
  EXPECT_THAT(complained, HasSubstr("`custos-host announce` before the reboot"));
  EXPECT_EQ(std::count(complained.begin(), complained.end(), '\n'), 1);
  host_status = R"({"host":"web-1","state":"unconfigured","error":""})";
  EXPECT_EQ(announce(), exit_ok);
  EXPECT_EQ(written + complained, "") << "it has not joined";
}

} // namespace custos::runtime
