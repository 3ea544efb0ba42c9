#include "actors/attestation/ima/ima_receipt.hpp"
#include "actors/attestation/verifier/verifier_core.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"
#include "tests/unit/adapters/ima/lists.hpp"

#include <gtest/gtest.h>

// IMA lists from evidence to evidence: by receipt, by what a node remembers, in parts.
namespace custos::attestation {
namespace {

using namespace test;
using crypto::hash_alg;

class ima_evidence_test : public testing::Test {
protected:
  ima_evidence_test() {
    ima_policy policy;
    policy.ignored = {"/usr"};
    s.config->base_images["good"].ima = policy;
    s.bind();
    bytes aggregated;
    for (const auto& v : values_of(s.log, {hash_alg::sha256}, 0x3FF))
      aggregated.insert(aggregated.end(), v.value.begin(), v.value.end());
    const auto digest = crypto::sha256(aggregated);
    for (auto* const k : {&sha256, &sha384})
      k->boot_aggregate(digest);
    ends.push_back(sha256.log.binary().size());
    run_files(9);
  }
  void run_files(int n) {
    for (; n > 0; --n) {
      const auto path = "/usr/bin/" + std::to_string(ends.size());
      sha256.file(path, as_bytes(path));
      sha384.file(path, as_bytes(path));
      ends.push_back(sha256.log.binary().size());
    }
  }
  /// Of entries `first` to `last`, without the latter.
  [[nodiscard]] evidence sent(std::size_t first, std::size_t last, const std::string& receipt = {},
                              std::uint32_t restarts = 3, std::uint32_t resets = 7) const {
    auto d = s.begin();
    for (auto& v : d.e.pcrs)
      if (v.pcr == 10)
        v.value = v.bank == 0x000B ? sha256.value() : sha384.value();
    d.requote();
    d.quote.restart_count = restarts;
    d.quote.reset_count = resets;
    const auto from = first == 0 ? 0 : ends.at(first - 1);
    const auto to = ends.at(last - 1);
    d.e.ima_log = to_bytes(byte_view(sha256.log.binary()).subspan(from, to - from));
    d.e.ima_first = first;
    d.e.ima_receipt = receipt;
    d.e.ima_more = last != ends.size();
    return s.sign(d);
  }
  /// At a node that was started just now.
  result<attestation_granted> judged_elsewhere(const evidence& e) const {
    return verifier_core(s.keys).grant(e, s.config, now);
  }
  static void wants_everything(const result<attestation_granted>& r) {
    ASSERT_FALSE(r);
    EXPECT_EQ(r.failure().check, "ima-log");
    EXPECT_TRUE(r.failure().retryable);
    EXPECT_NE(r.failure().message.find("whole log"), std::string::npos) << r.failure().message;
  }

  scene s{recorded("eventlogs/rhel8-uefi.bin")};
  custos::test::kernel sha256;
  custos::test::kernel sha384{hash_alg::sha384};
  std::vector<std::size_t> ends; ///< of the entries
};

TEST_F(ima_evidence_test, a_log_without_a_program_does_not_count_as_measured) {
  const auto has_claim = [](const result<attestation_granted>& granted) {
    const auto claims = granted.value().token.substr(granted->token.find('.') + 1);
    const auto text = crypto::from_base64url(claims.substr(0, claims.find('.')));
    return as_text(text.value()).find(R"("ima":{)") != std::string_view::npos;
  };
  const auto aggregate = to_bytes(ima::parse(sha256.log.binary())->entries.front().digest);
  sha256 = custos::test::kernel();
  sha384 = custos::test::kernel{hash_alg::sha384};
  ends.clear();
  const auto measure = [this](const auto& what) {
    what(sha256);
    what(sha384);
    ends.push_back(sha256.log.binary().size());
  };
  measure([&](auto& k) { k.boot_aggregate(aggregate); });
  EXPECT_FALSE(has_claim(judged_elsewhere(sent(0, 1))));
  measure([](auto& k) { k.file("/usr/lib/modules/6.1/ext4.ko.xz", as_bytes("ext4")); });
  EXPECT_FALSE(has_claim(judged_elsewhere(sent(0, 2)))) << "Secure Boot alone measures modules";
  run_files(1);
  const auto measured = judged_elsewhere(sent(0, 3));
  EXPECT_TRUE(has_claim(measured));
  EXPECT_TRUE(has_claim(judged_elsewhere(sent(3, 3, measured->ima_receipt))));
}

TEST_F(ima_evidence_test, a_receipt_counts_at_every_node) {
  const auto first = judged_elsewhere(sent(0, ends.size()));
  ASSERT_TRUE(first) << first.failure().message;
  EXPECT_EQ(first->ima_entries, 10U);
  ASSERT_FALSE(first->ima_receipt.empty());
  run_files(3);
  const auto next = judged_elsewhere(sent(10, ends.size(), first->ima_receipt));
  ASSERT_TRUE(next) << next.failure().message;
  EXPECT_EQ(next->ima_entries, 13U);
  EXPECT_FALSE(next->token.empty());
}

TEST_F(ima_evidence_test, a_receipt_is_for_one_boot_policy_and_cluster) {
  const auto receipt = must(judged_elsewhere(sent(0, ends.size()))).ima_receipt;
  wants_everything(judged_elsewhere(sent(10, ends.size())));
  wants_everything(judged_elsewhere(sent(10, ends.size(), receipt, 4))); // the TPM slept
  wants_everything(judged_elsewhere(sent(10, ends.size(), receipt, 3, 8)));
  wants_everything(judged_elsewhere(sent(9, ends.size(), receipt)));
  auto changed = std::make_shared<config_snapshot>(*s.config);
  changed->base_images["good"].ima->ignored.emplace_back("/opt");
  wants_everything(verifier_core(s.keys).grant(sent(10, ends.size(), receipt), changed, now));
  const scene other(s.log);
  wants_everything(judged_elsewhere(
      sent(10, ends.size(),
           make_ima_receipt(other.keys->challenge_key->reveal_secret(), ima_state{}, 3))));
}

TEST_F(ima_evidence_test, a_part_gives_a_receipt_and_no_token) {
  const auto one = judged_elsewhere(sent(0, 4));
  ASSERT_TRUE(one) << one.failure().message;
  EXPECT_TRUE(one->token.empty());
  EXPECT_TRUE(one->reporting_token.empty());
  EXPECT_EQ(one->ima_entries, 4U);
  const auto two = judged_elsewhere(sent(4, 8, one->ima_receipt));
  ASSERT_TRUE(two) << two.failure().message;
  EXPECT_TRUE(two->token.empty());
  const auto last = judged_elsewhere(sent(8, ends.size(), two->ima_receipt));
  ASSERT_TRUE(last) << last.failure().message;
  EXPECT_FALSE(last->token.empty());
  EXPECT_EQ(last->ima_entries, 10U);
}

// Whoever leaves an entry out has a receipt, and never a token.
TEST_F(ima_evidence_test, parts_that_leave_an_entry_out_never_lead_to_a_token) {
  const auto one = must(judged_elsewhere(sent(0, 4)));
  const auto skipping = sent(5, ends.size(), one.ima_receipt);
  wants_everything(judged_elsewhere(skipping));
  auto renumbered = sent(5, ends.size(), one.ima_receipt);
  renumbered.ima_first = 4;
  wants_everything(judged_elsewhere(renumbered));
}

TEST_F(ima_evidence_test, a_part_settles_nothing_about_the_host) {
  verifier_shared shared;
  verifier_core core(s.keys, shared);
  auto refused = sent(0, ends.size());
  refused.event_log.pop_back();
  ASSERT_FALSE(core.grant(refused, s.config, now));
  ASSERT_EQ(shared.hosts->standing(host)->failed_since, now);
  ASSERT_TRUE(core.grant(sent(0, 4), s.config, now + 1));
  EXPECT_EQ(shared.hosts->standing(host)->failed_since, now) << "still in bad standing";
  EXPECT_EQ(shared.hosts->find(host)->last_attested, 0);
}

// An image without an IMA policy has no use for the list, however long it is.
TEST_F(ima_evidence_test, where_no_log_is_demanded_a_part_is_enough) {
  s.config->base_images["good"].ima.reset();
  const auto granted = judged_elsewhere(sent(0, 4));
  ASSERT_TRUE(granted) << granted.failure().message;
  EXPECT_FALSE(granted->token.empty());
  EXPECT_TRUE(granted->ima_receipt.empty());
  EXPECT_EQ(granted->ima_entries, 0U);
}

// Released hosts say how many entries they leave out, and have no receipt.
TEST_F(ima_evidence_test, a_host_of_format1_goes_on_by_the_nodes_memory) {
  verifier_core core(s.keys);
  ASSERT_TRUE(core.grant(sent(0, ends.size()), s.config, now));
  run_files(2);
  const auto next = core.grant(sent(10, ends.size()), s.config, now);
  ASSERT_TRUE(next) << next.failure().message;
  EXPECT_EQ(next->ima_entries, 12U);
  wants_everything(judged_elsewhere(sent(10, ends.size())));
}

} // namespace
} // namespace custos::attestation
