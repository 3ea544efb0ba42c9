#include "actors/attestation/software/software_check.hpp"

#include "actors/attestation/software/standing.hpp"
#include "actors/attestation/software/stored_software.hpp"
#include "adapters/ima/software_policy.hpp"
#include "adapters/json/member.hpp"
#include "messages/protocol/software/catalogue.hpp"
#include "tests/unit/adapters/ima/lists.hpp"

#include <gmock/gmock.h>
#include <random>

namespace custos::attestation::software_check_tests {

using testing::ElementsAre;

class software_check_test : public testing::Test {
protected:
  software_check_test() { boot(); }

  void boot(bool with_policy = true) {
    host = custos::test::kernel();
    progress.reset();
    host.boot_aggregate(bytes(32, 1));
    if (with_policy)
      host.file("/policy-1", custos::test::read_data("../../packaging/software/policy-1"));
  }
  void run(const std::string& name) { host.file("/usr/bin/" + name, as_bytes(name)); }

  void add_digests(const std::string& name, const std::string& version,
                   std::vector<code_digest> files) {
    auto package = std::make_shared<software_package>();
    *package = {crypto::hex(crypto::sha256(as_bytes(name + version))), name, version, "all"};
    std::ranges::sort(files);
    package->files = std::move(files);
    if (config.software_packages.contains(package->name))
      return;
    config.software_packages.set(package->name, package);
    config.software.add(*package);
  }
  void add(const std::string& name, const std::string& version,
           const std::vector<std::string>& programs) {
    std::vector<code_digest> files;
    for (const auto& one : programs)
      files.push_back(crypto::sha256(as_bytes(one)));
    add_digests(name, version, std::move(files));
  }
  void ban(const std::string& name, const std::string& version) {
    config.software_bans[name + version] = {"", name, version};
    ++config.revision;
  }

  std::optional<software_progress> check(byte_view log, byte_view pcr_10,
                                         const std::optional<software_progress>& before) {
    std::array<quoted_bank, 1> banks{{{.mask = 1U << ima::measured_pcr}}};
    banks[0].values.at(ima::measured_pcr) = pcr_10;
    ima_input in;
    in.first = before ? before->log.entries : 0;
    in.log = log.subspan(ima::count_entries(log, in.first).value().octets);
    in.banks = banks;
    return check_software(in, before, "web-1", config, 1000);
  }
  /// Attests as the agent does, with its receipt, and with the whole log if that is not enough.
  software_standing attest() {
    const bytes key(32, 7);
    if (progress)
      progress = read_software_receipt(key, make_software_receipt(key, *progress, 0), 0).value();
    progress = check(host.log.binary(), host.value(), progress);
    was_log_needed = !progress;
    if (!progress)
      progress = check(host.log.binary(), host.value(), std::nullopt);
    return standing();
  }
  software_standing standing() {
    return software_judge(config).standing_of(progress.value().state, "web-1");
  }

  software_standing recorded(const std::string& name) {
    const auto catalogue =
        json::parsed_object(custos::test::read_text("software/catalogue.json")).value();
    for (const auto& [package, digests] : catalogue) {
      std::vector<code_digest> files;
      for (const auto& hex : digests.as_array())
        files.push_back(protocol::read_file_digest(hex.as_string()).value());
      add_digests(package, "1", std::move(files));
    }
    const auto log = custos::test::read_data("software/" + name);
    std::vector<ima::aggregate> pcr_10(1);
    EXPECT_TRUE(ima::replay(ima::parse(log).value(), pcr_10));
    EXPECT_TRUE(ima::has_policy_marker(log));
    progress = check(log, pcr_10[0].view(), std::nullopt);
    return standing();
  }

  static std::vector<std::string> paths_of(const software_standing& standing) {
    std::vector<std::string> out;
    for (const auto& file : standing.files)
      out.push_back(file.path);
    return out;
  }

  config_snapshot config;
  custos::test::kernel host = custos::test::kernel();
  std::optional<software_progress> progress;
  bool was_log_needed = false;
};

TEST_F(software_check_test, a_real_upgrade_has_no_foreign_file) {
  EXPECT_EQ(recorded("upgraded.bin").state, "packaged");
  EXPECT_GT(progress->state.entries, 200);
}

TEST_F(software_check_test, a_real_log_names_code_from_tmp_memory_and_a_preload) {
  EXPECT_THAT(paths_of(recorded("foreign.bin")),
              ElementsAre("/tmp/true-1", "/dev/shm/true-2", testing::HasSubstr("memfd:changed"),
                          "/root/libchanged.so"));
}

TEST_F(software_check_test, the_script_of_the_policy_has_not_changed) {
  EXPECT_EQ(attest().state, "packaged");
}

TEST_F(software_check_test, a_policy_after_the_first_program_proves_nothing) {
  add("shell", "1", {"sh"});
  boot(false);
  run("sh");
  EXPECT_EQ(attest().reason, "no-policy");
  host.file("/policy-1", custos::test::read_data("../../packaging/software/policy-1"));
  EXPECT_EQ(attest().reason, "no-policy");
}

TEST_F(software_check_test, a_second_boot_aggregate_and_a_violation_are_foreign) {
  host.boot_aggregate(bytes(32, 1));
  host.extend(host.log.add_violation("/usr/bin/sh", crypto::hash_alg::sha256));
  config.software_allowances[crypto::hex(code_digest{})] = {};
  EXPECT_THAT(paths_of(attest()), ElementsAre("boot_aggregate", "/usr/bin/sh"));
}

TEST_F(software_check_test, a_module_from_memory_is_judged_by_the_digest_in_its_buffer) {
  add("kernel", "1", {"ext4"});
  for (const auto* const module : {"ext4", "rootkit"})
    host.extend(host.log.add_buf("init_module", crypto::hash_alg::sha256,
                                 crypto::sha256(as_bytes(module))));
  const auto files = attest().files;
  ASSERT_EQ(files.size(), 1);
  EXPECT_EQ(files[0].sha256, crypto::hex(crypto::sha256(as_bytes("rootkit"))));
}

TEST_F(software_check_test, a_log_that_omits_an_entry_proves_nothing) {
  const auto clean = host.log.binary();
  run("evil");
  progress = check(clean, host.value(), std::nullopt);
  EXPECT_EQ(standing().reason, "wrong-log");
}

TEST_F(software_check_test, an_upload_cures_a_host_without_its_whole_log) {
  run("tool");
  EXPECT_EQ(attest().state, "foreign");
  add("tool", "1", {"tool"});
  EXPECT_EQ(attest().state, "packaged");
  EXPECT_FALSE(was_log_needed);
}

TEST_F(software_check_test, a_ban_spares_a_file_that_another_version_has) {
  add("xz", "1", {"shared", "old"});
  add("xz", "2", {"shared", "new"});
  run("shared");
  attest();
  ban("xz", "1");
  EXPECT_EQ(attest().state, "packaged");
  ban("xz", "2");
  EXPECT_EQ(standing().state, "foreign") << "this is known before the host attests";
  EXPECT_EQ(attest().files.at(0).why, "banned");
  EXPECT_TRUE(was_log_needed);
}

TEST_F(software_check_test, a_ban_counts_even_if_a_restore_has_repeated_the_revision) {
  add("xz", "1", {"xz"});
  run("xz");
  attest();
  ban("xz", "1");
  --config.revision;
  config.fingerprint = "other";
  EXPECT_EQ(attest().state, "foreign");
}

TEST_F(software_check_test, a_receipt_counts_only_unchanged_in_its_cluster_and_run_of_the_tpm) {
  attest();
  const bytes key(32, 7);
  const auto receipt = make_software_receipt(key, *progress, 3);
  EXPECT_FALSE(read_software_receipt(bytes(32, 8), receipt, 3));
  EXPECT_FALSE(read_software_receipt(key, receipt, 4));
  for (std::size_t at = 0; at < receipt.size(); ++at) {
    auto changed = receipt;
    changed[at] = changed[at] == 'A' ? 'B' : 'A';
    EXPECT_FALSE(read_software_receipt(key, changed, 3)) << at;
  }
}

TEST_F(software_check_test, the_largest_receipt_and_record_fit_their_limits) {
  std::vector<std::string> trusted, banned;
  for (std::size_t i = 0; i < packaged_files_max + distrusted_files_max + 300; ++i) {
    const auto name = std::string(250, 'x') + std::to_string(i);
    if (i <= packaged_files_max)
      trusted.push_back(name);
    else if (i <= packaged_files_max + used_allowances_max)
      config.software_allowances[crypto::hex(crypto::sha256(as_bytes(name)))] = {};
    else
      banned.push_back(name);
    run(name);
  }
  add("trusted", "1", trusted);
  add("banned", "1", banned);
  ban("banned", "1");
  EXPECT_EQ(attest().files.size(), foreign_files_max);
  EXPECT_LE(make_software_receipt(bytes(32), *progress, 0).size(), software_receipt_bytes_max);
  const auto state = std::make_shared<const software_state>(progress->state);
  const auto record = next_record(next_record(nullptr, state, 1), state, 2);
  const auto stored = encode_software_record(*record);
  EXPECT_EQ(encode_software_record(decode_software_record(stored).value()), stored);
  EXPECT_EQ(record->earlier_files.size(), earlier_files_max);
}

TEST_F(software_check_test, receipts_always_give_the_verdict_of_the_whole_log) {
  for (unsigned seed = 1; seed <= 30; ++seed) {
    std::minstd_rand random(seed);
    const auto any = [&random](unsigned count) { return std::to_string(random() % count); };
    const unsigned programs = seed % 2 == 0 ? 6 : 60;
    config = {};
    boot();
    for (int step = 0; step < 120; ++step) {
      const auto allowance = crypto::hex(crypto::sha256(as_bytes(any(programs))));
      switch (random() % 8) {
      case 0:
        add("p" + any(4), any(9), {any(programs), any(programs) + "!"});
        break;
      case 1:
        ban("p" + any(4), any(9));
        break;
      case 2:
        config.software_bans.clear();
        ++config.revision;
        break;
      case 3:
        if (config.software_allowances.erase(allowance) == 0)
          config.software_allowances[allowance] = {};
        ++config.revision;
        break;
      default:
        run(any(programs) + (random() % 8 == 0 ? "!" : ""));
        attest();
      }
      const auto predicted = progress ? standing().state : "unknown";
      const auto state = attest().state;
      const auto whole = check(host.log.binary(), host.value(), std::nullopt);
      ASSERT_EQ(state, software_judge(config).standing_of(whole->state, "web-1").state) << seed;
      ASSERT_TRUE(predicted == state || predicted == "unknown") << seed;
    }
  }
}

} // namespace custos::attestation::software_check_tests
