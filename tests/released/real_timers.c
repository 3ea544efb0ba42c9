// tests/system/released.py preloads this in front of libfaketime. For a timer that is already due,
// Asio sets an absolute time on the monotonic clock. libfaketime would add the age of the recording
// to that time, and all timers of the thread would stall.
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

int timerfd_settime(int timer, int flags, const struct itimerspec* next, struct itimerspec* old) {
  return (int)syscall(SYS_timerfd_settime, timer, flags, next, old);
}
