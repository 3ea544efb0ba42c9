#include "runtime/host/consumer/login_token.hpp"

#include "adapters/files/secret_file.hpp"
#include "adapters/jose/jose.hpp"
#include "adapters/json/wiped.hpp"
#include "adapters/process/exit_codes.hpp"
#include "messages/clock.hpp"

#include <unistd.h>

namespace custos::runtime {

namespace {

/// Returns the document that Kubernetes' clients expect from a credential plug-in.
crypto::wiped_text exec_credential(std::string_view token, std::int64_t expires) {
  boost::json::value document(json::wiped_storage());
  auto& members = document.emplace_object();
  members["apiVersion"] = "client.authentication.k8s.io/v1";
  members["kind"] = "ExecCredential";
  auto& status = members["status"].emplace_object();
  status["token"] = token;
  status["expirationTimestamp"] = timestamp(expires);
  return json::wiped_text_of(document);
}

} // namespace

result<int> print_login_token(const host::agent_address& agent,
                              const login_token_options& options) {
  const boost::json::object request{{"op", "login-token"}, {"audience", options.audience}};
  CUSTOS_TRY(auto response, host::ask_agent(agent, request));
  CUSTOS_TRY(const auto secret, response.secret_string("token", jose::token_bytes_max));
  CUSTOS_TRY(const auto expires, response.integer("expires", 0, INT64_MAX));
  const auto token = as_text(secret.reveal_secret());
  auto out = options.format == "jwt" ? crypto::wiped_text(token) : exec_credential(token, expires);
  if (::isatty(STDOUT_FILENO) != 0) // A program could take the newline for part of the token.
    out.append("\n");
  if (!files::write_all(STDOUT_FILENO, as_bytes(out.view())))
    return files::disk_error("cannot write the token to", "standard output");
  return exit_ok;
}

} // namespace custos::runtime
