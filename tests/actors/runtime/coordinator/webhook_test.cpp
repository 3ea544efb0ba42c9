#include "runtime/coordinator/webhook.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::runtime {

TEST(webhook, sends_events_as_json_and_knows_where_to_go_on) {
  coordinator::event_hub hub(7);
  EXPECT_TRUE(webhook_events_of(hub.read("", false)->body).body.empty());
  hub.publish("member", {{"member", "n1\n\nid: 9"}});
  hub.publish("task", {{"task", "t"}});
  const auto both = webhook_events_of(hub.read("", false)->body);
  EXPECT_EQ(both.last_id, "7-2");
  EXPECT_EQ(boost::json::parse(both.body), boost::json::parse(R"({"events":[
    {"id":"7-1","event":"member","data":{"member":"n1\n\nid: 9"}},
    {"id":"7-2","event":"task","data":{"task":"t"}}]})"));
  EXPECT_TRUE(webhook_events_of(hub.read(both.last_id, false)->body).body.empty());
  hub.publish("task", {{"task", "u"}});
  EXPECT_EQ(webhook_events_of(hub.read(both.last_id, false)->body).last_id, "7-3");
}

TEST(webhook, splits_a_backlog_into_bodies_within_the_limit) {
  coordinator::event_hub hub(7);
  for (int i = 0; i < 100; ++i)
    hub.publish("task", {{"task", std::string(1000, 't')}});
  const auto first = webhook_events_of(hub.read("", false)->body);
  EXPECT_LE(first.body.size(), webhook_body_bytes_max);
  EXPECT_EQ(first.count + webhook_events_of(hub.read(first.last_id, false)->body).count, 100U);
  EXPECT_EQ(webhook_events_of(hub.read("6-1", false)->body, 1).last_id, "7-1") << "after a gap";
}

TEST(webhook, signs_time_and_body) {
  const crypto::secret_bytes secret(as_bytes("key"));
  // echo -n '17.{}' | openssl dgst -sha256 -hmac key
  EXPECT_EQ(webhook_signature(secret, 17, "{}"),
            "t=17,v1=e66392eac42eafc68c35a01c712811e016386c12456975fc3af80c9268568e3a");
}

} // namespace custos::runtime
