#include "actors/attestation/ima/ima_check.hpp"

#include "adapters/ima/signature.hpp"
#include "tests/unit/adapters/ima/lists.hpp"

#include <gtest/gtest.h>
#include <openssl/evp.h>

namespace custos::attestation::ima_check_tests {
namespace {

using namespace custos::test;
using crypto::hash_alg;

const bytes ak_name(34, 0x0B);
constexpr std::uint32_t boot_7 = 7;

bytes sha256_of(std::string_view content) {
  return crypto::digest(hash_alg::sha256, {as_bytes(content)});
}

ima_file listed(std::string path, std::string_view content) {
  return {.path = std::move(path), .digests = {sha256_of(content)}};
}

/// A host that has booted: PCRs 0-9 have values, and IMA has started.
class host {
public:
  explicit host(hash_alg bank = hash_alg::sha256, bool padded = false) : ima(bank, padded) {
    for (std::size_t pcr = 0; pcr < 10; ++pcr)
      pcrs_.emplace_back(crypto::digest_size(bank), static_cast<std::uint8_t>(pcr + 1));
    ima.boot_aggregate(aggregate(10));
  }

  kernel ima;

  [[nodiscard]] bytes aggregate(std::size_t n) const {
    bytes all;
    for (std::size_t pcr = 0; pcr < n; ++pcr)
      all.insert(all.end(), pcrs_[pcr].begin(), pcrs_[pcr].end());
    return crypto::digest(hash_alg::sha256, {all});
  }
  /// As quoted now; looks into this object.
  [[nodiscard]] quoted_bank quote() const {
    quoted_bank b;
    b.alg = ima.bank();
    b.mask = 0x7FF;
    for (std::size_t pcr = 0; pcr < 10; ++pcr)
      b.values.at(pcr) = pcrs_[pcr];
    b.values[10] = ima.value();
    return b;
  }
  [[nodiscard]] const bytes& log() const { return ima.log.binary(); }
  std::vector<bytes>& pcrs() { return pcrs_; }

private:
  std::vector<bytes> pcrs_;
};

result<ima_outcome> check_ima(const ima_policy& policy, const ima_input& input,
                              const std::optional<ima_state>& state) {
  CUSTOS_TRY(const auto index, ima_index::build(policy));
  return attestation::check_ima(index, input, state);
}

/// What a verifier holds while it judges one list.
struct appraisal {
  ima_policy policy;
  std::array<quoted_bank, 1> banks{};
  ima_input input;
  std::optional<ima_state> state;

  explicit appraisal(const host& h, ima_policy p = {}) : policy(std::move(p)) {
    banks[0] = h.quote();
    input.log = h.log();
    input.banks = banks;
    input.ak_name = ak_name;
    input.reset_count = boot_7;
  }
  [[nodiscard]] result<ima_outcome> run() const { return check_ima(policy, input, state); }
};

/// Refused by check 17, at this entry.
error refused(const result<ima_outcome>& r, std::optional<std::uint32_t> event = {}) {
  EXPECT_FALSE(r);
  if (r)
    return {};
  EXPECT_EQ(r.failure().check, "ima-log") << r.failure().message;
  EXPECT_EQ(r.failure().event, event) << r.failure().message;
  return r.failure();
}

ima_policy three_files() {
  ima_policy p;
  p.files = {listed("/usr/bin/a", "a"), listed("/usr/bin/b", "b"), listed("/usr/bin/c", "c")};
  return p;
}

host after_two_files() {
  host h;
  h.ima.file("/usr/bin/a", as_bytes("a"));
  h.ima.file("/usr/bin/b", as_bytes("b"));
  return h;
}

// ---- files, buffers, ignored paths --------------------------------------------------------------

TEST(ima_check, every_entry_listed_is_accepted) {
  const auto h = after_two_files();
  appraisal a(h, three_files());
  for (const bool ascii : {false, true}) {
    if (ascii)
      a.input.log = as_bytes(h.ima.log.ascii());
    const auto r = a.run();
    ASSERT_TRUE(r) << r.failure().message;
    EXPECT_EQ(r->judged, 3U);
    EXPECT_EQ(r->counts.listed, 3U);
    EXPECT_EQ(r->unjudged, 0U);
    EXPECT_EQ(r->state.entries, 3U);
    EXPECT_EQ(r->state.ak_name, ak_name);
    EXPECT_EQ(r->state.reset_count, boot_7);
  }
}

TEST(ima_check, an_unknown_file_is_refused_with_its_path_and_entry) {
  auto h = after_two_files();
  h.ima.file("/tmp/evil\n", as_bytes("evil"));
  const auto e = refused(appraisal(h, three_files()).run(), 3);
  EXPECT_NE(e.message.find("/tmp/evil\\x0a"), std::string::npos) << e.message;
  EXPECT_NE(e.message.find(crypto::hex(sha256_of("evil"))), std::string::npos) << e.message;
  EXPECT_FALSE(e.retryable);
  EXPECT_EQ(e.pcr, 10U);
}

TEST(ima_check, a_known_file_with_another_content_is_refused) {
  host h;
  h.ima.file("/usr/bin/a", as_bytes("b"));
  const auto e = refused(appraisal(h, three_files()).run(), 1);
  EXPECT_NE(e.message.find("none of those the image lists for it"), std::string::npos);
}

TEST(ima_check, a_digest_counts_only_for_its_own_path_and_kind) {
  host file;
  file.ima.file("kexec-cmdline", as_bytes("quiet"));
  ima_policy p = three_files();
  p.buffers = {listed("kexec-cmdline", "quiet")};
  refused(appraisal(file, p).run(), 1);
  host buffer;
  buffer.ima.extend(buffer.ima.log.add_buf("/usr/bin/a", hash_alg::sha256, as_bytes("a")));
  refused(appraisal(buffer, p).run(), 1);
}

TEST(ima_check, buffers_are_judged_by_digest) {
  host h;
  h.ima.extend(h.ima.log.add_buf("kexec-cmdline", hash_alg::sha256, as_bytes("quiet")));
  ima_policy p = three_files();
  refused(appraisal(h, p).run(), 1);
  p.buffers = {listed("kexec-cmdline", "quiet")};
  EXPECT_TRUE(appraisal(h, p).run());
  p.buffers = {listed("kexec-cmdline", "noisy")};
  refused(appraisal(h, p).run(), 1);
  p.ignored = {"kexec-cmdline"};
  refused(appraisal(h, p).run(), 1);
}

TEST(ima_check, ignored_prefixes_end_with_a_component) {
  const auto judged = [](std::string_view path, std::string prefix) {
    host h;
    h.ima.file(path, as_bytes("?"));
    ima_policy p;
    p.ignored = {std::move(prefix)};
    return appraisal(h, p).run().ok();
  };
  EXPECT_TRUE(judged("/usr/bin/x", "/usr"));
  EXPECT_TRUE(judged("/usr/bin/x", "/usr/"));
  EXPECT_TRUE(judged("/usr/bin/x", "/usr/bin/x"));
  EXPECT_TRUE(judged("/usr", "/usr"));
  EXPECT_FALSE(judged("/usrlocal/x", "/usr"));
  EXPECT_FALSE(judged("/us", "/usr"));
  EXPECT_FALSE(judged("/usr/bin/x", "/usr/bin/x/y"));
  EXPECT_FALSE(judged("usr/bin/x", "/usr"));
  EXPECT_FALSE(judged("/usr/bin/x", "/"));
  EXPECT_FALSE(judged("x", "x"));
  // Old kernels show what was asked for, not what it resolved to.
  EXPECT_FALSE(judged("/usr/../tmp/evil", "/usr"));
  EXPECT_FALSE(judged("/usr/./x", "/usr"));
  EXPECT_FALSE(judged("/usr//x", "/usr"));
  EXPECT_FALSE(judged("/usr/", "/usr"));
}

// Files in memory have a name and no path; old file systems have names that are no UTF-8.
TEST(ima_check, names_that_are_no_paths_or_no_utf8) {
  host h;
  h.ima.file("memfd:runc_cloned:/proc/self/exe", as_bytes("runc"));
  h.ima.file("/srv/caf\xe9", as_bytes("coffee"));
  ima_policy p;
  p.files = {listed("memfd:runc_cloned:/proc/self/exe", "runc"), listed("/srv/caf\xe9", "coffee")};
  EXPECT_TRUE(appraisal(h, p).run());
  const auto made = ima_policy_from_log(h.log(), {});
  ASSERT_TRUE(made) << made.failure().message;
  EXPECT_EQ(made->files[0].path, "/srv/caf\xe9");
  EXPECT_TRUE(appraisal(h, *made).run());
  p.files.pop_back();
  const auto e = refused(appraisal(h, p).run(), 2);
  EXPECT_NE(e.message.find("/srv/caf\\xe9"), std::string::npos) << e.message;
}

TEST(ima_check, files_in_memory_can_be_ignored) {
  const auto judged = [](std::string_view path, std::string prefix) {
    host h;
    h.ima.file(path, as_bytes("?"));
    ima_policy p;
    p.ignored = {std::move(prefix)};
    return appraisal(h, p).run().ok();
  };
  EXPECT_TRUE(judged("memfd:x", "memfd:"));
  EXPECT_TRUE(judged("memfd:x/../y", "memfd:"));
  EXPECT_TRUE(judged("memfd:x", "memfd:x"));
  EXPECT_FALSE(judged("memfd:xy", "memfd:x"));
  EXPECT_FALSE(judged("/memfd:x", "memfd:"));
  EXPECT_FALSE(judged("/usr/memfd:x", "memfd:"));
  EXPECT_FALSE(judged("memfd", "memfd:"));
  EXPECT_FALSE(judged("memfd:x", "/memfd:x"));
}

TEST(ima_check, an_empty_policy_accepts_nothing) {
  const host h;
  refused(appraisal(h).run());
  ima_policy only_empty_prefix;
  only_empty_prefix.ignored = {""};
  refused(appraisal(h, only_empty_prefix).run());
}

TEST(ima_check, a_signer_that_is_no_key_is_an_error_of_the_policy) {
  ima_policy p = three_files();
  p.signers = {bytes(20, 1)};
  const auto r = ima_index::build(p);
  ASSERT_FALSE(r);
  EXPECT_EQ(r.failure().field, "/ima/signers/0");
}

// ---- weak digests -------------------------------------------------------------------------------

TEST(ima_check, sha1_digests_of_files_need_to_be_allowed) {
  host h;
  const auto sha1 = crypto::digest(hash_alg::sha1, {as_bytes("a")});
  h.ima.extend(h.ima.log.add_ng("/usr/bin/a", hash_alg::sha1, sha1));
  ima_policy p;
  p.files = {{.path = "/usr/bin/a", .digests = {sha1}}};
  appraisal a(h, p);
  refused(a.run(), 1);
  a.input.allow_sha1 = true;
  EXPECT_TRUE(a.run());
}

TEST(ima_check, the_old_template_needs_sha1_to_be_allowed) {
  host h;
  const auto sha1 = crypto::digest(hash_alg::sha1, {as_bytes("a")});
  h.ima.extend(h.ima.log.add_ima("/usr/bin/a", sha1));
  ima_policy p;
  p.files = {{.path = "/usr/bin/a", .digests = {sha1}}};
  p.ignored = {"/usr"};
  appraisal a(h, p);
  refused(a.run(), 1);
  a.input.allow_sha1 = true;
  EXPECT_TRUE(a.run());
}

TEST(ima_check, an_algorithm_we_do_not_have_is_refused_unless_the_path_is_ignored) {
  // A digest of 32 octets that is not SHA-256's must not be taken for one.
  host h;
  const auto digest = sha256_of("a");
  bytes data{36, 0, 0, 0, 's', 'm', '3', ':', 0};
  data.insert(data.end(), digest.begin(), digest.end());
  data[0] = static_cast<std::uint8_t>(data.size() - 4);
  const bytes path{11, 0, 0, 0, '/', 'u', 's', 'r', '/', 'b', 'i', 'n', '/', 'a', 0};
  data.insert(data.end(), path.begin(), path.end());
  const auto line = "10 " + crypto::hex(crypto::digest(hash_alg::sha1, {data})) +
                    " ima-ng sm3:" + crypto::hex(digest) + " /usr/bin/a\n";
  const auto log = h.ima.log.ascii() + line;
  h.ima.extend(data);
  ima_policy p = three_files();
  appraisal a(h, p);
  a.input.log = as_bytes(log);
  const auto e = refused(a.run(), 1);
  EXPECT_NE(e.message.find("sm3"), std::string::npos) << e.message;
  a.policy.ignored = {"/usr/bin"};
  EXPECT_TRUE(a.run());
}

TEST(ima_check, a_sha1_bank_alone_does_not_decide) {
  host h(hash_alg::sha1);
  h.ima.file("/usr/bin/a", as_bytes("a"));
  appraisal a(h, three_files());
  const auto r = a.run();
  ASSERT_FALSE(r);
  EXPECT_EQ(r.failure().check, "pcr-selection");
  a.input.allow_sha1 = true;
  EXPECT_TRUE(a.run());
}

TEST(ima_check, padded_banks_of_old_kernels_need_sha1_to_be_allowed) {
  host h(hash_alg::sha256, true);
  h.ima.file("/usr/bin/a", as_bytes("a"));
  appraisal a(h, three_files());
  const auto e = refused(a.run());
  EXPECT_FALSE(e.retryable);
  EXPECT_NE(e.message.find("5.8"), std::string::npos) << e.message;
  a.input.allow_sha1 = true;
  const auto r = a.run();
  ASSERT_TRUE(r) << r.failure().message;
  ASSERT_EQ(r->state.aggregates.size(), 1U);
  EXPECT_EQ(r->state.aggregates[0].form, ima::extend_form::padded_sha1);
}

/// One list, and PCR 10 of two banks, each as its kernel extends it.
class two_banks_test : public testing::Test {
protected:
  two_banks_test() { h_.ima.file("/usr/bin/a", as_bytes("a")); }

  /// The same entries in another bank.
  [[nodiscard]] kernel in(hash_alg bank, bool padded = false) const {
    kernel k(bank, padded);
    k.boot_aggregate(h_.aggregate(10));
    k.file("/usr/bin/a", as_bytes("a"));
    return k;
  }
  [[nodiscard]] result<ima_outcome> judged(const kernel& one, const kernel& two,
                                           bool allow_sha1 = false) const {
    std::array<quoted_bank, 2> banks{};
    for (const auto& [bank, k] : {std::pair{&banks[0], &one}, std::pair{&banks[1], &two}}) {
      bank->alg = k->bank();
      bank->mask = 1U << 10;
      bank->values[10] = k->value();
    }
    ima_input in;
    in.log = h_.log();
    in.banks = banks;
    in.ak_name = ak_name;
    in.allow_sha1 = allow_sha1;
    return check_ima(three_files(), in, {});
  }

  host h_;
};

// Kernels without SHA-384 extend that bank with the SHA-1 hash and zeros.
TEST_F(two_banks_test, one_that_is_extended_with_its_own_hash_is_proof_enough) {
  const auto r = judged(in(hash_alg::sha256), in(hash_alg::sha384, true));
  ASSERT_TRUE(r) << r.failure().message;
  EXPECT_EQ(r->state.aggregates.size(), 2U);
}

TEST_F(two_banks_test, all_padded_prove_no_more_than_sha1) {
  const auto sha256 = in(hash_alg::sha256, true);
  const auto sha384 = in(hash_alg::sha384, true);
  const auto e = refused(judged(sha256, sha384));
  EXPECT_NE(e.message.find("SHA-1 is not allowed"), std::string::npos) << e.message;
  refused(judged(sha256, in(hash_alg::sha1)));
  EXPECT_TRUE(judged(sha256, sha384, true));
}

TEST_F(two_banks_test, every_bank_must_be_reached) {
  for (const bool padded : {false, true}) {
    auto other = in(padded ? hash_alg::sha384 : hash_alg::sha1, padded);
    EXPECT_TRUE(judged(in(hash_alg::sha256), other));
    other.file("/tmp/evil", as_bytes("evil"));
    refused(judged(in(hash_alg::sha256), other));
  }
}

// ---- entries of other PCRs ----------------------------------------------------------------------

TEST(ima_check, entries_of_other_pcrs_are_counted_and_not_judged) {
  host h;
  h.ima.file("/usr/bin/a", as_bytes("a"));
  h.ima.log.measure_into(11);
  h.ima.log.add_ng("/srv/data", hash_alg::sha256, bytes(32, 1));
  h.ima.log.add_ng(ima::boot_aggregate_name, hash_alg::sha256, bytes(32, 1));
  h.ima.log.measure_into(10);
  h.ima.file("/usr/bin/b", as_bytes("b"));
  const auto r = appraisal(h, three_files()).run();
  ASSERT_TRUE(r) << r.failure().message;
  EXPECT_EQ(r->state.entries, 5U);
  EXPECT_EQ(r->counts.listed, 3U);
  ASSERT_EQ(notes_of(r->state).size(), 1U);
  EXPECT_EQ(notes_of(r->state)[0].find("2 entries"), 0U);
  const auto policy = ima_policy_from_log(h.log(), {});
  ASSERT_TRUE(policy);
  EXPECT_EQ(policy->files.size(), 2U);
}

// The number of the PCR is not measured: whoever says another one takes the entry out of PCR 10.
TEST(ima_check, an_entry_that_is_moved_to_another_pcr_is_missed_in_pcr10) {
  auto h = after_two_files();
  h.ima.file("/tmp/evil", as_bytes("evil"));
  const auto parsed = ima::parse(h.log());
  ASSERT_TRUE(parsed);
  auto log = h.log();
  log[parsed->entries[3].offset] = 11;
  appraisal a(h, three_files());
  a.input.log = log;
  refused(a.run());
  // Nor does the list begin with such an entry, so that none is taken for the boot aggregate.
  log = h.log();
  log[0] = 11;
  a.input.log = log;
  refused(a.run());
}

// ---- the list and PCR 10 ------------------------------------------------------------------------

TEST(ima_check, a_list_that_does_not_lead_to_pcr10_is_retryable) {
  const auto h = after_two_files();
  appraisal a(h, three_files());
  a.input.log = byte_view(h.log()).first(ima::parse(h.log())->entries[2].offset);
  const auto e = refused(a.run());
  EXPECT_TRUE(e.retryable);
  EXPECT_EQ(e.pcr, 10U);
}

TEST(ima_check, entries_behind_the_quote_are_not_judged) {
  auto h = after_two_files();
  appraisal a(h, three_files());
  const bytes quoted = h.ima.value();
  a.banks[0].values[10] = quoted;
  h.ima.file("/tmp/later", as_bytes("later"));
  a.input.log = h.log();
  const auto r = a.run();
  ASSERT_TRUE(r) << r.failure().message;
  EXPECT_EQ(r->judged, 3U);
  EXPECT_EQ(r->unjudged, 1U);
  EXPECT_EQ(r->state.entries, 3U);
}

// What was run cannot be left out, renamed or moved.
TEST(ima_check, a_list_that_leaves_out_an_entry_is_refused) {
  auto h = after_two_files();
  h.ima.file("/tmp/evil", as_bytes("evil"));
  h.ima.file("/usr/bin/c", as_bytes("c"));
  auto parsed = ima::parse(h.log());
  ASSERT_TRUE(parsed);
  bytes without = h.log();
  without.erase(without.begin() + parsed->entries[3].offset,
                without.begin() + parsed->entries[4].offset);
  appraisal a(h, three_files());
  a.input.log = without;
  refused(a.run());
}

TEST(ima_check, every_flipped_bit_is_refused) {
  host h;
  h.ima.file("/usr/bin/a", as_bytes("a"));
  const auto policy = three_files();
  const auto index = ima_index::build(policy);
  ASSERT_TRUE(index);
  appraisal a(h, policy);
  for (const auto& log : {h.log(), to_bytes(h.ima.log.ascii())})
    for (std::size_t bit = 0; bit < 8 * log.size(); ++bit) {
      auto flipped = log;
      flipped[bit / 8] ^= static_cast<std::uint8_t>(1U << (bit % 8));
      a.input.log = flipped;
      EXPECT_FALSE(attestation::check_ima(*index, a.input, {})) << bit;
    }
}

TEST(ima_check, no_list_or_an_empty_pcr_is_refused) {
  const host h;
  appraisal none(h, three_files());
  none.input.log = {};
  refused(none.run());
  // IMA is off: no list at all, or any list, and PCR 10 at its reset value.
  const bytes reset(32, 0);
  appraisal off(h, three_files());
  off.banks[0].values[10] = reset;
  const auto e = refused(off.run());
  EXPECT_FALSE(e.retryable);
}

TEST(ima_check, limits_and_malformed_lists_keep_their_codes) {
  const auto h = after_two_files();
  appraisal a(h, three_files());
  a.input.limits.entries_max = 2;
  EXPECT_EQ(refused(a.run(), 2).code, errc::too_large);
  const bytes nonsense(40, 0x41);
  appraisal b(h, three_files());
  b.input.log = nonsense;
  EXPECT_EQ(refused(b.run(), 0).code, errc::malformed);
}

// ---- the boot aggregate -------------------------------------------------------------------------

TEST(ima_check, the_boot_aggregate_is_over_the_quoted_pcrs) {
  host h;
  appraisal a(h, three_files());
  EXPECT_TRUE(a.run());
  const bytes other(32, 0x55);
  for (const std::size_t pcr : {0U, 7U, 8U, 9U}) {
    a.banks[0] = h.quote();
    a.banks[0].values.at(pcr) = other;
    refused(a.run(), 0);
  }
  // Where they are not quoted, there is nothing to compare with.
  a.banks[0] = h.quote();
  a.banks[0].mask = 1U << 10;
  EXPECT_TRUE(a.run());
}

TEST(ima_check, older_kernels_aggregate_eight_pcrs) {
  host h;
  kernel old;
  old.boot_aggregate(h.aggregate(8));
  appraisal a(h, three_files());
  a.banks[0].values[10] = old.value();
  a.input.log = old.log.binary();
  EXPECT_TRUE(a.run());
}

// systemd extends PCR 9 after IMA has started; the boot log has the value that IMA saw.
TEST(ima_check, pcrs8_and9_may_have_gone_on_since_the_boot) {
  host h;
  eventlog::replayed boot;
  auto& bank = boot.banks.emplace_back();
  bank.alg = hash_alg::sha256;
  for (std::size_t pcr = 8; pcr < 10; ++pcr)
    std::copy(h.pcrs()[pcr].begin(), h.pcrs()[pcr].end(), bank.values.at(pcr).begin());
  h.pcrs()[9] = bytes(32, 0x99);
  appraisal a(h, three_files());
  refused(a.run(), 0);
  a.input.boot = &boot;
  EXPECT_TRUE(a.run());
  // It speaks for 8 and 9 only.
  const bytes other(32, 0x55);
  a.banks[0].values[0] = other;
  refused(a.run(), 0);
}

// systemd 261 extends PCRs 0-7 and 9 after IMA has taken its aggregate.
TEST(ima_check, the_boot_aggregate_may_be_over_what_the_firmware_left) {
  for (const std::size_t aggregated : {8U, 10U}) {
    host h;
    kernel k;
    k.boot_aggregate(h.aggregate(aggregated));
    eventlog::replayed boot;
    auto& bank = boot.banks.emplace_back();
    bank.alg = hash_alg::sha256;
    for (std::size_t pcr = 0; pcr < 10; ++pcr) {
      std::copy(h.pcrs()[pcr].begin(), h.pcrs()[pcr].end(), bank.values.at(pcr).begin());
      h.pcrs()[pcr] = crypto::digest(hash_alg::sha256, {h.pcrs()[pcr], sha256_of("os-separator")});
    }
    appraisal a(h, three_files());
    a.banks[0].values[10] = k.value();
    a.input.log = k.log.binary();
    refused(a.run(), 0);
    a.input.boot = &boot;
    EXPECT_TRUE(a.run());
    // A list of another boot fits neither what is quoted nor what the firmware left.
    bank.values[0][0] ^= 1;
    refused(a.run(), 0);
  }
}

TEST(ima_check, a_zero_boot_aggregate_means_that_ima_saw_no_tpm) {
  host h;
  kernel k;
  k.boot_aggregate(bytes(32, 0));
  appraisal a(h, three_files());
  a.banks[0].mask = 1U << 10;
  a.banks[0].values[10] = k.value();
  a.input.log = k.log.binary();
  refused(a.run(), 0);
}

TEST(ima_check, the_list_starts_with_the_boot_aggregate) {
  host h;
  kernel k;
  k.file("/usr/bin/a", as_bytes("a"));
  appraisal a(h, three_files());
  a.banks[0].values[10] = k.value();
  a.input.log = k.log.binary();
  refused(a.run(), 0);
}

// A file can be called so, too, and an ignored path does not help it.
TEST(ima_check, a_file_named_boot_aggregate_is_no_excuse) {
  auto h = after_two_files();
  h.ima.file("boot_aggregate", as_bytes("evil"));
  ima_policy p = three_files();
  p.ignored = {"boot_aggregate", "/"};
  p.files.push_back(listed("boot_aggregate", "evil"));
  refused(appraisal(h, p).run(), 3);
}

TEST(ima_check, the_recorded_lists_are_of_machines_without_a_tpm) {
  // Their aggregates are no digests over PCRs that anybody has; what counts is that they replay.
  const auto log = read_data(recorded_ima_logs[1]);
  const auto parsed = ima::parse(log);
  ASSERT_TRUE(parsed);
  ima::aggregate pcr;
  for (const auto& e : parsed->entries)
    ima::extend(pcr, e);
  const host h;
  appraisal a(h);
  a.policy.files = {{.path = "/data", .digests = {to_bytes(parsed->entries[1].digest)}}};
  a.input.log = log;
  a.banks[0].values[10] = pcr.view();
  refused(a.run(), 0);
  a.banks[0].mask = 1U << 10;
  EXPECT_TRUE(a.run());
}

// ---- violations ---------------------------------------------------------------------------------

TEST(ima_check, a_violation_is_refused) {
  auto h = after_two_files();
  h.ima.extend(h.ima.log.add_violation("/usr/bin/a", hash_alg::sha256));
  const auto e = refused(appraisal(h, three_files()).run(), 3);
  EXPECT_NE(e.message.find("violation"), std::string::npos) << e.message;
}

// Only all ones are measured of a violation: the host can give it any path it likes.
TEST(ima_check, the_path_of_a_violation_is_not_measured_and_excuses_nothing) {
  auto honest = after_two_files();
  honest.ima.extend(honest.ima.log.add_violation("/usr/bin/a", hash_alg::sha256));
  auto lying = after_two_files();
  lying.ima.extend(lying.ima.log.add_violation("/var/log/messages", hash_alg::sha256));
  ASSERT_EQ(honest.ima.value(), lying.ima.value());
  ima_policy p = three_files();
  p.ignored = {"/var/log"};
  appraisal a(honest, p);
  a.input.log = lying.log();
  refused(a.run(), 3);
}

TEST(ima_check, violations_are_noted_where_the_policy_says_so) {
  auto h = after_two_files();
  h.ima.extend(h.ima.log.add_violation("/var/log/messages", hash_alg::sha256));
  h.ima.extend(h.ima.log.add_violation("/usr/bin/x", hash_alg::sha256));
  ima_policy p = three_files();
  p.note_violations = true;
  const auto r = appraisal(h, p).run();
  ASSERT_TRUE(r) << r.failure().message;
  EXPECT_EQ(r->state.violations, 2U);
  EXPECT_EQ(r->state.first_violation, 3U);
  const auto notes = notes_of(r->state);
  ASSERT_EQ(notes.size(), 1U);
  EXPECT_NE(notes[0].find("2 violations"), std::string::npos) << notes[0];
  EXPECT_NE(notes[0].find("not measured"), std::string::npos) << notes[0];
  // They excuse nothing else, and are no boot aggregate.
  h.ima.file("/tmp/evil", as_bytes("evil"));
  refused(appraisal(h, p).run(), 5);
  kernel only;
  only.extend(only.log.add_violation("boot_aggregate", hash_alg::sha256));
  appraisal a(h, p);
  a.banks[0].values[10] = only.value();
  a.input.log = only.log.binary();
  refused(a.run(), 0);
}

// ---- signatures ---------------------------------------------------------------------------------

/// An ECDSA signature in DER, as evmctl makes it.
bytes ecdsa_der(const crypto::key& key, std::string_view content) {
  EVP_MD_CTX* const context = EVP_MD_CTX_new();
  std::size_t size = 0;
  bytes out(256);
  EXPECT_EQ(
      EVP_DigestSignInit_ex(context, nullptr, "SHA256", nullptr, nullptr, key.handle(), nullptr),
      1);
  size = out.size();
  const auto octets = as_bytes(content);
  EXPECT_EQ(EVP_DigestSign(context, out.data(), &size, octets.data(), octets.size()), 1);
  EVP_MD_CTX_free(context);
  out.resize(size);
  return out;
}

class ima_signatures_test : public testing::Test {
protected:
  static const crypto::key& rsa() {
    static const auto key = crypto::generate_rsa(2048);
    return *key;
  }
  static const crypto::key& ec() {
    static const auto key = crypto::generate_p256();
    return *key;
  }
  static bytes rsa_xattr(std::string_view content) {
    return ima::make_signature(hash_alg::sha256, ima::key_id_of(rsa()),
                               *crypto::rsassa_sign(rsa(), hash_alg::sha256, as_bytes(content)));
  }
  static bytes ec_xattr(std::string_view content) {
    return ima::make_signature(hash_alg::sha256, ima::key_id_of(ec()), ecdsa_der(ec(), content));
  }
  static ima_policy both_signers() {
    ima_policy p;
    p.signers = {rsa().spki_der(), ec().spki_der()};
    return p;
  }
  /// One file "x" with this signature.
  static result<ima_outcome> judged(const bytes& xattr, const ima_policy& policy,
                                    hash_alg alg = hash_alg::sha256) {
    host h;
    h.ima.extend(h.ima.log.add_sig("/opt/x", alg, crypto::digest(alg, {as_bytes("x")}), xattr));
    return appraisal(h, policy).run();
  }
};

TEST_F(ima_signatures_test, rsa_and_p256_keys_sign) {
  for (const auto& xattr : {rsa_xattr("x"), ec_xattr("x")}) {
    const auto r = judged(xattr, both_signers());
    ASSERT_TRUE(r) << r.failure().message;
    EXPECT_EQ(r->counts.by_signature, 1U);
    EXPECT_EQ(r->counts.listed, 1U);
  }
}

TEST_F(ima_signatures_test, an_unsigned_file_or_one_of_another_signer_is_refused) {
  refused(judged({}, both_signers()), 1);
  ima_policy only_ec = both_signers();
  only_ec.signers.erase(only_ec.signers.begin());
  const auto e = refused(judged(rsa_xattr("x"), only_ec), 1);
  EXPECT_NE(e.message.find("none of the image's signers"), std::string::npos) << e.message;
  EXPECT_TRUE(judged(ec_xattr("x"), only_ec));
}

TEST_F(ima_signatures_test, a_signature_of_another_file_or_key_does_not_verify) {
  for (const auto& xattr : {rsa_xattr("y"), ec_xattr("y")})
    refused(judged(xattr, both_signers()), 1);
  // Another key under the name of a signer.
  const auto stranger = crypto::generate_p256();
  ASSERT_TRUE(stranger);
  refused(
      judged(ima::make_signature(hash_alg::sha256, ima::key_id_of(ec()), ecdsa_der(*stranger, "x")),
             both_signers()),
      1);
  // RSA's octets under the name of the P-256 key.
  refused(judged(ima::make_signature(hash_alg::sha256, ima::key_id_of(ec()),
                                     byte_view(rsa_xattr("x")).subspan(9)),
                 both_signers()),
          1);
}

TEST_F(ima_signatures_test, every_flipped_bit_of_a_signature_is_refused) {
  const auto policy = both_signers();
  for (const auto& good : {ec_xattr("x"), rsa_xattr("x")})
    for (std::size_t bit = 0; bit < 8 * good.size(); bit += 3) {
      auto xattr = good;
      xattr[bit / 8] ^= static_cast<std::uint8_t>(1U << (bit % 8));
      EXPECT_FALSE(judged(xattr, policy)) << bit;
    }
}

TEST_F(ima_signatures_test, the_hash_of_the_signature_is_that_of_the_digest) {
  auto xattr = rsa_xattr("x");
  xattr[2] = 6; // SHA-512
  refused(judged(xattr, both_signers()), 1);
  refused(judged(rsa_xattr("x"), both_signers(), hash_alg::sha512), 1);
}

TEST_F(ima_signatures_test, version3_is_refused_clearly) {
  auto version = rsa_xattr("x");
  version[1] = 3;
  auto type = rsa_xattr("x");
  type[0] = 6;
  for (const auto& xattr : {version, type}) {
    const auto e = refused(judged(xattr, both_signers()), 1);
    EXPECT_NE(e.message.find("version 3"), std::string::npos) << e.message;
  }
}

TEST_F(ima_signatures_test, a_listed_digest_needs_no_signature) {
  ima_policy p = both_signers();
  p.files = {listed("/opt/x", "x")};
  const auto r = judged(rsa_xattr("y"), p);
  ASSERT_TRUE(r) << r.failure().message;
  EXPECT_EQ(r->counts.by_signature, 0U);
}

// ---- going on where the last attestation ended --------------------------------------------------

/// Two files judged, a third behind them.
class ima_state_test : public testing::Test {
protected:
  ima_state_test() : h_(after_two_files()), policy_(three_files()) {
    const auto r = appraisal(h_, policy_).run();
    EXPECT_TRUE(r) << r.failure().message;
    state_ = r->state;
    judged_bytes_ = h_.log().size();
    h_.ima.file("/usr/bin/c", as_bytes("c"));
  }
  [[nodiscard]] byte_view rest() const { return byte_view(h_.log()).subspan(judged_bytes_); }
  /// The rest of the list, with the state that is known.
  [[nodiscard]] appraisal going_on() const {
    appraisal a(h_, policy_);
    a.input.log = rest();
    a.input.first = 3;
    a.state = state_;
    return a;
  }
  static void wants_everything(const appraisal& a) {
    const auto e = refused(a.run());
    EXPECT_TRUE(e.retryable) << e.message;
    EXPECT_NE(e.message.find("whole log"), std::string::npos) << e.message;
  }

  host h_;
  ima_policy policy_;
  ima_state state_;
  std::size_t judged_bytes_ = 0;
};

TEST_F(ima_state_test, only_new_entries_are_sent_and_judged) {
  const auto r = going_on().run();
  ASSERT_TRUE(r) << r.failure().message;
  EXPECT_EQ(r->judged, 1U);
  EXPECT_EQ(r->state.entries, 4U);
  // The same as judging all at once.
  const auto all = appraisal(h_, policy_).run();
  ASSERT_TRUE(all);
  EXPECT_EQ(all->state.entries, 4U);
  EXPECT_EQ(all->state.aggregates[0].value, r->state.aggregates[0].value);
}

TEST_F(ima_state_test, nothing_new_is_fine) {
  auto a = going_on();
  const auto before = after_two_files();
  a.banks[0] = before.quote();
  a.input.log = {};
  const auto r = a.run();
  ASSERT_TRUE(r) << r.failure().message;
  EXPECT_EQ(r->judged, 0U);
  EXPECT_EQ(r->state.entries, 3U);
}

TEST_F(ima_state_test, a_new_entry_is_numbered_in_the_whole_list) {
  h_.ima.file("/tmp/evil", as_bytes("evil"));
  refused(going_on().run(), 4);
}

// keylime/rust-keylime#1077: entries that were sent again were counted again.
TEST_F(ima_state_test, rust_keylime1077_entries_sent_again_are_not_counted_twice) {
  // The whole list again, with a state at hand: judged from its start.
  appraisal whole(h_, policy_);
  whole.state = state_;
  const auto r = whole.run();
  ASSERT_TRUE(r) << r.failure().message;
  EXPECT_EQ(r->judged, 4U);
  EXPECT_EQ(r->state.entries, 4U);
  // The whole list under the number of its rest: its entries come twice, and PCR 10 says no.
  auto twice = going_on();
  twice.input.log = h_.log();
  wants_everything(twice);
  // The rest once more when it has been judged.
  auto again = going_on();
  again.state = r->state;
  wants_everything(again);
}

TEST_F(ima_state_test, a_part_without_its_state_is_not_judged) {
  auto a = going_on();
  a.state.reset();
  wants_everything(a);
  for (const std::uint64_t first : {1U, 2U, 4U}) {
    auto other = going_on();
    other.input.first = first;
    wants_everything(other);
  }
  auto huge = going_on();
  huge.input.first = std::uint64_t{1} << 40;
  huge.state->entries = huge.input.first;
  refused(huge.run());
}

TEST_F(ima_state_test, a_state_is_for_one_key_boot_and_policy) {
  const bytes other_ak(34, 0x0C);
  auto key = going_on();
  key.input.ak_name = other_ak;
  wants_everything(key);
  auto boot = going_on();
  ++boot.input.reset_count;
  wants_everything(boot);
  auto policy = going_on();
  policy.policy.files.pop_back();
  policy.policy.ignored = {"/usr"};
  wants_everything(policy);
  auto rules = going_on();
  rules.input.allow_sha1 = true;
  wants_everything(rules);
}

TEST_F(ima_state_test, a_state_of_another_bank_is_of_no_use) {
  auto a = going_on();
  a.state->aggregates[0].alg = hash_alg::sha384;
  wants_everything(a);
}

// ---- lists that are sent in parts ---------------------------------------------------------------

/// A list of five entries, sent by two and one; the state goes from part to part.
class ima_parts_test : public testing::Test {
protected:
  ima_parts_test() : h_(after_two_files()), policy_(three_files()) {
    h_.ima.file("/usr/bin/c", as_bytes("c"));
    h_.ima.file("/usr/bin/a", as_bytes("a"));
  }
  /// Entries `first` to `last`, without the latter; 5: to the end.
  [[nodiscard]] result<ima_outcome> judged(std::size_t first, std::size_t last,
                                           const std::optional<ima_state>& state) const {
    const auto whole = ima::parse(h_.log());
    const auto at = [&](std::size_t n) {
      return n == whole->entries.size() ? h_.log().size() : whole->entries[n].offset;
    };
    appraisal a(h_, policy_);
    a.input.log = byte_view(h_.log()).subspan(at(first), at(last) - at(first));
    a.input.first = first;
    a.input.more = last != whole->entries.size();
    a.state = state;
    return a.run();
  }

  host h_;
  ima_policy policy_;
};

TEST_F(ima_parts_test, lead_to_the_same_as_the_whole) {
  const auto one = judged(0, 2, {});
  ASSERT_TRUE(one) << one.failure().message;
  EXPECT_EQ(one->state.entries, 2U);
  const auto two = judged(2, 4, one->state);
  ASSERT_TRUE(two) << two.failure().message;
  const auto last = judged(4, 5, two->state);
  ASSERT_TRUE(last) << last.failure().message;
  const auto whole = appraisal(h_, policy_).run();
  ASSERT_TRUE(whole);
  EXPECT_EQ(last->state.entries, whole->state.entries);
  ASSERT_EQ(last->state.aggregates.size(), 1U);
  EXPECT_EQ(last->state.aggregates[0].value, whole->state.aggregates[0].value);
}

TEST_F(ima_parts_test, are_judged_each) {
  h_.ima.file("/tmp/evil", as_bytes("evil"));
  h_.ima.file("/usr/bin/b", as_bytes("b"));
  const auto one = judged(0, 4, {});
  ASSERT_TRUE(one);
  refused(judged(4, 6, one->state), 5);
}

// What a part leads to is what the host says: only the quote shows that it was measured.
TEST_F(ima_parts_test, a_forged_one_is_found_by_the_last) {
  h_.ima.file("/tmp/evil", as_bytes("evil"));
  h_.ima.file("/usr/bin/b", as_bytes("b"));
  host clean = after_two_files();
  appraisal forged(clean, policy_);
  forged.input.more = true;
  const auto one = forged.run();
  ASSERT_TRUE(one) << one.failure().message;
  ASSERT_EQ(one->state.entries, 3U);
  // On to the quoted value, past the entry that was left out.
  auto state = one->state;
  state.entries = 6;
  EXPECT_TRUE(refused(judged(6, 7, state)).retryable);
}

// ---- policies of golden hosts -------------------------------------------------------------------

TEST(ima_policy_from_log, accepts_the_host_it_was_made_of) {
  auto h = after_two_files();
  h.ima.file("/usr/bin/a", as_bytes("a, updated"));
  h.ima.file("/var/lib/x", as_bytes("varies"));
  h.ima.extend(h.ima.log.add_buf("kexec-cmdline", hash_alg::sha256, as_bytes("quiet")));
  ima_policy base;
  base.ignored = {"/var"};
  base.files = {listed("/usr/bin/a", "a")};
  const auto policy = ima_policy_from_log(h.log(), base);
  ASSERT_TRUE(policy) << policy.failure().message;
  ASSERT_EQ(policy->files.size(), 2U); // one for each path
  EXPECT_EQ(policy->files[0].path, "/usr/bin/a");
  EXPECT_EQ(policy->files[0].digests.size(), 2U);
  ASSERT_EQ(policy->buffers.size(), 1U);
  EXPECT_EQ(policy->ignored, base.ignored);
  const auto r = appraisal(h, *policy).run();
  EXPECT_TRUE(r) << r.failure().message;
  h.ima.file("/usr/bin/c", as_bytes("c"));
  refused(appraisal(h, *policy).run(), 6);
}

TEST(ima_policy_from_log, signed_files_need_not_be_listed) {
  const auto key = crypto::generate_p256();
  ASSERT_TRUE(key);
  host h;
  h.ima.extend(h.ima.log.add_sig(
      "/opt/x", hash_alg::sha256, sha256_of("x"),
      ima::make_signature(hash_alg::sha256, ima::key_id_of(*key), ecdsa_der(*key, "x"))));
  ima_policy base;
  base.signers = {key->spki_der()};
  const auto policy = ima_policy_from_log(h.log(), base);
  ASSERT_TRUE(policy);
  EXPECT_TRUE(policy->files.empty());
  const auto without = ima_policy_from_log(h.log(), {});
  ASSERT_TRUE(without);
  EXPECT_EQ(without->files.size(), 1U);
}

TEST(ima_policy_from_log, what_no_list_accounts_for_is_an_error) {
  auto violated = after_two_files();
  violated.ima.extend(violated.ima.log.add_violation("/usr/bin/a", hash_alg::sha256));
  EXPECT_FALSE(ima_policy_from_log(violated.log(), {}));
  ima_policy noting;
  noting.note_violations = true;
  const auto noted = ima_policy_from_log(violated.log(), noting);
  ASSERT_TRUE(noted) << noted.failure().message;
  EXPECT_TRUE(noted->note_violations);
  EXPECT_EQ(noted->files.size(), 2U);
  EXPECT_TRUE(appraisal(violated, *noted).run());
  host weak;
  weak.ima.extend(weak.ima.log.add_ng("/a", hash_alg::sha1, bytes(20, 1)));
  EXPECT_FALSE(ima_policy_from_log(weak.log(), {}));
  EXPECT_TRUE(ima_policy_from_log(weak.log(), {}, true));
  EXPECT_FALSE(ima_policy_from_log({}, {}));
  auto forged = after_two_files();
  auto log = forged.log();
  log[log.size() - 2] ^= 1;
  EXPECT_FALSE(ima_policy_from_log(log, {}));
}

} // namespace
} // namespace custos::attestation::ima_check_tests
