#include "runtime/host/tpm_proofs.hpp"

#include "runtime/host/local_api.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

namespace {

template <class Answer, class Message>
async<Answer> ask_tpm(bridge& calls, const managed_tpm_api& tpm, const Message& message) {
  const auto ask = [&](auto done) {
    calls.ask<Answer>(tpm, attest_budget, Message(message), std::move(done));
  };
  co_return co_await called_back<result<Answer>>(ask);
}

} // namespace

async<protocol::shown_tpm> show_tpm(bridge& calls, managed_tpm_api tpm, bool makes_slow_keys) {
  get_tpm_identity wanted;
  CUSTOS_CO_TRY(const auto own, co_await ask_tpm<tpm_identity>(calls, tpm, wanted));
  protocol::shown_tpm out;
  out.ak_name = crypto::base64url(own.ak_name);
  out.keys.push_back({"", crypto::base64url(own.ek_public)});
  static constexpr std::array kinds{"rsa-2048", "ecc-p256", "ecc-p384", "rsa-3072"};
  wanted.only_if_quick = !makes_slow_keys;
  for (const auto* const kind : kinds) {
    wanted.ek = kind;
    const auto other = co_await ask_tpm<tpm_identity>(calls, tpm, wanted);
    if (other ? other->is_ek_slow : other.failure().code == errc::timeout)
      out.has_slow_keys = true;
    else if (!other)
      log_warning("host.ek_not_shown", {{"ek", kind}, {"detail", other.failure().message}});
    else if (!other->ek_public.empty() && other->ek_public != own.ek_public)
      out.keys.push_back({kind, crypto::base64url(other->ek_public)});
  }
  co_return out;
}

async<std::string> answer_challenge(bridge& calls, managed_tpm_api tpm,
                                    protocol::key_challenge challenge,
                                    crypto::sha256_digest certificate) {
  activate_credential wanted;
  wanted.ek = challenge.kind.value_or("");
  CUSTOS_CO_TRY(wanted.credential_blob, crypto::from_base64url(challenge.credential_blob));
  CUSTOS_CO_TRY(wanted.encrypted_secret, crypto::from_base64url(challenge.encrypted_secret));
  CUSTOS_CO_TRY(const auto opened, co_await ask_tpm<credential_activated>(calls, tpm, wanted));
  co_return crypto::base64url(protocol::tpm_proof(opened.secret->reveal_secret(), certificate));
}

} // namespace custos::runtime
