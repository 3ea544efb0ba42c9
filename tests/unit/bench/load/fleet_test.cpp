#include "bench/load/fleet.hpp"

#include "bench/load/fleet_file.hpp"
#include "bench/load/packed_key.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>

namespace custos::load {

namespace {

using attestation::test::must;
using attestation::test::now;
constexpr std::int64_t year_s = 365LL * 24 * 3600;

class load_fleet : public testing::Test {
protected:
  void SetUp() override {
    std::string name = testing::TempDir() + "fleetXXXXXX";
    ASSERT_NE(::mkdtemp(name.data()), nullptr);
    folder = name;
    options.hosts = 5;
    options.now = now;
    options.threads = 2;
  }
  void TearDown() override { std::filesystem::remove_all(folder); }

  /// Changes one octet, or cuts the file there.
  void spoil(const char* file, std::size_t at, bool cut) {
    const auto path = folder / file;
    if (cut)
      return std::filesystem::resize_file(path, at);
    std::fstream io(path, std::ios::in | std::ios::out | std::ios::binary);
    io.seekg(static_cast<std::streamoff>(at));
    const auto was = static_cast<char>(io.get());
    io.seekp(static_cast<std::streamoff>(at));
    io.put(static_cast<char>(was ^ 1));
  }

  std::filesystem::path folder;
  fleet_options options;
  fleet_use use{.cluster = "a cluster", .now = now};
};

TEST_F(load_fleet, keeps_hosts_and_what_a_cluster_gave_them) {
  std::size_t told = 0;
  options.progress = [&](std::size_t hosts) { told = hosts; };
  ASSERT_TRUE(fleet::make(folder, options));
  EXPECT_EQ(told, 5U);
  std::string request;
  {
    auto first = must(fleet::open(folder, use));
    ASSERT_EQ(first.hosts().size(), 5U);
    EXPECT_EQ(first.hosts()[0].name(), "load-000001");
    EXPECT_FALSE(first.hosts()[4].enrolled());
    for (auto& host : first.hosts())
      host.set_enrolment({to_bytes(host.name()), now + year_s});
    first.hosts()[1].set_enrolment({bytes{1}, now + 60});
    request = must(first.hosts()[4].enrolment_request());
    ASSERT_TRUE(first.save());
  }
  use.hosts_max = 3;
  {
    auto part = must(fleet::open(folder, use));
    ASSERT_EQ(part.hosts().size(), 3U);
    EXPECT_TRUE(part.hosts()[0].enrolled());
    EXPECT_FALSE(part.hosts()[1].enrolled()) << "expires within the run";
    ASSERT_TRUE(part.save());
  }
  use.hosts_max = fleet_hosts_max;
  auto again = must(fleet::open(folder, use));
  ASSERT_EQ(again.hosts().size(), 5U);
  EXPECT_EQ(again.hosts()[4].enrolment().certificate, to_bytes("load-000005"));
  EXPECT_EQ(must(again.hosts()[4].enrolment_request()), request);
}

TEST_F(load_fleet, another_cluster_knows_none_of_its_hosts) {
  ASSERT_TRUE(fleet::make(folder, options));
  {
    auto first = must(fleet::open(folder, use));
    first.hosts()[0].set_enrolment({bytes{1}, now + year_s});
    ASSERT_TRUE(first.save());
  }
  use.cluster = "another cluster";
  EXPECT_FALSE(must(fleet::open(folder, use)).hosts()[0].enrolled());
}

/// Reset count of a quote that the host makes now.
std::uint32_t resets(virtual_host& host) {
  host.set_enrolment({bytes{1}, now});
  const auto body = host.evidence(must(host.quote(R"({"nonce":"AAAA","ticket":"t","expires":1})")));
  constexpr std::string_view before = R"("quote":")";
  const auto from = body.find(before) + before.size();
  const auto quote = must(
      crypto::from_base64url(std::string_view(body).substr(from, body.find('"', from) - from)));
  return must(tpm::parse_quote(quote)).clock.reset_count;
}

TEST_F(load_fleet, every_run_is_a_later_boot_however_the_last_one_ended) {
  ASSERT_TRUE(fleet::make(folder, options));
  std::uint32_t last = 0;
  for (int run = 0; run < 3; ++run) {
    auto f = must(fleet::open(folder, use)); // and never saved
    const auto first = resets(f.hosts()[2]);
    EXPECT_GT(first, last);
    f.hosts()[2].reboot();
    last = resets(f.hosts()[2]);
    EXPECT_GT(last, first);
  }
}

TEST_F(load_fleet, serves_one_process_and_is_made_once) {
  ASSERT_TRUE(fleet::make(folder, options));
  EXPECT_EQ(fleet::make(folder, options).failure().code, errc::already_exists);
  const auto held = must(fleet::open(folder, use));
  const auto second = fleet::open(folder, use);
  ASSERT_FALSE(second);
  EXPECT_EQ(second.failure().code, errc::unavailable);
}

TEST_F(load_fleet, keys_are_the_owners_alone) {
  ASSERT_TRUE(fleet::make(folder, options));
  EXPECT_EQ(std::filesystem::status(folder / "hosts.bin").permissions(),
            std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
}

TEST_F(load_fleet, bad_files_are_named) {
  EXPECT_EQ(fleet::open(folder, use).failure().code, errc::not_found);
  EXPECT_EQ(fleet::open(folder / "none", use).failure().code, errc::not_found);
  ASSERT_TRUE(fleet::make(folder, options));
  ASSERT_TRUE(must(fleet::open(folder, use)).save());
  const auto whole = std::filesystem::file_size(folder / "hosts.bin");
  for (const auto* file : {"hosts.bin", "enrolled.bin", "runs.bin"})
    for (const auto& [at, cut] :
         {std::pair{std::size_t{3}, false}, std::pair{std::size_t{30}, false},
          std::pair{std::size_t{30}, true}, std::pair{std::size_t{0}, true}}) {
      const auto kept = must(read_fleet_file(
          folder / file, std::string_view(file).substr(0, std::string_view(file).find('.'))));
      spoil(file, at, cut);
      const auto refused = fleet::open(folder, use);
      ASSERT_FALSE(refused) << file << " at " << at;
      EXPECT_EQ(refused.failure().code, errc::malformed);
      EXPECT_EQ(refused.failure().field, (folder / file).string());
      ASSERT_TRUE(write_fleet_file(
          folder / file, std::string_view(file).substr(0, std::string_view(file).find('.')), kept));
    }
  EXPECT_EQ(std::filesystem::file_size(folder / "hosts.bin"), whole);
  EXPECT_TRUE(fleet::open(folder, use));
}

TEST_F(load_fleet, options_are_checked) {
  const auto refused = [&](auto change) {
    auto bad = options;
    change(bad);
    return fleet::make(folder / "new", bad).failure().code == errc::invalid_argument;
  };
  EXPECT_TRUE(refused([](fleet_options& o) { o.hosts = 0; }));
  EXPECT_TRUE(refused([](fleet_options& o) { o.hosts = fleet_hosts_max + 1; }));
  EXPECT_TRUE(refused([](fleet_options& o) { o.names = "A b"; }));
  EXPECT_TRUE(refused([](fleet_options& o) { o.banks.clear(); }));
  EXPECT_TRUE(refused([](fleet_options& o) { o.banks = {crypto::hash_alg::sha1}; }));
  EXPECT_FALSE(std::filesystem::exists(folder / "new"));
}

TEST(load_key, packed_and_unpacked_is_the_same) {
  for (const auto& key : {must(crypto::generate_p256()), must(crypto::generate_rsa(2048))}) {
    const auto back = must(unpack_key(must(pack_key(key))));
    EXPECT_TRUE(back.same_public(key));
    EXPECT_EQ(to_bytes(back.pkcs8_der().reveal_secret()),
              to_bytes(key.pkcs8_der().reveal_secret()));
  }
  EXPECT_FALSE(unpack_key(bytes(96, 0xFF)));
  EXPECT_FALSE(unpack_key(bytes(10, 1)));
}

} // namespace

} // namespace custos::load
