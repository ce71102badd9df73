// Worker threads for blocking I/O. A worker starts its jobs in order, on one or more threads. Finished
// jobs are appended to a `completions` queue, whose hub is woken so that the JS thread can collect them.
#ifndef ODRADEK_THREADS_H
#define ODRADEK_THREADS_H

#include <pthread.h>
#include <semaphore.h>

#include "hub.h"
#include "napi.h"

struct job;
struct completions;

struct job {
  struct job *next;
  // Runs on the worker thread. Must not use Node-API.
  void (*run)(struct job *job);
  struct completions *completions;
};

struct completions {
  pthread_mutex_t mutex;
  struct job *first, *last;
  struct hub *hub;
};

struct worker {
  pthread_mutex_t mutex;
  // glibc's condition variables can lose a signal (bug 25847), which would leave `signal_pending` set.
  sem_t wakeups;
  struct job *first, *last;
  uint32_t job_count;  // queued or running
  uint32_t thread_count, max_threads, waiting_threads;
  bool signal_pending;  // a waiting thread was signaled and has not run yet
  bool stopping;
  int niceness;
  void (*idle)(void *data);
  void *idle_data;
  pthread_t threads[];
};

// Appends a job to a singly linked queue, which is empty if `*first` is null.
void job_append(struct job **first, struct job **last, struct job *job);
// Starts a thread with a small stack and all signals blocked. Returns false on failure.
bool thread_start(pthread_t *thread, void *(*run)(void *data), void *data);

void completions_open(struct completions *completions, struct hub *hub);
// Hands a finished job to the JS thread through `job->completions`. The calling thread must be joined
// before the hub is closed.
void completions_add(struct job *job);
// Removes and returns all finished jobs, linked by `next` in completion order. Returns null if there are
// none.
struct job *completions_take(struct completions *completions);
// Starts a worker thread with the given niceness. Returns null on failure.
struct worker *worker_start(int niceness);
// Like `worker_start`, but the thread calls `idle` after a second without work.
struct worker *worker_start_with_idle_hook(int niceness, void (*idle)(void *data), void *data);
// Starts a worker that adds threads, up to `max_threads`, when all of them are busy.
struct worker *worker_start_pool(uint32_t max_threads);
void worker_submit(struct worker *worker, struct job *job);
// Waits for the worker to finish its queued jobs, then joins its threads and frees the worker.
void worker_stop(struct worker *worker);

#endif
