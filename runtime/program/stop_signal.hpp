#pragma once
// When a server is told to stop: SIGINT and SIGTERM are taken by a thread of their own, which needs
// nobody else and sees to it that the process ends.

#include <chrono>

namespace custos::runtime {

/// Blocks the signals here and in every thread made later, and begins to wait for them. Once,
/// before any other thread is made. A signal that comes before begin_to_serve() ends the process at
/// once, with exit_ok: what is on disk stands that at any moment. After one that comes later the
/// process has `longest` to end, whatever hangs; then it ends with exit_internal. False: the system
/// refused.
[[nodiscard]] bool watch_for_stop(std::chrono::seconds longest);

/// From now on callers are answered, and what they were told has to be true after the end.
void begin_to_serve();

enum class stop_reason : bool { end, restart };

/// The server has started: tells the service manager, and blocks until it is to stop.
stop_reason await_stop();

/// Makes await_stop() return stop_reason::restart once. Any thread may call it.
void request_restart();

/// The server itself wants to stop, in order, as soon as it has started. Any thread.
void request_stop();

} // namespace custos::runtime
