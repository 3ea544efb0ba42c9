// What the coordinator makes of the boots that several nodes know of one host.

#include "actors/gateway/serving/host_standings.hpp"
#include "adapters/json/member.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/host_details.hpp"
#include "tests/actors/coordinator/authority_fixture.hpp"

#include <gmock/gmock.h>

namespace custos::coordinator::host_details_tests {

namespace {

namespace bj = boost::json;
using testing::HasSubstr;

const std::string node_hosts = "GET /attestation/v1/hosts";
const std::string judged_path = "/custos/v1/trust-authority-clusters/ta/attestation/hosts";

facts_ptr boot_of(char kernel) {
  const std::string digest(attestation::fact_digest_digits, kernel);
  const std::string label = std::string("6.1.0-") + kernel;
  const auto fact =
      std::make_shared<boot_fact>(boot_fact{"kernel", digest, label, false, {{4, digest, label}}});
  return std::make_shared<boot_facts>(boot_facts{digest, {fact}, 1U << 4U, 0, digest});
}

past_boot accepted_boot_at(char kernel, std::int64_t first, std::int64_t last) {
  return {first, last, "web", "1", boot_of(kernel)};
}

/// n1 has accepted kernel 1, n2 has accepted kernel 2 later, and n1 now refuses kernel 3.
class host_details_test : public test::authority_fixture {
protected:
  host_details_test() {
    host_verdict refused;
    refused.at = 300;
    refused.authentic = true;
    refused.check = "base-image";
    refused.image_name = "web";
    refused.change = attestation::join_change({"kernel 6.1.0-1 -> 6.1.0-3", std::string(32, 'd')});
    refused.change_facts = boot_change{{{"kernel", "6.1.0-1", "6.1.0-3"}}};
    refused.change_facts->compared_with = 100;
    refused.boot = boot_of('3');
    knows("n1", refused, {accepted_boot_at('1', 50, 100)});
    host_verdict accepted;
    accepted.at = 200;
    accepted.accepted = accepted.authentic = true;
    accepted.boot = boot_of('2');
    knows("n2", accepted, {accepted_boot_at('2', 150, 200), accepted_boot_at('1', 10, 40)});
    at("n3").instead[node_hosts] = test::json_answer(R"({"hosts": []})");
    at("h1").instead["GET /host/v1/status"] = test::json_answer(
        R"({"state": "failed", "check": "base-image", "model": "Example R1",
            "volumes": [{"name": "data", "uuid": "1-2"}]})");
  }

  /// The node's list has both the bulk form and the usual one, because its path is the same.
  void knows(const std::string& node, const host_verdict& verdict, std::vector<past_boot> boots) {
    host_record record;
    record.host = "h1";
    record.last = verdict;
    record.last_attested = boots.front().last_seen;
    record.failed_since = verdict.accepted ? 0 : verdict.at;
    gateway::standings_writer writer;
    const auto running =
        std::make_shared<protocol::boot_summary>(protocol::boot_summary{verdict.boot->facts});
    writer.add(record, {.quarantined = false, .running = running});
    auto entry =
        gateway::read_standings(bj::parse(writer.finish()).as_object(), 1)->rows[0].entry();
    entry.verdict = verdict;
    entry.ek_spki_sha256 = std::string(64, 'a');
    auto list = bj::parse(writer.finish()).as_object();
    list["hosts"].emplace_array().push_back(protocol::encode(entry));
    entry.boot = verdict.boot;
    entry.last_accepted = boots.front();
    auto& answers = at(node).instead;
    answers[node_hosts] = test::json_answer(bj::serialize(list));
    answers[node_hosts + "/h1"] = test::json_answer(bj::serialize(protocol::encode(entry)));
    answers[node_hosts + "/h1/boots"] = test::json_answer(
        bj::serialize(protocol::encode(protocol::boot_history{"h1", std::move(boots)})));
  }

  protocol::host_details details() {
    return protocol::decode<protocol::host_details>(object_of(send("GET", "/custos/v1/hosts/h1")));
  }
  bj::object listed() {
    return object_of(send("GET", "/custos/v1/hosts", "", {{"host", "h1"}}))
        .at("hosts")
        .at(0)
        .as_object();
  }
};

} // namespace

TEST_F(host_details_test, compares_a_refusal_with_the_newest_acceptance_of_any_node) {
  const std::string wanted = "6.1.0-2 -> 6.1.0-3";
  EXPECT_THAT(json::text_of(listed(), "change"), HasSubstr(wanted));
  EXPECT_EQ(listed().at("kernel").at("label"), "6.1.0-3");
  EXPECT_THAT(details().why, HasSubstr(wanted));
  const auto page = object_of(send("GET", judged_path));
  EXPECT_THAT(bj::serialize(page.at("hosts").at(0).at("verdict").at("change")), HasSubstr(wanted));
  const auto one =
      protocol::decode<protocol::host_entry>(object_of(send("GET", judged_path + "/h1")));
  EXPECT_THAT(one.verdict.value().change, HasSubstr(wanted));
  EXPECT_EQ(one.last_accepted.value().last_seen, 200);
}

TEST_F(host_details_test, fetches_the_boots_of_a_refused_host_only_once) {
  const auto first = listed();
  at("n2").instead[node_hosts + "/h1"].status = 500;
  EXPECT_EQ(listed().at("change"), first.at("change"));
}

TEST_F(host_details_test, admits_that_a_refusal_could_not_be_compared) {
  at("n2").instead[node_hosts + "/h1"].status = 500;
  EXPECT_THAT(bj::serialize(object_of(send("GET", "/custos/v1/hosts")).at("details")),
              HasSubstr("not compared"));
}

TEST_F(host_details_test, has_the_refused_boot_and_the_merged_history) {
  const auto host = details();
  EXPECT_EQ(host.is_boot_accepted, false);
  EXPECT_EQ(host.boot->facts.at(0)->label, "6.1.0-3");
  EXPECT_TRUE(host.boot->facts.at(0)->items.empty());
  ASSERT_EQ(host.boots.size(), 2U);
  EXPECT_THAT(host.boots[0].summary, HasSubstr("6.1.0-1 -> 6.1.0-2"));
  EXPECT_EQ(std::pair(host.boots[1].first_seen, host.boots[1].last_seen), std::pair(10L, 100L));
  EXPECT_EQ(host.model, "Example R1");
  EXPECT_EQ(host.tpm.value().fingerprint, "aaaa-aaaa-aaaa-aaaa-aaaa-aaaa");
}

TEST_F(host_details_test, names_a_volume_as_the_host_has_opened_it) {
  for (const auto& node : nodes())
    at(node).instead["GET /keys/v1/admin/register"] = test::json_answer(
        R"({"entries": [{"entry": {"host": "h1", "id": "k", "kind": "disk", "name": "UUID=1-2",
                                   "seen_ms": 1}}]})");
  const auto volumes = details().volumes.value();
  ASSERT_EQ(volumes.size(), 1U);
  EXPECT_EQ(volumes[0].name + " " + volumes[0].device, "data UUID=1-2");
}

TEST_F(host_details_test, warns_of_a_node_that_does_not_answer) {
  at("n2").away = true;
  EXPECT_THAT(details().warnings, testing::Contains(HasSubstr("the node n2 did not answer")));
  EXPECT_EQ(send("GET", "/custos/v1/hosts/nobody").status, 503U);
  at("n2").away = false;
  EXPECT_EQ(send("GET", "/custos/v1/hosts/nobody").status, 404U);
}

TEST_F(host_details_test, counts_hosts_whose_nodes_cannot_filter) {
  const auto page = object_of(send("GET", "/custos/v1/hosts", "", {{"without", "kernel=6.1.0-9"}}));
  EXPECT_EQ(page.at("matching"), 0);
  EXPECT_EQ(page.at("unknown_boots"), 3);
  expect_error(send("GET", "/custos/v1/hosts", "", {{"with", "kernal=1"}}), 400, "INVALID_ARGUMENT",
               "with");
}

} // namespace custos::coordinator::host_details_tests
