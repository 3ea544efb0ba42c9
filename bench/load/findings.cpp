#include "bench/load/findings.hpp"

namespace custos::load {

namespace {

/// Less than this part of the rate asked for is "did not keep up"; arrivals are random, so a short
/// run misses it by some.
constexpr double kept_up = 0.95;
/// More of the machine's processors than this is "had none left".
constexpr double processors_full = 0.9;

std::string ms(histogram::duration d) {
  return figure(in_ms(d));
}

std::string mib(std::int64_t kib) {
  return figure(static_cast<double>(kib) / 1024) + " MiB";
}

/// Who made the load.
std::string clients(const run_result& r) {
  return counted(static_cast<std::uint64_t>(r.hosts), r.mix == "fanout" ? "caller" : "host");
}

std::string headline(const run_result& r) {
  if (r.count() == 0)
    return r.mix + ": " + clients(r) + ", " +
           (r.failures() == 0 ? "no operations" : "every operation failed");
  return r.mix + ": " + figure(static_cast<double>(r.count()) / r.seconds) +
         " operations a second, 99 % within " + ms(r.latency().percentile(99)) + " ms";
}

std::string pace_finding(const run_result& r) {
  const auto what = counted(r.count() + r.failures(), "operation") + " of " + clients(r) + " in " +
                    figure(r.seconds) + " s";
  if (r.loop == loop_kind::closed)
    return what + ", each sent when the answer before it had come (closed loop).";
  return what + (r.rate ? "; " + figure(*r.rate) + " a second were asked for" : "") +
         " (open loop). Latency counts from the moment an operation was due.";
}

std::string failed(const run_result& r) {
  const auto n = r.failures();
  if (n == 0)
    return "None failed.";
  return grouped(n) + " failed (" + share(n, n + r.count()) + "); latencies are of the others.";
}

void add_servers(std::vector<std::string>& facts, const run_result& r) {
  if (r.servers.empty())
    return;
  const auto cpu = server_cpu_seconds(r);
  const auto n = static_cast<double>(r.count() + r.failures());
  std::string used = "The servers used " + figure(cpu / r.seconds) + " processors";
  if (n > 0 && cpu > 0)
    used += ", " + figure(cpu * 1e6 / n) + " µs for an operation: one processor is enough for " +
            figure(n / cpu) + " a second";
  facts.push_back(used + ".");
  resident_memory sum;
  for (const auto& s : r.servers) {
    sum.begin += s.resident_kib.begin;
    sum.end += s.resident_kib.end;
    sum.max += s.resident_kib.max;
  }
  auto memory = "Their memory went from " + mib(sum.begin) + " to " + mib(sum.end) + ", at most " +
                mib(sum.max);
  if (r.mix == "idle" && r.hosts > 0 && sum.end > sum.begin)
    memory += ": " +
              figure(static_cast<double>(sum.end - sum.begin) / static_cast<double>(r.hosts)) +
              " KiB for a host";
  facts.push_back(memory + ".");
}

std::vector<std::string> warnings(const run_result& r) {
  std::vector<std::string> out;
  const auto started = static_cast<double>(r.count() + r.failures()) / r.seconds;
  if (r.rate && started < kept_up * *r.rate)
    out.push_back("Only " + figure(started) + " of " + figure(*r.rate) +
                  " operations a second were finished: the load was more than the servers, or the "
                  "hosts of this run, could carry. Latencies grow for as long as that goes on.");
  for (const auto& s : r.servers)
    if (s.ended)
      out.push_back("Server process " + std::to_string(s.pid) + " ended during the run.");
  const auto used = (r.client_cpu_seconds + server_cpu_seconds(r)) / r.seconds;
  const auto cores = static_cast<double>(r.client_cores);
  if (cores > 0 && used > processors_full * cores)
    out.push_back("The " + counted(static_cast<std::uint64_t>(r.client_cores), "processor") +
                  " of this machine had no time left, and custos-load itself took " +
                  figure(r.client_cpu_seconds / r.seconds) +
                  ". Servers with a machine of their own do more.");
  return out;
}

table operations(const run_result& r) {
  table t{
      {"operation", "answered", "a second", "failed", "p50 ms", "p90", "p99", "p99.9", "longest"},
      1,
      {}};
  for (const auto& [name, of] : r.operations) {
    const auto& l = of.latency;
    t.rows.push_back({name, grouped(l.count()), figure(static_cast<double>(l.count()) / r.seconds),
                      grouped(of.failures()), ms(l.percentile(50)), ms(l.percentile(90)),
                      ms(l.percentile(99)), ms(l.percentile(99.9)), ms(l.max())});
  }
  return t;
}

table errors(const run_result& r) {
  table t{{"failed", "why", "times", "of all"}, 2, {}};
  for (const auto& [name, of] : r.operations)
    for (const auto& [reason, count] : of.errors)
      t.rows.push_back(
          {name, reason, grouped(count), share(count, of.latency.count() + of.failures())});
  return t;
}

table processes(const run_result& r) {
  const auto mib = [](std::int64_t kib) { return figure(static_cast<double>(kib) / 1024); };
  table t{{"process", "processors", "MiB at first", "at last", "at most"}, 1, {}};
  for (const auto& s : r.servers)
    t.rows.push_back({"server " + std::to_string(s.pid), figure(s.cpu_seconds / r.seconds),
                      mib(s.resident_kib.begin), mib(s.resident_kib.end), mib(s.resident_kib.max)});
  t.rows.push_back({"custos-load", figure(r.client_cpu_seconds / r.seconds), "", "", ""});
  return t;
}

} // namespace

double server_cpu_seconds(const run_result& r) {
  double sum = 0;
  for (const auto& s : r.servers)
    sum += s.cpu_seconds;
  return sum;
}

std::vector<table> tables(const run_result& r) {
  std::vector<table> out;
  if (r.seconds <= 0) // made by hand: nothing can be said about a second
    return out;
  for (auto& t : {operations(r), errors(r), processes(r)})
    if (!t.rows.empty())
      out.push_back(t);
  return out;
}

findings find(const run_result& r) {
  findings out;
  out.headline = headline(r);
  if (r.seconds <= 0)
    return out;
  out.facts = {pace_finding(r), failed(r)};
  add_servers(out.facts, r);
  out.warnings = warnings(r);
  return out;
}

} // namespace custos::load
