#include "actors/attestation/token/token.hpp"
#include "actors/attestation/verifier/inline_verifier.hpp"
#include "messages/protocol/attestation/quote_binding.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"

#include <atomic>
#include <gtest/gtest.h>
#include <map>
#include <thread>

namespace custos::attestation {
namespace {

using namespace test;

class inline_verifier_test : public testing::Test {
protected:
  scene s{recorded("eventlogs/rhel8-uefi.bin")};
  std::shared_ptr<config_cell> cell = std::make_shared<config_cell>();
  verifier_shared shared = [] {
    verifier_shared keeping;
    keeping.changed = [](const host_id&, const std::shared_ptr<const kept_evidence>& kept) {
      EXPECT_TRUE(!kept || !kept->event_log.empty());
    };
    return keeping;
  }();
  std::map<std::string, int> counted;
  inline_verifier verifier{{s.keys, cell, [] { return now; }, shared,
                            [this](const std::string& reason, std::uint64_t) { ++counted[reason]; },
                            [] { return std::uint64_t{0}; }},
                           3};

  inline_verifier_test() {
    s.freeze();
    s.bind();
    cell->publish(s.config);
  }
  std::string check_of(const evidence& e) {
    const auto outcome = verifier.appraise(e);
    if (!outcome)
      return "for an actor";
    return *outcome ? "" : outcome->failure().check;
  }
  std::string by_digest(evidence e) {
    const auto digest = crypto::sha256(std::exchange(e.event_log, {}));
    const auto outcome = verifier.appraise(evidence_by_digest{std::move(e), digest});
    if (!outcome)
      return "the log is needed";
    return *outcome ? "" : outcome->failure().check;
  }
  template <class Change>
  void configure(Change change) {
    auto config = std::make_shared<config_snapshot>(*cell->load());
    change(*config);
    cell->publish(config);
  }
  void demand_ima_of_another_image() {
    auto image = s.image();
    image.name = "with-ima";
    image.ima.emplace();
    configure([&](config_snapshot& c) { c.base_images[image.name] = image; });
  }
};

TEST_F(inline_verifier_test, needs_a_log_once_and_leaves_the_ticket_for_it) {
  const auto first = s.good();
  EXPECT_EQ(by_digest(first), "the log is needed");
  EXPECT_TRUE(counted.empty());
  EXPECT_FALSE(shared.hosts->find(host));
  EXPECT_EQ(check_of(first), "");
  auto second = s.good();
  second.event_log.clear();
  const auto outcome = verifier.appraise(evidence_by_digest{second, crypto::sha256(s.log)});
  ASSERT_TRUE(outcome && *outcome);
  const auto& token = (*outcome)->token;
  const auto begin = token.find('.') + 1;
  const auto claims = must(crypto::from_base64url(token.substr(begin, token.rfind('.') - begin)));
  EXPECT_NE(as_text(claims).find(crypto::hex(crypto::sha256(s.log))), std::string_view::npos);
  EXPECT_EQ(counted, (std::map<std::string, int>{{"ok", 2}}));
}

TEST_F(inline_verifier_test, a_known_digest_stands_for_the_log_and_for_nothing_else) {
  const auto first = s.good();
  ASSERT_EQ(check_of(first), "");
  EXPECT_EQ(by_digest(first), "ticket-replayed");
  auto forged = s.good();
  forged.signature.back() ^= 1;
  EXPECT_EQ(by_digest(forged), "quote-signature");
  // The TPM has quoted another boot, and the host says the values of the known one.
  auto other = s.begin();
  other.e.pcrs.at(4).value.back() ^= 1;
  other.requote();
  auto lying = s.sign(other);
  EXPECT_EQ(by_digest(lying), "the log is needed");
  lying.pcrs = first.pcrs;
  EXPECT_EQ(by_digest(lying), "pcr-digest");
  auto other_log = s.good();
  other_log.event_log.back() ^= 1;
  EXPECT_EQ(by_digest(other_log), "the log is needed");
}

TEST_F(inline_verifier_test, needs_the_log_again_when_anything_may_judge_otherwise) {
  ASSERT_EQ(check_of(s.good()), "");
  shared.hosts->drop_evidence(host);
  EXPECT_EQ(by_digest(s.good()), "the log is needed");
  ASSERT_EQ(check_of(s.good()), "");
  auto announcing = s.good();
  announcing.next_boot.emplace();
  EXPECT_EQ(by_digest(announcing), "the log is needed");
  demand_ima_of_another_image();
  EXPECT_EQ(by_digest(s.good()), "the log is needed");
  ASSERT_EQ(check_of(s.good()), "");
  EXPECT_EQ(by_digest(s.good()), "") << "only the hosts of that image lose the short form";
  configure([](config_snapshot& c) { c.base_images.clear(); });
  EXPECT_EQ(by_digest(s.good()), "the log is needed");
  EXPECT_EQ(check_of(s.good()), "base-image");
  EXPECT_EQ(by_digest(s.good()), "the log is needed") << "nobody is refused for a digest";
}

TEST_F(inline_verifier_test, takes_an_ima_log_that_no_image_asks_for) {
  auto with_ima = s.good();
  with_ima.ima_log = bytes(10);
  EXPECT_EQ(check_of(with_ima), "");
  EXPECT_EQ(by_digest(s.good()), "");
}

TEST_F(inline_verifier_test, from_challenge_to_token) {
  const auto given = verifier.make_challenge();
  EXPECT_EQ(given.expires, now + 60);
  auto d = s.begin();
  d.e.ticket = given.ticket;
  const auto binding = quote_binding(given.nonce, must(jose::thumbprint_digest(s.transport)));
  d.quote.extra.assign(binding.begin(), binding.end());
  const auto outcome = verifier.appraise(s.sign(d));
  ASSERT_TRUE(outcome);
  ASSERT_TRUE(*outcome) << outcome->failure().message;
  const auto keys = trusted_keys(*s.keys, s.config);
  const auto claims = read_token((*outcome)->token, {keys, s.keys->issuer}, now);
  ASSERT_TRUE(claims) << claims.failure().message;
  EXPECT_EQ(claims->host, host);
  EXPECT_EQ(counted, (std::map<std::string, int>{{"ok", 1}}));
}

TEST_F(inline_verifier_test, refuses_and_counts_what_a_verifier_refuses) {
  auto e = s.good();
  e.event_log.pop_back();
  EXPECT_EQ(check_of(e), "event-log-malformed");
  auto config = std::make_shared<config_snapshot>(*s.config);
  config->hosts.at(host).quarantined = true;
  cell->publish(config);
  EXPECT_EQ(check_of(s.good()), "host-quarantined");
  EXPECT_EQ(counted,
            (std::map<std::string, int>{{"event-log-malformed", 1}, {"host-quarantined", 1}}));
}

// What is left to an actor it has not touched: the ticket is still good there.
TEST_F(inline_verifier_test, leaves_to_actors_what_needs_more) {
  verifier_core actor(s.keys, shared);
  demand_ima_of_another_image();
  auto with_ima = s.good();
  with_ima.ima_log = bytes(5000);
  EXPECT_EQ(check_of(with_ima), "for an actor");
  auto later = s.good();
  later.ima_first = 1;
  EXPECT_EQ(check_of(later), "for an actor");
  auto large = s.good();
  large.event_log.resize(inline_event_log_bytes_max + 1);
  EXPECT_EQ(check_of(large), "for an actor");
  auto config = std::make_shared<config_snapshot>(*s.config);
  config->hosts.clear();
  cell->publish(config);
  const auto unbound = s.good();
  EXPECT_EQ(check_of(unbound), "for an actor");
  EXPECT_TRUE(counted.empty());
  const auto found = actor.appraise(unbound, config, now);
  ASSERT_TRUE(found) << found.failure().message;
  EXPECT_TRUE(found->unbound);
}

TEST_F(inline_verifier_test, a_ticket_counts_once_on_a_node) {
  verifier_core actor(s.keys, shared);
  const auto first = s.good();
  EXPECT_EQ(check_of(first), "");
  EXPECT_EQ(actor.appraise(first, s.config, now).failure().check, "ticket-replayed");
  const auto second = s.good();
  EXPECT_TRUE(actor.appraise(second, s.config, now));
  EXPECT_EQ(check_of(second), "ticket-replayed");
  // Another host's name leads to another verifier, which knows the ticket, too.
  for (int i = 0; i < 8; ++i) {
    auto stolen = first;
    stolen.host = "host-" + std::to_string(i + 100);
    auto config = std::make_shared<config_snapshot>(*cell->load());
    config->hosts[stolen.host] = config->hosts.at(host);
    cell->publish(config);
    EXPECT_EQ(check_of(stolen), "ticket-replayed");
  }
}

TEST_F(inline_verifier_test, one_of_many_threads_gets_the_token) {
  inline_verifier uncounted({s.keys, cell, [] { return now; }, shared,
                             [](const std::string&, std::uint64_t) {},
                             [] { return std::uint64_t{0}; }},
                            3);
  for (int round = 0; round < 20; ++round) {
    const auto e = s.good();
    std::atomic<int> granted{0};
    std::vector<std::thread> threads;
    for (int i = 0; i < 4; ++i)
      threads.emplace_back([&] {
        if (const auto outcome = uncounted.appraise(e); outcome && *outcome)
          ++granted;
      });
    for (auto& t : threads)
      t.join();
    EXPECT_EQ(granted, 1);
  }
}

} // namespace
} // namespace custos::attestation
