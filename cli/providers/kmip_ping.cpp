#include "cli/providers/kmip_ping.hpp"

#include "messages/checks.hpp"

#include <algorithm>
#include <future>
#include <memory>

namespace custos::cli {

using kmip::answer;
using std::chrono::steady_clock;

namespace {

std::chrono::microseconds since(steady_clock::time_point begun) {
  return std::chrono::duration_cast<std::chrono::microseconds>(steady_clock::now() - begun);
}

kmip::batch_item_id fresh_id() {
  kmip::batch_item_id id{};
  const bytes random = crypto::random_bytes(id.size());
  std::copy(random.begin(), random.end(), id.begin());
  return id;
}

kmip::session_options session_options_of(const ping_question& q) {
  kmip::session_options o;
  o.username = q.username;
  o.device = q.device;
  o.password = q.password;
  o.new_id = fresh_id;
  return o;
}

/// A session on a stream, asked one question after the other. Everything runs on the pool's one
/// thread; `done` is kept at the end, whatever happened.
class visit : public std::enable_shared_from_this<visit> {
public:
  explicit visit(const ping_question& q) : question_(q), session_(session_options_of(q)) {}

  std::future<ping_answer> begin(http::io_pool& pool) {
    begun_ = steady_clock::now();
    pool_ = &pool;
    pool.post([self = shared_from_this()] {
      self->stop_ = self->pool_->after(self->question_.timeout, [self] {
        self->fail(make_error(errc::timeout, "no answer after " +
                                                 std::to_string(self->question_.timeout.count()) +
                                                 " ms"));
      });
      self->connect();
    });
    return done_.get_future();
  }

private:
  enum class step : std::uint8_t { setting_up, versions, query, key };

  /// Events of a connection that was given up for another come late and mean nothing.
  void connect() {
    const unsigned number = ++connections_;
    const auto if_present = [self = shared_from_this(), number](const auto& what) {
      if (number == self->connections_)
        what(*self);
    };
    tls::stream_events events;
    events.connected = [if_present](const std::string& chain) {
      if_present([&](visit& v) { v.connected(chain); });
    };
    events.received = [if_present](const crypto::wiped_bytes& data) {
      if_present([&](visit& v) { v.received(data); });
    };
    events.closed = [if_present](const error& why, const std::string& chain) {
      if_present([&](visit& v) { v.closed(why, chain); });
    };
    stream_ = tls::connect(*pool_, question_.server, std::move(events));
  }

  void received(const crypto::wiped_bytes& data) {
    perform(session_.feed(data));
    if (stream_)
      stream_->read_more();
  }

  /// The server could not even read the last message: on a new connection, in another version.
  void start_over(kmip::protocol_version assumed) {
    auto options = session_options_of(question_);
    options.assumed = assumed;
    session_ = kmip::session(std::move(options));
    stream_->close();
    connect();
  }

  void connected(std::string chain) {
    found_.reached = true;
    found_.client_trust_server = true;
    found_.presented = std::move(chain);
    found_.connected_after = since(begun_);
    perform(session_.start());
  }

  void perform(kmip::session_effects effects) {
    for (auto& message : effects.output)
      if (stream_)
        stream_->write(std::move(message));
    if (effects.close && effects.fall_back && stream_)
      return start_over(*effects.fall_back);
    if (effects.close)
      return fail(*std::move(effects.close));
    if (effects.became_ready)
      return ready();
    for (auto& c : effects.completed)
      take(std::move(c.outcome));
  }

  void ready() {
    found_.server_trust_client = true;
    found_.server = session_.server();
    found_.versions = {{found_.server.version_major, found_.server.version_minor}};
    // Without a list, a server tells of all it has (KMIP 1.1, 4.26); 1.0 has no such question.
    if (found_.server.at_least(1, 1))
      return ask(step::versions, kmip::discover_versions{{}});
    ask(step::query, kmip::query{});
  }

  void ask(step what, kmip::request r) {
    step_ = what;
    asked_ = steady_clock::now();
    perform(session_.submit(1, std::move(r)));
  }

  void take(result<answer> outcome) {
    if (step_ == step::versions || step_ == step::query) {
      found_.round_trip = since(asked_);
      // A server that refuses the question again has told enough the first time.
      if (outcome && std::holds_alternative<kmip::versions_supported>(*outcome))
        found_.versions = std::get<kmip::versions_supported>(*outcome).versions;
      if (question_.key_id.empty())
        return finish();
      return ask(step::key, kmip::get_state{question_.key_id});
    }
    if (!outcome)
      return fail(std::move(outcome).failure());
    found_.key_state = std::get<kmip::key_state>(*outcome).state;
    finish();
  }

  void closed(error why, std::string chain) {
    if (!chain.empty()) {
      found_.reached = true;
      found_.presented = std::move(chain);
    }
    if (why.check == tls::client_not_trusted_check)
      found_.client_trust_server = true;
    if (why.check == tls::client_not_trusted_check || why.check == tls::server_not_trusted_check)
      why.code = errc::forbidden;
    stream_.reset();
    fail(std::move(why));
  }

  void fail(error why) {
    if (why.check == checks::kmip_authentication_not_successful)
      why.code = errc::forbidden;
    found_.failure = std::move(why);
    finish();
  }

  void finish() {
    if (std::exchange(finished_, true))
      return;
    stop_.reset();
    if (stream_)
      stream_->close();
    done_.set_value(found_);
  }

  ping_question question_;
  kmip::session session_;
  http::io_pool* pool_ = nullptr;
  unsigned connections_ = 0;
  std::shared_ptr<tls::stream> stream_;
  std::shared_ptr<void> stop_;
  step step_ = step::setting_up;
  steady_clock::time_point begun_;
  steady_clock::time_point asked_;
  ping_answer found_;
  std::promise<ping_answer> done_;
  bool finished_ = false;
};

} // namespace

ping_answer ping(http::io_pool& pool, const ping_question& q) {
  return std::make_shared<visit>(q)->begin(pool).get();
}

} // namespace custos::cli
