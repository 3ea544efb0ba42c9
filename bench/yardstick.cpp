// What `./dev bench --check` holds our hot paths against (bench/check.py): fixed work of libraries,
// measured in the same process and between the same moments. Each is of another kind, since a busy
// or another machine does not slow down all kinds alike. Nothing of ours is in here, and nothing
// may change: the baseline commit must do the same work.

#include <array>
#include <benchmark/benchmark.h>
#include <map>
#include <memory>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <string>
#include <string_view>
#include <vector>

namespace {

template <auto Free>
struct freed_by {
  template <class T>
  void operator()(T* p) const {
    Free(p);
  }
};
using cipher_ctx = std::unique_ptr<EVP_CIPHER_CTX, freed_by<EVP_CIPHER_CTX_free>>;
using digest_ctx = std::unique_ptr<EVP_MD_CTX, freed_by<EVP_MD_CTX_free>>;
using cipher = std::unique_ptr<EVP_CIPHER, freed_by<EVP_CIPHER_free>>;
using key = std::unique_ptr<EVP_PKEY, freed_by<EVP_PKEY_free>>;

void must(benchmark::State& state, bool done) {
  if (!done)
    state.SkipWithError("OpenSSL does not do it");
}

/// Arithmetic with large numbers: verifies a P-256 signature.
void yardstick_signature(benchmark::State& state) {
  const key k(EVP_EC_gen("P-256"));
  const std::array<unsigned char, 64> message{};
  std::array<unsigned char, 128> signature{};
  std::size_t size = signature.size();
  const digest_ctx context(EVP_MD_CTX_new());
  must(state, EVP_DigestSignInit_ex(context.get(), nullptr, "SHA256", nullptr, nullptr, k.get(),
                                    nullptr) == 1 &&
                  EVP_DigestSign(context.get(), signature.data(), &size, message.data(),
                                 message.size()) == 1);
  for (auto _ : state) {
    EVP_MD_CTX_reset(context.get());
    must(state, EVP_DigestVerifyInit_ex(context.get(), nullptr, "SHA256", nullptr, nullptr, k.get(),
                                        nullptr) == 1 &&
                    EVP_DigestVerify(context.get(), signature.data(), size, message.data(),
                                     message.size()) == 1);
  }
}
BENCHMARK(yardstick_signature);

/// Many small calls of OpenSSL: seals 32 octets under a fresh key, AES-256-GCM.
void yardstick_cipher(benchmark::State& state) {
  const cipher gcm(EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr));
  std::array<unsigned char, 44> secret{};
  std::array<unsigned char, 64> out{};
  int size = 0;
  for (auto _ : state) {
    const cipher_ctx context(EVP_CIPHER_CTX_new());
    must(state, RAND_bytes(secret.data(), secret.size()) == 1 &&
                    EVP_EncryptInit_ex2(context.get(), gcm.get(), secret.data(), secret.data() + 32,
                                        nullptr) == 1 &&
                    EVP_EncryptUpdate(context.get(), out.data(), &size, secret.data(), 32) == 1 &&
                    EVP_EncryptFinal_ex(context.get(), out.data() + size, &size) == 1);
  }
}
BENCHMARK(yardstick_cipher);

/// Long runs through octets: base64 of 16 KiB decoded.
void yardstick_octets(benchmark::State& state) {
  const std::string text(std::size_t{16} << 10U, 'Q');
  std::vector<unsigned char> out(text.size());
  for (auto _ : state) {
    must(state, EVP_DecodeBlock(out.data(), reinterpret_cast<const unsigned char*>(text.data()),
                                static_cast<int>(text.size())) > 0);
    benchmark::ClobberMemory();
  }
}
BENCHMARK(yardstick_octets);

/// Short texts taken apart, copied, compared and freed.
void yardstick_text(benchmark::State& state) {
  constexpr std::string_view text =
      "host: trust.example.org\naccept: application/json\nuser-agent: something/1.0 of a host\n"
      "content-type: application/json; charset=utf-8\ncontent-length: 1234\nconnection: close\n";
  for (auto _ : state) {
    std::map<std::string, std::string, std::less<>> fields;
    for (auto rest = text; !rest.empty();) {
      const auto line = rest.substr(0, rest.find('\n'));
      const auto colon = line.find(": ");
      fields.emplace(line.substr(0, colon), line.substr(colon + 2));
      rest.remove_prefix(line.size() + 1);
    }
    benchmark::DoNotOptimize(fields);
  }
}
BENCHMARK(yardstick_text);

} // namespace
