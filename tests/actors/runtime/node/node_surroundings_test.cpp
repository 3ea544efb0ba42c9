// The dates of etcd's certificates are known without reading a file, and follow a renewal.

#include "adapters/crypto/x509.hpp"
#include "adapters/files/files.hpp"
#include "runtime/node/node_surroundings.hpp"
#include "tests/unit/adapters/rocksdb/temporary_directory.hpp"

#include <chrono>
#include <filesystem>
#include <gtest/gtest.h>
#include <thread>

namespace custos::runtime::surroundings_tests {

using namespace std::chrono_literals;

class etcd_certificates_test : public testing::Test {
protected:
  static constexpr crypto::unix_seconds first_end = 1'900'000'000;

  etcd_certificates_test() {
    etcd.members = {"https://e1.example.org:2379"};
    etcd.ca = etcd.certificate = directory.path() / "etcd.crt";
    write_certificate(first_end);
  }
  void write_certificate(crypto::unix_seconds end) const {
    const auto key = crypto::generate_p256().value();
    crypto::certificate_request request;
    request.common_name = "etcd";
    request.not_before = end - 3600;
    request.not_after = end;
    const auto pem = crypto::issue_certificate(request, key, key, nullptr).value().pem();
    EXPECT_TRUE(files::replace_file(etcd.certificate, as_bytes(pem), 0644));
  }

  custos::test::temporary_directory directory;
  etcd_options etcd;
};

TEST_F(etcd_certificates_test, are_not_read_by_the_caller) {
  const auto ends = watch_etcd_certificates(etcd, "n1", 1h);
  std::filesystem::remove(etcd.certificate);
  ASSERT_EQ(ends().size(), 2U);
  EXPECT_EQ(ends().front().ends, first_end);
}

TEST_F(etcd_certificates_test, follow_a_renewal) {
  const auto ends = watch_etcd_certificates(etcd, "n1", 5ms);
  write_certificate(first_end + 1);
  const auto deadline = std::chrono::steady_clock::now() + 30s;
  while (ends().at(0).ends == first_end && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(1ms);
  EXPECT_EQ(ends().at(0).ends, first_end + 1);
}

} // namespace custos::runtime::surroundings_tests
