#include "adapters/http/request_reader.hpp"

#include "adapters/http/message.hpp"

namespace custos::http {

struct request_reader::state {
  server_options limits;
  internal::wiped_buffer unread;
  std::unique_ptr<internal::request_parser> parser;
  bool keeps_alive = false;
};

request_reader::request_reader(std::size_t body_bytes_max) : state_(std::make_unique<state>()) {
  state_->limits.body_bytes_max = body_bytes_max;
}

request_reader::~request_reader() = default;

void request_reader::add(byte_view received) {
  auto& unread = state_->unread;
  unread.commit(boost::asio::buffer_copy(unread.prepare(received.size()),
                                         boost::asio::buffer(received.data(), received.size())));
}

result<std::optional<request>> request_reader::next() {
  auto& s = *state_;
  if (!s.parser) {
    s.parser = std::make_unique<internal::request_parser>();
    internal::limit(*s.parser, s.limits);
  }
  while (!s.parser->is_done() && internal::may_parse(*s.parser, s.unread.size())) {
    boost::system::error_code failed;
    s.unread.consume(s.parser->put(s.unread.data(), failed));
    if (failed == internal::beast_http::error::need_more)
      break;
    if (failed)
      return internal::parse_failure(failed);
  }
  if (!s.parser->is_done()) {
    // Beast has no limit for the header of a chunk or for trailers.
    if (s.unread.size() > s.limits.header_bytes_max)
      return internal::parse_failure(internal::beast_http::error::header_limit);
    return std::optional<request>();
  }
  s.unread.shrink_to_fit(); // This wipes the bytes of the request.
  auto message = std::exchange(s.parser, nullptr)->release();
  s.keeps_alive = message.version() == 11 && message.keep_alive();
  CUSTOS_TRY(auto complete, internal::to_request(std::move(message)));
  return std::optional(std::move(complete));
}

std::vector<header> request_reader::pending_headers() const {
  if (!state_->parser || !state_->parser->is_header_done())
    return {};
  std::vector<header> out;
  for (const auto& field : state_->parser->get())
    out.push_back({std::string(field.name_string()), std::string(field.value())});
  return out;
}

bool request_reader::take_expectation() {
  const auto& parser = state_->parser;
  return parser && parser->is_header_done() &&
         parser->get().erase(internal::beast_http::field::expect) != 0;
}

bool request_reader::keeps_alive() const {
  return state_->keeps_alive;
}

std::string json_response_head(unsigned status, std::size_t body_bytes, bool keep_alive) {
  response shape;
  shape.status = status;
  shape.body.resize(body_bytes); // The real body may be secret, and only its size is needed.
  return internal::head_of(shape, 11, keep_alive);
}

} // namespace custos::http
