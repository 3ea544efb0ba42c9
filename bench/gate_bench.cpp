// What one call of a host costs this side of the key server: the six steps of the gate, unwrapping
// under a primary key in memory, and the JWE; and the fast path, which does all of it. One thread.

#include "actors/attestation/token/token.hpp"
#include "actors/keyprovider/gate/gate.hpp"
#include "actors/keyprovider/gate/token_reader.hpp"
#include "actors/keyprovider/release/key_fast_path.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"

#include <benchmark/benchmark.h>
#include <cstdlib>

namespace {

using namespace custos;
using namespace custos::keyprovider;

constexpr std::int64_t now = 1'800'000'000;

template <class T>
T must(result<T> r) {
  if (!r)
    std::abort();
  return *std::move(r);
}

/// A host with a token, a provider, and a ciphertext of that host.
struct scene {
  crypto::key host_key = must(crypto::generate_p256());
  crypto::key token_key = must(crypto::generate_p256());
  std::vector<jose::trusted_key> keys{{"k1", token_key, "ES256"}};
  crypto::secret_bytes primary = crypto::random_secret(32);
  config_ptr config;
  decrypt_key call;

  scene() {
    attestation::token_claims claims;
    claims.issuer = "https://trust.example";
    claims.host = "host-7";
    claims.issued = now;
    claims.expires = now + 3600;
    claims.id = "id";
    claims.nonce = bytes(32, 1);
    const auto thumbprint = must(jose::thumbprint_digest(host_key));
    std::copy(thumbprint.begin(), thumbprint.end(), claims.key_thumbprint.begin());
    claims.image = "debian";
    claims.image_version = "12.7";
    claims.bank = "sha256";
    claims.pcrs_used = {0, 1, 2, 3, 4, 5, 7};
    claims.ak_name = bytes(34, 5);
    auto snapshot = std::make_shared<config_snapshot>();
    snapshot->tpm_cas["vendor"] = {"vendor", {}};
    snapshot->base_images["debian"] = {"debian", "12.7", "sha256", {}};
    auto& vault = snapshot->key_providers["vault"];
    vault.name = "vault";
    vault.primary_key_id = "pk-1";
    vault.mode = primary_key_mode::local;
    config = snapshot;
    ciphertext_identity identity;
    identity.provider = "vault";
    identity.primary_key_id = "pk-1";
    call.context = to_bytes("host-7/volume-3");
    identity.context_hash = crypto::sha256(call.context);
    const auto fresh = crypto::random_secret(fresh_key_bytes);
    const wrapped_key wrapped{
        {}, must(crypto::aes_kwp_wrap(primary.reveal_secret(), fresh.reveal_secret())), {}};
    call.caller = {must(attestation::make_token(
                       claims, must(attestation::make_token_signer(token_key, "ES256", "k1")))),
                   host_key.spki_der(), "192.0.2.7:1"};
    call.provider = "vault";
    call.ciphertext =
        must(seal_key(identity, wrapped, fresh, call.context, crypto::random_secret(32)));
  }
  static gate_limits limits() {
    gate_limits out;
    out.calls_burst_max = 4'000'000'000U; // the rate limit is judged, and never reached
    out.calls_per_second_max = 4'000'000'000U;
    return out;
  }
  [[nodiscard]] token_check tokens() const {
    return tokens_of("https://trust.example", [this](std::int64_t) { return keys; });
  }
  [[nodiscard]] gate make_gate() const { return gate(tokens(), limits()); }
  [[nodiscard]] crypto::secret_bytes open() const {
    const auto parsed = must(parse_ciphertext(call.ciphertext));
    const auto fresh =
        must(crypto::aes_kwp_unwrap(primary.reveal_secret(), parsed.wrapped.ciphertext));
    return must(open_key(parsed, call.context, fresh));
  }
  [[nodiscard]] bytes seal(const crypto::secret_bytes& key) const {
    ciphertext_identity identity;
    identity.provider = "vault";
    identity.primary_key_id = "pk-2";
    const auto nonce = crypto::random_bytes(nonce_bytes);
    std::copy(nonce.begin(), nonce.end(), identity.nonce.begin());
    identity.context_hash = crypto::sha256(call.context);
    const auto fresh = crypto::random_secret(fresh_key_bytes);
    const wrapped_key wrapped{
        {}, must(crypto::aes_kwp_wrap(primary.reveal_secret(), fresh.reveal_secret())), {}};
    return must(seal_key(identity, wrapped, fresh, call.context, key));
  }
};

void gate_with_known_token(benchmark::State& state) {
  const scene s;
  auto g = s.make_gate();
  for (auto _ : state)
    benchmark::DoNotOptimize(must(g.admit(s.call, s.config, now)));
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK(gate_with_known_token);

void gate_with_new_token(benchmark::State& state) {
  const scene s;
  auto g = s.make_gate();
  for (auto _ : state) {
    g.forget_verdicts();
    benchmark::DoNotOptimize(must(g.admit(s.call, s.config, now)));
  }
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK(gate_with_new_token);

void local_unwrap(benchmark::State& state) {
  const scene s;
  for (auto _ : state)
    benchmark::DoNotOptimize(s.open());
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK(local_unwrap);

void decrypt_whole(benchmark::State& state) {
  const scene s;
  auto g = s.make_gate();
  for (auto _ : state) {
    const auto granted = must(g.admit(s.call, s.config, now));
    const auto key = s.open();
    benchmark::DoNotOptimize(must(jose::encrypt_ecdh_es_a256kw(
        granted.transport_key, granted.transport_key_id, key.reveal_secret())));
  }
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK(decrypt_whole);

/// What a key of the host's own costs beside the gate: out of its JWE, and sealed.
void encrypt_whole(benchmark::State& state) {
  const scene s;
  auto g = s.make_gate();
  const auto own = must(crypto::generate_p256());
  const auto public_half = must(crypto::public_key_from_spki(own.spki_der()));
  encrypt_key call{s.call.caller, "vault", "", s.call.context};
  call.jwe = must(
      jose::encrypt_ecdh_es_a256kw(public_half, "own", crypto::random_secret(32).reveal_secret()));
  for (auto _ : state) {
    benchmark::DoNotOptimize(must(g.admit(call, s.config, now)));
    benchmark::DoNotOptimize(s.seal(must(jose::decrypt_ecdh_es_a256kw(own, call.jwe))));
  }
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK(encrypt_whole);

/// One ciphertext of a rewrap, under primary keys in memory.
void rewrap_one(benchmark::State& state) {
  const scene s;
  for (auto _ : state)
    benchmark::DoNotOptimize(s.seal(s.open()));
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK(rewrap_one);

// ---- the fast path ------------------------------------------------------------------------------

/// One that has the primary key. Its records are dropped, and count as written.
class fast_path {
public:
  explicit fast_path(const scene& s) : path_(dependencies_of(s)) {
    ready_provider present;
    present.keys["pk-1"] = {std::make_shared<crypto::secret_bytes>(s.primary.clone()), true, true,
                            0, now + 1};
    const auto keys = std::make_shared<ready_keys>();
    keys->show(std::move(present));
    path_.offer("vault", keys);
    path_.agree_with(s.config);
  }
  template <class Call>
  void serve(benchmark::State& state,
             bool (key_fast_path::*how)(const Call&, const key_fast_path::key_done&),
             const Call& call) {
    std::int64_t released = 0;
    for (auto _ : state)
      if (!(path_.*how)(call,
                        [&released](const result<key_released>& r) { released += r ? 1 : 0; }))
        state.SkipWithError("the fast path does not serve the call");
    if (released != state.iterations())
      state.SkipWithError("a key was refused");
    state.SetItemsProcessed(released);
  }

private:
  static key_fast_path_dependencies dependencies_of(const scene& s) {
    key_fast_path_dependencies d;
    const auto cell = std::make_shared<config_cell>();
    cell->publish(s.config);
    d.config = cell;
    d.now = [] { return now; };
    d.check_token = s.tokens();
    d.write_audit = [](const audit_record&, const std::function<void(bool)>& done) { done(true); };
    d.uses = std::make_shared<use_table>(now);
    d.gate = scene::limits();
    return d;
  }
  key_fast_path path_;
};

void fast_path_generate(benchmark::State& state) {
  const scene s;
  const generate_key call{s.call.caller, "vault", 32, s.call.context};
  fast_path(s).serve(state, &key_fast_path::generate, call);
}
BENCHMARK(fast_path_generate);

void fast_path_decrypt(benchmark::State& state) {
  const scene s;
  fast_path(s).serve(state, &key_fast_path::decrypt, s.call);
}
BENCHMARK(fast_path_decrypt);

} // namespace
