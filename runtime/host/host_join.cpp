#include "runtime/host/host_join.hpp"

#include "adapters/async/scope.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/http/patient_client.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/contract_error.hpp"
#include "messages/protocol/host_join.hpp"
#include "messages/protocol/join_token.hpp"
#include "runtime/host/local_api.hpp"
#include "runtime/host/tpm_proofs.hpp"
#include "runtime/program/log.hpp"

#include <boost/json.hpp>

namespace custos::runtime {

namespace bj = boost::json;

namespace {

const std::string hosts = "/api/custos/v1/hosts";
/// The coordinator calls the nodes and this host before it answers.
constexpr std::chrono::milliseconds join_call_timeout{45000};
constexpr std::chrono::milliseconds first_join_pause{100};
constexpr std::chrono::seconds connection_wait_max{7};

class join_attempt {
public:
  join_attempt(joining_host self, protocol::join_token token, std::shared_ptr<http::client> client)
      : self_(std::move(self)), token_(std::move(token)), client_(std::move(client)) {}

  async<host_membership> join(std::optional<std::string> given_url) {
    if (given_url && *given_url != protocol::outbound_url)
      CUSTOS_CO_CHECK(self_.endpoint.listen());
    auto url = given_url.value_or(self_.endpoint.url());
    // Early coordinators take no proof. If this one needs it, the failure is reported below.
    const auto tpm = co_await prove_tpm();
    if (tpm)
      proofs_ = bj::serialize(protocol::encode(*tpm));
    auto answer = co_await post("", request_body(url, {}));
    if (!answer && answer.failure().reason == cause::url_refused &&
        url == protocol::outbound_url) { // A coordinator of an earlier release needs a URL.
      CUSTOS_CO_CHECK(self_.endpoint.listen());
      url = self_.endpoint.url();
      answer = co_await post("", request_body(url, {}));
    }
    if (!answer && answer.failure().check == protocol::host_identity_check) {
      CUSTOS_CO_CHECK(tpm);
      answer = co_await post("", request_body(url, tpm->keys.front().proof));
    }
    CUSTOS_CO_CHECK(answer);
    CUSTOS_CO_TRY(auto membership, read_membership(*answer));
    membership.is_outbound = url == protocol::outbound_url;
    CUSTOS_CO_CHECK(self_.managers.keep_name(self_.name));
    CUSTOS_CO_CHECK(self_.managers.join(membership));
    CUSTOS_CO_CHECK(self_.endpoint.follow_membership());
    auto configured = co_await ask_for_services(membership.is_outbound);
    if (configured)
      co_return membership;
    configured.failure().message = "the host is a member of " + membership.cluster +
                                   " now, but the coordinator has not configured it; `custos "
                                   "services remediate` does: " +
                                   configured.failure().message;
    co_return configured.failure();
  }

private:
  /// Asks the coordinator to configure this host. A coordinator does not wait for a host that has
  /// been away for long, so the call is repeated while the host's own connection may still be on
  /// its way.
  async<std::string> ask_for_services(bool is_outbound) {
    const auto end = std::chrono::steady_clock::now() + connection_wait_max;
    for (auto pause = first_join_pause;; pause *= 2) {
      auto answer = co_await post("/" + self_.name + "/configuration", {});
      if (answer || !is_outbound || answer.failure().code != errc::unavailable ||
          std::chrono::steady_clock::now() + pause > end)
        co_return answer;
      const auto timer = std::make_shared<std::shared_ptr<void>>();
      const auto wait = [this, timer, pause](auto done) {
        *timer = self_.pool.after(pause, [done] { done(true); });
      };
      co_await called_back<bool>(wait);
    }
  }

  /// The body is built piece by piece, because a JSON value would leave a copy of the secret.
  [[nodiscard]] crypto::wiped_text request_body(const std::string& url,
                                                const std::string& proof) const {
    const auto secret = crypto::base64url_of(token_.secret);
    crypto::wiped_text body;
    body.append(R"({"secret":")").append(as_text(secret.reveal_secret()));
    body.append(R"(","host":)").append(bj::serialize(bj::string(self_.name)));
    body.append(R"(,"url":)").append(bj::serialize(bj::string(url)));
    if (!proof.empty())
      body.append(R"(,"tpm_proof":")").append(proof).append("\"");
    body.append("}");
    return body;
  }

  async<std::string> post(std::string path, crypto::wiped_text body) {
    http::call call("POST", token_.url + hosts + path, std::move(body));
    call.timeout = join_call_timeout;
    if (path.empty() && !proofs_.empty())
      call.headers.push_back({std::string(protocol::tpm_proofs_header), proofs_});
    const auto send = [this, &call](auto done) { client_->send(std::move(call), std::move(done)); };
    CUSTOS_CO_TRY(auto answer, co_await called_back<result<http::response>>(send));
    if (answer.status >= 300)
      co_return protocol::error_of_contract(answer);
    co_return std::move(answer.body);
  }

  async<std::string> prove_key(const protocol::shown_key& key, const std::string& ak_name) {
    crypto::wiped_text body;
    body.append(bj::serialize(bj::object{{"ek_public", key.ek_public}, {"ak_name", ak_name}}));
    CUSTOS_CO_TRY(const auto answer,
                  co_await post("/" + self_.name + "/tpm-challenge", std::move(body)));
    auto challenge = protocol::decode<protocol::key_challenge>(
        json::parsed_object(answer).value_or(bj::object()));
    challenge.kind = key.kind;
    CUSTOS_CO_TRY(const auto own,
                  crypto::certificates_from_pem(as_bytes(self_.identity.certificate_chain_pem)));
    co_return co_await answer_challenge(self_.calls, self_.tpm, challenge,
                                        own.front().fingerprint());
  }

  /// Fails unless the TPM has proved the key that the agent attests with.
  async<protocol::shown_tpm> prove_tpm() {
    CUSTOS_CO_TRY(auto out, co_await show_tpm(self_.calls, self_.tpm, false));
    for (auto& key : out.keys) {
      const auto proof = co_await prove_key(key, out.ak_name);
      if (proof)
        key.proof = *proof;
      else if (key.kind.empty())
        co_return proof.failure();
      else
        log_warning("host.ek_not_shown", {{"ek", key.kind}, {"detail", proof.failure().message}});
    }
    co_return out;
  }

  [[nodiscard]] result<host_membership> read_membership(const std::string& body) const {
    CUSTOS_TRY(auto o, json::parse_object(body));
    host_membership m;
    m.coordinator = token_.url;
    CUSTOS_TRY(m.cluster, o.string("cluster", membership_text_bytes_max));
    CUSTOS_TRY(m.management_ca, o.string("management_ca", membership_pem_bytes_max));
    CUSTOS_TRY(m.manager, o.string("manager", membership_text_bytes_max));
    return m;
  }

  const joining_host self_;
  const protocol::join_token token_;
  const std::shared_ptr<http::client> client_;
  std::string proofs_;
};

async<host_membership> join_coordinator(joining_host self, crypto::secret_bytes text,
                                        std::optional<std::string> url) {
  CUSTOS_CO_TRY(auto token, protocol::parse_join_token(as_text(text.reveal_secret())));
  CUSTOS_CO_CHECK(self.managers.may_join(token.url));
  http::client_options o;
  o.pinned.push_back(token.ca_fingerprint);
  o.identity = self.identity;
  CUSTOS_CO_TRY(auto client, http::create_patient_client(self.pool, std::move(o)));
  auto& managers = self.managers;
  const auto digest = crypto::hex(crypto::hmac_sha256(
      token.secret.reveal_secret(), {as_bytes("joined " + self.name + " " + url.value_or(""))}));
  join_attempt attempt(std::move(self), std::move(token), std::move(client));
  auto joined = co_await attempt.join(std::move(url));
  if (joined)
    CUSTOS_CO_CHECK(managers.keep_token_digest(digest));
  // A script may repeat its join after the token has expired.
  else if (auto member = managers.joined(); member &&
                                            joined.failure().code == errc::unauthenticated &&
                                            managers.has_joined_with(digest))
    co_return *std::move(member);
  co_return joined;
}

} // namespace

void answer_join(const joining_host& self, json::object& asked, const local_responder& respond) {
  auto token = asked.secret_string("token", membership_text_bytes_max);
  if (!token)
    return respond(error_line(token.failure()));
  auto url = asked.optional_string("url", membership_text_bytes_max);
  if (url)
    if (auto all = asked.finish(); !all)
      url = all.failure();
  if (!url)
    return respond(error_line(url.failure()));
  start(join_coordinator(self, *std::move(token), *std::move(url)),
        [respond](const result<host_membership>& m) {
          if (!m) {
            log_warning("host.join_failed", {{"detail", m.failure().message}});
            return respond(error_line(m.failure()));
          }
          log_info("host.joined", {{"cluster", m->cluster}, {"coordinator", m->coordinator}});
          const bj::object told{{"cluster", m->cluster}, {"coordinator", m->coordinator}};
          respond(crypto::secret_bytes(as_bytes(bj::serialize(told))));
        });
}

} // namespace custos::runtime
