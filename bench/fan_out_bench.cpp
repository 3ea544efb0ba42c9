// What the rules of a call to many hosts cost the coordinator for each of them: called, answered,
// settled. Without sockets; ./dev bench fanout has them.

#include "actors/coordinator/fan_out/fan_out.hpp"

#include <benchmark/benchmark.h>

namespace {

using namespace custos::coordinator;

void fan_out_of(benchmark::State& state) {
  const auto hosts = static_cast<std::size_t>(state.range(0));
  std::vector<fan_out::target> targets;
  for (std::size_t i = 0; i < hosts; ++i)
    targets.push_back({"rack-17-host-" + std::to_string(i) + ".example.org", false});
  const fan_out::time now{std::chrono::hours(1)};
  std::size_t told = 0;
  for (auto _ : state) {
    fan_out rules(
        targets, {}, [] { return 0.5; }, [&told](const target_outcome&) { ++told; }, now);
    while (!rules.done())
      for (const auto& call : rules.due(now))
        rules.answered(call, {{}, true, 200, R"({"revision":17})", {}}, true, now);
    benchmark::DoNotOptimize(rules.take());
  }
  if (told != static_cast<std::size_t>(state.iterations()) * hosts)
    state.SkipWithError("not every host has one outcome");
  state.SetItemsProcessed(static_cast<std::int64_t>(told));
}
BENCHMARK(fan_out_of)->Arg(100)->Arg(2000);

} // namespace
