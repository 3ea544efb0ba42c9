#include "bench/load/host_client.hpp"

#include "actors/host/agent/transport.hpp"
#include "bench/load/update.hpp"

namespace custos::load {

namespace {

constexpr std::int64_t token_left_min_s = 30;
const std::vector<http::header> json_body{{"Content-Type", "application/json"}};

/// The answer came, and cannot be what it should be.
std::string unusable(const error& e) {
  return "unusable answer: " + e.message;
}

} // namespace

node_requests::node_requests(const target& node)
    : to(node), challenge(request_text("POST", "/attestation/v1/challenges", node.authority,
                                       json_body, "{}")) {}

host_client::host_client(client_thread& thread, const node_requests& node, virtual_host& host,
                         std::string provider)
    : node_(node), host_(host),
      provider_(std::move(provider)), identity_{host.certificate(), host.transport_key()},
      connection_(thread, node.to, &identity_) {}

task<answer> host_client::post(std::string_view path, std::string_view body) {
  const auto request = request_text("POST", path, node_.to.authority, json_body, body);
  co_return co_await connection_.ask(request);
}

task<std::string> host_client::enrol() {
  const auto request = host_.enrolment_request();
  if (!request)
    co_return request.failure().message;
  const auto a = co_await post("/attestation/v1/attestation-keys", *request);
  if (!a.good())
    co_return a.reason();
  const auto taken = host_.take_enrolment(a.body);
  co_return taken ? std::string() : unusable(taken.failure());
}

task<answer> host_client::send_evidence(const std::string& quoted) {
  if (const auto quote_alone = renewable_ ? host_.renewal(quoted) : std::nullopt) {
    auto a = co_await post("/attestation/v1/tokens/renewals", *quote_alone);
    if (a.status != 404)
      co_return a;
  }
  if (const auto brief = host_.evidence_by_digest(quoted)) {
    auto a = co_await post("/attestation/v1/tokens/by-digest", *brief);
    renewable_ = a.good();
    if (a.status != 404)
      co_return a;
  }
  renewable_ = false;
  const auto whole = host_.evidence(quoted);
  co_return co_await post("/attestation/v1/tokens", whole);
}

task<std::string> host_client::attest() {
  if (!host_.enrolled())
    if (auto why = co_await enrol(); !why.empty())
      co_return why;
  const auto challenge = co_await connection_.ask(node_.challenge);
  if (!challenge.good())
    co_return challenge.reason();
  const auto quoted = host_.quote(challenge.body);
  if (!quoted)
    co_return unusable(quoted.failure());
  const auto a = co_await send_evidence(*quoted);
  if (!a.good()) {
    auto why = a.reason();
    if (why == "refused: ak-certificate") // of another cluster, or too old: as the agent does
      host_.forget_enrolment();
    co_return why;
  }
  if (const auto taken = host_.take_token(a.body); !taken)
    co_return unusable(taken.failure());
  if (!provider_.empty())
    write_key_requests();
  co_return std::string();
}

task<std::string> host_client::ask_challenge() {
  const auto a = co_await connection_.ask(node_.challenge);
  co_return a.good() ? std::string() : a.reason();
}

bool host_client::attested(std::int64_t now) const {
  return !host_.token().empty() && host_.token_expires() > now + token_left_min_s;
}

task<std::string> host_client::update() {
  auto made = make_update(host_.name(), ++updates_);
  if (!made)
    co_return made.failure().message;
  host_.update(std::move(made->next), std::move(made->announcement));
  co_return co_await attest();
}

void host_client::reboot() {
  connection_.close();
  host_.reboot();
  renewable_ = false;
}

// ---- keys
// ----------------------------------------------------------------------------------------

void host_client::write_key_requests() {
  auto headers = json_body;
  headers.push_back({"Authorization", "Bearer " + std::string(host_.token())});
  const auto path = "/keys/v1/providers/" + provider_;
  generate_ = request_text("POST", path + "/generate", node_.to.authority, headers, "{}");
  if (!ciphertext_.empty())
    decrypt_ = request_text("POST", path + "/decrypt", node_.to.authority, headers,
                            R"({"ciphertext":")" + ciphertext_ + R"("})");
}

std::string host_client::take_key_answer(const answer& a) {
  if (a.status == 401)
    host_.forget_token();
  return a.good() ? std::string() : a.reason();
}

task<std::string> host_client::generate() {
  co_return take_key_answer(co_await connection_.ask(generate_));
}

task<std::string> host_client::decrypt() {
  co_return take_key_answer(co_await connection_.ask(decrypt_));
}

task<std::string> host_client::check_keys() {
  const auto made = co_await connection_.ask(generate_);
  if (!made.good())
    co_return made.reason();
  jose::jwe_reader reader(host_.transport_key());
  const auto first = host::open_released(reader, made.body);
  if (!first)
    co_return unusable(first.failure());
  ciphertext_ = crypto::base64url(first->ciphertext);
  write_key_requests();
  const auto opened = co_await connection_.ask(decrypt_);
  if (!opened.good())
    co_return opened.reason();
  const auto again = host::open_released(reader, opened.body);
  if (!again)
    co_return unusable(again.failure());
  co_return crypto::equal(first->key->reveal_secret(), again->key->reveal_secret())
      ? std::string()
      : "decrypt gave another key than generate";
}

} // namespace custos::load
