#pragma once
// Counterparts of the host agent in its tests: a TPM, and a client behind which nodes attest and
// release keys. Both can be away.

#include "actors/attestation/verifier/ticket.hpp"
#include "adapters/http/http.hpp"
#include "adapters/jose/jose.hpp"
#include "messages/caf_error.hpp"
#include "messages/interfaces.hpp"
#include "messages/protocol/attestation/ak_certificate.hpp"
#include "messages/protocol/attestation/quote_binding.hpp"
#include "messages/protocol/gateway/wire.hpp"

#include <boost/json.hpp>
#include <caf/all.hpp>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace custos::test {

/// What activates a credential in the double of the TPM.
inline const bytes activation_secret(32, 0x5A);

struct tpm_state {
  bool away = false;
  bool silent = false;
  std::size_t identities = 0, activations = 0, quotes = 0;
  std::size_t ak_asked = 0; ///< identities without the endorsement key
  bytes ak_name = bytes(34, 0x0B);
  std::uint32_t resets = 7;
  std::size_t ima_entries = 0; ///< entries of one octet each; none: no log
  std::size_t ima_room = 1000; ///< octets of the log that fit into evidence
  bool event_log = true;
};

class tpm_double : public tpm_api::base {
public:
  tpm_double(caf::actor_config& config, std::shared_ptr<tpm_state> state)
      : tpm_api::base(config), state_(std::move(state)) {
    set_default_handler(caf::drop);
  }
  tpm_api::behavior_type make_behavior() override {
    return {
        [this](const get_tpm_identity& g) -> caf::result<tpm_identity> {
          if (g.ak_only) {
            ++state_->ak_asked;
            return answer(tpm_identity{{}, {}, {3, 4}, {}, state_->ak_name});
          }
          ++state_->identities;
          return answer(
              tpm_identity{{0x30, 0x00}, {1, 2}, {3, 4}, {{0x30, 0x01, 0x00}}, state_->ak_name});
        },
        [this](const activate_credential& c) -> caf::result<credential_activated> {
          ++state_->activations;
          const auto& secret = c.credential_blob == bytes{7} ? activation_secret : bytes(32);
          return answer(credential_activated{std::make_shared<const crypto::secret_bytes>(secret)});
        },
        [this](const make_quote& q) -> caf::result<quote_made> {
          ++state_->quotes;
          // The quote of this TPM is the data it qualifies.
          quote_made out{q.qualifying_data, {9}, {{0x000B, 7, bytes(32, 1)}}, {8, 8}};
          out.ak_name = state_->ak_name;
          out.boot = {state_->resets, 1};
          if (!state_->event_log)
            out.event_log.clear();
          if (!q.banks.empty())
            out.os_log = {0x1E, 0x0A};
          if (q.ima_resets == state_->resets)
            out.ima_first = q.ima_first;
          const auto left = state_->ima_entries - out.ima_first;
          out.ima_log.assign(std::min(left, state_->ima_room), 0x0A);
          out.ima_more = left > state_->ima_room;
          return answer(std::move(out));
        },
    };
  }

private:
  template <class T>
  caf::result<T> answer(T value) {
    if (state_->silent)
      return make_response_promise<T>();
    if (state_->away)
      return to_caf(make_error(errc::tpm_failure, "the TPM does not answer"));
    return value;
  }

  std::shared_ptr<tpm_state> state_;
};

/// All nodes of the tests, and what went to them. Answers at once, or when the test says so.
struct node_cluster {
  struct node {
    bool away = false;
    bool silent = false;                   ///< neither answers nor refuses
    std::int64_t clock_off_s = 0;          ///< its clock shows so much more
    std::optional<http::response> refuses; ///< answers so
    std::string refuses_only;              ///< what ends so; empty: everything
  };
  std::map<std::string, node> nodes;                      ///< by "https://n1"
  std::vector<std::pair<std::string, std::string>> calls; ///< node, path
  std::vector<std::string> tokens_shown;
  std::size_t clients = 0;
  bool hold = false; ///< keep answers back
  std::deque<std::function<void()>> held;

  std::int64_t now = 1'800'000'000;
  std::int64_t token_life_s = 8 * 3600;
  std::size_t granted = 0;
  std::function<std::string(std::size_t)> reporting_token = [](std::size_t number) {
    return "report." + std::to_string(number);
  };
  crypto::key transport;
  bytes nonce;
  bytes ak_certificate; ///< the last that was issued
  std::int64_t ak_certificate_life_s = 30LL * 24 * 3600;
  evidence last;                                   ///< that was judged
  std::map<std::string, std::uint64_t> ima_judged; ///< entries, by node
  std::vector<std::uint16_t> banks;                ///< none: these nodes are of format 1
  std::string ima_policy = "policy-1";             ///< what receipts are of
  std::vector<std::uint64_t> ima_parts;            ///< `ima_first` of all evidence that was judged
  std::map<std::string, http::response> instead;   ///< answers by the end of the path
  /// To boots that are announced; none: these nodes are of an earlier release.
  std::optional<next_boot_answer> word;
  /// They take the digest of the log that was judged last; otherwise they have no such route.
  bool know_logs = false;
  /// They take a quote alone; otherwise they have no such route.
  bool renew = false;
  /// Their tokens have the claim `iat`, as those of real nodes do.
  bool dated_tokens = false;

  [[nodiscard]] std::size_t count(const std::string& path_end) const {
    std::size_t n = 0;
    for (const auto& [who, path] : calls)
      n += path.size() >= path_end.size() &&
                   path.compare(path.size() - path_end.size(), path_end.size(), path_end) == 0
               ? 1
               : 0;
    return n;
  }
  [[nodiscard]] std::vector<std::string> nodes_called(const std::string& path) const {
    std::vector<std::string> out;
    for (const auto& [who, called] : calls)
      if (called == path)
        out.push_back(who);
    return out;
  }
  void release() {
    while (!held.empty()) {
      auto next = std::move(held.front());
      held.pop_front();
      next();
    }
  }

  static std::size_t end_of_name(const std::string& url) {
    return url.find('/', std::string("https://").size());
  }
  [[nodiscard]] bool is_silent(const http::call& c) const {
    return nodes.at(c.url.substr(0, end_of_name(c.url))).silent;
  }
  result<http::response> answer(const http::call& c) {
    const auto end = end_of_name(c.url);
    const auto name = c.url.substr(0, end);
    const auto path = c.url.substr(end);
    calls.emplace_back(name, path);
    for (const auto& h : c.headers)
      if (h.name == "Authorization")
        tokens_shown.push_back(h.value);
    const auto& n = nodes.at(name);
    if (n.away)
      return make_error(errc::unavailable, name + " cannot be reached");
    if (n.refuses && path.ends_with(n.refuses_only))
      return *n.refuses;
    if (path == "/attestation/v1/tokens/renewals")
      return renewed(name, std::string(c.body.view()));
    if (path == "/attestation/v1/tokens/by-digest")
      return by_digest(name, std::string(c.body.view()));
    if (path == "/attestation/v1/tokens")
      if (auto refusal = judge_ima(name, std::string(c.body.view())))
        return *std::move(refusal);
    for (const auto& [path_end, given] : instead)
      if (path.size() >= path_end.size() &&
          path.compare(path.size() - path_end.size(), path_end.size(), path_end) == 0)
        return given;
    http::response r;
    r.body = body_of(name, path, std::string(c.body.view()));
    return r;
  }

private:
  [[nodiscard]] std::string receipt_for(std::uint64_t entries) const {
    return banks.empty() ? "" : ima_policy + "/" + std::to_string(entries);
  }

  http::response by_digest(const std::string& name, const std::string& body) {
    auto e = gateway::decode_evidence_by_digest(body).value();
    EXPECT_TRUE(e.rest.ima_log.empty());
    if (!know_logs || granted == 0 || e.event_log_sha256 != crypto::sha256(last.event_log))
      return http::problem(make_error(errc::not_found, "not without the log"));
    e.rest.event_log = last.event_log;
    http::response r;
    r.body = body_of(name, "/attestation/v1/tokens", gateway::encode_evidence(e.rest).value());
    return r;
  }

  http::response renewed(const std::string& name, const std::string& body) {
    const auto asked = gateway::decode_renewal(body).value();
    EXPECT_EQ(asked.ak_certificate_sha256, crypto::sha256(last.ak_certificate));
    if (!renew)
      return http::problem(make_error(errc::not_found, "not without the evidence"));
    auto e = last;
    e.ticket = asked.rest.ticket;
    e.quote = asked.rest.quote;
    e.signature = asked.rest.signature;
    http::response r;
    r.body = body_of(name, "/attestation/v1/tokens", gateway::encode_evidence(e).value());
    return r;
  }

  /// Nodes of format 1 know what they judged themselves, all others what a receipt says.
  std::optional<http::response> judge_ima(const std::string& name, const std::string& body) {
    const auto e = gateway::decode_evidence(body);
    if (!e || e->ima_first == 0)
      return std::nullopt;
    if (banks.empty() ? ima_judged[name] == e->ima_first
                      : e->ima_receipt == receipt_for(e->ima_first))
      return std::nullopt;
    auto refusal = make_error(errc::attestation_failed, "the entries before are not known here");
    refusal.check = "ima-log";
    refusal.retryable = true;
    return http::problem(refusal);
  }

  [[nodiscard]] std::string token_at(std::int64_t issued) const {
    const auto claims = boost::json::serialize(boost::json::object{{"iat", issued}});
    return "token." + (dated_tokens ? crypto::base64url(as_bytes(claims)) + "." : "") +
           std::to_string(granted);
  }

  bytes issue() {
    const auto key = crypto::generate_p256().value();
    crypto::certificate_request r;
    r.common_name = "host-5";
    r.not_before = now - 300;
    r.not_after = now + ak_certificate_life_s;
    return crypto::issue_certificate(r, key, key, nullptr).value().der();
  }

  std::string body_of(const std::string& name, const std::string& path, const std::string& body) {
    if (path == "/attestation/v1/attestation-keys") {
      const auto r = gateway::decode_attestation_key_request(body);
      EXPECT_TRUE(r.ok());
      EXPECT_EQ(r->ek_intermediates.size(), 1U);
      ak_certificate = issue();
      return gateway::encode_attestation_key_issued(
          {{7},
           {6},
           attestation::encrypt_ak_certificate(activation_secret, ak_certificate).value()});
    }
    if (path == "/attestation/v1/challenges") {
      nonce = crypto::random_bytes(32);
      return gateway::encode_challenge({nonce, "ticket", now + 60, banks, word.has_value()});
    }
    if (path == "/attestation/v1/tokens") {
      const auto e = gateway::decode_evidence(body);
      EXPECT_TRUE(e.ok());
      transport = crypto::public_key_from_spki(e->transport_key).value();
      const auto binding = attestation::quote_binding(nonce, *jose::thumbprint_digest(transport));
      EXPECT_EQ(e->quote, to_bytes(binding)) << "bound to challenge and transport key";
      EXPECT_EQ(e->ticket, "ticket");
      EXPECT_EQ(e->ak_certificate, ak_certificate);
      EXPECT_TRUE(!banks.empty() || (e->os_log.empty() && e->ima_receipt.empty() && !e->ima_more))
          << "a node of format 1 refuses what it does not know";
      EXPECT_TRUE(word || !e->next_boot) << "and one of an earlier release an announcement";
      last = *e;
      ima_judged[name] = e->ima_first + e->ima_log.size();
      ima_parts.push_back(e->ima_first);
      if (e->ima_more)
        return gateway::encode_attestation_granted(
            {"", 0, "", "", "", ima_judged[name], receipt_for(ima_judged[name])});
      ++granted;
      const auto issued = now + nodes[name].clock_off_s;
      return gateway::encode_attestation_granted(
          {token_at(issued), issued + token_life_s, "rack", "12",
           e->reporting ? reporting_token(granted) : "", ima_judged[name],
           receipt_for(ima_judged[name]), e->next_boot ? word : std::nullopt});
    }
    const auto jwe = jose::encrypt_ecdh_es_a256kw(transport, "kid", bytes(32, 0xAB));
    return gateway::encode_generated({{1, 1, 1}, jwe.value()});
  }
};

class client_double : public http::client {
public:
  explicit client_double(std::shared_ptr<node_cluster> cluster) : cluster_(std::move(cluster)) {
    ++cluster_->clients;
  }
  void send(http::call c, callback done) override {
    auto answer = cluster_->answer(c);
    auto deliver = [answer = std::move(answer), done = std::move(done)] { done(answer); };
    if (cluster_->hold || cluster_->is_silent(c))
      cluster_->held.emplace_back(std::move(deliver));
    else
      deliver();
  }
  result<http::response> send_wait(http::call c) override { return cluster_->answer(c); }

private:
  std::shared_ptr<node_cluster> cluster_;
};

} // namespace custos::test
