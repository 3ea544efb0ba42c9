#include "adapters/etcd/grpc_channel.hpp"

#include "adapters/octets/octets.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"

#include <condition_variable>
#include <map>
#include <mutex>
#include <nghttp2/nghttp2.h>

namespace custos::etcd {

namespace {

constexpr std::size_t grpc_prefix_bytes = 5;
constexpr std::size_t grpc_error_bytes_max = 300;
constexpr std::int32_t receive_window_bytes = 16 << 20;

/// The numbers are those of gRPC's statuscodes.md.
errc errc_of_status(std::string_view status, std::string_view message) {
  // etcd uses this status both for a full database and for too many requests.
  if (status == "8" && message.find("too many requests") == std::string_view::npos)
    return errc::storage_failure;
  if (status == "7" || status == "16")
    return errc::forbidden;
  return status == "5" ? errc::not_found : errc::unavailable;
}

struct grpc_stream {
  bytes request;
  std::size_t sent = 0;
  std::function<void(bool)> on_reply; ///< Only subscriptions have this.
  grpc_framing framing;
  std::size_t received = 0;
  std::optional<bytes> reply;
  std::string status;
  std::string message;
  std::optional<error> failure;
  bool has_ended = false;
};

class http2_channel final : public grpc_channel,
                            public std::enable_shared_from_this<http2_channel> {
public:
  explicit http2_channel(std::string authority) : authority_(std::move(authority)) {}
  ~http2_channel() override {
    if (socket_)
      socket_->close();
  }

  void connect(http::io_pool& pool, tls::stream_options options) {
    const std::lock_guard guard(mutex_);
    if (!begin_session())
      return end_all(make_error(errc::internal, "setting up HTTP/2 failed"));
    tls::stream_events events;
    events.received = [weak = weak_from_this()](const crypto::wiped_bytes& data) {
      if (const auto self = weak.lock())
        self->receive(byte_view(data.data(), data.size()));
    };
    events.closed = [weak = weak_from_this()](error why, const std::string&) {
      if (const auto self = weak.lock()) {
        const std::lock_guard held(self->mutex_);
        self->end_all(std::move(why));
      }
    };
    options.protocols = "\x02h2";
    socket_ = tls::connect(pool, std::move(options), std::move(events));
  }

  result<bytes> call(const std::string& method, byte_view message,
                     std::chrono::milliseconds silence_max) override {
    std::unique_lock held(mutex_);
    const auto stream = submit(method, message, nullptr);
    const auto has_ended = [&stream] { return stream->has_ended; };
    for (auto seen = stream->received; !ended_.wait_for(held, silence_max, has_ended);)
      if (std::exchange(seen, stream->received) == stream->received)
        return make_error(errc::timeout, authority_ + " did not answer within " +
                                             std::to_string(silence_max.count()) + " ms");
    if (stream->failure)
      return *stream->failure;
    if (stream->status != "0" || !stream->reply)
      return make_error(errc_of_status(stream->status, stream->message),
                        authority_ + " answered: " +
                            (stream->message.empty() ? "no gRPC reply" : stream->message));
    return *std::move(stream->reply);
  }

  void subscribe(const std::string& method, byte_view message,
                 std::function<void(bool)> on_reply) override {
    const std::lock_guard guard(mutex_);
    submit(method, message, std::move(on_reply));
  }

  void close() override {
    const std::lock_guard guard(mutex_);
    end_all(make_error(errc::unavailable, "the connection to " + authority_ + " was given up"));
  }

private:
  // The functions below need the lock, except for receive().

  bool begin_session() {
    nghttp2_session_callbacks* callbacks = nullptr;
    if (nghttp2_session_callbacks_new(&callbacks) != 0)
      return false;
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    nghttp2_session* made = nullptr;
    const int failed = nghttp2_session_client_new(&made, callbacks, this);
    nghttp2_session_callbacks_del(callbacks);
    if (failed != 0)
      return false;
    session_.reset(made);
    const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, receive_window_bytes};
    return nghttp2_submit_settings(made, NGHTTP2_FLAG_NONE, &window, 1) == 0 &&
           nghttp2_session_set_local_window_size(made, NGHTTP2_FLAG_NONE, 0,
                                                 receive_window_bytes) == 0;
  }

  std::shared_ptr<grpc_stream> submit(const std::string& method, byte_view message,
                                      std::function<void(bool)> on_reply) {
    auto stream = std::make_shared<grpc_stream>();
    stream->request = octet_writer().number(0, 1).part(message, 4).take();
    stream->on_reply = std::move(on_reply);
    // With "hasleader", a member of etcd that is cut off refuses at once.
    const std::pair<std::string_view, std::string_view> fields[] = {
        {":method", "POST"},        {":scheme", "https"}, {":path", method},
        {":authority", authority_}, {"te", "trailers"},   {"content-type", "application/grpc"},
        {"hasleader", "true"}};
    std::vector<nghttp2_nv> headers;
    for (const auto& [name, value] : fields)
      headers.push_back({const_cast<std::uint8_t*>(as_bytes(name).data()),
                         const_cast<std::uint8_t*>(as_bytes(value).data()), name.size(),
                         value.size(), NGHTTP2_NV_FLAG_NONE});
    nghttp2_data_provider body{};
    body.source.ptr = stream.get();
    body.read_callback = read_request;
    const auto id = failure_ ? -1
                             : nghttp2_submit_request(session_.get(), nullptr, headers.data(),
                                                      headers.size(), &body, nullptr);
    if (id < 0) {
      stream->failure = failure_.value_or(
          make_error(errc::unavailable, authority_ + " accepts no more calls on this connection"));
      end(*stream);
      return stream;
    }
    streams_[id] = stream;
    flush();
    return stream;
  }

  void flush() {
    crypto::wiped_bytes out;
    const std::uint8_t* data = nullptr;
    ssize_t size = 0;
    while ((size = nghttp2_session_mem_send(session_.get(), &data)) > 0)
      out.insert(out.end(), data, data + size);
    if (size < 0)
      return end_with_http2_error(size);
    socket_->write(std::move(out));
  }

  void receive(byte_view data) {
    const std::lock_guard guard(mutex_);
    if (failure_)
      return;
    if (const auto used = nghttp2_session_mem_recv(session_.get(), data.data(), data.size());
        used < 0)
      return end_with_http2_error(used);
    flush();
    socket_->read_more();
  }

  void end_with_http2_error(ssize_t code) {
    end_all(make_error(errc::unavailable, "HTTP/2 with " + authority_ + " failed: " +
                                              nghttp2_strerror(static_cast<int>(code))));
  }

  void end(grpc_stream& stream) {
    stream.has_ended = true;
    if (stream.on_reply)
      stream.on_reply(false);
    ended_.notify_all();
  }

  void end_all(error why) {
    if (failure_)
      return;
    why.code = errc::unavailable;
    failure_ = std::move(why);
    for (const auto& [id, stream] : std::exchange(streams_, {})) {
      stream->failure = failure_;
      end(*stream);
    }
    if (socket_)
      socket_->close();
  }

  static grpc_stream* stream_of(void* channel, std::int32_t id) {
    const auto& streams = static_cast<http2_channel*>(channel)->streams_;
    const auto found = streams.find(id);
    return found == streams.end() ? nullptr : found->second.get();
  }

  static ssize_t read_request(nghttp2_session*, std::int32_t, std::uint8_t* out, std::size_t room,
                              std::uint32_t* flags, nghttp2_data_source* source, void*) {
    auto& stream = *static_cast<grpc_stream*>(source->ptr);
    const auto size = std::min(room, stream.request.size() - stream.sent);
    std::copy_n(stream.request.data() + stream.sent, size, out);
    stream.sent += size;
    if (stream.sent == stream.request.size())
      *flags |= NGHTTP2_DATA_FLAG_EOF | (stream.on_reply ? NGHTTP2_DATA_FLAG_NO_END_STREAM : 0);
    return static_cast<ssize_t>(size);
  }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                       std::uint8_t, void* channel) {
    auto* const stream = stream_of(channel, frame->hd.stream_id);
    const auto field = as_text(byte_view(name, name_size));
    const auto content = as_text(byte_view(value, value_size));
    if (stream != nullptr && field == "grpc-status")
      stream->status = content;
    if (stream != nullptr && field == "grpc-message")
      stream->message = text::printable(content, grpc_error_bytes_max);
    return 0;
  }

  static int on_data(nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* data,
                     std::size_t size, void* channel) {
    auto* const stream = stream_of(channel, id);
    if (stream == nullptr)
      return 0;
    stream->received += size;
    auto messages = stream->framing.take(byte_view(data, size));
    if (!messages)
      return NGHTTP2_ERR_CALLBACK_FAILURE;
    for (auto& message : *messages) {
      if (stream->on_reply)
        stream->on_reply(true);
      else if (std::exchange(stream->reply, std::move(message)))
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    }
    return 0;
  }

  static int on_close(nghttp2_session*, std::int32_t id, std::uint32_t, void* channel) {
    auto& self = *static_cast<http2_channel*>(channel);
    if (const auto found = self.streams_.extract(id); !found.empty())
      self.end(*found.mapped());
    return 0;
  }

  const std::string authority_;
  std::mutex mutex_; ///< This guards the members below, and every stream.
  std::condition_variable ended_;
  std::shared_ptr<tls::stream> socket_;
  std::map<std::int32_t, std::shared_ptr<grpc_stream>> streams_;
  std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> session_{nullptr,
                                                                        nghttp2_session_del};
  std::optional<error> failure_;
};

} // namespace

result<std::vector<bytes>> grpc_framing::take(byte_view piece) {
  pending_.insert(pending_.end(), piece.begin(), piece.end());
  std::vector<bytes> out;
  byte_view rest = pending_;
  while (rest.size() >= grpc_prefix_bytes) {
    const auto size = decode_number(rest.subspan(1, 4));
    if (rest.front() != 0)
      return make_error(errc::malformed, "a gRPC message is compressed");
    if (size > grpc_message_bytes_max)
      return make_error(errc::too_large, "a gRPC message has " + std::to_string(size) + " bytes");
    if (rest.size() < grpc_prefix_bytes + size)
      break;
    out.push_back(to_bytes(rest.subspan(grpc_prefix_bytes, size)));
    rest = rest.subspan(grpc_prefix_bytes + size);
  }
  pending_.erase(pending_.begin(), pending_.end() - static_cast<std::ptrdiff_t>(rest.size()));
  return out;
}

std::shared_ptr<grpc_channel> grpc_channel::open(http::io_pool& pool, tls::stream_options options) {
  auto made = std::make_shared<http2_channel>(text::host_and_port(options.host, options.port));
  made->connect(pool, std::move(options));
  return made;
}

} // namespace custos::etcd
