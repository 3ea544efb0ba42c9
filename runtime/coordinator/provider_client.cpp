#include "runtime/coordinator/provider_client.hpp"

#include "adapters/files/files.hpp"

namespace custos::runtime {

namespace {

constexpr std::size_t provider_calls_max = 32;
constexpr std::size_t provider_answer_bytes_max = 512U << 10U;
constexpr std::size_t machine_cas_bytes_max = 4U << 20U;

result<std::string> read_machine_cas() {
  for (const char* const file :
       {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"})
    if (auto pem = files::read_text_file(file, machine_cas_bytes_max))
      return pem;
  return make_error(errc::not_found,
                    "the server has no list of CAs. Install ca-certificates, or add "
                    "--provider-ca to `custos sign-in set`");
}

} // namespace

provider_client::provider_client(http::io_pool& pool)
    : pool_(pool), starter_(1, provider_calls_max) {}

result<std::shared_ptr<http::client>> provider_client::client_for(const std::string& ca) {
  if (client_ && ca == ca_)
    return client_;
  http::client_options options;
  options.allow_tls_1_2 = true;
  options.body_bytes_max = provider_answer_bytes_max;
  // A call with a code is not repeated, so it must not meet a connection that the provider has
  // closed.
  options.idle_timeout = std::chrono::seconds(1);
  CUSTOS_TRY(options.trusted_pem, ca.empty() ? read_machine_cas() : ca);
  CUSTOS_TRY(client_, http::client::create(pool_, std::move(options)));
  ca_ = ca;
  return client_;
}

void provider_client::send(const std::string& ca, http::call call, http::client::callback done) {
  const auto ended = [this, done = std::move(done)](result<http::response> answer) {
    --in_flight_;
    done(std::move(answer));
  };
  const auto start = [this, ca, ended, kept = std::make_shared<http::call>(std::move(call))] {
    const auto client = client_for(ca);
    if (!client)
      return ended(client.failure());
    (*client)->send(std::move(*kept), [ended, alive = *client](result<http::response> answer) {
      ended(std::move(answer));
    });
  };
  if (++in_flight_ > provider_calls_max || !starter_.try_post(start))
    ended(make_error(errc::overloaded, "too many sign-ins are waiting for it"));
}

} // namespace custos::runtime
