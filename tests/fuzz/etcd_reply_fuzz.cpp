// Everything that is read from etcd or from another coordinator: gRPC messages, replies, sealed
// records, and the commands and snapshots of a group.

#include "adapters/etcd/grpc_channel.hpp"
#include "adapters/etcd/messages.hpp"
#include "cluster/group/roster.hpp"
#include "cluster/group/shared_state.hpp"
#include "tests/unit/cluster/log/memory_log_store.hpp"

#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace custos;
  using namespace custos::cluster;
  const byte_view input(data, size);
  etcd::grpc_framing splitter;
  if (splitter.take(input.first(size / 2)))
    static_cast<void>(splitter.take(input.subspan(size / 2)));
  static_cast<void>(etcd::decode_transaction_reply(input));
  static_cast<void>(etcd::decode_lease_reply(input));

  const raft::milliseconds now = 0;
  test::store_content content;
  content.eras[1].head = content.eras[1].snapshot = content.eras[1].records[2] = to_bytes(input);
  const auto log =
      test::sealed_with_test_key(std::make_shared<test::memory_log_store>(content, now));
  for (const auto& from : {first_position(1, 1), chain_position()})
    if (std::get<result<synced>>(log.perform(sync_job{1, from, {}})))
      std::abort(); // Nothing that was not sealed with the key may be accepted.

  group::state_head head{.claim = 1};
  rocksdb::write_batch changes;
  static_cast<void>(group::apply_command(head, 2, input, changes));
  static_cast<void>(group::add_image(changes, input));
  static_cast<void>(group::read_roster_entry(as_text(input)));
  return 0;
}
