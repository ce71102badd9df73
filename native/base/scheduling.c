// Thread priorities and context switch counts. See scheduling.h.
#include "scheduling.h"

#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include "napi.h"

int thread_lower_priority(int thread, int niceness) {
  const struct sched_param none = {0};
  // On Linux each call affects only the specified thread. The scheduler is set with a raw system call because
  // not every libc implements the wrapper.
  const bool is_lower = niceness > getpriority(PRIO_PROCESS, (id_t)thread);
  if (is_lower && setpriority(PRIO_PROCESS, (id_t)thread, niceness) < 0) return -errno;
  // Without SCHED_BATCH, a waking thread may preempt its waker even though another CPU is idle.
  return syscall(SYS_sched_setscheduler, thread, SCHED_BATCH, &none) < 0 ? -errno : 0;
}

long thread_sleep_count(void) {
  struct rusage usage;
  return getrusage(RUSAGE_THREAD, &usage) < 0 ? 0 : usage.ru_nvcsw;
}

// threadSleepCount() -> count. JS binding for `thread_sleep_count`.
static napi_value sleep_count(napi_env env, napi_callback_info info) {
  (void)info;
  return addon_make_number(env, (double)thread_sleep_count());
}

// threadYields(thread, niceness) -> 0 or a negative errno. JS binding for `thread_lower_priority`.
static napi_value lower_priority(napi_env env, napi_callback_info info) {
  napi_value arguments[2];
  if (!addon_arguments(env, info, arguments, 2)) return nullptr;
  int thread = (int)addon_integer(env, arguments[0]), niceness = (int)addon_integer(env, arguments[1]);
  return addon_exception_pending(env) ? nullptr
                                      : addon_make_number(env, thread_lower_priority(thread, niceness));
}

bool scheduling_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {
      {"threadYields", lower_priority},
      {"threadSleepCount", sleep_count},
  };
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
