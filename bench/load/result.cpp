#include "bench/load/result.hpp"

#include "adapters/json/writer.hpp"

#include <cmath>

namespace custos::load {

namespace {

double per(double amount, double n) {
  return n > 0 ? amount / n : 0;
}

/// Three decimals are more than any figure deserves, and keep files readable.
void write(json::writer& w, std::string_view name, double n) {
  w.name(name).decimal(std::round(n * 1000) / 1000);
}

std::int64_t signed_count(std::uint64_t n) {
  return static_cast<std::int64_t>(n);
}

void write_operation(json::writer& w, const tally& of, double seconds) {
  const auto& latency = of.latency;
  w.begin_object().name("count").number(signed_count(latency.count()));
  write(w, "per_second", per(static_cast<double>(latency.count()), seconds));
  w.name("errors").begin_object();
  for (const auto& [reason, count] : of.errors)
    w.name(reason).number(signed_count(count));
  w.end_object().name("latency_ms").begin_object();
  write(w, "mean", latency.mean().count() / 1000);
  write(w, "p50", in_ms(latency.percentile(50)));
  write(w, "p90", in_ms(latency.percentile(90)));
  write(w, "p99", in_ms(latency.percentile(99)));
  write(w, "p99_9", in_ms(latency.percentile(99.9)));
  write(w, "max", in_ms(latency.max()));
  w.end_object().name("histogram").begin_array();
  for (const auto& b : latency.buckets())
    w.begin_array().number(b.upper_bound.count()).number(signed_count(b.count)).end_array();
  w.end_array().end_object();
}

void write_server(json::writer& w, const server_result& s, std::uint64_t operations) {
  w.begin_object().name("pid").number(s.pid);
  write(w, "cpu_seconds", s.cpu_seconds);
  write(w, "cpu_us_per_operation", per(s.cpu_seconds * 1e6, static_cast<double>(operations)));
  w.name("resident_kib").begin_object().name("begin").number(s.resident_kib.begin);
  w.name("end").number(s.resident_kib.end).name("max").number(s.resident_kib.max).end_object();
  w.name("ended").boolean(s.ended).end_object();
}

void write_second(json::writer& w, const second_result& s) {
  w.begin_object();
  write(w, "second", s.second);
  write(w, "per_second", s.per_second);
  w.name("errors").number(s.errors);
  write(w, "p50_ms", s.p50_ms);
  write(w, "p99_ms", s.p99_ms);
  write(w, "max_ms", s.max_ms);
  if (s.server_cpu)
    write(w, "server_cpu", *s.server_cpu);
  if (s.server_resident_mib)
    write(w, "server_resident_mib", *s.server_resident_mib);
  w.end_object();
}

} // namespace

histogram run_result::latency() const {
  histogram all;
  for (const auto& [name, of] : operations)
    if (name != name_of(operation::connect))
      all.merge(of.latency);
  return all;
}

std::uint64_t run_result::failures() const {
  std::uint64_t sum = 0;
  for (const auto& [name, of] : operations)
    sum += of.failures();
  return sum;
}

std::string to_json(const run_result& r) {
  std::string out;
  json::writer w(out);
  w.begin_object().name("program").string("custos-load").name("version").string(r.version);
  w.name("mix").string(r.mix).name("loop").string(r.loop == loop_kind::open ? "open" : "closed");
  w.name("began").string(r.began);
  write(w, "seconds", r.seconds);
  w.name("targets").begin_array();
  for (const auto& target : r.targets)
    w.string(target);
  w.end_array().name("hosts").number(r.hosts);
  w.name("rate");
  r.rate ? w.decimal(*r.rate) : w.null();
  w.name("options").begin_object();
  for (const auto& [name, value] : r.options)
    w.name(name).string(value);
  w.end_object().name("operations").begin_object();
  for (const auto& [name, of] : r.operations) {
    w.name(name);
    write_operation(w, of, r.seconds);
  }
  w.end_object().name("client").begin_object().name("cores").number(r.client_cores);
  write(w, "cpu_seconds", r.client_cpu_seconds);
  w.end_object().name("servers").begin_array();
  const auto count = r.count();
  for (const auto& server : r.servers)
    write_server(w, server, count);
  w.end_array().name("series").begin_array();
  for (const auto& second : r.series)
    write_second(w, second);
  w.end_array().end_object();
  return out + "\n";
}

} // namespace custos::load
