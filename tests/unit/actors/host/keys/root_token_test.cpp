#include "actors/host/keys/root_token.hpp"

#include "messages/protocol/gateway/key_wire.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::host {
namespace {

constexpr std::string_view format_1 =
    R"({"ak_certificate":"BA","attestation":[{"group":"prod","hostname":"n1","port":443}],)"
    R"("attestation_key":"Aw","format":1,"kept":{"lease":"CA","parent":"Bw","pcrs":1023,)"
    R"("private":"Bg","public":"BQ","since":1,"until":2},"key":{"ciphertext":"AQ","context":"Ag",)"
    R"("events":[{"at":9,"what":"opened-without-node"}]},"keyslots":["1"],"kms":[],)"
    R"("provider":"root","recovery":{"sealed":"a.b","shown":true,"slot":2},"slot":1,)"
    R"("type":"custos"})";

TEST(root_token, of_format_1_is_read_whole) {
  const auto token = read_root_token(format_1);
  ASSERT_TRUE(token) << token.failure().message;
  EXPECT_EQ(token_document(*token), format_1);
}

TEST(root_token, of_a_later_format_is_not_guessed_at) {
  auto later = boost::json::parse(format_1).as_object();
  later["format"] = 2;
  EXPECT_EQ(read_root_token(serialize(later)).failure().code, errc::unsupported);
}

constexpr std::string_view volume_format_1 =
    R"({"format":1,"key":{"ciphertext":"AQ","context":"dm9sdW1lOnU"},"keyslots":["1"],)"
    R"("provider":"disk","recovery":{"sealed":"","shown":false,"slot":2},"slot":1,)"
    R"("type":"custos-volume"})";

TEST(volume_token, is_written_as_it_was_read) {
  const auto token = read_token_to_open(volume_format_1, "u");
  ASSERT_TRUE(token) << token.failure().message;
  EXPECT_EQ(token_document(*token), volume_format_1);
  EXPECT_FALSE(read_root_token(volume_format_1));
}

TEST(volume_token, is_refused_with_the_key_of_another_volume_or_a_root_volume) {
  EXPECT_EQ(read_token_to_open(volume_format_1, "v").failure().code, errc::forbidden);
  auto token = *read_token_to_open(volume_format_1, "u");
  token.key.context = volume_context(volume_kind::root, "u");
  EXPECT_EQ(read_token_to_open(token_document(token), "u").failure().code, errc::forbidden);
}

TEST(volume_token, is_refused_unless_it_lists_only_its_own_key_slot) {
  auto token = boost::json::parse(volume_format_1).as_object();
  for (const char* const slots : {"[]", R"(["0"])", R"(["40","1"])", R"(["01"])", "1"}) {
    token["keyslots"] = boost::json::parse(slots);
    EXPECT_EQ(read_token_to_open(serialize(token), "u").failure().code, errc::forbidden) << slots;
  }
  token.erase("keyslots");
  EXPECT_FALSE(read_token_to_open(serialize(token), "u"));
}

TEST(root_token, has_a_slot_record_and_a_recovery_token_that_are_read_whole) {
  constexpr std::string_view record =
      R"({"adding":true,"keyslots":["2"],"own":["a","b"],"passphrase":"c",)"
      R"("tested":{"a":"d"},"type":"custos-slots"})";
  EXPECT_EQ(slot_record_document(*read_slot_record(record), 2), record);
  EXPECT_FALSE(read_slot_record(R"({"adding":false,"own":[1],"passphrase":"","tested":{}})"));
  constexpr std::string_view recovery =
      R"({"keyslots":["2"],"sealed":"a.b","shown":true,"slot":2,"type":"custos-recovery"})";
  EXPECT_EQ(recovery_document(*read_recovery_token(recovery)), recovery);
}

TEST(root_token, names_nodes_and_never_whom_to_trust) {
  host_services trusted;
  trusted.attestation = {{"", "n1", 443, {"ours"}, "prod"}, {"", "t1", 443, {"theirs"}, "test"}};
  host_services named;
  named.attestation = {{"", "n2", 443, {"forged"}, "prod"}, {"", "x", 443, {"forged"}, "other"}};
  named.kms = named.attestation;
  const auto used = anchored_in(trusted, named);
  EXPECT_EQ(used.attestation, (std::vector<used_service>{{"", "n2", 443, {"ours"}, "prod"}}));
  EXPECT_TRUE(used.kms.empty());
}

TEST(kept_key, is_used_in_silence_and_dropped_on_a_lasting_refusal) {
  const auto said = [](errc code, std::string check, bool retryable = false) {
    auto e = make_error(code, "");
    e.check = std::move(check);
    e.retryable = retryable;
    return is_silence(e) ? "use" : is_refusal(e) ? "drop" : "wait";
  };
  EXPECT_STREQ(said(errc::unavailable, ""), "use");
  EXPECT_STREQ(said(errc::timeout, ""), "use");
  EXPECT_STREQ(said(errc::unavailable, "host-quarantined"), "drop");
  EXPECT_STREQ(said(errc::forbidden, "gate-access"), "drop");
  EXPECT_STREQ(said(errc::unavailable, "pcr-digest", true), "wait");
  EXPECT_STREQ(said(errc::rate_limited, "gate-rate"), "wait");
  EXPECT_STREQ(said(errc::unavailable, "services-disabled"), "wait");
  EXPECT_STREQ(said(errc::unavailable, "cluster-joining"), "wait");
  EXPECT_STREQ(said(errc::unavailable, "cluster-out-of-service"), "wait");
}

TEST(kept_key, has_no_more_events_than_a_node_takes) {
  rewrap_item item{{1}, {}};
  for (std::int64_t at = 0; at < 100; ++at)
    add_event(item.events, opened_without_node, at);
  const auto read = gateway::decode_rewrap(gateway::encode_rewrap({item}));
  ASSERT_TRUE(read);
  EXPECT_EQ(read->items[0].events, item.events);
  EXPECT_EQ(item.events.back().at, 99);
  EXPECT_EQ(gateway::decode_rewrap(gateway::encode_rewrap({item, item})).failure().code,
            errc::too_large);
  item.events = {{"generate", 1}};
  EXPECT_EQ(gateway::decode_rewrap(gateway::encode_rewrap({item})).failure().field,
            "/keys/0/events/0/what")
      << "a host cannot write actions of its choice into the audit log";
}

} // namespace
} // namespace custos::host
