// Worker threads and completion queues. See threads.h.
#include "threads.h"

#include <signal.h>
#include <time.h>

#include "scheduling.h"

// Jobs keep their data on the heap, so a small stack suffices.
enum { STACK_BYTES = 256 << 10 };

void job_append(struct job **first, struct job **last, struct job *job) {
  job->next = nullptr;
  if (*first) (*last)->next = job;
  else *first = job;
  *last = job;
}

bool thread_start(pthread_t *thread, void *(*run)(void *data), void *data) {
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, STACK_BYTES);
  // Block signals in the new thread; Node's threads handle them.
  sigset_t all, old_mask;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &old_mask);
  int error = pthread_create(thread, &attributes, run, data);
  pthread_sigmask(SIG_SETMASK, &old_mask, nullptr);
  pthread_attr_destroy(&attributes);
  return error == 0;
}

void completions_open(struct completions *completions, struct hub *hub) {
  pthread_mutex_init(&completions->mutex, nullptr);
  completions->first = completions->last = nullptr;
  completions->hub = hub;
}

struct job *completions_take(struct completions *completions) {
  pthread_mutex_lock(&completions->mutex);
  struct job *jobs = completions->first;
  completions->first = completions->last = nullptr;
  pthread_mutex_unlock(&completions->mutex);
  return jobs;
}

void completions_add(struct job *job) {
  struct completions *completions = job->completions;
  pthread_mutex_lock(&completions->mutex);
  // If the list is not empty, a wakeup is already pending.
  bool wake = completions->first == nullptr;
  job_append(&completions->first, &completions->last, job);
  pthread_mutex_unlock(&completions->mutex);
  // A thread that is woken under the lock may preempt its holder, only to block on it.
  if (wake) hub_wake(completions->hub);
}

// Waits for a wakeup. Unless `forever` is set, returns false after a one-second timeout.
static bool await_wakeup(struct worker *worker, bool forever) {
  if (forever) {
    sem_wait(&worker->wakeups);  // an interruption counts as a wakeup
    return true;
  }
  struct timespec deadline;
  clock_gettime(CLOCK_REALTIME, &deadline);  // the semaphore's clock; a backward step only delays the timeout
  deadline.tv_sec++;
  return sem_timedwait(&worker->wakeups, &deadline) == 0 || errno != ETIMEDOUT;
}

// Waits for work, calling `idle` once if none arrives within a second.
static void await_work(struct worker *worker) {
  bool idle_called = worker->idle == nullptr;
  while (!worker->first && !worker->stopping) {
    worker->waiting_threads++;
    pthread_mutex_unlock(&worker->mutex);
    bool signaled = await_wakeup(worker, idle_called);
    pthread_mutex_lock(&worker->mutex);
    worker->waiting_threads--;
    worker->signal_pending = false;
    if (signaled) continue;
    idle_called = true;
    pthread_mutex_unlock(&worker->mutex);
    worker->idle(worker->idle_data);
    pthread_mutex_lock(&worker->mutex);
  }
}

// Unlocks the worker, and wakes a thread if a job is queued. That thread wakes the next one if necessary, so
// a burst of jobs does not cost the JS thread a system call each.
static void unlock_and_dispatch(struct worker *worker) {
  bool wake = worker->first && worker->waiting_threads > 0 && !worker->signal_pending;
  worker->signal_pending |= wake;
  pthread_mutex_unlock(&worker->mutex);
  if (wake) sem_post(&worker->wakeups);
}

static void *worker_main(void *data) {
  struct worker *worker = data;
  if (worker->niceness != 0) thread_lower_priority(0, worker->niceness);
  for (;;) {
    pthread_mutex_lock(&worker->mutex);
    await_work(worker);
    struct job *job = worker->first;
    if (job) worker->first = job->next;
    unlock_and_dispatch(worker);
    if (!job) return nullptr;
    job->run(job);
    pthread_mutex_lock(&worker->mutex);
    worker->job_count--;
    pthread_mutex_unlock(&worker->mutex);
    completions_add(job);
  }
}

static bool add_thread(struct worker *worker) {
  if (!thread_start(&worker->threads[worker->thread_count], worker_main, worker)) return false;
  worker->thread_count++;
  return true;
}

static struct worker *worker_new(uint32_t max_threads, int niceness, void (*idle)(void *data), void *data) {
  struct worker *worker = calloc(1, sizeof *worker + max_threads * sizeof(pthread_t));
  if (!worker) return nullptr;
  worker->max_threads = max_threads;
  worker->niceness = niceness;
  worker->idle = idle;
  worker->idle_data = data;
  pthread_mutex_init(&worker->mutex, nullptr);
  sem_init(&worker->wakeups, 0, 0);
  if (add_thread(worker)) return worker;
  free(worker);
  return nullptr;
}

struct worker *worker_start(int niceness) { return worker_new(1, niceness, nullptr, nullptr); }

struct worker *worker_start_pool(uint32_t max_threads) {
  return worker_new(max_threads, 0, nullptr, nullptr);
}

struct worker *worker_start_with_idle_hook(int niceness, void (*idle)(void *data), void *data) {
  return worker_new(1, niceness, idle, data);
}

void worker_submit(struct worker *worker, struct job *job) {
  pthread_mutex_lock(&worker->mutex);
  job_append(&worker->first, &worker->last, job);
  bool all_busy = ++worker->job_count > worker->thread_count;
  unlock_and_dispatch(worker);
  // If this fails, the job waits for one of the existing threads.
  if (all_busy && worker->thread_count < worker->max_threads) add_thread(worker);
}

void worker_stop(struct worker *worker) {
  pthread_mutex_lock(&worker->mutex);
  worker->stopping = true;
  pthread_mutex_unlock(&worker->mutex);
  for (uint32_t i = 0; i < worker->thread_count; i++) sem_post(&worker->wakeups);
  for (uint32_t i = 0; i < worker->thread_count; i++) pthread_join(worker->threads[i], nullptr);
  pthread_mutex_destroy(&worker->mutex);
  sem_destroy(&worker->wakeups);
  free(worker);
}
