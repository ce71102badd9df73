// The I/O threads (`num.io.threads`), which validate large produced batches and verify the checksums of large
// replicated ones. They share one queue, so a slow job delays others only if all threads are busy. A thread
// starts when a job finds none idle. JS must keep a job's buffer alive and unmodified until it completes.
// The cleaner threads are a second such pool, with a lower priority.
#include <sys/prctl.h>

#include "../base/scheduling.h"
#include "../base/threads.h"
#include "compaction-job.h"
#include "validator.h"

enum { MAX_THREADS = 64 };
// Leaves a cleaner a quarter of a contended core, so that compaction continues on a saturated machine.
enum { CLEANER_NICENESS = 5 };
enum job_kind { JOB_VALIDATE, JOB_VERIFY_CHECKSUMS, JOB_COMPACT };

struct pool_job {
  struct job job;
  enum job_kind kind;
  double id;
  struct bytes input;
  uint64_t max_output_bytes;
  size_t result;  // the verdict, the number of bytes verified, or the compaction status
  double walk[WALK_RESULT_FIELDS];
  struct compaction_job compaction;
};

struct io_pool {
  // Used only by the JS thread.
  struct hub hub;
  pthread_t threads[MAX_THREADS];
  size_t thread_count, max_threads;
  double *walk;  // shared with JS
  napi_ref shared;
  bool shut_down, released_by_js, released_by_loop;

  bool for_cleaner;  // constant
  struct completions done;

  // Guarded by `mutex`.
  pthread_mutex_t mutex;
  pthread_cond_t changed;
  struct job *first, *last;
  size_t unfinished_jobs;
  bool stopping;
};

// Waits for a job. Returns null once the pool is stopping.
static struct pool_job *take_job(struct io_pool *pool) {
  pthread_mutex_lock(&pool->mutex);
  while (!pool->first && !pool->stopping) pthread_cond_wait(&pool->changed, &pool->mutex);
  struct job *job = pool->stopping ? nullptr : pool->first;
  if (job) pool->first = job->next;
  pthread_mutex_unlock(&pool->mutex);
  return job ? CONTAINER_OF(job, struct pool_job, job) : nullptr;
}

static void *thread_main(void *data) {
  struct io_pool *pool = data;
  struct validator validator = {0};
  struct compactor compactor = {0};
  prctl(PR_SET_NAME, pool->for_cleaner ? "odradek-cleaner" : "odradek-io");
  if (pool->for_cleaner) thread_lower_priority(0, CLEANER_NICENESS);
  for (struct pool_job *work; (work = take_job(pool));) {
    if (work->kind == JOB_VALIDATE) {
      validator_begin(&validator, work->input, work->max_output_bytes);
      work->result = validator_run(&validator, UINT64_MAX, work->walk);
    } else if (work->kind == JOB_COMPACT) {
      work->result = compaction_job_run(&work->compaction, &compactor);
    } else {
      work->result = verify_checksums(work->input);
    }
    pthread_mutex_lock(&pool->mutex);
    pool->unfinished_jobs--;
    pthread_mutex_unlock(&pool->mutex);
    completions_add(&work->job);
  }
  decompressor_release(&validator.decompressor);
  compactor_release(&compactor);
  return nullptr;
}

static void free_jobs(struct job *jobs) {
  for (struct job *next; jobs; jobs = next) {
    next = jobs->next;
    free(CONTAINER_OF(jobs, struct pool_job, job));
  }
}

static void on_ready(struct hub *hub) {
  struct io_pool *pool = CONTAINER_OF(hub, struct io_pool, hub);
  hub_drain(hub);
  struct job *jobs = completions_take(&pool->done);
  for (struct job *job = jobs; job && !pool->shut_down; job = job->next) {
    struct pool_job *work = CONTAINER_OF(job, struct pool_job, job);
    memcpy(pool->walk, work->walk, sizeof work->walk);
    napi_value arguments[] = {addon_make_number(hub->env, work->id),
                              addon_make_number(hub->env, (double)work->result)};
    hub_unref(hub);
    hub_call(hub, COUNT_OF(arguments), arguments);
  }
  free_jobs(jobs);
}

// Waits for the running jobs and discards the queued ones. No more completions are delivered.
static void pool_shutdown(struct io_pool *pool) {
  pool->shut_down = true;
  pthread_mutex_lock(&pool->mutex);
  pool->stopping = true;
  pthread_cond_broadcast(&pool->changed);
  pthread_mutex_unlock(&pool->mutex);
  for (size_t i = 0; i < pool->thread_count; i++) pthread_join(pool->threads[i], nullptr);
  free_jobs(pool->first);
  free_jobs(completions_take(&pool->done));
  pthread_mutex_destroy(&pool->mutex);
  pthread_cond_destroy(&pool->changed);
  napi_delete_reference(pool->hub.env, pool->shared);
  hub_close(&pool->hub);
}

static void on_teardown(struct hub *hub) { pool_shutdown(CONTAINER_OF(hub, struct io_pool, hub)); }

// The event loop and the JS handle both point to the pool, so the last one to release it frees it.
static void on_closed(struct hub *hub) {
  struct io_pool *pool = CONTAINER_OF(hub, struct io_pool, hub);
  pool->released_by_loop = true;
  if (pool->released_by_js) free(pool);
}

static void finalize(napi_env env, void *data, void *hint) {
  (void)env, (void)hint;
  struct io_pool *pool = data;
  pool->released_by_js = true;
  if (pool->released_by_loop) free(pool);
}

static const struct hub_events events = {.ready = on_ready, .teardown = on_teardown, .closed = on_closed};

// ioPoolOpen(completed, walk, maxThreads, forCleaner) -> handle, or a negative errno
static napi_value pool_open(napi_env env, napi_callback_info info) {
  napi_value arguments[4], handle;
  if (!addon_arguments(env, info, arguments, 4)) return nullptr;
  struct bytes walk = addon_bytes(env, arguments[1]);
  int64_t max_threads = addon_integer(env, arguments[2]);
  bool for_cleaner = addon_integer(env, arguments[3]) != 0;
  if (walk.length < WALK_RESULT_FIELDS * sizeof(double)) addon_throw(env, "the shared memory is too small");
  if (max_threads < 1) addon_throw(env, "the pool needs at least one thread");
  if (addon_exception_pending(env)) return nullptr;
  struct io_pool *pool = calloc(1, sizeof *pool);
  int error = pool && napi_create_reference(env, arguments[1], 1, &pool->shared) == napi_ok ? 0 : -ENOMEM;
  if (error == 0) error = hub_open(&pool->hub, env, arguments[0], &events);
  if (error < 0) {
    if (pool && pool->shared) napi_delete_reference(env, pool->shared);
    free(pool);
    return addon_make_number(env, error);
  }
  pool->walk = (double *)(void *)walk.data;
  pool->max_threads = max_threads < MAX_THREADS ? (size_t)max_threads : MAX_THREADS;
  pool->for_cleaner = for_cleaner;
  completions_open(&pool->done, &pool->hub);
  pthread_mutex_init(&pool->mutex, nullptr);
  pthread_cond_init(&pool->changed, nullptr);
  TRY(napi_create_external(env, pool, finalize, nullptr, &handle));
  return handle;
}

static struct io_pool *pool_of(napi_env env, napi_value handle) {
  struct io_pool *pool = addon_external(env, handle);
  if (pool && !pool->shut_down) return pool;
  addon_throw(env, "the I/O threads have been shut down");
  return nullptr;
}

// Starts another thread if all are busy and the limit allows it. Returns whether there is any thread.
static bool ensure_thread(struct io_pool *pool) {
  if (pool->thread_count == pool->max_threads) return true;
  pthread_mutex_lock(&pool->mutex);
  bool all_busy = pool->unfinished_jobs >= pool->thread_count;
  pthread_mutex_unlock(&pool->mutex);
  if (all_busy && thread_start(&pool->threads[pool->thread_count], thread_main, pool)) pool->thread_count++;
  return pool->thread_count > 0;
}

// Queues a job for the arguments `handle, id`. Returns 0 or a negative errno.
static napi_value submit(napi_env env, const napi_value *arguments, struct pool_job job) {
  struct io_pool *pool = pool_of(env, arguments[0]);
  job.id = addon_number(env, arguments[1]);
  if (addon_exception_pending(env)) return nullptr;
  if (!ensure_thread(pool)) return addon_make_number(env, -EAGAIN);
  struct pool_job *work = malloc(sizeof *work);
  if (!work) return addon_make_number(env, -ENOMEM);
  *work = job;
  work->job.completions = &pool->done;
  hub_ref(&pool->hub);
  pthread_mutex_lock(&pool->mutex);
  job_append(&pool->first, &pool->last, &work->job);
  pool->unfinished_jobs++;
  pthread_mutex_unlock(&pool->mutex);
  pthread_cond_signal(&pool->changed);
  return addon_make_number(env, 0);
}

// ioPoolValidate(handle, id, buffer, start, end, maxOutputBytes) -> 0
static napi_value pool_validate(napi_env env, napi_callback_info info) {
  napi_value arguments[6];
  if (!addon_arguments(env, info, arguments, 6)) return nullptr;
  struct pool_job job = {.kind = JOB_VALIDATE, .input = addon_range(env, arguments + 2)};
  job.max_output_bytes = (uint64_t)addon_integer(env, arguments[5]);
  return submit(env, arguments, job);
}

// ioPoolVerifyChecksums(handle, id, buffer, start, end) -> 0
static napi_value pool_verify_checksums(napi_env env, napi_callback_info info) {
  napi_value arguments[5];
  if (!addon_arguments(env, info, arguments, 5)) return nullptr;
  struct pool_job job = {.kind = JOB_VERIFY_CHECKSUMS, .input = addon_range(env, arguments + 2)};
  return submit(env, arguments, job);
}

// ioPoolCompact(handle, id, batches, decisions, table, secret, target, fields) -> 0
static napi_value pool_compact(napi_env env, napi_callback_info info) {
  napi_value arguments[8];
  if (!addon_arguments(env, info, arguments, 8)) return nullptr;
  struct pool_job job = {.kind = JOB_COMPACT, .compaction = compaction_job_of(env, arguments + 2)};
  return submit(env, arguments, job);
}

// ioPoolClose(handle)
static napi_value pool_close(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  if (!addon_arguments(env, info, arguments, 1)) return nullptr;
  struct io_pool *pool = pool_of(env, arguments[0]);
  if (pool) pool_shutdown(pool);
  return nullptr;
}

bool io_pool_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {
      {"ioPoolOpen", pool_open},
      {"ioPoolValidate", pool_validate},
      {"ioPoolVerifyChecksums", pool_verify_checksums},
      {"ioPoolCompact", pool_compact},
      {"ioPoolClose", pool_close},
  };
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
