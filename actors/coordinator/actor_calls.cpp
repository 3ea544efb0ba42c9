#include "actors/coordinator/actor_calls.hpp"

namespace custos::coordinator {

namespace {

job starter_of(later<void> work) {
  return [kept = std::make_shared<later<void>>(std::move(work))] { start(std::move(*kept)); };
}

} // namespace

error actor_is_full() {
  return overloaded("too many calls wait for the coordinator's disk");
}

later<void> after_waiting_calls(const coordinator_ports& ports) {
  const auto at_once = [](const auto& done) { done(true); };
  co_await awaited<bool>(ports, at_once);
}

void start_on_actor(const coordinator_ports& ports, later<void> work) {
  ports.actor.resume(starter_of(std::move(work)));
}

void start_reading(const coordinator_ports& ports, later<void> work) {
  ports.resume_read(starter_of(std::move(work)));
}

later<target_outcomes> call_members(const coordinator_ports& ports, fan_out_order order) {
  return awaited<target_outcomes>(ports, [&ports, order = std::move(order)](auto done) mutable {
    ports.fan_out(std::move(order), std::move(done));
  });
}

async<std::string> own_audit_records(const coordinator_ports& ports, audit::record_query query) {
  return awaited<result<std::string>>(ports, [&ports, query = std::move(query)](auto done) {
    ports.audit_log.records(query, std::move(done));
  });
}

async<std::string> own_audit_state(const coordinator_ports& ports) {
  return awaited<result<std::string>>(
      ports, [&ports](auto done) { ports.audit_log.state(std::move(done)); });
}

} // namespace custos::coordinator
