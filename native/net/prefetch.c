// See prefetch.h.
#include "prefetch.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "../disk/page-cache.h"
#include "../disk/streams.h"
#include "close.h"
#include "connection.h"
#include "schedule.h"

struct prefetch_job {
  struct job job;
  int fd, error;
  int64_t position, length;
  uint32_t slot, generation;
  bool is_readahead;  // speculative read-ahead that no connection is waiting for yet
  struct streams *streams;
};

static void run_prefetch(struct job *job) {
  struct prefetch_job *prefetch = CONTAINER_OF(job, struct prefetch_job, job);
  prefetch->error = streams_read(prefetch->streams, prefetch->fd, prefetch->position, prefetch->length);
  close(prefetch->fd);
}

static void close_streams(void *data) { streams_close(data); }

// Returns the prefetcher for the file's device, starting it if needed. Returns null on failure.
static struct prefetcher *prefetcher_for(struct reactor *reactor, int fd) {
  struct stat status;
  if (fstat(fd, &status) < 0) return nullptr;
  for (uint32_t i = 0; i < reactor->prefetcher_count; i++)
    if (reactor->prefetchers[i].device == (uint64_t)status.st_dev) return &reactor->prefetchers[i];
  // Further devices share the first thread.
  if (reactor->prefetcher_count == MAX_PREFETCHERS) return &reactor->prefetchers[0];
  struct prefetcher prefetcher = {.device = (uint64_t)status.st_dev, .streams = streams_new()};
  if (prefetcher.streams)
    prefetcher.worker = worker_start_with_idle_hook(PREFETCHER_NICENESS, close_streams, prefetcher.streams);
  if (!prefetcher.worker) {
    if (prefetcher.streams) streams_free(prefetcher.streams);
    return nullptr;
  }
  pthread_setname_np(prefetcher.worker->threads[0], "odradek-preload");
  reactor->prefetchers[reactor->prefetcher_count] = prefetcher;
  return &reactor->prefetchers[reactor->prefetcher_count++];
}

// Hands a window to a prefetch thread. Returns false on failure.
static bool submit_prefetch(struct reactor *reactor, struct connection *connection,
                            struct prefetch_job request) {
  const struct prefetcher *prefetcher = prefetcher_for(reactor, request.fd);
  struct prefetch_job *prefetch = prefetcher ? malloc(sizeof *prefetch) : nullptr;
  // Duplicate the descriptor because the file may be closed while the thread is still reading.
  int fd = prefetch ? fcntl(request.fd, F_DUPFD_CLOEXEC, 0) : -1;
  if (fd < 0) {
    free(prefetch);
    return false;
  }
  *prefetch = request;
  prefetch->job = (struct job){.run = run_prefetch, .completions = &reactor->prefetched};
  prefetch->fd = fd;
  prefetch->streams = prefetcher->streams;
  prefetch->slot = connection->slot;
  prefetch->generation = connection->generation;
  worker_submit(prefetcher->worker, &prefetch->job);
  return true;
}

// Prefetches the window at `position` while the preceding data is being sent. A connection has at most one
// read-ahead in flight.
static void read_ahead(struct reactor *reactor, struct connection *connection, int fd, int64_t position) {
  if (connection->readahead_in_flight) return;
  connection->readahead = (struct file_window){fd, position, position + WINDOW_BYTES};
  connection->readahead_in_flight = submit_prefetch(
      reactor, connection,
      (struct prefetch_job){.fd = fd, .position = position, .length = WINDOW_BYTES, .is_readahead = true});
}

// Resumes the connection that was waiting for a prefetch, and frees the job.
static void connection_prefetch_done(struct reactor *reactor, struct job *job) {
  struct prefetch_job *prefetch = CONTAINER_OF(job, struct prefetch_job, job);
  struct connection *connection = connection_at(reactor, prefetch->slot, prefetch->generation);
  reactor->last_prefetch_ms = reactor->now_ms;
  if (connection && prefetch->is_readahead) {
    connection->readahead_in_flight = false;
    if (connection->awaiting_readahead) {
      connection->awaiting_readahead = connection->awaiting_prefetch = false;
      connection_schedule(reactor, connection);
    }
  } else if (connection && connection->awaiting_prefetch) {
    struct part *part = connection->first;
    connection->awaiting_prefetch = false;
    part->cached_end = prefetch->position + prefetch->length;
    // The window was just loaded. If cachestat still reports a miss, use probing from now on.
    if (file_cache_state(part->fd, prefetch->position, prefetch->length, reactor->cachestat_unreliable) ==
        CACHE_MISS)
      reactor->cachestat_unreliable = true;
    if (prefetch->error < 0) connection_close(reactor, connection, CLOSE_RANGE, -prefetch->error);
    else {
      read_ahead(reactor, connection, part->fd, part->cached_end);
      connection_schedule(reactor, connection);
    }
  }
  free(prefetch);
}

bool prefetch_window_ready(struct reactor *reactor, struct connection *connection, struct part *part) {
  if (part->position < part->cached_end) return true;
  int64_t window = window_bytes(part->length), end = part->position + window;
  bool in_readahead = file_window_contains(&connection->readahead, part->fd, part->position);
  if (in_readahead && connection->readahead_in_flight) {
    connection->awaiting_readahead = connection->awaiting_prefetch = true;
    return false;
  }
  // A window that a thread has read completely has no I/O in flight.
  bool probe = reactor_must_probe(reactor) && !(in_readahead && end <= connection->readahead.end);
  if (!file_is_cached(part->fd, part->position, window, reactor->cachestat_unreliable, probe) &&
      submit_prefetch(reactor, connection,
                      (struct prefetch_job){.fd = part->fd, .position = part->position, .length = window})) {
    connection->awaiting_prefetch = true;
    return false;
  }
  part->cached_end = end;
  // Read further ahead once the reader reaches the second half of the prefetched window.
  if (in_readahead && end + WINDOW_BYTES / 2 >= connection->readahead.end)
    read_ahead(reactor, connection, part->fd,
               end > connection->readahead.end ? end : connection->readahead.end);
  return true;
}

void prefetches_poll(struct reactor *reactor) {
  for (struct job *job = completions_take(&reactor->prefetched), *next; job; job = next) {
    next = job->next;
    connection_prefetch_done(reactor, job);
  }
}

void prefetchers_stop(struct reactor *reactor) {
  for (uint32_t i = 0; i < reactor->prefetcher_count; i++) {
    worker_stop(reactor->prefetchers[i].worker);
    streams_free(reactor->prefetchers[i].streams);
  }
  prefetches_poll(reactor);
}
