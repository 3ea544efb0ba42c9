#include "actors/host/client/agent_client.hpp"

#include "actors/host/keys/kept_key.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/json/cause.hpp"
#include "adapters/json/member.hpp"
#include "adapters/process/agent_socket.hpp"
#include "adapters/process/exit_codes.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"
#include "messages/keys.hpp"
#include "messages/protocol/document.hpp"

#include <boost/json.hpp>
#include <chrono>
#include <iostream>
#include <thread>

namespace custos::host {

namespace bj = boost::json;

namespace {

constexpr std::size_t local_text_bytes_max = 4096;
constexpr std::size_t heap_bytes = 1U << 17U;

error refusal_of(json::object& answer) {
  auto out = make_error(errc::internal, "the agent refused without a reason");
  if (auto told = answer.string("message", local_text_bytes_max))
    out.message = *std::move(told);
  if (auto field = answer.optional_string("field", local_text_bytes_max); field && *field)
    out.field = **std::move(field);
  const auto code = answer.string("error", local_text_bytes_max);
  if (!code)
    return out;

  for (const auto known : {errc::unavailable, errc::timeout, errc::overloaded, errc::forbidden})
    if (*code == to_string(known))
      out.code = known;
  if (auto check = answer.string("check", local_text_bytes_max))
    out.check = *std::move(check);
  const auto retryable = answer.boolean("retryable");
  // The exit code needs the general check below, which must not make an outage look like a lasting
  // refusal.
  out.retryable = (retryable && *retryable) || !is_refusal(out);
  const auto stated =
      json::cause_in(json::parsed_object(answer.text()).value_or(bj::object()), "cause");
  if (is_refusal(out) && !ends_kept_keys(with_received_cause(out, stated)))
    out.reason = cause::no_decision;
  if (out.check.empty() || (out.code != errc::forbidden && out.check != checks::host_quarantined))
    out.check = runtime::refused_check;
  return out;
}

result<json::object> ask_once(const agent_address& where, const crypto::secret_bytes& question) {
  CUSTOS_TRY(const auto line,
             runtime::ask_local(where.socket, question.reveal_secret(), where.answer_s));
  CUSTOS_TRY(auto answer, json::parse_object(as_text(line.reveal_secret())));
  if (answer.has("error"))
    return refusal_of(answer);
  return answer;
}

} // namespace

result<json::object> read_status(const crypto::secret_bytes& line) {
  CUSTOS_TRY(auto answer, json::parse_object(as_text(line.reveal_secret())));
  // A status has an "error" too, but only a refusal has a message beside it.
  if (answer.has("message"))
    return refusal_of(answer);
  return answer;
}

result<crypto::secret_bytes> ask_plainly(const agent_address& where, const char* op) {
  const auto question = bj::serialize(bj::object{{"op", op}});
  return runtime::ask_local(where.socket, as_bytes(question), where.answer_s);
}

void prepare_for_keys() {
  if (!crypto::start_secure_heap(heap_bytes))
    std::cerr << "custos-host: memory for keys could not be locked; raise ulimit -l\n";
}

result<json::object> ask_agent(const agent_address& where, const crypto::secret_bytes& question) {
  using steady = std::chrono::steady_clock;
  constexpr std::chrono::seconds pause{1};
  const auto until = steady::now() + std::chrono::seconds(where.wait_s);
  for (;;) {
    auto answer = ask_once(where, question);
    if (answer || runtime::exit_code_of(answer.failure()) != runtime::exit_unavailable ||
        steady::now() + pause > until)
      return answer;
    std::this_thread::sleep_for(pause); // a command that waits for a daemon has nothing else to do
  }
}

result<json::object> ask_agent(const agent_address& where, const bj::object& question) {
  return ask_agent(where, crypto::secret_bytes(as_bytes(bj::serialize(question))));
}

result<json::object> ask_status(const std::string& socket) {
  return ask_status(agent_address{socket}, false);
}

result<json::object> ask_status(const agent_address& where, bool attest_first) {
  CUSTOS_TRY(const auto line, ask_plainly(where, attest_first ? "attest" : "status"));
  return read_status(line);
}

result<crypto::secret_bytes> key_of(json::object& answer) {
  CUSTOS_TRY(const auto text, answer.secret_string("key", (kek_bytes_max + 2) / 3 * 4));
  return crypto::secret_from_base64url(text);
}

result<keyprovider::own_keys> ask_own_keys(const agent_address& where,
                                           const keyprovider::own_key_query& query) {
  const auto answer =
      ask_agent(where, bj::object{{"op", "own-keys"}, {"query", protocol::encode(query)}});
  if (!answer && answer.failure().field == "/op")
    return make_error(errc::unsupported, "the agent is of an earlier release; restart it");
  CUSTOS_CHECK(answer);
  CUSTOS_TRY(const auto document, json::parse_any(answer->text()));
  return protocol::decode<keyprovider::own_keys>(json::object_in(document));
}

} // namespace custos::host
