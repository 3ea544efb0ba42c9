#include "runtime/host/host_tpm_routes.hpp"

#include "actors/gateway/serving/answers.hpp"
#include "actors/host/tpm/logs.hpp"
#include "adapters/async/scope.hpp"
#include "adapters/jose/jose.hpp"
#include "adapters/tpm/structures.hpp"
#include "messages/protocol/host/tpm_documents.hpp"
#include "runtime/host/local_api.hpp"
#include "runtime/host/tpm_proofs.hpp"
#include "runtime/program/log.hpp"

#include <boost/json.hpp>

namespace custos::runtime {

namespace bj = boost::json;

namespace {

const std::string base = "/host/v1/tpm";

/// It goes on, and the next call finds the key made.
error still_at_work() {
  auto e = make_error(errc::timeout, "the TPM is still at work; some take minutes to make an RSA "
                                     "key, once in a boot: ask again");
  e.retryable = true;
  e.retry_after_s = 30;
  return e;
}

} // namespace

template <class Out, class Message>
void host_tpm_routes::ask(Message message, const http::responder& respond,
                          std::function<http::response(Out&)> answer) {
  struct taken {
    std::shared_ptr<admission> of;
    admission::permit place;
  };
  auto place = std::make_shared<taken>(taken{at_a_time_, at_a_time_->try_enter()});
  if (!place->place)
    return respond(http::problem(
        overloaded("the TPM has " + std::to_string(tpm_calls_max) + " other calls in hand")));
  calls_.ask<Out>(tpm_, attest_budget, std::move(message),
                  [respond, place, answer = std::move(answer)](result<Out> told) {
                    if (!told && told.failure().code == errc::timeout)
                      return respond(http::problem(still_at_work()));
                    respond(told ? answer(*told) : http::problem(told.failure()));
                  });
}

result<void> host_tpm_routes::unseal(const gateway::routed_request& r,
                                     const http::responder& respond) {
  const auto& key = r.path.at("key");
  CUSTOS_TRY(auto asked, host::read_unseal_request(r.request.body, key));
  const auto told = [respond, by = r.principal, key](const http::response& a) {
    log_info("host.unseal", {{"by", by}, {"key", key}, {"status", std::to_string(a.status)}});
    respond(a);
  };
  ask<duplicate_unsealed>(
      std::move(asked.what), told, [to = asked.recipient](const duplicate_unsealed& d) {
        const auto jwe = jose::encrypt_ecdh_es_a256kw(to, {}, d.secret->reveal_secret());
        return jwe ? gateway::json_answer(bj::object{{"jwe", *jwe}}) : http::problem(jwe.failure());
      });
  return {};
}

void host_tpm_routes::add_to(gateway::router& routes) {
  const auto add = [&routes](const char* method, const std::string& path, auto handler) {
    routes.add({method, base + path, gateway::access::administrator, "",
                gateway::handler_of(std::move(handler))});
  };
  add("GET", "", [this](const gateway::routed_request&, const http::responder& respond) {
    ask<tpm_facts>(get_tpm_facts{}, respond,
                   [](const tpm_facts& f) { return gateway::json_answer(host::tpm_document(f)); });
  });
  // The coordinator reads the endorsement key that the agent enrols with, to admit the host.
  add("GET", "/identity", [this](const gateway::routed_request&, const http::responder& respond) {
    ask<tpm_identity>(get_tpm_identity{}, respond, [](const tpm_identity& identity) {
      const auto ek = tpm::parse_public(identity.ek_public);
      return ek ? gateway::json_answer(bj::object{{"public_key", ek->key.public_pem()}})
                : http::problem(ek.failure());
    });
  });
  const auto show = [this](bool makes_slow_keys) {
    return [this, makes_slow_keys](const gateway::routed_request&, const http::responder& respond) {
      start(show_tpm(calls_, tpm_, makes_slow_keys),
            gateway::answer_with<protocol::shown_tpm>(
                respond, [](const protocol::shown_tpm& shown) { return protocol::encode(shown); }));
    };
  };
  add("GET", "/proofs", show(false));
  add("GET", "/proofs/all", show(true));
  // This proof is for no certificate, so it cannot be used in a join.
  add("POST", "/proofs", [this](const gateway::routed_request& r, const http::responder& respond) {
    const auto challenge = protocol::decode<protocol::key_challenge>(
        json::parsed_object(r.request.body).value_or(bj::object()));
    start(answer_challenge(calls_, tpm_, challenge, {}),
          gateway::answer_with<std::string>(respond, [](const std::string& proof) {
            return bj::object{{"proof", proof}};
          }));
  });
  add("GET", "/event-log", [this](const gateway::routed_request&) -> result<http::response> {
    CUSTOS_TRY(const auto log, host::read_event_log(event_log_));
    CUSTOS_TRY(const auto document, host::event_log_document(log));
    return gateway::json_answer(document);
  });
  add("GET", "/endorsement-keys/{key}",
      [this](const gateway::routed_request& r, const http::responder& respond) {
        const auto& key = r.path.at("key");
        ask<endorsement_key_facts>(
            get_endorsement_key{key}, respond, [key](const endorsement_key_facts& f) {
              return gateway::json_answer(host::endorsement_key_document(key, f));
            });
      });
  add("POST", "/endorsement-keys/{key}/unseal",
      [this](const gateway::routed_request& r, const http::responder& respond) {
        return unseal(r, respond);
      });
}

} // namespace custos::runtime
