#include "cli/next_step.hpp"

#include "adapters/crypto/x509.hpp"

#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <unistd.h>

namespace custos::cli::next_step_tests {

namespace {

constexpr std::int64_t now = 1'760'000'000;

class next_step_test : public ::testing::Test {
protected:
  next_step_test()
      : file(std::filesystem::temp_directory_path() /
             ("custos-next-step-" + std::to_string(::getpid()) + ".crt")) {
    given.coordinator = "https://c.example.org:8440";
    given.certificate = file;
    const auto key = crypto::generate_p256().value();
    crypto::certificate_request r;
    r.common_name = "ann";
    r.not_before = now - 20;
    r.not_after = now + 10;
    std::ofstream(file) << crypto::issue_certificate(r, key, key, nullptr).value().pem();
  }
  ~next_step_test() override {
    std::error_code ignored;
    std::filesystem::remove(file, ignored);
  }
  /// Whether it has `part`; no step at all has "".
  [[nodiscard]] bool says(const error& e, const std::string& part, std::int64_t at = now) const {
    const auto step = next_step(e, given, at);
    return part.empty() ? step.empty() : step.find(part) != std::string::npos;
  }

  std::filesystem::path file;
  global_options given;
};

} // namespace

TEST_F(next_step_test, renews_an_expired_certificate) {
  const auto refused = make_error(errc::unauthenticated, "");
  EXPECT_TRUE(says(refused, ""));
  EXPECT_TRUE(says(refused, "custos cluster certificate --name ann", now + 11));
  EXPECT_TRUE(says(make_error(errc::forbidden, ""), "has expired", now + 11));
  EXPECT_TRUE(says(make_error(errc::not_found, ""), "", now + 11));
}

TEST_F(next_step_test, looks_for_the_coordinator) {
  const auto url = given.coordinator + "/api/custos/v1/clusters";
  EXPECT_TRUE(says(field_error(errc::unavailable, url, ""), "Is custos-coordinator running"));
  EXPECT_TRUE(says(field_error(errc::unavailable, "https://n1.example.org/", ""), ""));
}

TEST_F(next_step_test, says_who_calls_and_whom_to_trust) {
  given.certificate.clear();
  EXPECT_TRUE(says(make_error(errc::unauthenticated, ""), "--cert and --key"));
  given.user = "ann";
  EXPECT_TRUE(says(make_error(errc::unauthenticated, ""), ""));
  EXPECT_TRUE(says(field_error(errc::forbidden, given.coordinator + "/api", ""), "--ca"));
}

} // namespace custos::cli::next_step_tests
