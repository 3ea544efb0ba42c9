#include "adapters/crypto/crypto.hpp"
#include "adapters/etcd/grpc_channel.hpp"
#include "adapters/etcd/messages.hpp"

#include <gtest/gtest.h>

namespace custos::etcd {

namespace {

/// A TxnResponse that succeeded, with one range that has the key "k", created at 5, and value "v".
bytes sample_reply() {
  return crypto::from_hex("10011a0e0a0c12080a016b10052a01761801").value();
}

} // namespace

TEST(etcd_messages, reads_the_ranges_of_a_transaction) {
  const auto reply = decode_transaction_reply(sample_reply()).value();
  EXPECT_TRUE(reply.succeeded);
  ASSERT_EQ(reply.ranges.size(), 1U);
  EXPECT_TRUE(reply.ranges[0].has_more);
  ASSERT_EQ(reply.ranges[0].found.size(), 1U);
  EXPECT_EQ(reply.ranges[0].found[0].key, "k");
  EXPECT_EQ(as_text(reply.ranges[0].found[0].value), "v");
  EXPECT_EQ(reply.ranges[0].found[0].created, 5);
}

TEST(etcd_messages, asks_for_one_key_without_a_range_end) {
  EXPECT_EQ(crypto::hex(as_bytes(encode(transaction{{}, {get_range{"k"}}}))), "12070a050a016b1800");
}

TEST(etcd_messages, refuses_a_reply_that_is_cut_short) {
  const auto whole = sample_reply();
  for (std::size_t size = 3; size < whole.size(); ++size)
    EXPECT_FALSE(decode_transaction_reply(byte_view(whole).first(size))) << size;
}

TEST(etcd_messages, are_put_together_from_pieces_and_bounded) {
  grpc_framing splitter;
  EXPECT_TRUE(splitter.take(bytes{0, 0, 0, 0, 2, 7}).value().empty());
  EXPECT_EQ(splitter.take(bytes{8, 0, 0, 0, 0, 0}).value(), (std::vector<bytes>{{7, 8}, {}}));
  EXPECT_EQ(grpc_framing().take(bytes{0, 255, 0, 0, 0}).failure().code, errc::too_large);
  EXPECT_EQ(grpc_framing().take(bytes{1, 0, 0, 0, 0}).failure().code, errc::malformed);
}

} // namespace custos::etcd
