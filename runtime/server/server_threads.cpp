#include "runtime/server/server_threads.hpp"

#include "runtime/program/log.hpp"
#include "runtime/program/stop_signal.hpp"

#include <openssl/crypto.h>

namespace custos::runtime {

namespace {

/// How long a process that ends waits until its audit log is written.
constexpr std::chrono::seconds audit_stop_budget{5};

/// CAF waits until its threads have called this, not until they are gone. What OpenSSL keeps for a
/// thread goes here, for its exit handler may run before the thread's own clean-up.
struct leaves_openssl final : caf::thread_hook {
  void init(caf::actor_system&) override {}
  void thread_started() override {}
  void thread_terminates() override { OPENSSL_thread_stop(); }
};

} // namespace

int run_server(const std::string& name, std::unique_ptr<server_process> server) {
  for (;;) {
    if (const auto started = server->start(); !started) {
      const auto& why = started.failure();
      server.reset();
      log_error(name + ".start_failed", {{"field", why.field}, {"detail", why.message}});
      return exit_code_of_start(why);
    }
    const auto reason = await_stop();
    const int code = server->stop();
    const auto make_next = server->successor();
    server.reset();
    if (reason != stop_reason::restart || code != exit_ok) {
      log_info("process.stopped");
      return code;
    }
    log_info("process.restarting");
    server = make_next();
  }
}

actor_system_settings::actor_system_settings(unsigned threads) {
  add_message_types<caf::id_block::custos>();
  add_thread_hook<leaves_openssl>();
  // "sharing": an idle work-stealing worker sleeps up to 10 ms before it looks for work.
  set("scheduler.policy", caf::atom("sharing"));
  set("scheduler.max-threads", static_cast<std::size_t>(threads));
  set("scheduler.max-throughput", static_cast<std::size_t>(64));
}

server_threads::server_threads(const common_options& options)
    : pool(actor_threads(options.io_threads)), actor_config(actor_threads(options.threads)),
      system(actor_config), drain_time_(std::chrono::seconds(options.drain_s) / 2) {}

void server_threads::drain(http::server* api, http::server* operations) const {
  if (api != nullptr)
    api->drain(drain_time_);
  if (operations != nullptr)
    operations->drain(operations_drain_time);
}

void server_threads::end(const std::vector<caf::actor>& actors, const audit_api& log) {
  pool.stop();
  {
    caf::scoped_actor self(system);
    for (const auto& one : actors)
      caf::anon_send_exit(one, caf::exit_reason::user_shutdown);
    for (const auto& one : actors)
      self->wait_for(one);
    if (log) {
      self->request(log, audit_stop_budget, custos::drain{})
          .receive([](const drained&) {},
                   [](const caf::error&) { log_error("audit.drain_failed"); });
      caf::anon_send_exit(log, caf::exit_reason::user_shutdown);
    }
  }
  system.await_all_actors_done();
  // What was left there may hold actors, which have to go before their system.
  pool.clear();
}

} // namespace custos::runtime
