// A library for LD_PRELOAD under callgrind. Programs run many times slower there, and their timers would fire that much
// more often for each order. So this slows the clocks by $SLOW_FACTOR, from the second $SLOW_SINCE of 1970 on.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <time.h>

#define ORIGINAL(name) \
  static __typeof__(name) *original; \
  if (!original) original = dlsym(RTLD_NEXT, #name)

enum { SECOND = 1000000000 };
static int64_t factor = 1, since;

__attribute__((constructor)) static void read_settings(void) {
  factor = atoll(getenv("SLOW_FACTOR"));
  since = atoll(getenv("SLOW_SINCE")) * SECOND;
}

static int64_t nanoseconds(struct timespec time) { return time.tv_sec * SECOND + time.tv_nsec; }
static struct timespec time_of(int64_t count) { return (struct timespec){count / SECOND, count % SECOND}; }

// The other clocks, and all durations, count from 0.
static int64_t start_of(struct timespec time) { return nanoseconds(time) >= since ? since : 0; }

static struct timespec real(struct timespec slow) {
  int64_t start = start_of(slow);
  return time_of(start + (nanoseconds(slow) - start) * factor);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  ORIGINAL(clock_gettime);
  int result = original(clock, time);
  int64_t start = start_of(*time);
  *time = time_of(start + (nanoseconds(*time) - start) / factor);
  return result;
}

int timerfd_settime(int timer, int flags, const struct itimerspec *slow, struct itimerspec *old) {
  ORIGINAL(timerfd_settime);
  return original(timer, flags, &(struct itimerspec){real(slow->it_interval), real(slow->it_value)}, old);
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *slow) {
  ORIGINAL(pthread_cond_timedwait);
  struct timespec deadline = real(*slow);
  return original(condition, mutex, &deadline);
}

int sem_timedwait(sem_t *semaphore, const struct timespec *slow) {
  ORIGINAL(sem_timedwait);
  struct timespec deadline = real(*slow);
  return original(semaphore, &deadline);
}

// Valgrind 3.19 writes to the mask, and Dispatch passes a constant.
int sigsuspend(const sigset_t *mask) {
  ORIGINAL(sigsuspend);
  sigset_t copy = *mask;
  return original(&copy);
}
