// Send path: writes buffers with gathered sends and file ranges with sendfile, up to the socket's capacity
// and the connection's quantum.
//
// JS collects its operations (sends, credits, closes) in a table and submits them in one `reactor_flush`
// call. A flush queues all parts before sending, so that a connection's parts go out in one system call.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/uio.h>

#include "../disk/page-cache.h"
#include "../disk/streams.h"
#include "reactor.h"

enum {
  MAX_GATHER_BYTES = 256 << 10,
  // Every chunk wakes the receiver, so smaller chunks cost more than they save for other connections.
  MIN_CHUNK_BYTES = 256 << 10,
  // Chunk size while interactive connections are active, since they wait for each chunk to be sent.
  INTERACTIVE_CHUNK_BYTES = 64 << 10,
  // Ranges up to this size are copied through the arena and sent together with the adjacent parts. Compared
  // with a separate sendfile, this takes 11% less CPU time at 2 KiB, the same at 8 KiB and 14% more at 16
  // KiB.
  SMALL_RANGE_BYTES = 8 << 10,
};

// --- parts ---

static struct part *part_new(struct reactor *reactor) {
  struct part *part = reactor->spare_parts;
  if (part) reactor->spare_parts = part->next;
  else part = malloc(sizeof *part);
  if (part) *part = (struct part){.fd = -1};
  return part;
}

static void part_free(struct reactor *reactor, struct part *part) {
  free(part->block);
  if (part->reference) napi_delete_reference(reactor->hub.env, part->reference);
  part->next = reactor->spare_parts;
  reactor->spare_parts = part;
}

void parts_free_spares(struct reactor *reactor) {
  while (reactor->spare_parts) {
    struct part *part = reactor->spare_parts;
    reactor->spare_parts = part->next;
    free(part);
  }
}

static void part_append(struct connection *connection, struct part *part) {
  if (connection->first) connection->last->next = part;
  else connection->first = part;
  connection->last = part;
  if (!connection->borrowed) connection->borrowed = part;
  connection->unsent += part->length;
}

// Removes and frees the part at the head of the send queue.
static void queue_pop(struct reactor *reactor, struct connection *connection) {
  struct part *part = connection->first;
  if (part->holds_lease) {
    connection->queued_leases--;
    connection->ranges_done++;
  }
  if (connection->borrowed == part) connection->borrowed = part->next;
  connection->first = part->next;
  part_free(reactor, part);
}

void connection_drop_unsent(struct reactor *reactor, struct connection *connection) {
  while (connection->first) queue_pop(reactor, connection);
  connection->unsent = 0;
}

// Returns the JS buffer at `index` in the SHARED_PARTS array, or NULL on failure.
static napi_value part_buffer(struct reactor *reactor, uint32_t index) {
  napi_env env = reactor->hub.env;
  napi_value shared, buffers, buffer;
  if (napi_get_reference_value(env, reactor->shared, &shared) != napi_ok ||
      napi_get_element(env, shared, SHARED_PARTS, &buffers) != napi_ok ||
      napi_get_element(env, buffers, index, &buffer) != napi_ok)
    return NULL;
  return buffer;
}

// Copies or pins the unsent borrowed parts so that they outlive the flush. Returns false if out of memory.
static bool retain_borrowed(struct reactor *reactor, struct connection *connection) {
  for (struct part *part; (part = connection->borrowed); connection->borrowed = part->next) {
    if (part->kind == PART_ARENA) {
      part->block = malloc(part->length);
      if (!part->block) return false;
      part->data = memcpy(part->block, part->data, part->length);
    } else if (part->kind == PART_BUFFER) {
      napi_value buffer = part_buffer(reactor, part->index);
      if (!buffer || napi_create_reference(reactor->hub.env, buffer, 1, &part->reference) != napi_ok)
        return false;
    }
  }
  return true;
}

// --- sending ---

// Advances the send queue past bytes that were sent.
static void queue_advance(struct reactor *reactor, struct connection *connection, uint64_t bytes) {
  connection->unsent -= bytes;
  if (reactor->now_ms > connection->last_active_ms) connection->last_active_ms = reactor->now_ms;
  while (connection->first) {
    struct part *part = connection->first;
    uint64_t step = bytes < part->length ? bytes : part->length;
    part->length -= step;
    if (part->kind == PART_RANGE) part->position += (int64_t)step;
    else part->data += step;
    bytes -= step;
    if (part->length > 0) return;
    queue_pop(reactor, connection);
    if (bytes == 0) return;
  }
}

// Handles a failed send. Returns false if the connection was closed.
static bool handle_send_error(struct reactor *reactor, struct connection *connection, int error,
                              bool is_range) {
  if (error == EAGAIN) {
    // This also suits a TLS send that waits for input, because an input event reports a writable socket too.
    connection->writable = false;
    connection_watch(reactor, connection);
    return true;
  }
  connection_close(reactor, connection, send_error_reason(error, is_range), error);
  return false;
}

ssize_t parts_send_bytes(struct transport *transport, const struct part *part, uint64_t offset,
                         uint64_t max_bytes) {
  struct iovec vectors[MAX_GATHER_PARTS];
  int count = 0;
  for (; part->kind != PART_RANGE && count < MAX_GATHER_PARTS; part = part->next, offset = 0) {
    uint64_t length = min_of(part->length - offset, max_bytes);
    vectors[count++] = (struct iovec){(void *)(uintptr_t)(part->data + offset), (size_t)length};
    max_bytes -= length;
    if (max_bytes == 0) break;
  }
  return transport_send(transport, vectors, count, max_bytes > 0);
}

// Sends the in-memory parts at the head of the queue. Returns false if the connection was closed.
static bool send_bytes(struct reactor *reactor, struct connection *connection, int64_t *quantum) {
  uint64_t max_bytes = min_of(min_of((uint64_t)*quantum, MAX_GATHER_BYTES), connection->unsent);
  ssize_t count = parts_send_bytes(&connection->transport, connection->first, 0, max_bytes);
  if (count < 0) return handle_send_error(reactor, connection, errno, false);
  *quantum -= count;
  queue_advance(reactor, connection, (uint64_t)count);
  return true;
}

// --- prefetching uncached file windows ---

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

// Returns the prefetcher for the file's device, starting it if needed. Returns NULL on failure.
static struct prefetcher *prefetcher_for(struct reactor *reactor, int fd) {
  struct stat status;
  if (fstat(fd, &status) < 0) return NULL;
  for (uint32_t i = 0; i < reactor->prefetcher_count; i++)
    if (reactor->prefetchers[i].device == (uint64_t)status.st_dev) return &reactor->prefetchers[i];
  // Further devices share the first thread.
  if (reactor->prefetcher_count == MAX_PREFETCHERS) return &reactor->prefetchers[0];
  struct prefetcher prefetcher = {.device = (uint64_t)status.st_dev, .streams = streams_new()};
  if (prefetcher.streams)
    prefetcher.worker = worker_start_with_idle_hook(PREFETCHER_NICENESS, close_streams, prefetcher.streams);
  if (!prefetcher.worker) {
    if (prefetcher.streams) streams_free(prefetcher.streams);
    return NULL;
  }
  reactor->prefetchers[reactor->prefetcher_count] = prefetcher;
  return &reactor->prefetchers[reactor->prefetcher_count++];
}

// Hands a window to a prefetch thread. Returns false on failure.
static bool submit_prefetch(struct reactor *reactor, struct connection *connection,
                            struct prefetch_job request) {
  const struct prefetcher *prefetcher = prefetcher_for(reactor, request.fd);
  struct prefetch_job *prefetch = prefetcher ? malloc(sizeof *prefetch) : NULL;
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

void connection_prefetch_done(struct reactor *reactor, struct job *job) {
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

// Whether the next window of the range can be sent. If it is not cached, starts a prefetch and suspends the
// connection. If the prefetch cannot be started, returns true and the send may block.
static bool window_ready(struct reactor *reactor, struct connection *connection, struct part *part) {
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

// Returns the chunk size for file ranges: a small fixed size while interactive connections are active,
// otherwise about what can be sent in SEND_QUANTUM_MS, estimated from previous calls.
static int64_t chunk_bytes(const struct reactor *reactor) {
  if (reactor_has_interactive(reactor)) return INTERACTIVE_CHUNK_BYTES;
  double chunk = SEND_QUANTUM_MS / reactor->send_ms_per_byte;
  return chunk > SEND_QUANTUM_BYTES ? SEND_QUANTUM_BYTES
         : chunk < MIN_CHUNK_BYTES  ? MIN_CHUNK_BYTES
                                    : (int64_t)chunk;
}

static void update_send_rate(struct reactor *reactor, int64_t bytes, double elapsed_ms) {
  // Clamp the sample in case the thread was preempted.
  double sample = elapsed_ms / (double)bytes, max_sample = 2 * reactor->send_ms_per_byte;
  if (sample > max_sample) sample = max_sample;
  reactor->send_ms_per_byte += (sample - reactor->send_ms_per_byte) / 8;
}

// Sends a chunk of the range at the head of the queue. Returns false if the connection was closed.
static bool send_range(struct reactor *reactor, struct connection *connection, int64_t *quantum) {
  struct part *part = connection->first;
  if (!window_ready(reactor, connection, part)) return true;
  int64_t length = part->cached_end - part->position;
  if (length > *quantum) length = *quantum;
  int64_t chunk = chunk_bytes(reactor);
  // Avoid leaving a small remainder that would need another iteration.
  if (length > chunk + chunk / 2) length = chunk;
  double start_ms = length < SEND_MIN_BYTES ? 0 : hub_now_ms();
  bool more = part->next && part->length <= MAX_CORK_BYTES;
  ssize_t count = transport_send_file(&connection->transport, part->fd, part->position, (size_t)length, more);
  if (count < 0) return handle_send_error(reactor, connection, errno, true);
  if (count == 0) {
    connection_close(reactor, connection, CLOSE_RANGE, 0);  // unexpected EOF
    return false;
  }
  if (count >= SEND_MIN_BYTES) update_send_rate(reactor, count, hub_now_ms() - start_ms);
  *quantum -= count;
  queue_advance(reactor, connection, (uint64_t)count);
  return true;
}

// Hands the queue to a network thread if that is worthwhile. Prefetching stays on the main thread, so a
// thread starts only with data that it can send.
static bool try_handoff(struct reactor *reactor, struct connection *connection) {
  if (!handoff_is_worthwhile(reactor, connection, DIRECTION_SEND, connection->unsent)) return false;
  struct part *first = connection->first, *next = first->next;
  if (first->kind == PART_RANGE && !window_ready(reactor, connection, first)) return false;
  // The thread would send only the header of a sequential reader's response.
  if (first->kind != PART_RANGE && next && next->kind == PART_RANGE &&
      file_window_contains(&connection->readahead, next->fd, next->position))
    return false;
  return retain_borrowed(reactor, connection) && handoff_send(reactor, connection);
}

// Writes what TLS has collected. Returns false if the connection was closed.
static bool flush_transport(struct reactor *reactor, struct connection *connection) {
  struct transport *transport = &connection->transport;
  if (connection->transfer || !connection->writable || !transport_has_output(transport)) return true;
  if (transport_flush(transport) < 0) return handle_send_error(reactor, connection, errno, false);
  if (reactor->now_ms > connection->last_active_ms) connection->last_active_ms = reactor->now_ms;
  return true;
}

// Ends a series of sends. Once everything is written, pushes out the last packet and completes a drain.
// Returns false if the connection was closed.
static bool finish_sending(struct reactor *reactor, struct connection *connection, bool sent_range) {
  if (!flush_transport(reactor, connection)) return false;
  if (!connection->transfer && transport_has_input(&connection->transport)) connection->readable = true;
  if (connection_has_output(connection)) return true;
  transport_push(&connection->transport, sent_range);
  if (connection->state != CONNECTION_DRAINING) return true;
  connection_close(reactor, connection, connection->reason, 0);
  return false;
}

void connection_sent(struct reactor *reactor, struct connection *connection, uint64_t bytes) {
  if (bytes > 0) queue_advance(reactor, connection, bytes);
  // If it is not, the next send finds out.
  connection->writable = true;
  finish_sending(reactor, connection, true);
}

bool connection_send(struct reactor *reactor, struct connection *connection) {
  if (connection->transfer && !handoff_yield(reactor, connection, DIRECTION_SEND))
    return connection->state != CONNECTION_CLOSED;
  int64_t quantum = reactor->send_left < SEND_QUANTUM_BYTES ? reactor->send_left : SEND_QUANTUM_BYTES;
  if (quantum < SEND_MIN_BYTES) quantum = SEND_MIN_BYTES;
  int64_t initial_quantum = quantum;
  bool sent_range = false;
  // While interactive connections are active, send one chunk at a time and poll for events in between.
  double end_ms = reactor_has_interactive(reactor) ? 0 : hub_now_ms() + SEND_QUANTUM_MS;
  while (connection->first && connection->writable && !connection->awaiting_prefetch && quantum > 0) {
    if (try_handoff(reactor, connection) || connection->awaiting_prefetch) break;
    bool range = connection->first->kind == PART_RANGE;
    if (!(range ? send_range(reactor, connection, &quantum) : send_bytes(reactor, connection, &quantum)))
      return false;
    sent_range |= range;
    // When the time is up, stop only before more range data. The few in-memory bytes that follow a range are
    // still sent, because the receiver needs them to proceed and another iteration would cost more.
    if (range && connection->first && connection->first->kind == PART_RANGE && hub_now_ms() > end_ms) break;
  }
  reactor->send_left -= initial_quantum - quantum;
  return finish_sending(reactor, connection, sent_range);
}

// --- operations requested by JS ---

// Copies a range into the arena if it is small and fully cached.
static bool copy_range(struct reactor *reactor, struct part *part) {
  if (part->length > SMALL_RANGE_BYTES || reactor->arena.length - reactor->arena_used < part->length)
    return false;
  uint8_t *target = reactor->arena.data + reactor->arena_used;
  struct iovec vector = {target, (size_t)part->length};
  if (file_read_nowait(part->fd, &vector, part->position) != (ssize_t)part->length) return false;
  reactor->arena_used += (uint32_t)part->length;
  part->kind = PART_ARENA;
  part->data = target;
  return true;
}

static bool read_part(struct reactor *reactor, const double *fields, struct part *part) {
  part->kind = (enum part_kind)fields[0];
  part->length = (uint64_t)fields[2];
  if (part->kind == PART_ARENA) {
    if (fields[1] + fields[2] > (double)reactor->arena_used) return false;
    part->data = reactor->arena.data + (size_t)fields[1];
    return true;
  }
  if (part->kind == PART_BUFFER) {
    part->index = (uint32_t)fields[1];
    napi_value buffer = part_buffer(reactor, part->index);
    if (!buffer) return false;
    struct bytes bytes = addon_bytes(reactor->hub.env, buffer);
    part->data = bytes.data;
    return bytes.data && bytes.length == part->length;
  }
  part->fd = (int)fields[1];
  part->position = (int64_t)fields[3];
  return part->kind == PART_RANGE;
}

// A copied range no longer needs its file, so its lease can end before the bytes are sent. JS releases leases
// in order, however, so that must wait while an earlier range is queued.
static void queue_range(struct reactor *reactor, struct connection *connection, struct part *part) {
  part->holds_lease = !copy_range(reactor, part) || connection->queued_leases > 0;
  if (part->holds_lease) connection->queued_leases++;
  else connection->ranges_done++;
}

// Queues the parts of one send. Returns false if they are invalid or memory runs out.
static bool queue_parts(struct reactor *reactor, struct connection *connection, const double *fields,
                        uint32_t count) {
  for (; count > 0; count--, fields += PART_FIELDS) {
    struct part *part = part_new(reactor);
    if (!part) return false;
    if (!read_part(reactor, fields, part)) {
      part_free(reactor, part);
      return false;
    }
    if (part->kind == PART_RANGE) queue_range(reactor, connection, part);
    part_append(connection, part);
  }
  if (link_empty(&connection->touched)) link_append(&reactor->touched, &connection->touched);
  return true;
}

static void request_close(struct reactor *reactor, struct connection *connection, enum close_mode mode) {
  if (mode == CLOSE_MODE_DRAIN && connection_has_output(connection) && connection->state == CONNECTION_OPEN) {
    connection->state = CONNECTION_DRAINING;
    connection->reason = CLOSE_LOCAL;
    connection_drop_received(reactor, connection);
    connection_set_deadline(reactor, connection, DRAIN_TIMEOUT_MS);
  } else if (mode != CLOSE_MODE_DRAIN || connection->state != CONNECTION_DRAINING) {
    connection_close(reactor, connection, mode == CLOSE_MODE_RANGE ? CLOSE_RANGE : CLOSE_LOCAL, 0);
  }
}

static void flush_connection(struct reactor *reactor, struct connection *connection) {
  link_remove(&connection->touched);
  // During an iteration, defer a large send so that it does not delay other responses. While interactive
  // connections are active, this applies to every bulk connection. Otherwise it applies only if the iteration
  // delivered several frames, some of which JS may not have processed yet.
  bool defer = reactor_has_interactive(reactor) ? connection_is_bulk(connection) && reactor->in_iteration
                                                : connection->unsent > MIN_CHUNK_BYTES &&
                                                      reactor->in_iteration && reactor->frame_count > 1;
  // A handoff takes no longer than a small send.
  defer &= !handoff_is_worthwhile(reactor, connection, DIRECTION_SEND, connection->unsent);
  if (!defer && !connection_send(reactor, connection)) return;
  if (!retain_borrowed(reactor, connection)) {
    connection_close(reactor, connection, CLOSE_RESET, ENOMEM);
    return;
  }
  if (connection_has_work(connection)) connection_schedule(reactor, connection);
  connection_report_progress(reactor, connection);
}

// Sends small responses before large ones.
static void send_touched(struct reactor *reactor) {
  struct link bulk;
  link_init(&bulk);
  while (!link_empty(&reactor->touched)) {
    struct connection *connection = CONTAINER_OF(reactor->touched.next, struct connection, touched);
    connection->was_bulk = connection_is_bulk(connection);
    if (connection->was_bulk) {
      link_remove(&connection->touched);
      link_append(&bulk, &connection->touched);
    } else {
      flush_connection(reactor, connection);
    }
  }
  while (!link_empty(&bulk)) flush_connection(reactor, CONTAINER_OF(bulk.next, struct connection, touched));
}

bool reactor_flush(struct reactor *reactor, uint32_t count, uint32_t arena_used) {
  reactor->flushing = true;
  reactor->result_count = 0;
  reactor->arena_used = arena_used;
  if (!reactor->in_iteration) reactor->now_ms = hub_now_ms();
  bool valid = true;
  for (const double *fields = reactor->operations, *end = fields + count;
       valid && end - fields >= OPERATION_FIELDS;) {
    enum operation_kind kind = (enum operation_kind)fields[0];
    struct connection *connection = connection_at(reactor, fields[1], fields[2]);
    double value = fields[3];
    fields += OPERATION_FIELDS;
    if (kind == OPERATION_SEND) {
      if (value * PART_FIELDS > (double)(end - fields)) valid = false;
      else if (connection && connection->state != CONNECTION_DRAINING)
        valid = queue_parts(reactor, connection, fields, (uint32_t)value);
      fields += (size_t)value * PART_FIELDS;
    } else if (connection) {
      if (kind == OPERATION_CREDITS) connection_set_credits(reactor, connection, (int32_t)value);
      else if (kind == OPERATION_PRIORITIZE) connection->prioritized = true;
      else request_close(reactor, connection, (enum close_mode)value);
    }
  }
  send_touched(reactor);
  reactor->flushing = false;
  reactor_rearm(reactor);
  return valid;
}
