#include "actors/integrations/kubernetes/grpc_connection.hpp"

#include "adapters/http/encoding.hpp"
#include "adapters/octets/octets.hpp"
#include "adapters/text/printable.hpp"

#include <map>
#include <nghttp2/nghttp2.h>

namespace custos::integrations {

namespace {

constexpr std::size_t grpc_text_bytes_max = 1024;

const char* grpc_status_for(errc code) {
  switch (code) {
  case errc::invalid_argument:
  case errc::malformed:
    return "3"; // INVALID_ARGUMENT
  case errc::forbidden:
    return "7"; // PERMISSION_DENIED
  case errc::too_large:
  case errc::rate_limited:
    return "8"; // RESOURCE_EXHAUSTED
  case errc::unsupported:
    return "12"; // UNIMPLEMENTED
  default:
    return "14"; // UNAVAILABLE
  }
}

/// nghttp2 copies the name and the value, and never writes to them.
nghttp2_nv http2_header(std::string_view name, std::string_view value) {
  return {const_cast<std::uint8_t*>(as_bytes(name).data()),
          const_cast<std::uint8_t*>(as_bytes(value).data()), name.size(), value.size(),
          NGHTTP2_NV_FLAG_NONE};
}

class grpc_connection final : public conversation {
public:
  explicit grpc_connection(grpc_handler handler) : handler_(std::move(handler)) {
    nghttp2_session_callbacks* callbacks = nullptr;
    if (nghttp2_session_callbacks_new(&callbacks) != 0)
      return;
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    nghttp2_session* made = nullptr;
    if (nghttp2_session_server_new(&made, callbacks, this) == 0)
      session_.reset(made);
    nghttp2_session_callbacks_del(callbacks);
    const nghttp2_settings_entry limit{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, grpc_streams_max};
    if (session_ && nghttp2_submit_settings(made, NGHTTP2_FLAG_NONE, &limit, 1) != 0)
      session_.reset();
  }

  next_step step(byte_view input, crypto::wiped_bytes& output) override {
    auto* const session = session_.get();
    if (session == nullptr || nghttp2_session_mem_recv(session, input.data(), input.size()) < 0)
      return next_step::close;
    const auto next = std::ranges::find_if(calls_, is_waiting);
    if ((next != calls_.end() && !respond(next->first, next->second)) || !flush(output) ||
        nghttp2_session_want_read(session) == 0)
      return next_step::close;
    return std::ranges::any_of(calls_, is_waiting) ? next_step::check_for_input
                                                   : next_step::wait_for_input;
  }

  /// The permissions of the socket decide who can connect.
  [[nodiscard]] bool is_authenticated() const override { return true; }

private:
  struct call {
    std::string path;
    crypto::wiped_bytes request;
    crypto::wiped_bytes unsent;
    bool is_waiting = false; ///< The request is complete and has not been served.
  };
  using call_map = std::map<std::int32_t, call>;

  static bool is_waiting(const call_map::value_type& one) { return one.second.is_waiting; }
  static call_map& calls_in(void* self) { return static_cast<grpc_connection*>(self)->calls_; }
  static call* find_call(void* self, std::int32_t stream) {
    const auto found = calls_in(self).find(stream);
    return found == calls_in(self).end() ? nullptr : &found->second;
  }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                       std::uint8_t, void* self) {
    if (as_text(byte_view(name, name_size)) == ":path")
      calls_in(self)[frame->hd.stream_id].path =
          as_text(byte_view(value, std::min(value_size, grpc_text_bytes_max)));
    return 0;
  }

  static int on_data(nghttp2_session*, std::uint8_t, std::int32_t stream, const std::uint8_t* data,
                     std::size_t size, void* self) {
    auto* const found = find_call(self, stream);
    if (found != nullptr && found->request.size() <= grpc_request_bytes_max)
      found->request.insert(found->request.end(), data, data + size);
    return 0;
  }

  static int on_frame(nghttp2_session*, const nghttp2_frame* frame, void* self) {
    auto* const found = find_call(self, frame->hd.stream_id);
    if (found != nullptr && (frame->hd.type == NGHTTP2_DATA || frame->hd.type == NGHTTP2_HEADERS))
      found->is_waiting = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    return 0;
  }

  static int on_close(nghttp2_session*, std::int32_t stream, std::uint32_t, void* self) {
    calls_in(self).erase(stream);
    return 0;
  }

  static ssize_t read_response(nghttp2_session* session, std::int32_t stream, std::uint8_t* room,
                               std::size_t room_size, std::uint32_t* flags, nghttp2_data_source*,
                               void* self) {
    auto* const found = find_call(self, stream);
    if (found == nullptr)
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    auto& unsent = found->unsent;
    const auto size = static_cast<ssize_t>(std::min(room_size, unsent.size()));
    std::copy_n(unsent.begin(), size, room);
    unsent.erase(unsent.begin(), unsent.begin() + size);
    if (!unsent.empty())
      return size;
    *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
    const auto status = http2_header("grpc-status", "0");
    if (nghttp2_submit_trailer(session, stream, &status, 1) != 0)
      return NGHTTP2_ERR_CALLBACK_FAILURE;
    return size;
  }

  [[nodiscard]] result<crypto::wiped_bytes> serve(const call& one) const {
    if (one.request.size() > grpc_request_bytes_max)
      return make_error(errc::too_large, "expected a request of at most 64 KiB");
    octet_reader in(one.request);
    const bool is_compressed = in.number(1) != 0;
    const auto message = in.part(4);
    if (!in.finish() || is_compressed)
      return make_error(errc::malformed, "expected exactly one uncompressed gRPC message");
    return handler_(one.path, message);
  }

  /// Returns false if the connection cannot continue.
  bool respond(std::int32_t stream, call& one) {
    one.is_waiting = false;
    const auto outcome = serve(one);
    std::vector headers{http2_header(":status", "200"),
                        http2_header("content-type", "application/grpc")};
    std::string message;
    if (outcome) {
      const auto prefix = encode_number<5>(outcome->size()); // The first byte means uncompressed.
      one.unsent.assign(prefix.begin(), prefix.end());
      append(one.unsent, as_text(*outcome));
    } else {
      const auto& e = outcome.failure();
      message = http::percent_encoded(text::printable(e.message, grpc_text_bytes_max));
      headers.push_back(http2_header("grpc-status", grpc_status_for(e.code)));
      headers.push_back(http2_header("grpc-message", message));
    }
    const nghttp2_data_provider body{{}, read_response};
    return nghttp2_submit_response(session_.get(), stream, headers.data(), headers.size(),
                                   outcome ? &body : nullptr) == 0;
  }

  /// Returns false if the connection cannot continue.
  bool flush(crypto::wiped_bytes& output) {
    for (;;) {
      const std::uint8_t* data = nullptr;
      const auto size = nghttp2_session_mem_send(session_.get(), &data);
      if (size <= 0)
        return size == 0;
      output.insert(output.end(), data, data + size);
      // nghttp2 keeps this buffer while the connection lasts, and does not read the bytes again.
      crypto::wipe(const_cast<std::uint8_t*>(data), static_cast<std::size_t>(size));
    }
  }

  grpc_handler handler_;
  call_map calls_;
  std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> session_{nullptr,
                                                                        nghttp2_session_del};
};

} // namespace

std::unique_ptr<conversation> accept_grpc(grpc_handler handler) {
  return std::make_unique<grpc_connection>(std::move(handler));
}

} // namespace custos::integrations
