#include "cli/fallback/login_client.hpp"

#include <future>

namespace custos::cli {

namespace {

bool is_untrusted_server(const result<http::response>& answer) {
  return !answer && answer.failure().field == "server certificate";
}

class login_client final : public http::client {
public:
  login_client(std::shared_ptr<http::client> by_name, std::shared_ptr<http::client> by_pin)
      : by_name_(std::move(by_name)), by_pin_(std::move(by_pin)) {}

  /// A call whose handshake has failed was not sent, so it can be made again.
  void send(http::call c, callback done) override {
    by_name_->send(c, [by_pin = by_pin_, c, done = std::move(done)](result<http::response> first) {
      if (!is_untrusted_server(first))
        return done(std::move(first));
      by_pin->send(c, [first = std::move(first), done](result<http::response> second) {
        if (is_untrusted_server(second))
          return done(first);
        done(std::move(second));
      });
    });
  }

  result<http::response> send_wait(http::call c) override {
    const auto answer = std::make_shared<std::promise<result<http::response>>>();
    auto awaited = answer->get_future();
    send(std::move(c), [answer](result<http::response> got) { answer->set_value(std::move(got)); });
    return awaited.get();
  }

private:
  const std::shared_ptr<http::client> by_name_;
  const std::shared_ptr<http::client> by_pin_;
};

} // namespace

result<std::shared_ptr<http::client>> create_login_client(http::io_pool& pool,
                                                          http::client_options options) {
  CUSTOS_TRY(auto by_name, http::client::create(pool, options));
  CUSTOS_TRY(const auto trusted, crypto::certificates_from_pem(as_bytes(options.trusted_pem)));
  for (const auto& certificate : trusted)
    if (!certificate.is_ca())
      options.pinned.push_back(certificate.fingerprint());
  if (options.pinned.empty())
    return by_name;
  CUSTOS_TRY(auto by_pin, http::client::create(pool, std::move(options)));
  return std::shared_ptr<http::client>(
      std::make_shared<login_client>(std::move(by_name), std::move(by_pin)));
}

} // namespace custos::cli
