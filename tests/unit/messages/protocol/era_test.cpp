#include "adapters/files/files.hpp"
#include "messages/protocol/era/era_client.hpp"

#include <gtest/gtest.h>

using namespace custos;
using namespace custos::protocol;

namespace {

std::string era_id(char digit) {
  return std::string(era_id_digits, digit);
}

/// Answers every call with the proofs that it is given, and keeps those of the last request.
struct era_server final : http::client {
  std::string proofs;
  std::string received;

  void send(http::call c, callback done) override { done(send_wait(std::move(c))); }
  result<http::response> send_wait(http::call c) override {
    received = c.headers.empty() ? "" : c.headers.back().value;
    http::response out;
    if (!proofs.empty())
      out.headers.push_back({"custos-era", proofs});
    return out;
  }
};

class eras : public testing::Test {
protected:
  /// Returns the proof of an era that has ended those whose digits are in `ended`.
  static std::string proof(const crypto::key& by, char digit, std::string_view ended = {}) {
    era_facts facts;
    for (const char one : ended)
      facts.end(era_id(one), {facts.number});
    return sign_era(era_id(digit), facts, by).value().proof;
  }
  bool accepts(std::string proofs) {
    server->proofs = std::move(proofs);
    return client->send_wait({"GET", "https://n1/healthz"}).ok();
  }

  crypto::key ca = crypto::generate_p256().value();
  crypto::key other_ca = crypto::generate_p256().value();
  std::shared_ptr<era_memory> memory = std::make_shared<era_memory>();
  std::shared_ptr<era_server> server = std::make_shared<era_server>();
  std::shared_ptr<http::client> client = with_eras(server, memory);
};

} // namespace

TEST_F(eras, a_client_never_returns_to_an_era_that_has_ended) {
  EXPECT_TRUE(accepts(proof(ca, 'a')));
  EXPECT_TRUE(accepts(proof(ca, 'a')));
  EXPECT_EQ(server->received, "") << "a site without a restore needs no proofs";
  const auto successor = proof(ca, 'b', "a");
  EXPECT_TRUE(accepts(successor));
  EXPECT_FALSE(accepts(proof(ca, 'a')));
  EXPECT_EQ(server->received, successor);
}

TEST_F(eras, a_second_restore_from_an_older_backup_can_win) {
  EXPECT_TRUE(accepts(proof(ca, 'b', "a")));
  EXPECT_TRUE(accepts(proof(ca, 'c', "a")));
  EXPECT_TRUE(accepts(proof(ca, 'b', "a")));
  EXPECT_EQ(std::ranges::count(server->received, ','), 1) << "each rival learns of the other";
  EXPECT_TRUE(accepts(proof(ca, 'c', "ab")));
  EXPECT_FALSE(accepts(proof(ca, 'b', "a")));
  EXPECT_TRUE(accepts(proof(ca, 'c', "a"))) << "a node of c that has yet to hear of it";
}

TEST_F(eras, another_ca_ends_nothing) {
  EXPECT_TRUE(accepts(proof(other_ca, 'f', "a")));
  EXPECT_TRUE(accepts(proof(ca, 'a')));
}

TEST_F(eras, no_changed_proof_is_believed) {
  const auto whole = proof(ca, 'b', "a");
  for (std::size_t i = 0; i < whole.size(); ++i) {
    auto changed = whole;
    changed[i] = changed[i] == 'A' ? 'Q' : 'A';
    EXPECT_EQ(memory->learn(changed), nullptr) << i;
    EXPECT_EQ(memory->learn(whole.substr(0, i)), nullptr) << i;
  }
  EXPECT_TRUE(memory->all().empty());
  EXPECT_FALSE(sign_era(era_id('a'), {1, {era_id('a')}}, ca).ok()) << "no era ends itself";
}

TEST_F(eras, a_node_that_names_no_era_is_refused_once_its_site_has_ended_one) {
  crypto::certificate_request request;
  request.common_name = "ca";
  request.not_after = 1;
  client =
      with_eras(server, memory, crypto::issue_certificate(request, ca, ca, nullptr).value().pem());
  memory->learn(proof(other_ca, 'f', "e"));
  EXPECT_TRUE(accepts(""));
  memory->learn(proof(ca, 'b', "a"));
  EXPECT_FALSE(accepts(""));
}

TEST_F(eras, the_memory_outlives_a_restart_and_a_damaged_line) {
  files::temporary_folder folder;
  ASSERT_TRUE(folder.make(std::filesystem::temp_directory_path() / "custos-eras-"));
  const auto file = folder.path() / "eras";
  const auto signer = era_memory(file).learn(proof(ca, 'b', "a"))->signer;
  ASSERT_TRUE(files::replace_file(
                  file, as_bytes("junk\n" + files::read_text_file(file, 4096).value()), 0644)
                  .ok());
  unsigned complaints = 0;
  const era_memory again(file, [&complaints](const error&) { ++complaints; });
  EXPECT_NE(again.successor_of(signer, era_id('a')), nullptr);
  EXPECT_EQ(complaints, 1U);
}

TEST_F(eras, a_long_history_stays_within_its_limits) {
  era_facts facts;
  std::string id = era_id('0');
  for (int i = 0; i < 100; ++i) {
    facts.end(std::exchange(id, crypto::hex(crypto::random_bytes(era_id_digits / 2))),
              era_facts(facts));
    ASSERT_TRUE(accepts(sign_era(id, facts, ca).value().proof));
  }
  EXPECT_EQ(facts.number, 100);
  EXPECT_EQ(facts.ended.size(), ended_eras_max);
  EXPECT_LT(memory->request_header().size(), 2048U);
}
