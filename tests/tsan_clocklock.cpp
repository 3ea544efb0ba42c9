// Clang 14's ThreadSanitizer does not see pthread_mutex_clocklock, which std::timed_mutex calls. It
// would report every unlock as an error, and miss the order that the lock gives.

#include <chrono>
#include <ctime>
#include <pthread.h>

namespace {

std::chrono::nanoseconds duration_of(const timespec& time) {
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

} // namespace

/// Replaces glibc's function with pthread_mutex_timedlock, which the sanitizer sees, and returns
/// its result.
extern "C" int pthread_mutex_clocklock(pthread_mutex_t* mutex, clockid_t clock,
                                       const timespec* deadline) noexcept {
  timespec now{};
  clock_gettime(clock, &now);
  const auto end = std::chrono::system_clock::now().time_since_epoch() +
                   (duration_of(*deadline) - duration_of(now));
  const auto seconds = std::chrono::floor<std::chrono::seconds>(end);
  const timespec wall_deadline{seconds.count(), (end - seconds).count()};
  return pthread_mutex_timedlock(mutex, &wall_deadline);
}
