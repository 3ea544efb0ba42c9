#include "messages/protocol/host/services.hpp"

#include "tests/unit/actors/host/used_services.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>
#include <set>

namespace custos::host {

namespace {

namespace bj = boost::json;

constexpr std::int64_t now = 1'800'000'000;
constexpr std::int64_t day_s = 86'400;

using test::ca_of;
using test::used;

host_services some_services() {
  return {"coordinator-1",
          7,
          {used("2001:db8::1", 8443), used("n1.example")},
          {used("n2.example", 443, "green", "another ca")}};
}

/// The document with one member replaced or, without a value, removed.
std::string changed(const char* name, std::optional<bj::value> v) {
  auto o = bj::parse(services_document(some_services())).as_object();
  if (v)
    o[name] = *std::move(v);
  else
    o.erase(name);
  return bj::serialize(o);
}

/// The document of one service with a member replaced or, without a value, removed.
std::string with_service(const char* name, std::optional<bj::value> v) {
  auto one = service_object(used("n1.example"));
  if (v)
    one[name] = *std::move(v);
  else
    one.erase(name);
  return changed("kms", bj::array{std::move(one)});
}

} // namespace

TEST(host_services_document, reads_back) {
  const auto sent = some_services();
  const auto read = read_services(services_document(sent));
  ASSERT_TRUE(read.ok()) << read.failure().field << read.failure().message;
  EXPECT_EQ(read->coordinator, sent.coordinator);
  EXPECT_EQ(read->revision, 7U);
  EXPECT_EQ(read->attestation, sent.attestation);
  EXPECT_EQ(read->kms, sent.kms);
}

TEST(host_services_document, has_one_form) {
  const auto document = services_document(some_services());
  auto o = bj::parse(document).as_object();
  bj::object other;
  for (const auto* name : {"revision", "kms", "coordinator"})
    other[name] = o[name];
  other["attestation"] = bj::array{o["attestation"].at(1), o["attestation"].at(0)};
  const auto read = read_services("  " + bj::serialize(other) + "\n");
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(services_document(*read), document) << "services come by address";
  EXPECT_EQ(services_fingerprint(*read).size(), 64U);
}

TEST(host_services_document, has_anchors_in_one_form) {
  auto both = ca_of("one") + ca_of("two");
  both.pop_back();
  const auto read = read_services(
      with_service("trusted_CA", bj::object{{"cert_chain", bj::array{both.c_str()}}}));
  ASSERT_TRUE(read.ok()) << read.failure().message;
  EXPECT_EQ(read->kms.at(0).trusted_ca, (std::vector<std::string>{ca_of("one"), ca_of("two")}));
}

TEST(host_services_document, has_a_fingerprint_of_what_is_used) {
  const auto before = services_fingerprint(some_services());
  auto s = some_services();
  s.revision = 8;
  s.coordinator = "coordinator-2";
  EXPECT_EQ(services_fingerprint(s), before) << "who told it, and when, makes no difference";
  std::set<std::string> seen{before};
  const auto differs = [&](const auto& change) {
    s = some_services();
    change(s);
    return seen.insert(services_fingerprint(s)).second;
  };
  EXPECT_TRUE(differs([](auto& o) { o.kms.clear(); }));
  EXPECT_TRUE(differs([](auto& o) { std::swap(o.kms, o.attestation); }));
  EXPECT_TRUE(differs([](auto& o) { o.kms[0].port = 444; }));
  EXPECT_TRUE(differs([](auto& o) { o.kms[0].hostname = "n3"; }));
  EXPECT_TRUE(differs([](auto& o) { o.kms[0].group = "red"; }));
  EXPECT_TRUE(differs([](auto& o) { o.kms[0].service = "x"; }));
  EXPECT_TRUE(differs([](auto& o) { o.kms[0].trusted_ca.push_back(ca_of()); }));
}

TEST(host_services_document, may_change_one_kind_only) {
  const auto a = read_apply(changed("kms", std::nullopt));
  ASSERT_TRUE(a.ok()) << a.failure().message;
  EXPECT_FALSE(a->kms.has_value());
  EXPECT_EQ(a->attestation, some_services().attestation);
  EXPECT_TRUE(read_services(changed("kms", std::nullopt)).value().kms.empty());
}

TEST(host_services_document, names_the_field_that_is_wrong) {
  struct bad {
    std::string document, field;
    errc code = errc::invalid_argument;
  };
  const auto at = [](const char* hostname, const bj::value& port) {
    return with_service("address", bj::object{{"hostname", hostname}, {"port", port}});
  };
  const auto chain = [](const bj::value& v) {
    return with_service("trusted_CA", bj::object{{"cert_chain", v}});
  };
  bj::array many;
  for (int i = 0; i < 65; ++i)
    many.push_back(service_object(used("n" + std::to_string(i))));
  std::string cut = ca_of();
  cut.resize(cut.size() / 2);
  const auto twice = bj::array{service_object(used("n1")), service_object(used("n1"))};
  const bj::array certificates(17, bj::string(ca_of()));
  for (const auto& c : std::vector<bad>{
           {changed("coordinator", std::nullopt), "/coordinator"},
           {changed("revision", std::nullopt), "/revision"},
           {changed("revision", -1), "/revision"},
           {changed("revision", 1.5), "/revision"},
           {changed("revision", "7"), "/revision"},
           {changed("revision", UINT64_MAX), "/revision"},
           {changed("proxy", "x"), "/proxy"},
           {changed("kms", bj::object{}), "/kms"},
           {changed("kms", bj::array{7}), "/kms/0"},
           {changed("kms", many), "/kms", errc::too_large},
           {changed("kms", twice), "/kms"},
           {with_service("x", 7), "/kms/0/x"},
           {with_service("group", std::nullopt), "/kms/0/group"},
           {with_service("address", std::nullopt), "/kms/0/address"},
           {at("", 443), "/kms/0/address/hostname"},
           {at("n 2", 443), "/kms/0/address/hostname"},
           {at("n2/path", 443), "/kms/0/address/hostname"},
           {at("n2?x", 443), "/kms/0/address/hostname"},
           {at("user@n2", 443), "/kms/0/address/hostname"},
           {at("n2\r\nHost: other", 443), "/kms/0/address/hostname"},
           {at("n2", 0), "/kms/0/address/port"},
           {at("n2", 65536), "/kms/0/address/port"},
           {chain(bj::array{}), "/kms/0/trusted_CA/cert_chain"},
           {chain(bj::array{"certificate"}), "/kms/0/trusted_CA/cert_chain/0"},
           {chain(bj::array{bj::string(ca_of()), bj::string(cut)}),
            "/kms/0/trusted_CA/cert_chain/1"},
           {chain(certificates), "/kms/0/trusted_CA/cert_chain", errc::too_large},
       }) {
    const auto read = read_services(c.document);
    ASSERT_FALSE(read.ok()) << c.document.substr(0, 200);
    EXPECT_EQ(read.failure().field, c.field) << read.failure().message;
    EXPECT_EQ(read.failure().code, c.code) << c.field << read.failure().message;
    EXPECT_FALSE(read.failure().message.empty());
  }
}

TEST(host_services_document, is_refused_when_it_is_cut_or_huge) {
  const auto good = services_document(some_services());
  for (std::size_t n = 0; n < good.size(); n += 7)
    EXPECT_EQ(read_services(std::string_view(good).substr(0, n)).failure().code, errc::malformed);
  EXPECT_EQ(read_services(good + std::string(1U << 20U, ' ')).failure().code, errc::too_large);
}

TEST(refresh, comes_well_before_the_token_ends_and_not_for_all_hosts_at_once) {
  const std::int64_t life = 8 * 3600;
  EXPECT_EQ(refresh_at(now, now + life, 0), now + life * 3 / 4);
  std::int64_t previous = now + life;
  for (unsigned jitter = 0; jitter < 256; ++jitter) {
    const auto at = refresh_at(now, now + life, static_cast<std::uint8_t>(jitter));
    EXPECT_LE(at, now + life * 3 / 4);
    EXPECT_GE(at, now + life * 3 / 4 - life / 10);
    EXPECT_LE(at, previous);
    previous = at;
  }
  EXPECT_LT(previous, now + life * 3 / 4 - life / 11);
}

TEST(refresh, is_never_now_and_never_in_the_past) {
  for (const auto expires : {now - day_s, now - 1, now, now + 1, now + 2, std::int64_t{0}})
    for (const std::uint8_t jitter : {std::uint8_t{0}, std::uint8_t{255}})
      EXPECT_GT(refresh_at(now, expires, jitter), now) << expires;
}

TEST(refresh, does_not_believe_in_tokens_that_live_for_ever) {
  for (const auto expires : {INT64_MAX, INT64_MAX / 3, now + 400 * day_s})
    for (const std::uint8_t jitter : {std::uint8_t{0}, std::uint8_t{255}}) {
      const auto at = refresh_at(now, expires, jitter);
      EXPECT_GT(at, now) << expires;
      EXPECT_LE(at, now + 30 * day_s) << expires;
    }
}

TEST(back_off, doubles_up_to_five_minutes) {
  const std::vector<std::uint32_t> waits{1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300};
  for (std::uint32_t i = 0; i < waits.size(); ++i)
    EXPECT_EQ(back_off_s(i + 1, 0), waits[i]) << i + 1;
  EXPECT_EQ(back_off_s(0, 0), 1U);
  EXPECT_EQ(back_off_s(UINT32_MAX, 0), 300U);
}

TEST(back_off, is_spread_over_half_of_the_wait) {
  for (std::uint32_t failures = 1; failures < 40; ++failures) {
    const auto full = back_off_s(failures, 0);
    for (unsigned jitter = 0; jitter < 256; ++jitter) {
      const auto wait = back_off_s(failures, static_cast<std::uint8_t>(jitter));
      EXPECT_GE(wait, 1U);
      EXPECT_LE(wait, full);
      EXPECT_GE(wait, full / 2);
    }
  }
  EXPECT_LE(back_off_s(20, 255), 152U);
}

} // namespace custos::host
