#include "actors/audit/verification.hpp"

#include "actors/audit/audit_log.hpp"
#include "actors/audit/log_files.hpp"
#include "adapters/crypto/undated.hpp"
#include "tests/unit/actors/audit/signers.hpp"

#include <gtest/gtest.h>

namespace custos::audit {
namespace {

using test::cluster;
using test::n1;
using test::now;
using test::record;
using test::signs;

verify_demands demands() {
  verify_demands d;
  d.checkpoints = true;
  d.anchors = {cluster().ca};
  return d;
}

/// Lines as they would stand in a file.
result<chain_summary> verify(const std::vector<std::string>& lines, verify_demands d = demands()) {
  verification check({}, std::move(d));
  for (const auto& line : lines)
    CUSTOS_CHECK(check.follow(line));
  return check.end();
}

/// Records 1, 4 and 7 are checkpoints.
std::vector<std::string> signed_log(const log_identity& by = n1()) {
  const test::temporary_directory directory;
  auto log = audit_log::open(directory.path, now, {}, signs(by)).value();
  for (int i = 0; i < 4; ++i) {
    log.append(record("action-" + std::to_string(i)), now);
    if (i % 2 == 1) {
      EXPECT_TRUE(log.append_checkpoint(now));
    }
  }
  EXPECT_TRUE(log.sync());
  return test::lines_of(directory.path / active_file_name);
}

/// The chain made anew from a place on, by somebody who has the files but not the key.
std::vector<std::string> rechained(std::vector<std::string> lines, std::size_t from,
                                   const std::string& action) {
  auto head = from == 0 ? chain_head{} : read_line(lines[from - 1])->head;
  for (std::size_t i = from; i < lines.size(); ++i) {
    auto logged = record_of(lines[i]).value();
    if (i == from)
      logged.record.action = action;
    lines[i] = next_line(logged.record, now, head, line_bytes_max);
    lines[i].pop_back();
  }
  return lines;
}

std::string failure(const std::vector<std::string>& lines, verify_demands d = demands()) {
  const auto found = verify(lines, std::move(d));
  EXPECT_FALSE(found);
  if (found)
    return "";
  EXPECT_EQ(found.failure().code, errc::corrupted);
  return found.failure().message;
}

TEST(audit_verification, finds_a_signed_log_whole) {
  const auto lines = signed_log();
  ASSERT_EQ(lines.size(), 7U);
  const auto found = verify(lines);
  ASSERT_TRUE(found) << found.failure().message;
  EXPECT_EQ(found->lines, 7U);
  EXPECT_EQ(found->checkpoints, 3U);
  EXPECT_EQ(found->newest->signer(), "n1");
  EXPECT_EQ(found->newest->head.sequence, 6U);
  EXPECT_TRUE(verify({lines.begin() + 4, lines.end()})) << "a piece of it";
}

TEST(audit_verification, finds_changed_removed_exchanged_and_inserted_records) {
  const auto good = signed_log();
  for (std::size_t i = 0; i < good.size(); ++i) {
    auto lines = good;
    lines[i].replace(lines[i].find("\"outcome\":\"ok\""), 14, "\"outcome\":\"no\"");
    EXPECT_NE(failure(lines).find("it was changed"), std::string::npos) << i;
    lines = good;
    lines.insert(lines.begin() + static_cast<std::ptrdiff_t>(i), good[i]);
    EXPECT_NE(failure(lines).find("records are missing"), std::string::npos) << i;
    if (i + 1 == good.size())
      break;
    lines = good;
    std::swap(lines[i], lines[i + 1]);
    EXPECT_FALSE(verify(lines)) << i;
    if (i == 0)
      continue;
    lines = good;
    lines.erase(lines.begin() + static_cast<std::ptrdiff_t>(i));
    EXPECT_NE(failure(lines).find("records are missing"), std::string::npos) << i;
  }
}

TEST(audit_verification, finds_a_chain_that_was_made_anew_without_the_key) {
  const auto good = signed_log();
  for (std::size_t from = 0; from < 6; ++from) {
    const auto forged = rechained(good, from, "nothing happened");
    EXPECT_TRUE(verify(forged, {})) << "the chain alone holds: " << from;
    EXPECT_NE(failure(forged).find("checkpoint"), std::string::npos) << from;
  }
  // Without any checkpoint, or signed by somebody else.
  chain_head head;
  auto line = next_line(record(), now, head);
  line.pop_back();
  EXPECT_NE(failure({line}).find("there is no checkpoint"), std::string::npos);
  const auto stranger = test::authority().node("n1");
  EXPECT_NE(failure(signed_log(stranger)).find("not trusted"), std::string::npos);
  EXPECT_NE(failure(signed_log(cluster().node("alice", false))).find("not trusted"),
            std::string::npos);
}

TEST(audit_verification, finds_a_log_that_is_no_longer_signed) {
  auto lines = signed_log();
  auto head = read_line(lines.back())->head;
  for (std::uint64_t i = 0; i < unsigned_records_max; ++i) {
    lines.push_back(next_line(record(), now, head));
    lines.back().pop_back();
  }
  EXPECT_TRUE(verify(lines));
  lines.push_back(next_line(record(), now, head));
  lines.back().pop_back();
  EXPECT_NE(failure(lines).find("cannot sign"), std::string::npos);
}

TEST(audit_verification, finds_what_is_missing_by_a_checkpoint_kept_elsewhere) {
  const auto good = signed_log();
  const auto with = [](const std::string& line) {
    auto d = demands();
    d.known = *read_checkpoint(record_of(line)->record.detail);
    return d;
  };
  EXPECT_TRUE(verify(good, with(good[3])));
  EXPECT_TRUE(verify(good, with(good[6])));
  EXPECT_TRUE(verify({good.begin() + 3, good.end()}, with(good[3]))) << "older files moved away";
  const auto cut = failure({good.begin(), good.begin() + 4}, with(good[6]));
  EXPECT_NE(cut.find("its end was cut off"), std::string::npos);
  const auto other = cluster().node("n2");
  const auto foreign = signed_log(other);
  EXPECT_NE(failure(good, with(foreign[3])).find("another log"), std::string::npos);
  EXPECT_NE(failure({good.begin() + 4, good.end()}, with(good[0])).find("nothing can be said"),
            std::string::npos);
}

TEST(audit_verification, a_checkpoint_of_another_log_does_not_pass) {
  const auto good = signed_log();
  const auto foreign = signed_log(cluster().node("n2"));
  // Its record is chained in properly, but it is about another chain.
  auto lines = good;
  auto head = read_line(lines.back())->head;
  lines.push_back(next_line(record_of(foreign[6])->record, now, head, line_bytes_max));
  lines.back().pop_back();
  EXPECT_NE(failure(lines).find("about another record"), std::string::npos);
  // A neighbour that signs for this chain is not whose log it is.
  const auto neighbour = cluster().node("n2");
  lines = good;
  head = read_line(lines.back())->head;
  auto jws = sign_checkpoint(neighbour, head, now).value();
  lines.push_back(next_line(checkpoint_record(neighbour, jws), now, head, line_bytes_max));
  lines.back().pop_back();
  EXPECT_NE(failure(lines).find("signed by \"n2\""), std::string::npos);
}

TEST(audit_verification, goes_on_when_the_key_is_renewed) {
  const test::temporary_directory directory;
  auto by = n1();
  auto log = audit_log::open(directory.path, now, {}, [&by] { return by; }).value();
  log.append(record(), now);
  ASSERT_TRUE(log.append_checkpoint(now));
  by = cluster().node("n1");
  log.append(record(), now);
  ASSERT_TRUE(log.append_checkpoint(now));
  ASSERT_TRUE(log.sync());
  const auto found = verify_log({directory.path}, demands());
  ASSERT_TRUE(found) << found.failure().message;
  EXPECT_EQ(found->checkpoints, 3U);
}

TEST(audit_verification, names_file_and_line) {
  const test::temporary_directory directory;
  log_limits limits;
  limits.file_bytes_max = 1;
  {
    auto log = audit_log::open(directory.path, now, limits, signs(n1())).value();
    for (int i = 0; i < 3; ++i) {
      log.append(record(), now);
      ASSERT_TRUE(log.sync());
      ASSERT_FALSE(log.rotation_failure());
    }
  }
  const auto files = log_files(directory.path).value();
  ASSERT_EQ(files.size(), 5U); // the first file holds the first checkpoint alone
  for (std::size_t i = 0; i + 1 < files.size(); ++i)
    EXPECT_TRUE(is_checkpoint(test::lines_of(files[i]).back())) << "a full file ends signed";
  ASSERT_TRUE(verify_log({directory.path}, demands()));
  auto lines = test::lines_of(files[2]);
  lines[1][20] = 'x';
  std::ofstream(files[2], std::ios::binary) << lines[0] << "\n" << lines[1] << "\n";
  const auto found = verify_log({directory.path}, demands());
  ASSERT_FALSE(found);
  EXPECT_EQ(found.failure().message.rfind(files[2].filename().string() + " line 2: ", 0), 0U)
      << found.failure().message;
}

} // namespace
TEST(audit_verification, only_a_coordinators_signer_may_change_its_name) {
  const auto server = [](const std::string& name) {
    auto request = crypto::undated_request();
    request.common_name = name;
    request.server_auth = true;
    request.dns_names = {"n1.example.org"};
    const auto key = crypto::generate_p256().value();
    return log_identity{
        key, {crypto::issue_certificate(request, key, cluster().key, &cluster().ca).value()}};
  };
  const auto continues = [&](const std::string& first, const std::string& second) {
    const test::temporary_directory directory;
    for (const auto& name : {first, second}) {
      auto log = audit_log::open(directory.path, now, {}, signs(server(name))).value();
      log.append(record(), now);
      EXPECT_TRUE(log.sync());
    }
    return verify(test::lines_of(directory.path / active_file_name)).ok();
  };
  EXPECT_TRUE(continues("coordinator", "custos.example.org"));
  EXPECT_FALSE(continues("coordinator", "node:n1"));
  EXPECT_FALSE(continues("node:n1", "coordinator"));
}

} // namespace custos::audit
