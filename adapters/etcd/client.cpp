#include "adapters/etcd/client.hpp"

#include <algorithm>

namespace custos::etcd {

namespace {

constexpr std::chrono::milliseconds member_silence_max{2000};

} // namespace

client::~client() {
  close();
  pool_.stop();
}

void client::close() {
  const std::lock_guard guard(mutex_);
  is_closed_ = true;
  if (const auto open = std::exchange(channel_, nullptr))
    open->close();
}

result<std::shared_ptr<grpc_channel>> client::channel() {
  const std::lock_guard guard(mutex_);
  if (is_closed_)
    return make_error(errc::cancelled, "the connection to etcd is closed");
  if (!channel_) {
    const auto& member = options_.members[next_member_++ % options_.members.size()];
    tls::stream_options options;
    options.host = member.host;
    options.port = member.port;
    options.trusted_pem = {options_.trusted_pem};
    CUSTOS_TRY(options.identity, options_.identity());
    channel_ = grpc_channel::open(pool_, std::move(options));
  }
  return channel_;
}

result<bytes> client::call(const char* method, const std::string& message) {
  CUSTOS_TRY(const auto used, channel());
  auto reply = used->call(method, as_bytes(message), member_silence_max);
  if (reply)
    return reply;
  if (reply.failure().code == errc::unavailable || reply.failure().code == errc::timeout) {
    used->close();
    const std::lock_guard guard(mutex_);
    if (channel_ == used)
      channel_.reset();
  }
  reply.failure().message.insert(0, "etcd: ");
  return reply;
}

result<transaction_reply> client::run(const transaction& request) {
  CUSTOS_TRY(const auto message, call("/etcdserverpb.KV/Txn", encode(request)));
  CUSTOS_TRY(auto reply, decode_transaction_reply(message));
  const auto ranges =
      std::ranges::count_if(reply.succeeded ? request.then : request.otherwise,
                            [](const auto& one) { return std::holds_alternative<get_range>(one); });
  if (std::ssize(reply.ranges) != ranges || (!reply.succeeded && !request.only_if))
    return make_error(errc::malformed, "etcd's reply does not match the request");
  return reply;
}

result<lease_reply> client::grant_lease(std::int64_t life_s) {
  CUSTOS_TRY(const auto message,
             call("/etcdserverpb.Lease/LeaseGrant", encode_lease_request(life_s)));
  return decode_lease_reply(message);
}

result<lease_reply> client::renew_lease(std::int64_t id) {
  CUSTOS_TRY(const auto message,
             call("/etcdserverpb.Lease/LeaseKeepAlive", encode_lease_request(id)));
  return decode_lease_reply(message);
}

result<void> client::revoke_lease(std::int64_t id) {
  const auto reply = call("/etcdserverpb.Lease/LeaseRevoke", encode_lease_request(id));
  if (!reply && reply.failure().code != errc::not_found)
    return reply.failure();
  return {};
}

void client::watch(const get_range& keys) {
  const std::lock_guard guard(mutex_);
  if (!channel_ || (watches_ > 0 && watched_ == keys.first))
    return;
  watched_ = keys.first;
  ++watches_;
  channel_->subscribe("/etcdserverpb.Watch/Watch", as_bytes(encode_watch(keys)),
                      [this](bool is_open) {
                        if (is_open)
                          has_change_ = true;
                        else
                          --watches_;
                      });
}

} // namespace custos::etcd
