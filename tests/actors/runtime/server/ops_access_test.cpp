#include "runtime/server/ops_access.hpp"

#include "adapters/files/files.hpp"

#include <filesystem>
#include <gmock/gmock.h>
#include <unistd.h>

namespace custos::runtime {

namespace {

constexpr crypto::unix_seconds now = 1'750'000'000;
const std::string token = "0123456789abcdef0123456789abcdef";

class ops_access_test : public ::testing::Test {
protected:
  ops_access_test()
      : folder_(std::filesystem::temp_directory_path() /
                ("custos-ops-access-" + std::to_string(::getpid()))) {
    std::filesystem::create_directories(folder_);
  }
  ~ops_access_test() override { std::filesystem::remove_all(folder_); }

  std::string file(const std::string& name, const std::string& text) {
    auto path = (folder_ / name).string();
    EXPECT_TRUE(files::write_file(path, as_bytes(text), 0600).ok());
    return path;
  }
  static crypto::certificate make(const std::string& name, bool is_ca, const crypto::key& signer,
                                  const crypto::certificate* issuer) {
    crypto::certificate_request r;
    r.common_name = name;
    r.is_ca = is_ca;
    r.client_auth = !is_ca;
    r.not_before = now - 60;
    r.not_after = now + 60;
    const auto key = is_ca ? signer : crypto::generate_p256().value();
    return crypto::issue_certificate(r, key, signer, issuer).value();
  }
  static http::request from(const crypto::certificate& peer, const std::string& authorization) {
    http::request r;
    r.peer = peer;
    if (!authorization.empty())
      r.headers.push_back({"Authorization", authorization});
    return r;
  }

private:
  std::filesystem::path folder_;
};

} // namespace

TEST_F(ops_access_test, is_for_nobody_unless_somebody_is_named) {
  const auto nobody = ops_access::read({}, {}).value();
  EXPECT_FALSE(nobody.configured());
  EXPECT_FALSE(nobody.check(from({}, ""), now).ok());
  EXPECT_FALSE(nobody.check(from({}, "Bearer "), now).ok()) << "an empty token is none";
}

TEST_F(ops_access_test, is_by_the_token_of_a_file) {
  const auto by_token = ops_access::read({}, file("token", token + "\n")).value();
  EXPECT_TRUE(by_token.configured());
  EXPECT_TRUE(by_token.check(from({}, "Bearer " + token), now).ok());
  for (const auto& wrong :
       {std::string(), "Basic " + token, std::string("Bearer"), "Bearer " + token + "0", token})
    EXPECT_FALSE(by_token.check(from({}, wrong), now).ok()) << wrong;
  const auto guessable = ops_access::read({}, file("short", "secret\n"));
  ASSERT_FALSE(guessable.ok());
  EXPECT_EQ(guessable.failure().field, "--ops-token-file");
}

TEST_F(ops_access_test, is_by_a_client_certificate_that_is_valid) {
  const auto ca_key = crypto::generate_p256().value();
  const auto ca = make("ca", true, ca_key, nullptr);
  const auto other_key = crypto::generate_p256().value();
  const auto by_ca = ops_access::read(file("ca.crt", ca.pem()), {}).value();
  const auto known = make("prometheus", false, ca_key, &ca);
  EXPECT_TRUE(by_ca.check(from(known, ""), now).ok());
  EXPECT_FALSE(by_ca.check(from(known, ""), now + 61).ok());
  EXPECT_FALSE(by_ca.check(from({}, ""), now).ok());
  const auto foreign = make("ca", true, other_key, nullptr);
  EXPECT_FALSE(by_ca.check(from(make("prometheus", false, other_key, &foreign), ""), now).ok());
  EXPECT_FALSE(ops_access::read(file("no.crt", "no certificate"), {}).ok());
}

} // namespace custos::runtime
