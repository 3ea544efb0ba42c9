// The agent's calls to the key service, and what it does when the gate refuses its token.

#include "actors/host/agent/agent_core.hpp"
#include "actors/host/agent/transport.hpp"
#include "adapters/text/printable.hpp"
#include "messages/checks.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/gateway/unsure_answer.hpp"
#include "messages/protocol/gateway/wire.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"
#include "messages/protocol/software/documents.hpp"

namespace custos::host {

/// How long a key request waits for a new token. The kept keys give the agent 20 s in all.
constexpr std::chrono::seconds new_token_patience{15};

namespace {

/// Returns the gate's refusal with the names of the files, which the token does not have.
error with_software(error refusal, const std::optional<software_standing>& software) {
  refusal.message += ", and this host ";
  refusal.message += software ? text::printable(protocol::software_in_words(*software))
                              : "has no verdict on that. Run `custos-host software on`";
  if (software)
    refusal.message += ". An administrator sees more with `custos software list`";
  return refusal;
}

} // namespace

async<key_ready> agent_core::get_key(request_key r) {
  if (!is_object_name(r.provider)) // it becomes part of a path
    co_return field_error(errc::invalid_argument, "/provider",
                          "expected the name of a trusted key provider");
  const bool generate = r.ciphertext.empty();
  const auto path = "/keys/v1/providers/" + r.provider + (generate ? "/generate" : "/decrypt");
  auto body = generate ? gateway::encode_generate(r.key_bytes, r.context, r.owner)
                       : gateway::encode_decrypt(r.ciphertext, r.context);
  // The key comes encrypted to the transport key of now, whichever is in force when it is there.
  const auto transport = clients_.key_reader();
  auto call = call_service({"POST", path, std::move(body), r.label});
  CUSTOS_CO_TRY(const auto answer, co_await std::move(call));
  CUSTOS_CO_TRY(auto key, open_released(*transport, answer.body));
  key.is_unsure = answer.is_unsure;
  co_return key;
}

async<key_service_answer> agent_core::call_service(call_key_service call) {
  // Timers stand still while the machine sleeps, so the token can expire without an attempt.
  if (status_.state == "attested" && status_.error.empty() && !has_token() &&
      !std::exchange(replacing_token_, true))
    begin();
  refresh_before(call.path);
  std::optional<error> refusal; // the gate's answer to the first try
  while (true) {
    if (replacing_token_)
      CUSTOS_CO_CHECK(co_await wait_for_token());
    if (applied_.services.kms.empty())
      co_return make_error(errc::unavailable, "no key service is configured on this host");
    if (!has_token())
      co_return error_without_token(status_, std::move(refusal));
    const auto services = of_group(applied_.services.kms, token_group_);
    if (services.empty())
      co_return make_error(errc::unavailable, "no key service of the group \"" + token_group_ +
                                                  "\", which attested this host, is configured");
    CUSTOS_CO_TRY(auto nodes, clients_.to(services));
    if (!call.node.empty())
      std::erase_if(nodes, [&call](const service_node& one) { return one.url != call.node; });
    if (nodes.empty())
      co_return make_error(errc::unavailable, "this host no longer uses the node " + call.node);
    const auto token = token_;
    node_caller::question question{
        call.method, call.path, call.body, {{"Authorization", "Bearer " + token}}, patience};
    if (!call.label.empty())
      question.headers.push_back({keyprovider::key_label_header, call.label});
    auto asked = nodes_.ask(requests_, std::move(question), std::move(nodes));
    auto answer = co_await std::move(asked);
    CUSTOS_CO_TRY(const auto response, std::move(answer.response));
    if (response.status == 200) {
      policy_.key_released();
      co_return key_service_answer{response.body, gateway::may_be_behind(response), answer.node};
    }
    auto e = http::error_of(response);
    if (!refusal && refresh_after(call.path, e, token)) {
      refusal = std::move(e);
      continue;
    }
    if (e.check == checks::gate_software)
      co_return with_software(std::move(e), status_.software);
    // A token that is too old for one provider is still good for the others.
    if (wants_new_token(e) && token == token_ && e.check != checks::gate_recent)
      replace_token(e);
    if (refusal || !is_worth_repeating(e))
      co_return e;
    refusal = std::move(e);
  }
}

/// Waits until the running attempt ends, or for new_token_patience. Fails if the agent stops.
async<> agent_core::wait_for_token() {
  return requests_.wait<result<void>>([this](const reply<void>& resume) {
    held_.push_back(resume);
    actor_.run_after(new_token_patience, [resume] { resume({}); });
  });
}

void agent_core::release_held(const result<void>& outcome) {
  replacing_token_ = false;
  for (const auto& resume : std::exchange(held_, {}))
    resume(outcome);
}

void agent_core::replace_token(const error& refusal) {
  if (refusal.code == errc::token_invalid) // no node takes it: its issuer may be at fault
    nodes_.avoid(attester_);
  drop_token();
  status_.state = "attesting";
  set_error(refusal);
  const auto wait_s = policy_.refused_by_gate(crypto::random_bytes(1)[0]);
  replacing_token_ = wait_s == 0 && is_worth_repeating(refusal);
  if (!replacing_token_)
    schedule(wait_s);
  report();
  if (replacing_token_)
    begin();
}

} // namespace custos::host
