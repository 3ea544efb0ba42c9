#include "actors/attestation/token/token.hpp"
#include "actors/attestation/verifier/verifier_core.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"

#include <gtest/gtest.h>

namespace custos::attestation {
namespace {

using namespace test;

/// Of a host that has sent its evidence whole, and then by digest.
class verifier_renewal_test : public testing::Test {
protected:
  scene s{recorded("eventlogs/rhel8-uefi.bin")};
  verifier_shared shared = [] {
    verifier_shared keeping;
    keeping.changed = [](const host_id&, const std::shared_ptr<const kept_evidence>&) {};
    return keeping;
  }();
  verifier_core core{s.keys, shared};

  void SetUp() override {
    s.freeze();
    s.bind();
    s.config->fingerprint = "01";
    ASSERT_EQ(whole(s.good()), "");
    ASSERT_TRUE(by_digest(s.good()));
  }

  std::string whole(const evidence& e, std::int64_t at = now) {
    const auto outcome = core.grant(e, s.config, at);
    return outcome ? "" : outcome.failure().check;
  }
  bool by_digest(evidence e) {
    const auto digest = crypto::sha256(std::exchange(e.event_log, {}));
    const auto outcome = core.grant(evidence_by_digest{std::move(e), digest}, s.config, now);
    return outcome && *outcome;
  }
  std::optional<attestation_granted> renew(const evidence& e, std::int64_t at = now) {
    renewal r;
    r.rest.host = e.host;
    r.rest.ticket = e.ticket;
    r.rest.quote = e.quote;
    r.rest.signature = e.signature;
    r.rest.reporting = e.reporting;
    r.ak_certificate_sha256 = crypto::sha256(e.ak_certificate);
    const auto outcome = core.grant(r, s.config, at);
    return outcome ? std::optional(must(*outcome)) : std::nullopt;
  }
  /// It is not renewed and the host's record stands. Gives the check that refuses the evidence
  /// with the same ticket, if any does.
  std::string declined(const evidence& e, std::int64_t at = now) {
    const auto before = shared.hosts->find(host)->last.at;
    EXPECT_FALSE(renew(e, at));
    const auto after = shared.hosts->find(host)->last;
    EXPECT_EQ(after.at, before);
    return whole(e, at);
  }
  template <class Change>
  void configure(Change change) {
    s.config = std::make_shared<config_snapshot>(*s.config);
    change(*s.config);
  }
  token_claims claims_of(const std::string& token, std::int64_t at) {
    const auto keys = trusted_keys(*s.keys, s.config);
    return must(read_token(token, {keys, s.keys->issuer}, at));
  }
};

TEST_F(verifier_renewal_test, shares_the_check_of_a_tpm_until_it_stops_applying) {
  const auto finding = shared.hosts->finding_of(host);
  ASSERT_NE(finding, nullptr);
  const auto in_new_verifier = [this] {
    const auto outcome = verifier_core(s.keys, shared).grant(s.good(), s.config, now);
    return outcome ? "" : outcome.failure().check;
  };
  configure([](config_snapshot& c) { c.endorsement_keys["other"].spki_sha256 = bytes(32, 9); });
  EXPECT_EQ(in_new_verifier(), "");
  EXPECT_EQ(shared.hosts->finding_of(host), finding);
  EXPECT_FALSE(finding->applies(finding->ak_certificate, finding->conditions, finding->until));
  EXPECT_FALSE(finding->applies({}, finding->conditions, now));
  configure([](config_snapshot& c) {
    c.endorsement_keys.clear();
    c.tpm_cas.clear();
  });
  EXPECT_EQ(in_new_verifier(), "ek-not-trusted");
  EXPECT_EQ(whole(s.good()), "ek-not-trusted");
}

TEST_F(verifier_renewal_test, needs_no_log_at_a_boot_if_there_is_no_room_to_keep_it) {
  const auto reboot = [this] {
    auto record = *shared.hosts->find(host);
    --record.reset_count;
    record.evidence_sha256.clear();
    shared.hosts->restore(record);
  };
  reboot();
  EXPECT_FALSE(by_digest(s.good())) << "there is room";
  configure([](config_snapshot& c) { c.settings.evidence_hosts_max = 1; });
  shared.hosts->is_new_evidence("other", bytes(32, 1));
  EXPECT_TRUE(by_digest(s.good()));
  EXPECT_FALSE(renew(s.good()));
  EXPECT_FALSE(by_digest(s.good())) << "the next attestation brings the log";
}

/// The claims as they are written, without the token's id.
std::string payload_of(const std::string& token) {
  const auto begin = token.find('.') + 1;
  std::string out(
      as_text(must(crypto::from_base64url(token.substr(begin, token.rfind('.') - begin)))));
  const auto id = out.find(R"("jti")");
  return out.erase(id, out.find(',', id) - id);
}

TEST_F(verifier_renewal_test, gives_the_token_that_the_evidence_would_get) {
  auto e = s.good(now + 100);
  e.reporting = true;
  const auto renewed = renew(e, now + 100);
  ASSERT_TRUE(renewed);
  const auto elsewhere = must(verifier_core(s.keys).grant(e, s.config, now + 100));
  EXPECT_EQ(payload_of(renewed->token), payload_of(elsewhere.token));
  EXPECT_EQ(payload_of(renewed->reporting_token), payload_of(elsewhere.reporting_token));
  EXPECT_EQ(claims_of(renewed->token, now + 100).issued, now + 100);
  EXPECT_EQ(shared.hosts->find(host)->last_attested, now + 100);
  EXPECT_TRUE(renew(s.good(now + 200), now + 200));
}

TEST_F(verifier_renewal_test, needs_a_ticket_that_is_ours_fresh_and_unused) {
  const auto e = s.good();
  ASSERT_TRUE(renew(e));
  EXPECT_EQ(declined(e), "ticket-replayed");
  auto quoted_again = s.begin();
  quoted_again.e.ticket = e.ticket;
  quoted_again.quote.extra = must(tpm::parse_quote(e.quote)).extra_data;
  EXPECT_EQ(declined(s.sign(quoted_again)), "ticket-replayed");
  EXPECT_EQ(declined(s.good(), now + 1000), "ticket-expired");
  auto made_up = s.good();
  made_up.ticket = make_ticket(bytes(32, 1), now, 60).ticket;
  EXPECT_EQ(declined(made_up), "ticket-invalid");
}

TEST_F(verifier_renewal_test, needs_a_quote_of_that_tpm_for_that_ticket) {
  auto forged = s.good();
  forged.signature.back() ^= 1;
  EXPECT_EQ(declined(forged), "quote-signature");
  auto earlier = s.good();
  earlier.ticket = s.good().ticket;
  EXPECT_EQ(declined(earlier), "quote-binding");
  auto other_name = s.good();
  other_name.host = "another-host";
  configure([&](config_snapshot& c) { c.hosts[other_name.host] = c.hosts.at(host); });
  EXPECT_EQ(declined(other_name), "ak-certificate");
  auto unknown = s.good();
  unknown.ak_certificate = s.ak_certificate();
  EXPECT_EQ(declined(unknown), "");
}

TEST_F(verifier_renewal_test, is_for_the_transport_key_that_was_granted_only) {
  const auto granted = std::exchange(s.transport, must(crypto::generate_p256()));
  auto forged = s.good(); // anybody can have the verifier read another key
  forged.signature.back() ^= 1;
  ASSERT_EQ(whole(forged), "quote-signature");
  EXPECT_FALSE(renew(s.good()));
  s.transport = granted;
  const auto renewed = renew(s.good());
  ASSERT_TRUE(renewed);
  EXPECT_EQ(to_bytes(claims_of(renewed->token, now).key_thumbprint),
            must(jose::thumbprint_digest(granted)));
}

TEST_F(verifier_renewal_test, needs_the_same_values_in_the_same_pcrs) {
  auto moved = s.begin(); // the same digest, but of PCRs that are not those of the boot
  std::swap(moved.quote.selection.at(0).first, moved.quote.selection.at(1).first);
  EXPECT_FALSE(renew(s.sign(moved)));
  moved = s.begin();
  moved.quote.selection.at(0).second.at(0) ^= 0x10;
  EXPECT_FALSE(renew(s.sign(moved)));
  auto other = s.begin();
  other.e.pcrs.at(4).value.back() ^= 1;
  other.requote();
  EXPECT_EQ(declined(s.sign(other)), "event-log-replay");
  EXPECT_EQ(declined(s.good()), "") << "what was refused is the evidence that the node keeps now";
}

TEST_F(verifier_renewal_test, ends_with_a_sleep_or_a_reboot) {
  auto d = s.begin();
  ++d.quote.restart_count;
  EXPECT_EQ(declined(s.sign(d)), "");
  d = s.begin();
  ++d.quote.reset_count;
  EXPECT_EQ(declined(s.sign(d)), "");
  EXPECT_EQ(declined(s.good()), "clock") << "nor does the earlier boot come back";
}

TEST_F(verifier_renewal_test, needs_a_clock_that_has_advanced) {
  const auto overtaken = s.good();
  ASSERT_TRUE(renew(s.good()));
  EXPECT_EQ(declined(overtaken), "clock");
}

TEST_F(verifier_renewal_test, does_not_repeat_a_finding_about_the_clock) {
  configure([](config_snapshot& c) {
    c.fingerprint = "02";
    c.settings.audit_only = {"clock"};
  });
  const auto overtaken = s.good();
  ASSERT_EQ(whole(s.good()), "");
  ASSERT_TRUE(by_digest(overtaken));
  ASSERT_EQ(shared.hosts->find(host)->last.findings.size(), 1U);
  EXPECT_FALSE(renew(s.good()));
}

TEST_F(verifier_renewal_test, is_declined_for_a_bad_clock_even_if_that_is_only_audited) {
  configure([](config_snapshot& c) { c.settings.audit_only = {"clock"}; });
  const auto overtaken = s.good();
  ASSERT_TRUE(renew(s.good()));
  EXPECT_EQ(declined(overtaken), "") << "the ticket is still good for the evidence";
}

TEST_F(verifier_renewal_test, runs_the_same_list_of_checks_as_evidence) {
  configure([](config_snapshot& c) { c.settings.evidence_bytes_max = 16; });
  EXPECT_EQ(declined(s.good()), "evidence-size");
}

TEST_F(verifier_renewal_test, follows_the_binding) {
  configure([](config_snapshot& c) { c.hosts["a-new-host"] = c.hosts.at(host); });
  EXPECT_TRUE(renew(s.good()));
  configure([](config_snapshot& c) { c.hosts.at(host).quarantined = true; });
  EXPECT_EQ(declined(s.good()), "host-quarantined");
  configure([](config_snapshot& c) { c.hosts[host] = {host, bytes(32, 1), false, {}}; });
  EXPECT_EQ(declined(s.good()), "host-binding");
  configure([](config_snapshot& c) { c.hosts.clear(); });
  EXPECT_FALSE(renew(s.good()));
}

TEST_F(verifier_renewal_test, ends_with_another_configuration) {
  configure([](config_snapshot& c) {
    c.fingerprint = "02";
    c.base_images.clear();
  });
  EXPECT_EQ(declined(s.good()), "base-image");
}

TEST_F(verifier_renewal_test, asks_whether_the_endorsement_key_is_still_trusted) {
  configure([](config_snapshot& c) { c.endorsement_keys.clear(); });
  EXPECT_EQ(declined(s.good()), "ek-not-trusted");
}

TEST_F(verifier_renewal_test, ends_when_other_boots_are_accepted_of_the_host) {
  configure([](config_snapshot& c) { c.boots[host] = {host, bytes(32, 1), {}, 1}; });
  EXPECT_EQ(declined(s.good()), "");
  ASSERT_TRUE(by_digest(s.good()));
  EXPECT_TRUE(renew(s.good()));
  configure([](config_snapshot& c) { c.boots.clear(); });
  EXPECT_FALSE(renew(s.good()));
}

TEST_F(verifier_renewal_test, ends_with_the_certificate) {
  const auto end = s.enrolled.not_after;
  EXPECT_TRUE(renew(s.good(end - 1), end - 1));
  EXPECT_EQ(declined(s.good(end), end), "ak-certificate");
}

TEST_F(verifier_renewal_test, needs_evidence_that_the_node_keeps) {
  shared.hosts->drop_evidence(host);
  EXPECT_EQ(declined(s.good()), "");
}

} // namespace
} // namespace custos::attestation
