#include "adapters/http/exchange.hpp"

#include "adapters/http/message.hpp"
#include "adapters/text/strings.hpp"
#include "messages/causes.hpp"
#include "messages/version.hpp"

#include <boost/beast/core.hpp>
#include <future>

namespace custos::http::internal {

namespace {

namespace beast = boost::beast;

/// Interim answers (RFC 9110, 15.2) that may come before the answer to one request.
constexpr unsigned interim_answers_max = 16;

/// One call, on the thread of the connection it uses.
class exchange : public std::enable_shared_from_this<exchange> {
public:
  using clock = std::chrono::steady_clock;

  exchange(exchange_order order, clock::time_point deadline)
      : order_(std::move(order)), deadline_(deadline) {}

  void start() {
    auto stream = order_.source->take(order_.origin);
    if (!stream)
      return connect();
    reused_ = true;
    use(std::move(stream));
  }

  void connect() {
    order_.source->open(order_.to, deadline_,
                        [self = shared_from_this()](result<std::shared_ptr<transport>> opened) {
                          opened ? self->use(*std::move(opened)) : self->finish(opened.failure());
                        });
  }

private:
  using sent_request = beast_http::request<viewed_body>;

  void use(std::shared_ptr<transport> stream) {
    stream_ = std::move(stream);
    asio::dispatch(stream_->get_executor(), [self = shared_from_this()] {
      self->arm();
      self->write();
    });
  }

  void arm() {
    timer_.emplace(stream_->get_executor());
    timer_->expires_at(deadline_);
    timer_->async_wait([weak = weak_from_this()](error_code ec) {
      const auto self = weak.lock();
      if (!self || ec || !self->order_.done) // it may have been due already when it was cancelled
        return;
      self->late_ = true;
      self->stream_->close(); // The read or write then ends with an error.
    });
  }

  void finish(result<response> r) {
    if (!order_.done)
      return;
    timer_.reset();
    std::exchange(order_.done, nullptr)(std::move(r));
  }

  void fail(const transfer_step& doing, error_code ec) {
    finish(transfer_error(order_.origin, doing, ec, late_ || clock::now() >= deadline_));
  }

  void write() {
    message_ = std::make_shared<sent_request>();
    message_->method_string(order_.request.method);
    message_->target(order_.to.path);
    message_->version(11);
    message_->set(beast_http::field::host, text::host_and_port(order_.to.host, order_.to.port));
    message_->set(beast_http::field::user_agent, std::string("custos/") + release_version);
    for (const auto& h : order_.request.headers)
      message_->set(h.name, h.value);
    if (!order_.request.body.empty() || order_.request.method == "POST" ||
        order_.request.method == "PUT") {
      message_->set(beast_http::field::content_type, order_.request.content_type);
      message_->body() = {order_.request.body.data(), order_.request.body.size()};
    }
    message_->prepare_payload();
    beast_http::async_write(*stream_, *message_,
                            [self = shared_from_this()](error_code ec, std::size_t) {
                              if (ec)
                                return self->failed_early(ec);
                              self->written_ = true;
                              self->read();
                            });
  }

  void read() {
    parser_.emplace();
    parser_->body_limit(order_.body_bytes_max);
    if (order_.request.method == "HEAD")
      parser_->skip(true);
    if (order_.request.on_piece)
      return read_head();
    beast_http::async_read(
        *stream_, buffer_, *parser_, [self = shared_from_this()](error_code ec, std::size_t) {
          if (ec && !self->parser_->got_some())
            return self->failed_early(ec);
          if (ec == beast_http::error::body_limit)
            return self->finish(
                field_error(errc::too_large, "body",
                            "the answer of " + self->order_.origin + " is larger than the limit"));
          if (ec)
            return self->fail(reading_step, ec);
          if (self->is_interim())
            return self->read_on();
          self->answered();
        });
  }

  [[nodiscard]] bool is_interim() const { return parser_->get().result_int() / 100 == 1; }

  /// The answer is still to come.
  void read_on() {
    if (parser_->get().result_int() == 101) // RFC 9110, 15.2.2: what follows would be no HTTP
      return broken("it switches to a protocol that was not asked for");
    if (++interim_answers_ > interim_answers_max)
      return broken("more than " + std::to_string(interim_answers_max) +
                    " interim answers came, and no answer");
    read();
  }

  void broken(const std::string& what) {
    stream_->close();
    finish(caused_by(cause::response_lost,
                     make_error(errc::unavailable, "reading from " + order_.origin + ": " + what)));
  }

  void read_head() {
    parser_->body_limit(boost::none);
    beast_http::async_read_header(*stream_, buffer_, *parser_,
                                  [self = shared_from_this()](error_code ec, std::size_t) {
                                    if (ec)
                                      return self->failed_early(ec);
                                    if (self->is_interim())
                                      return self->read_on();
                                    self->next_piece();
                                  });
  }

  void next_piece() {
    if (parser_->is_done())
      return answered();
    deadline_ = clock::now() + order_.request.timeout;
    arm();
    beast_http::async_read_some(
        *stream_, buffer_, *parser_, [self = shared_from_this()](error_code ec, std::size_t) {
          if (ec)
            return self->fail(reading_step, ec);
          auto& body = self->parser_->get().body();
          const bool good = self->parser_->get().result_int() < 300;
          if (body.size() > self->order_.body_bytes_max)
            return self->finish(field_error(
                errc::too_large, "body", "the answer of " + self->order_.origin + " is too large"));
          if (good && !body.empty() && !self->order_.request.on_piece(std::exchange(body, {}))) {
            self->stream_->close();
            return self->finish(response());
          }
          self->next_piece();
        });
  }

  /// A kept connection that the server closed meanwhile: once more on a fresh one, where that
  /// cannot do a thing twice.
  void failed_early(error_code ec) {
    const bool idempotent = order_.request.method == "GET" || order_.request.method == "PUT" ||
                            order_.request.method == "DELETE" || order_.request.method == "HEAD";
    if (reused_ && !late_ && interim_answers_ == 0 && (idempotent || !written_)) {
      stream_->close();
      timer_.reset();
      // The next connection may be on another thread, and this one's timer may be due here.
      auto again = std::move(order_);
      order_.done = nullptr;
      return std::make_shared<exchange>(std::move(again), deadline_)->connect();
    }
    fail(written_ ? reading_step : writing_step, ec);
  }

  void answered() {
    timer_.reset();
    auto message = parser_->release();
    response out;
    out.status = message.result_int();
    out.content_type = std::string(message[beast_http::field::content_type]);
    for (const auto& field : message)
      out.headers.push_back({std::string(field.name_string()), std::string(field.value())});
    out.body = std::move(message.body());
    if (message.keep_alive() && buffer_.size() == 0)
      order_.source->keep(order_.origin, stream_);
    else
      stream_->close();
    finish(std::move(out));
  }

  exchange_order order_;
  clock::time_point deadline_;
  std::shared_ptr<transport> stream_;
  std::optional<timer> timer_;
  std::shared_ptr<sent_request> message_;
  beast::flat_buffer buffer_;
  std::optional<response_parser> parser_;
  unsigned interim_answers_ = 0;
  bool reused_ = false;
  bool written_ = false;
  bool late_ = false;
};

} // namespace

void start_exchange(exchange_order order) {
  const auto deadline = exchange::clock::now() + order.request.timeout;
  std::make_shared<exchange>(std::move(order), deadline)->start();
}

result<response> wait_for_call(client& sender, call request) {
  auto promise = std::make_shared<std::promise<result<response>>>();
  auto future = promise->get_future();
  sender.send(std::move(request),
              [promise](result<response> r) { promise->set_value(std::move(r)); });
  return future.get();
}

} // namespace custos::http::internal
