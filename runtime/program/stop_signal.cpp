#include "runtime/program/stop_signal.hpp"

#include "adapters/process/exit_codes.hpp"
#include "runtime/program/log.hpp"
#include "runtime/program/notify.hpp"

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <string>
#include <thread>
#include <unistd.h>

namespace custos::runtime {

namespace {

enum class life : int { starting, running, restarting, stopping };

std::atomic<life> now_in = life::starting;
std::atomic<bool> asked_by_itself = false;

sigset_t stop_signals() {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGINT);
  sigaddset(&set, SIGTERM);
  return set;
}

[[noreturn]] void end_now(int code) {
  flush_log();
  std::_Exit(code);
}

void take_signals(std::chrono::seconds longest) {
  const auto set = stop_signals();
  int received = 0;
  while (sigwait(&set, &received) != 0) {
  }
  log_info("process.stopping", {{"signal", received == SIGINT ? "SIGINT" : "SIGTERM"}});
  const auto before = now_in.exchange(life::stopping);
  if (before == life::starting && !asked_by_itself)
    end_now(exit_ok);
  now_in.notify_all();
  std::this_thread::sleep_for(longest); // the one sleep: a bound on everything else
  log_error("process.stop_timeout", {{"seconds", std::to_string(longest.count())}});
  end_now(exit_internal);
}

} // namespace

bool watch_for_stop(std::chrono::seconds longest) {
  const auto set = stop_signals();
  if (pthread_sigmask(SIG_BLOCK, &set, nullptr) != 0)
    return false;
  std::thread(take_signals, longest).detach();
  return true;
}

void begin_to_serve() {
  auto expected = life::starting;
  now_in.compare_exchange_strong(expected, life::running);
}

stop_reason await_stop() {
  begin_to_serve();
  if (now_in == life::running) {
    if (!notify_service_manager("READY=1"))
      log_warning("process.notify", {{"detail", "the service manager was not told"}});
    now_in.wait(life::running);
  }
  if (auto expected = life::restarting; now_in.compare_exchange_strong(expected, life::running))
    return stop_reason::restart;
  notify_service_manager("STOPPING=1");
  return stop_reason::end;
}

void request_restart() {
  begin_to_serve();
  auto expected = life::running;
  now_in.compare_exchange_strong(expected, life::restarting);
  now_in.notify_all();
}

void request_stop() {
  asked_by_itself = true;
  // To the thread above, as if the service manager had asked: everything in hand ends first.
  if (::kill(::getpid(), SIGTERM) != 0)
    end_now(exit_internal);
}

} // namespace custos::runtime
