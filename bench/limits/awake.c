// Keeps all CPUs from halting during a timed benchmark by spinning at idle priority. On a busy host, waking a
// halted virtual CPU can take milliseconds, which would show up as disk, thread or request latency. On bare
// metal the effect is that of the kernel's idle=poll.
//
// Usage: awake (runs until stdin is closed)
#include <pthread.h>
#include <sched.h>

#include "frames.h"

static void *spin(void *cpu) {
  cpu_set_t cpu_mask;
  CPU_ZERO(&cpu_mask);
  CPU_SET((size_t)cpu, &cpu_mask);
  const struct sched_param param = {0};
  if (pthread_setaffinity_np(pthread_self(), sizeof cpu_mask, &cpu_mask) != 0) return nullptr;
  if (sched_setscheduler(0, SCHED_IDLE, &param) < 0) die("sched_setscheduler");
  for (;;) __asm__ volatile("" ::: "memory");
}

int main(void) {
  cpu_set_t allowed_cpus;
  if (sched_getaffinity(0, sizeof allowed_cpus, &allowed_cpus) < 0) die("sched_getaffinity");
  for (size_t i = 0; i < CPU_SETSIZE; i++) {
    pthread_t thread;
    if (CPU_ISSET(i, &allowed_cpus) && pthread_create(&thread, nullptr, spin, (void *)i) != 0)
      die("pthread_create");
  }
  char byte;
  while (read(0, &byte, 1) > 0) continue;
  return 0;
}
