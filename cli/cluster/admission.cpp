#include "cli/cluster/admission.hpp"

#include "adapters/http/unverified_client.hpp"

namespace custos::cli {

namespace {

/// Downloads the cluster's CA, and fails unless it has the fingerprint in the token.
result<std::string> fetch_cluster_ca(http::io_pool& pool, const protocol::join_token& token) {
  CUSTOS_TRY(const auto client, http::create_unverified_client(pool));
  CUSTOS_TRY(const auto answer, client->send_wait({"GET", token.url + "/cluster/v1/ca.pem"}));
  const auto ca = crypto::certificate_from_pem(as_bytes(answer.body));
  if (!ca || ca->fingerprint() != token.ca_fingerprint)
    return field_error(errc::forbidden, "token",
                       token.url + " is not a node of the cluster that issued this token. Check "
                                   "that the token comes from `custos server token`");
  return ca->pem();
}

} // namespace

result<std::string> request_admission(const session& s, const cluster::join_attempt& attempt,
                                      bool checks_address) {
  http::io_pool pool(1);
  http::client_options options;
  CUSTOS_TRY(options.trusted_pem, fetch_cluster_ca(pool, attempt.token));
  CUSTOS_TRY(const auto client, http::client::create(pool, std::move(options)));
  http::call call("POST", attempt.token.url + "/cluster/v1/join", attempt.request);
  if (checks_address)
    call.url += "?check-address=true";
  call.timeout = std::chrono::seconds(s.options().timeout_s);
  CUSTOS_TRY(auto answer, client->send_wait(std::move(call)));
  if (answer.status >= 300)
    return http::error_of(answer);
  return std::move(answer.body);
}

} // namespace custos::cli
