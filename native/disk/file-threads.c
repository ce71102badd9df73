// Runs file operations that may block on the device: syncs, reads into the page cache and, on slow disks,
// writes. Each I/O queue has one lazily started worker per kind of work. JS must keep write buffers alive and
// unmodified until the write completes. Results are delivered to JS in batches of up to RESULT_ROWS.
#include <fcntl.h>

#include "../base/hub.h"
#include "../base/scheduling.h"
#include "../base/threads.h"
#include "batch-scan.h"
#include "files.h"
#include "page-cache.h"

enum { RESULT_ROWS = 256, RESULT_FIELDS = 3 };
// Maximum concurrent syncs per queue. Concurrency keeps a small sync from waiting behind a large segment, and
// lets the file system commit several syncs together.
enum { SYNC_THREADS = 8 };
// Maximum concurrent scans per queue. Below this limit, `num.recovery.threads.per.data.dir` decides.
enum { SCAN_THREADS = 8 };
enum work_kind { WORK_SYNC, WORK_WRITE, WORK_PREFETCH, WORK_PROBE, WORK_SCAN, WORK_KINDS };

struct file_threads {
  struct hub hub;
  struct completions done;
  struct worker *(*workers)[WORK_KINDS];  // indexed by queue
  size_t queue_count;
  double *results;  // shared with JS; each row is id, result, duration in ms of a write that blocked
  napi_ref shared;
  bool shut_down, released_by_js, released_by_loop;
};

struct file_job {
  struct job job;
  double id, elapsed_ms;
  int fd;
  int64_t result, position, length;
  int part_count;
  struct iovec parts[];
};

static void run_sync(struct job *job) {
  struct file_job *work = CONTAINER_OF(job, struct file_job, job);
  work->result =
      fdatasync(work->fd) < 0 ? -errno : 0;  // never retried: the kernel drops dirty pages after a failure
}

static void run_write(struct job *job) {
  struct file_job *work = CONTAINER_OF(job, struct file_job, job);
  long sleeps = thread_sleep_count();
  double started_ms = hub_now_ms();
  work->result = file_write(work->fd, work->parts, work->part_count, work->position);
  // A write that never blocked was not throttled, however long other threads kept it from running.
  work->elapsed_ms = thread_sleep_count() == sleeps ? 0 : hub_now_ms() - started_ms;
}

static void run_prefetch(struct job *job) {
  struct file_job *work = CONTAINER_OF(job, struct file_job, job);
  work->result = file_prefetch(work->fd, work->position, work->length);
}

static void run_scan(struct job *job) {
  struct file_job *work = CONTAINER_OF(job, struct file_job, job);
  struct bytes headers = {work->parts[0].iov_base, work->parts[0].iov_len};
  work->result = (int64_t)batch_scan(work->fd, work->position, work->length, headers);
}

// Evicts the file from the page cache first, so that the read reaches the device.
static void run_probe(struct job *job) {
  struct file_job *work = CONTAINER_OF(job, struct file_job, job);
  char byte;
  posix_fadvise(work->fd, 0, 0, POSIX_FADV_DONTNEED);
  work->result = pread(work->fd, &byte, 1, 0) < 0 ? -errno : 0;
}

// Writes the results of completed jobs to the shared table and frees the jobs. Returns the number of rows and
// leaves the jobs that did not fit in `*jobs`.
static uint32_t fill_results(struct file_threads *threads, struct job **jobs) {
  uint32_t rows = 0;
  for (; *jobs && rows < RESULT_ROWS; rows++) {
    struct file_job *work = CONTAINER_OF(*jobs, struct file_job, job);
    *jobs = work->job.next;
    double *row = threads->results + rows * RESULT_FIELDS;
    row[0] = work->id;
    row[1] = (double)work->result;
    row[2] = work->elapsed_ms;
    free(work);
    hub_unref(&threads->hub);
  }
  return rows;
}

static void free_jobs(struct file_threads *threads, struct job *jobs) {
  while (jobs) fill_results(threads, &jobs);
}

static void on_ready(struct hub *hub) {
  struct file_threads *threads = CONTAINER_OF(hub, struct file_threads, hub);
  hub_drain(hub);
  struct job *jobs = completions_take(&threads->done);
  while (jobs && !threads->shut_down) {
    napi_value rows = addon_make_number(hub->env, fill_results(threads, &jobs));
    hub_call(hub, 1, &rows);
  }
  free_jobs(threads, jobs);
}

static void threads_shutdown(struct file_threads *threads) {
  if (threads->shut_down) return;
  threads->shut_down = true;
  for (size_t queue = 0; queue < threads->queue_count; queue++)
    for (uint32_t kind = 0; kind < WORK_KINDS; kind++)
      if (threads->workers[queue][kind]) worker_stop(threads->workers[queue][kind]);
  free(threads->workers);
  free_jobs(threads, completions_take(&threads->done));
  napi_delete_reference(threads->hub.env, threads->shared);
  hub_close(&threads->hub);
}

static void on_teardown(struct hub *hub) { threads_shutdown(CONTAINER_OF(hub, struct file_threads, hub)); }

// The event loop and the JS handle both point to `threads`, so the last one to release it frees it.
static void on_closed(struct hub *hub) {
  struct file_threads *threads = CONTAINER_OF(hub, struct file_threads, hub);
  threads->released_by_loop = true;
  if (threads->released_by_js) free(threads);
}

static void finalize(napi_env env, void *data, void *hint) {
  (void)env, (void)hint;
  struct file_threads *threads = data;
  threads->released_by_js = true;
  if (threads->released_by_loop) free(threads);
}

static const struct hub_events events = {.ready = on_ready, .teardown = on_teardown, .closed = on_closed};

// fileThreadsOpen(completed, results) -> handle
static napi_value threads_open(napi_env env, napi_callback_info info) {
  napi_value arguments[2], handle;
  if (!addon_arguments(env, info, arguments, 2)) return nullptr;
  struct bytes results = addon_bytes(env, arguments[1]);
  if (results.length < RESULT_ROWS * RESULT_FIELDS * sizeof(double))
    addon_throw(env, "the shared memory is too small");
  struct file_threads *threads = addon_exception_pending(env) ? nullptr : calloc(1, sizeof *threads);
  if (!threads) return nullptr;
  threads->results = (double *)(void *)results.data;
  int error = napi_create_reference(env, arguments[1], 1, &threads->shared) == napi_ok ? 0 : -ENOMEM;
  if (error == 0) error = hub_open(&threads->hub, env, arguments[0], &events);
  if (error < 0) {
    free(threads);
    addon_throw(env, strerror(-error));
    return nullptr;
  }
  completions_open(&threads->done, &threads->hub);
  TRY(napi_create_external(env, threads, finalize, nullptr, &handle));
  return handle;
}

static struct file_threads *threads_of(napi_env env, napi_value handle) {
  struct file_threads *threads = addon_external(env, handle);
  if (threads && !threads->shut_down) return threads;
  addon_throw(env, "the file threads have been shut down");
  return nullptr;
}

// Grows the worker table to `count` queues. Returns false if out of memory.
static bool reserve_queues(struct file_threads *threads, size_t count) {
  if (count <= threads->queue_count) return true;
  struct worker *(*workers)[WORK_KINDS] = realloc(threads->workers, count * sizeof *workers);
  if (!workers) return false;
  memset(workers + threads->queue_count, 0, (count - threads->queue_count) * sizeof *workers);
  threads->workers = workers;
  threads->queue_count = count;
  return true;
}

// Submits a job to the worker of its queue and kind. Returns 0 or a negative errno; on error the caller still
// owns the job.
static int submit(struct file_threads *threads, int64_t queue, enum work_kind kind, struct file_job *work) {
  if (queue < 0 || queue > INT32_MAX) return -EINVAL;
  if (!reserve_queues(threads, (size_t)queue + 1)) return -ENOMEM;
  struct worker **worker = &threads->workers[queue][kind];
  uint32_t max_threads = kind == WORK_SYNC ? SYNC_THREADS : kind == WORK_SCAN ? SCAN_THREADS : 1;
  if (!*worker) *worker = worker_start_pool(max_threads);
  if (!*worker) return -EAGAIN;
  static void (*const handlers[WORK_KINDS])(struct job *) = {run_sync, run_write, run_prefetch, run_probe,
                                                             run_scan};
  work->job.run = handlers[kind];
  work->job.completions = &threads->done;
  hub_ref(&threads->hub);
  worker_submit(*worker, &work->job);
  return 0;
}

static napi_value finish_submit(napi_env env, struct file_job *work, int error) {
  if (error < 0) free(work);
  return addon_make_number(env, error);
}

static napi_value submit_descriptor(napi_env env, napi_callback_info info, enum work_kind kind) {
  napi_value arguments[4];
  if (!addon_arguments(env, info, arguments, 4)) return nullptr;
  struct file_threads *threads = threads_of(env, arguments[0]);
  struct file_job *work = threads ? calloc(1, sizeof *work) : nullptr;
  if (!work) return addon_make_number(env, -ENOMEM);
  work->fd = (int)addon_integer(env, arguments[2]);
  work->id = addon_number(env, arguments[3]);
  return finish_submit(env, work, submit(threads, addon_integer(env, arguments[1]), kind, work));
}

// fileSyncLater(handle, queueId, descriptor, id) -> 0
static napi_value sync_async(napi_env env, napi_callback_info info) {
  return submit_descriptor(env, info, WORK_SYNC);
}

// fileProbeLater(handle, queueId, descriptor, id) -> 0
static napi_value probe_async(napi_env env, napi_callback_info info) {
  return submit_descriptor(env, info, WORK_PROBE);
}

// fileWarmLater(handle, queueId, descriptor, position, length, id) -> 0
static napi_value prefetch_async(napi_env env, napi_callback_info info) {
  napi_value arguments[6];
  if (!addon_arguments(env, info, arguments, 6)) return nullptr;
  struct file_threads *threads = threads_of(env, arguments[0]);
  struct file_job *work = threads ? calloc(1, sizeof *work) : nullptr;
  if (!work) return addon_make_number(env, -ENOMEM);
  work->fd = (int)addon_integer(env, arguments[2]);
  work->position = addon_integer(env, arguments[3]);
  work->length = addon_integer(env, arguments[4]);
  work->id = addon_number(env, arguments[5]);
  return finish_submit(env, work, submit(threads, addon_integer(env, arguments[1]), WORK_PREFETCH, work));
}

// fileScanLater(handle, queueId, descriptor, position, length, headers, id) -> 0
static napi_value scan_async(napi_env env, napi_callback_info info) {
  napi_value arguments[7];
  if (!addon_arguments(env, info, arguments, 7)) return nullptr;
  struct file_threads *threads = threads_of(env, arguments[0]);
  struct file_job *work = threads ? calloc(1, sizeof *work + sizeof(struct iovec)) : nullptr;
  if (!work) return addon_make_number(env, -ENOMEM);
  work->fd = (int)addon_integer(env, arguments[2]);
  work->position = addon_integer(env, arguments[3]);
  work->length = addon_integer(env, arguments[4]);
  struct bytes headers = addon_bytes(env, arguments[5]);
  work->parts[0] = (struct iovec){headers.data, headers.length};
  work->id = addon_number(env, arguments[6]);
  return finish_submit(env, work, submit(threads, addon_integer(env, arguments[1]), WORK_SCAN, work));
}

// Fills `parts` from a JS array of buffers. Throws and returns false if an element is not a buffer.
static bool read_parts(napi_env env, napi_value array, struct iovec *parts, uint32_t count) {
  for (uint32_t i = 0; i < count; i++) {
    napi_value element;
    if (napi_get_element(env, array, i, &element) != napi_ok) return false;
    struct bytes bytes = addon_bytes(env, element);
    parts[i] = (struct iovec){bytes.data, bytes.length};
  }
  return !addon_exception_pending(env);
}

static bool count_parts(napi_env env, napi_value array, uint32_t *count) {
  if (napi_get_array_length(env, array, count) != napi_ok) addon_throw(env, "expected an array of buffers");
  // Excess buffers result in a short write, which the caller continues.
  if (*count > MAX_WRITE_PARTS) *count = MAX_WRITE_PARTS;
  return !addon_exception_pending(env);
}

// fileWriteLater(handle, queueId, descriptor, parts, position, id) -> 0
static napi_value write_async(napi_env env, napi_callback_info info) {
  napi_value arguments[6];
  uint32_t count = 0;
  if (!addon_arguments(env, info, arguments, 6) || !count_parts(env, arguments[3], &count)) return nullptr;
  struct file_threads *threads = threads_of(env, arguments[0]);
  struct file_job *work = threads ? calloc(1, sizeof *work + count * sizeof(struct iovec)) : nullptr;
  if (!work) return addon_make_number(env, -ENOMEM);
  work->fd = (int)addon_integer(env, arguments[2]);
  work->position = addon_integer(env, arguments[4]);
  work->id = addon_number(env, arguments[5]);
  work->part_count = (int)count;
  if (!read_parts(env, arguments[3], work->parts, count)) {
    free(work);
    return nullptr;
  }
  return finish_submit(env, work, submit(threads, addon_integer(env, arguments[1]), WORK_WRITE, work));
}

// fileWriteParts(descriptor, parts, position) -> bytes written. Runs on the calling thread.
static napi_value write_parts(napi_env env, napi_callback_info info) {
  napi_value arguments[3];
  uint32_t count = 0;
  struct iovec parts[MAX_WRITE_PARTS];
  if (!addon_arguments(env, info, arguments, 3) || !count_parts(env, arguments[1], &count)) return nullptr;
  if (!read_parts(env, arguments[1], parts, count)) return nullptr;
  int fd = (int)addon_integer(env, arguments[0]);
  return addon_make_number(env, (double)file_write(fd, parts, (int)count, addon_integer(env, arguments[2])));
}

// fileThreadsClose(handle)
static napi_value threads_close(napi_env env, napi_callback_info info) {
  napi_value arguments[1];
  if (!addon_arguments(env, info, arguments, 1)) return nullptr;
  struct file_threads *threads = threads_of(env, arguments[0]);
  if (threads) threads_shutdown(threads);
  return nullptr;
}

bool file_threads_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {
      {"fileThreadsOpen", threads_open}, {"fileThreadsClose", threads_close},
      {"fileSyncLater", sync_async},     {"fileWriteLater", write_async},
      {"fileWriteParts", write_parts},   {"fileWarmLater", prefetch_async},
      {"fileProbeLater", probe_async},   {"fileScanLater", scan_async},
  };
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
