// What stands between a socket and a service: a request read, its route found, its JSON decoded,
// the head of the answer written.

#include "actors/gateway/node_api.hpp"
#include "adapters/http/message.hpp"
#include "messages/protocol/gateway/wire.hpp"
#include "tests/http_request.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"

#include <benchmark/benchmark.h>
#include <malloc.h>
#include <string>

namespace {

using namespace custos;

constexpr std::size_t token_bytes = 1100; // of an attestation token, about
constexpr int heap_kept_bytes = 32 << 20;

std::string key_call() {
  const std::string body = R"({"key_bytes":32,"context":"aG9zdC03L3ZvbHVtZS0z"})";
  return "POST /keys/v1/providers/vault/generate HTTP/1.1\r\nHost: trust.example.org\r\n"
         "Authorization: Bearer " +
         std::string(token_bytes, 't') +
         "\r\nContent-Type: application/json\r\nContent-Length: " + std::to_string(body.size()) +
         "\r\n\r\n" + body;
}

void parse_key_call(benchmark::State& state) {
  const auto raw = key_call();
  const http::server_options limits;
  for (auto _ : state)
    if (!http::parse_request(as_bytes(raw), limits))
      state.SkipWithError("the request is not accepted");
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK(parse_key_call);

void write_head_of_answer(benchmark::State& state) {
  http::response answer;
  answer.body.assign(700, 'x');
  for (auto _ : state)
    benchmark::DoNotOptimize(http::internal::head_of(answer, 11, true));
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK(write_head_of_answer);

/// Among all routes of a node.
void find_route(benchmark::State& state) {
  gateway::node_ports ports;
  ports.hosts = std::make_shared<attestation::host_table>();
  const gateway::node_api api(std::move(ports));
  for (auto _ : state)
    if (api.routes().find("POST", "/keys/v1/providers/vault/generate").found == nullptr)
      state.SkipWithError("there is no such route");
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK(find_route);

/// Decodes evidence with a boot log of 34 KB, which makes 46 KB of JSON.
void decode_evidence(benchmark::State& state) {
  using attestation::test::recorded;
  const attestation::test::scene s(recorded("machines/debian-12-other-kernel/boot.bin"),
                                   attestation::test::ak_kind::p256, {crypto::hash_alg::sha256});
  // The baseline commit decodes a log of this size. Decoding does not parse the log.
  constexpr std::size_t log_bytes = 33'824;
  auto sent = s.good();
  sent.event_log.resize(log_bytes);
  const auto body = *gateway::encode_evidence(sent);
  // Whether the heap's end is given back at each turn, and fetched again, is chance.
  mallopt(M_TRIM_THRESHOLD, heap_kept_bytes);
  mallopt(M_MMAP_THRESHOLD, heap_kept_bytes);
  for (auto _ : state)
    if (!gateway::decode_evidence(body))
      state.SkipWithError("the evidence is not accepted");
  state.SetBytesProcessed(state.iterations() * static_cast<std::int64_t>(body.size()));
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK(decode_evidence);

} // namespace
