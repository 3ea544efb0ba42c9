#include "actors/attestation/boot/measured_boot.hpp"

#include "actors/attestation/boot/secure_boot.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/writer.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"
#include "tests/unit/pcr_values.hpp"

#include <gtest/gtest.h>

namespace custos::attestation {
namespace {

using namespace test;
using crypto::hash_alg;
namespace et = eventlog::event_type;

/// A machine that measures some things without logging them, with two banks.
class measured_boot_test : public testing::Test {
protected:
  static constexpr std::array<hash_alg, 2> banks{hash_alg::sha256, hash_alg::sha384};
  bytes log = recorded("eventlogs/rhel8-uefi.bin");
  std::vector<pcr_value> values = values_of(log, {hash_alg::sha256, hash_alg::sha384});

  void extend(std::uint32_t pcr, std::string_view word) {
    for (auto& v : values)
      if (v.pcr == pcr) {
        const auto alg = static_cast<hash_alg>(v.bank);
        v.value = crypto::digest(alg, {v.value, crypto::digest(alg, {as_bytes(word)})});
      }
  }
  std::vector<quoted_bank> quoted() const {
    std::vector<quoted_bank> out;
    for (const auto alg : banks) {
      quoted_bank b{alg, all_pcrs, {}};
      for (const auto& v : values)
        if (v.bank == static_cast<std::uint16_t>(alg))
          b.values.at(v.pcr) = v.value;
      out.push_back(b);
    }
    return out;
  }
  /// Do the logs, and what is known to go unlogged, lead to the value in both banks?
  bool explained(std::uint32_t pcr, std::string_view os_log = {}) const {
    const auto all = quoted();
    const auto boot = must(measured_boot::read(log, as_bytes(os_log), all));
    return std::all_of(all.begin(), all.end(), [&](const quoted_bank& b) {
      const auto value = boot.replayed().find(b.alg)->value(pcr);
      return std::equal(value.begin(), value.end(), b.values.at(pcr).begin(),
                        b.values.at(pcr).end());
    });
  }
  std::vector<audit_finding> notes() const {
    return must(measured_boot::read(log, {}, quoted())).notes();
  }
  /// The same boot by a firmware that does not log its end.
  void forget_end_of_boot_services() {
    const auto whole = must(eventlog::parse(log));
    eventlog::writer out(banks);
    for (const auto& e : whole.events)
      if (e.type != et::no_action &&
          !(e.pcr == 5 && as_text(e.data).starts_with("Exit Boot Services")))
        out.add(e.pcr, e.type, e.data,
                std::vector<bytes>{to_bytes(whole.digest(e, banks[0])),
                                   to_bytes(whole.digest(e, banks[1]))});
    log = bytes(out.log());
  }
};

TEST_F(measured_boot_test, a_boot_that_is_logged_is_as_its_log_says) {
  for (std::uint32_t pcr = 0; pcr < eventlog::pcrs_max; ++pcr)
    EXPECT_TRUE(explained(pcr)) << pcr;
  EXPECT_TRUE(notes().empty());
}

TEST_F(measured_boot_test, a_firmware_that_does_not_log_the_end_of_its_boot_services) {
  forget_end_of_boot_services();
  EXPECT_TRUE(explained(5));
  ASSERT_EQ(notes().size(), 1U);
  EXPECT_NE(notes()[0].message.find("logged nothing of it"), std::string::npos);
  extend(5, "os-separator");
  EXPECT_TRUE(explained(5)) << "and systemd behind it";
  // IMA's aggregate was taken between the two.
  const auto boot = must(measured_boot::read(log, {}, quoted()));
  const auto before = values_of(recorded("eventlogs/rhel8-uefi.bin"), {hash_alg::sha256});
  EXPECT_EQ(to_bytes(boot.before_os().banks[0].value(5)), before.at(5).value);
}

// Exactly those two digests, in that PCR, where the log has neither.
TEST_F(measured_boot_test, nothing_else_goes_unlogged) {
  for (const std::string_view word :
       {"Exit Boot Services Invocation", "Exit Boot Services Returned with Success", "evil"}) {
    values = values_of(log, {hash_alg::sha256, hash_alg::sha384});
    extend(5, word);
    EXPECT_FALSE(explained(5)) << word;
  }
  values = values_of(log, {hash_alg::sha256, hash_alg::sha384});
  extend(5, "Exit Boot Services Invocation");
  extend(5, "Exit Boot Services Returned with Success");
  EXPECT_FALSE(explained(5)) << "a second time";
  extend(4, "Exit Boot Services Invocation");
  extend(4, "Exit Boot Services Returned with Success");
  EXPECT_FALSE(explained(4)) << "another PCR";
}

// systemd 261 ends PCRs 0-7, 9 and 12-14; its log may not have come along.
TEST_F(measured_boot_test, the_separator_of_the_operating_system) {
  for (const std::uint32_t pcr : {0U, 1U, 2U, 3U, 4U, 5U, 6U, 7U, 9U, 12U, 13U, 14U}) {
    extend(pcr, "os-separator");
    EXPECT_TRUE(explained(pcr)) << pcr;
    extend(pcr, "os-separator");
    EXPECT_FALSE(explained(pcr)) << pcr << " twice";
  }
  extend(8, "os-separator");
  EXPECT_FALSE(explained(8));
}

TEST_F(measured_boot_test, both_banks_have_to_tell_the_same) {
  for (auto& v : values)
    if (v.pcr == 4 && v.bank == static_cast<std::uint16_t>(hash_alg::sha256))
      v.value =
          crypto::digest(hash_alg::sha256,
                         {v.value, crypto::digest(hash_alg::sha256, {as_bytes("os-separator")})});
  EXPECT_FALSE(explained(4));
}

TEST_F(measured_boot_test, what_systemd_logged_is_part_of_it) {
  const std::string_view word = "sysinit";
  extend(11, word);
  EXPECT_FALSE(explained(11));
  std::string digests;
  for (const auto alg : banks)
    digests += (digests.empty() ? "" : ",") + std::string(R"({"hashAlg":")") +
               std::string(crypto::to_string(alg)) + R"(","digest":")" +
               crypto::hex(crypto::digest(alg, {as_bytes(word)})) + R"("})";
  const auto os_log = "\x1E"
                      R"({"pcr":11,"digests":[)" +
                      digests + R"(],"content":{"string":"sysinit"}})";
  EXPECT_TRUE(explained(11, os_log));
  // One that does not read explains nothing, and is in nobody's way.
  EXPECT_FALSE(explained(11, "\x1E{"));
  EXPECT_TRUE(explained(9, "\x1E{"));
  const auto boot = must(measured_boot::read(log, as_bytes("\x1E{"), quoted()));
  EXPECT_EQ(boot.notes().front().check, "os-log-malformed");
}

// ---- machines of our own (tests/data/attestation/machines), with PCRs read beside the logs

std::vector<quoted_bank> banks_of(const std::vector<pcr_value>& values) {
  std::vector<quoted_bank> out;
  for (const auto& v : values) {
    const auto alg = static_cast<hash_alg>(v.bank);
    if (out.empty() || out.back().alg != alg)
      out.push_back({alg, 0, {}});
    out.back().mask |= 1U << v.pcr;
    out.back().values.at(v.pcr) = v.value;
  }
  return out;
}

TEST(recorded_machine, logs_and_values_belong_together) {
  for (const std::string name :
       {"debian-12", "debian-12-command-line", "debian-12-other-kernel", "debian-13-uki"}) {
    const auto folder = "attestation/machines/" + name + "/";
    const auto log = custos::test::read_data(folder + "boot.bin");
    const auto os_log =
        name == "debian-13-uki" ? custos::test::read_data(folder + "tpm2-measure.log") : bytes();
    const auto values = custos::test::read_pcrs(folder + "pcrs.json");
    const auto quoted = banks_of(values);
    ASSERT_EQ(quoted.size(), 2U) << name;
    const auto boot = must(measured_boot::read(log, os_log, quoted));
    EXPECT_TRUE(boot.notes().empty()) << name << ": " << boot.notes().front().message;
    for (const auto& b : quoted)
      for (std::uint32_t pcr = 0; pcr < eventlog::pcrs_max; ++pcr)
        if (pcr != 10) { // of IMA
          EXPECT_EQ(to_bytes(boot.replayed().find(b.alg)->value(pcr)), to_bytes(b.values.at(pcr)))
              << name << ", PCR " << pcr;
        }
    const auto state = must(read_secure_boot(boot.log(), hash_alg::sha256));
    const auto enabled = check_secure_boot({}, state);
    EXPECT_TRUE(enabled) << name << ": " << enabled.failure().message;
  }
}

TEST_F(measured_boot_test, without_a_log_nothing_is_measured) {
  const auto boot = must(measured_boot::read({}, {}, quoted()));
  EXPECT_FALSE(boot.log().measures());
  EXPECT_EQ(boot.replayed().banks.size(), 2U);
  EXPECT_EQ(boot.replayed().banks[0].touched, 0U);
}

// PowerEdge: the version that is shown is not what was measured.
TEST_F(measured_boot_test, data_that_was_not_measured_is_noted) {
  eventlog::writer out(banks);
  out.add_measured(0, et::s_crtm_version, as_bytes("2.3.5"), as_bytes("another text"));
  log = bytes(out.log());
  values = values_of(log, {hash_alg::sha256, hash_alg::sha384});
  ASSERT_EQ(notes().size(), 1U);
  EXPECT_EQ(notes()[0].check, "event-data");
  EXPECT_NE(notes()[0].message.find("event 1 (EV_S_CRTM_VERSION, PCR 0)"), std::string::npos)
      << notes()[0].message;
}

} // namespace
} // namespace custos::attestation
