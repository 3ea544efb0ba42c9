// Tests preload this in front of libfaketime. The servers contain jemalloc, which makes the first two
// calls while it starts. libfaketime would allocate memory to answer them, and wait forever.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec* now) {
  if (clock == CLOCK_MONOTONIC_COARSE)
    return (int)syscall(SYS_clock_gettime, clock, now);
  int (*next)(clockid_t, struct timespec*) = dlsym(RTLD_NEXT, "clock_gettime");
  return next(clock, now);
}

int pthread_cond_init(pthread_cond_t* condition, const pthread_condattr_t* attributes) {
  if (!attributes) {
    *condition = (pthread_cond_t)PTHREAD_COND_INITIALIZER;
    return 0;
  }
  int (*next)(pthread_cond_t*, const pthread_condattr_t*) = dlsym(RTLD_NEXT, "pthread_cond_init");
  return next(condition, attributes);
}

// For a timer that is already due, Asio sets an absolute time on the monotonic clock. libfaketime
// would add its offset to that time, and all timers of the thread would stall.
int timerfd_settime(int timer, int flags, const struct itimerspec* next, struct itimerspec* old) {
  return (int)syscall(SYS_timerfd_settime, timer, flags, next, old);
}
