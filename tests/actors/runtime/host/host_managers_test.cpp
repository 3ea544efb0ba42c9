#include "runtime/host/host_managers.hpp"

#include "adapters/crypto/succession.hpp"
#include "adapters/crypto/undated.hpp"
#include "adapters/rocksdb/kv_store.hpp"

#include <atomic>
#include <functional>
#include <gtest/gtest.h>
#include <thread>

namespace custos::runtime {

namespace {

constexpr std::int64_t now = 1'750'000'000;

struct authority {
  crypto::key key = crypto::generate_p256().value();
  crypto::certificate ca = make("ca", true, key, nullptr);

  [[nodiscard]] crypto::certificate make(const std::string& name, bool is_ca, const crypto::key& of,
                                         const crypto::certificate* issuer) const {
    crypto::certificate_request r;
    r.common_name = name;
    r.is_ca = is_ca;
    r.client_auth = !is_ca;
    r.not_before = now - 60;
    r.not_after = now + 3600;
    return crypto::issue_certificate(r, of, key, issuer).value();
  }
  [[nodiscard]] crypto::certificate client(const std::string& name) const {
    return make(name, false, crypto::generate_p256().value(), &ca);
  }
};

/// A store that calls somebody when a change is on disk, and its writer not told yet.
class watched_store : public rocksdb::kv_store {
public:
  [[nodiscard]] result<std::optional<bytes>> get(std::string_view name) const override {
    return inner_->get(name);
  }
  [[nodiscard]] result<std::vector<rocksdb::kv_entry>>
  scan(std::string_view prefix) const override {
    return inner_->scan(prefix);
  }
  result<void> write(const rocksdb::write_batch& batch, rocksdb::durability how) override {
    auto written = inner_->write(batch, how);
    if (const auto call = std::exchange(on_next_write, nullptr))
      call();
    return written;
  }

  std::function<void()> on_next_write;

private:
  std::shared_ptr<rocksdb::kv_store> inner_ = rocksdb::make_memory_store();
};

struct host_managers_test : ::testing::Test {
  [[nodiscard]] std::unique_ptr<host_managers> open(const std::string& ca = {}) const {
    return host_managers::open(store, ca, {"coordinator"}).value();
  }
  [[nodiscard]] host_membership membership(const std::string& url = "https://c") const {
    return {"fleet", url, ours.ca.pem(), "boss"};
  }

  std::shared_ptr<rocksdb::kv_store> store = rocksdb::make_memory_store();
  authority ours;
  authority theirs;
};

} // namespace

TEST_F(host_managers_test, nobody_manages_a_host_that_has_not_joined) {
  const auto managers = open();
  EXPECT_EQ(managers->check(ours.client("boss"), now).failure().code, errc::forbidden);
  EXPECT_FALSE(managers->joined());
  EXPECT_TRUE(managers->may_join("https://c").ok());
}

TEST_F(host_managers_test, whom_it_joined_manages_it_across_restarts_until_it_leaves) {
  ASSERT_TRUE(open()->join(membership()).ok());
  const auto managers = open();
  ASSERT_TRUE(managers->joined());
  EXPECT_EQ(managers->joined()->cluster, "fleet");
  EXPECT_TRUE(managers->check(ours.client("boss"), now).ok());
  EXPECT_EQ(managers->check(ours.client("coordinator"), now).failure().code, errc::forbidden);
  EXPECT_EQ(managers->check(theirs.client("boss"), now).failure().code, errc::forbidden);
  EXPECT_EQ(managers->check({}, now).failure().code, errc::unauthenticated);
  EXPECT_FALSE(managers->check(ours.client("boss"), now + 4000).ok()) << "expired";
  EXPECT_TRUE(managers->may_join("https://c").ok()) << "the same one again";
  EXPECT_EQ(managers->may_join("https://other").failure().code, errc::already_exists);
  ASSERT_TRUE(managers->leave().ok());
  EXPECT_FALSE(managers->check(ours.client("boss"), now).ok());
  EXPECT_FALSE(open()->joined());
}

TEST_F(host_managers_test, of_two_who_may_be_joined_one_is) {
  const auto managers = open();
  EXPECT_TRUE(managers->may_join("https://c").ok());
  EXPECT_TRUE(managers->may_join("https://other").ok());
  ASSERT_TRUE(managers->join(membership()).ok());
  EXPECT_EQ(managers->join(membership("https://other")).failure().code, errc::already_exists);
  EXPECT_EQ(managers->joined()->coordinator, "https://c");
  EXPECT_EQ(open()->joined()->coordinator, "https://c");
}

TEST_F(host_managers_test, does_not_keep_one_that_would_not_read) {
  auto broken = membership();
  broken.management_ca = "no PEM";
  EXPECT_FALSE(open()->join(broken).ok());
  EXPECT_FALSE(open()->joined());
}

TEST_F(host_managers_test, knows_what_is_on_disk_when_it_joins_and_leaves_at_once) {
  const auto watched = std::make_shared<watched_store>();
  store = watched;
  const auto managers = open();
  std::atomic<bool> has_left{false};
  std::thread leaving;
  watched->on_next_write = [&] {
    leaving = std::thread([&] {
      EXPECT_TRUE(managers->leave().ok());
      has_left = true;
    });
    // A chance to come between the disk and the memory; whoever takes none comes later.
    for (int i = 0; i < 100000 && !has_left; ++i)
      std::this_thread::yield();
  };
  EXPECT_TRUE(managers->join(membership()).ok());
  leaving.join();
  EXPECT_EQ(managers->joined().has_value(), open()->joined().has_value());
  EXPECT_FALSE(managers->check(ours.client("boss"), now).ok());
}

TEST_F(host_managers_test, answers_while_the_disk_is_busy) {
  const auto watched = std::make_shared<watched_store>();
  store = watched;
  const auto managers = open();
  result<void> seen;
  watched->on_next_write = [&] {
    std::thread([&] { seen = managers->check(ours.client("boss"), now); }).join();
  };
  EXPECT_TRUE(managers->join(membership()).ok());
  EXPECT_EQ(seen.failure().code, errc::forbidden) << "it was not joined yet";
}

TEST_F(host_managers_test, its_configuration_wins) {
  ASSERT_TRUE(open()->join(membership()).ok());
  const auto managers = open(theirs.ca.pem());
  EXPECT_TRUE(managers->check(theirs.client("coordinator"), now).ok());
  EXPECT_FALSE(managers->check(ours.client("boss"), now).ok());
  EXPECT_EQ(managers->may_join("https://c").failure().field, "--management-ca");
  EXPECT_TRUE(managers->leave().ok());
  EXPECT_TRUE(managers->check(theirs.client("coordinator"), now).ok());
  EXPECT_EQ(host_managers::open(store, "no PEM", {}).failure().field, "--management-ca");
}

TEST_F(host_managers_test, a_link_from_the_trusted_ca_replaces_that_ca_for_good) {
  auto request = crypto::undated_request();
  request.common_name = "ca";
  request.organization = crypto::rekey_organization(1);
  request.is_ca = true;
  authority next;
  next.ca = crypto::issue_certificate(request, next.key, ours.key, &ours.ca).value();
  const auto forged = crypto::issue_certificate(request, next.key, theirs.key, &theirs.ca).value();
  const auto managers = open(ours.ca.pem());
  EXPECT_FALSE(managers->accept(next.client("coordinator"), {forged}, now));
  EXPECT_FALSE(managers->accept(next.client("somebody"), {next.ca}, now));
  EXPECT_TRUE(managers->check(ours.client("coordinator"), now));

  EXPECT_TRUE(managers->accept(next.client("coordinator"), {next.ca}, now));
  authority thief;
  thief.ca = crypto::issue_certificate(request, thief.key, ours.key, &ours.ca).value();
  const auto restarted = open(ours.ca.pem());
  EXPECT_FALSE(restarted->accept(thief.client("coordinator"), {thief.ca}, now));
  EXPECT_FALSE(restarted->check(ours.client("coordinator"), now));
  EXPECT_TRUE(restarted->check(next.client("coordinator"), now));
}

} // namespace custos::runtime
