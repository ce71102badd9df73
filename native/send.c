// Sending: gathered bytes with writev, file ranges with sendfile, as much as the socket and the connection's
// share allow.
//
// JS collects its operations (sends, credits, closes) in a table and submits them in one call,
// `reactor_flush`. A flush first queues all parts and then sends, so that the parts of one connection leave
// in one system call.
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>

#include "files.h"
#include "reactor.h"
#include "streams.h"

enum {
  GATHER_PARTS = 64,
  GATHER_BYTES = 256 << 10,
  // Each piece wakes the receiver, so many small pieces cost more than they save for other connections.
  SEND_PIECE_LEAST_BYTES = 256 << 10,
  // Size of a piece while interactive connections are active, which wait until it is sent.
  SEND_PIECE_SMALL_BYTES = 64 << 10,
  // A file range is checked in the page cache, and read ahead if it is missing, in windows of this size.
  WINDOW_BYTES = 1 << 20,
  // The last window may be this much longer: a fetch of one megabyte is slightly more than a megabyte.
  WINDOW_CRUMB_BYTES = 4 << 10,
  // For this time after a thread has read a window, pages in the page cache may still be incomplete.
  COLD_MS = 1000,
  // For longer ranges, corking costs a tenth more, which is more than the saved packet.
  CORK_MOST_BYTES = 256 << 10,
  // Up to this size, a copy through the arena is not slower than a separate sendfile (measured: 11 % less
  // processor time at 2 KiB, equal at 8 KiB, 14 % more at 16 KiB), and the bytes leave together with
  // neighbouring parts.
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

// Removes the first part of a connection.
static void part_done(struct reactor *reactor, struct connection *connection) {
  struct part *part = connection->first;
  if (part->kind == PART_RANGE) connection->ranges_done++;
  if (connection->borrowed == part) connection->borrowed = part->next;
  connection->first = part->next;
  part_free(reactor, part);
}

void connection_drop_unsent(struct reactor *reactor, struct connection *connection) {
  while (connection->first) part_done(reactor, connection);
  connection->unsent = 0;
}

// --- sending ---

// Removes sent bytes from the queue.
static void sent(struct reactor *reactor, struct connection *connection, uint64_t bytes) {
  connection->unsent -= bytes;
  connection->active_ms = reactor->now_ms;
  while (connection->first) {
    struct part *part = connection->first;
    uint64_t step = bytes < part->length ? bytes : part->length;
    part->length -= step;
    if (part->kind == PART_RANGE) part->position += (int64_t)step;
    else part->data += step;
    bytes -= step;
    if (part->length > 0) return;
    part_done(reactor, connection);
    if (bytes == 0) return;
  }
}

// Handles a failed system call on the socket. False if the connection was closed.
static bool send_failed(struct reactor *reactor, struct connection *connection, int error, enum close_reason reason) {
  if (error == EINTR) return true;
  if (error == EAGAIN) {
    connection->writable = false;
    return true;
  }
  if (error == EPIPE || error == ECONNRESET || error == ETIMEDOUT) reason = CLOSE_RESET;
  connection_close(reactor, connection, reason, error);
  return false;
}

// Sends the bytes at the head of the queue. False if the connection was closed.
static bool send_bytes(struct reactor *reactor, struct connection *connection, int64_t *share) {
  struct iovec vectors[GATHER_PARTS];
  struct msghdr message = {.msg_iov = vectors};
  int64_t room = *share < GATHER_BYTES ? *share : GATHER_BYTES;
  const struct part *part = connection->first;
  for (; part && part->kind != PART_RANGE && message.msg_iovlen < GATHER_PARTS && room > 0; part = part->next) {
    size_t length = part->length < (uint64_t)room ? part->length : (size_t)room;
    vectors[message.msg_iovlen++] = (struct iovec){(void *)(uintptr_t)part->data, length};
    room -= (int64_t)length;
  }
  // More data follows immediately only if it is a range. Bytes cut off by the share may have to wait for
  // other connections.
  int flags = MSG_NOSIGNAL | (part && part->kind == PART_RANGE && room > 0 ? MSG_MORE : 0);
  ssize_t count = message.msg_iovlen == 1 ? send(connection->fd, vectors[0].iov_base, vectors[0].iov_len, flags)
                                          : sendmsg(connection->fd, &message, flags);
  if (count < 0) return send_failed(reactor, connection, errno, CLOSE_RESET);
  *share -= count;
  sent(reactor, connection, (uint64_t)count);
  return true;
}

// --- file windows that are not in the page cache ---

struct warm_job {
  struct job job;
  int fd, error;
  int64_t position, length;
  uint32_t slot, generation;
  bool ahead;  // no connection waits for it yet
  struct streams *streams;
};

static void run_warm(struct job *job) {
  struct warm_job *warm = CONTAINER_OF(job, struct warm_job, job);
  warm->error = streams_read(warm->streams, warm->fd, warm->position, warm->length);
  close(warm->fd);
}

static void close_streams(void *data) { streams_close(data); }

// The thread that reads files of this device; NULL if none can be started.
static struct warmer *warmer_of(struct reactor *reactor, int fd) {
  struct stat status;
  if (fstat(fd, &status) < 0) return NULL;
  for (uint32_t i = 0; i < reactor->warmer_count; i++)
    if (reactor->warmers[i].device == (uint64_t)status.st_dev) return &reactor->warmers[i];
  if (reactor->warmer_count == WARMERS) return &reactor->warmers[0];
  struct warmer warmer = {.device = (uint64_t)status.st_dev, .streams = streams_new()};
  if (warmer.streams) warmer.worker = worker_start_idling(WARMER_NICENESS, close_streams, warmer.streams);
  if (!warmer.worker) {
    if (warmer.streams) streams_free(warmer.streams);
    return NULL;
  }
  reactor->warmers[reactor->warmer_count] = warmer;
  return &reactor->warmers[reactor->warmer_count++];
}

// Lets a thread read a window. False if that is impossible.
static bool submit_warming(struct reactor *reactor, struct connection *connection, struct warm_job wanted) {
  const struct warmer *warmer = warmer_of(reactor, wanted.fd);
  struct warm_job *warm = warmer ? malloc(sizeof *warm) : NULL;
  // A duplicated descriptor: the connection may end, and the file be closed, while the thread reads.
  int fd = warm ? fcntl(wanted.fd, F_DUPFD_CLOEXEC, 0) : -1;
  if (fd < 0) {
    free(warm);
    return false;
  }
  *warm = wanted;
  warm->job = (struct job){.run = run_warm, .completions = &reactor->warmed};
  warm->fd = fd;
  warm->streams = warmer->streams;
  warm->slot = connection->slot;
  warm->generation = connection->generation;
  worker_submit(warmer->worker, &warm->job);
  return true;
}

// Reads the window after `position` while the data before it is sent; one window at a time per connection.
static void read_ahead(struct reactor *reactor, struct connection *connection, int fd, int64_t position) {
  if (connection->reading_ahead) return;
  connection->ahead_fd = fd;
  connection->ahead_start = position;
  connection->ahead_end = position + WINDOW_BYTES;
  connection->reading_ahead =
      submit_warming(reactor, connection, (struct warm_job){.fd = fd, .position = position, .length = WINDOW_BYTES, .ahead = true});
}

void connection_warmed(struct reactor *reactor, struct job *job) {
  struct warm_job *warm = CONTAINER_OF(job, struct warm_job, job);
  struct connection *connection = connection_at(reactor, warm->slot, warm->generation);
  reactor->cold_ms = reactor->now_ms;
  if (connection && warm->ahead) {
    connection->reading_ahead = false;
    if (connection->awaits_ahead) {
      connection->awaits_ahead = connection->warming = false;
      connection_ready(reactor, connection);
    }
  } else if (connection && connection->warming) {
    struct part *part = connection->first;
    connection->warming = false;
    part->warm_end = warm->position + warm->length;
    if (file_warmth(part->fd, warm->position, warm->length, reactor->cachestat_misleads) == WARMTH_COLD)
      reactor->cachestat_misleads = true;
    if (warm->error < 0) connection_close(reactor, connection, CLOSE_RANGE, -warm->error);
    else {
      read_ahead(reactor, connection, part->fd, part->warm_end);
      connection_ready(reactor, connection);
    }
  }
  free(warm);
}

// True if a window is in the page cache, so that sending it does not block. The kernel also counts pages that
// are still being read. Therefore the data is checked too if a read is in progress or has just ended, unless
// a thread has `read` the window to its end.
static bool is_warm(const struct reactor *reactor, const struct part *part, int64_t window, bool read) {
  if (file_warmth(part->fd, part->position, window, reactor->cachestat_misleads) != WARMTH_WARM) return false;
  if (read || reactor->cachestat_misleads || reactor->now_ms - reactor->cold_ms > COLD_MS) return true;
  return file_warmth(part->fd, part->position, window, true) == WARMTH_WARM;
}

// True if the next window of the range is in the page cache. If not, a thread reads it and the connection
// waits. Without a thread, sending blocks.
static bool window_ready(struct reactor *reactor, struct connection *connection, struct part *part) {
  if (part->position < part->warm_end) return true;
  int64_t window = part->length <= WINDOW_BYTES + WINDOW_CRUMB_BYTES ? (int64_t)part->length : WINDOW_BYTES, end = part->position + window;
  bool follows = part->fd == connection->ahead_fd && part->position >= connection->ahead_start && part->position < connection->ahead_end;
  if (follows && connection->reading_ahead) {
    connection->awaits_ahead = connection->warming = true;
    return false;
  }
  bool warm = is_warm(reactor, part, window, follows && end <= connection->ahead_end);
  if (!warm &&
      submit_warming(reactor, connection, (struct warm_job){.fd = part->fd, .position = part->position, .length = window})) {
    connection->warming = true;
    return false;
  }
  part->warm_end = end;
  // The reader has reached the second half of the window that was read ahead.
  if (follows && end + WINDOW_BYTES / 2 >= connection->ahead_end)
    read_ahead(reactor, connection, part->fd, end > connection->ahead_end ? end : connection->ahead_end);
  return true;
}

// While a socket is corked, the kernel sends only full segments. The last few bytes of a response then leave
// together with the end of the range before them, not in their own packet, which would wake the receiver
// again. If the file contains the same bytes after the range, there is no further part and the socket is not
// corked.
static void set_cork(struct connection *connection, bool on) {
  int value = on;
  if (connection->corked != on) setsockopt(connection->fd, IPPROTO_TCP, TCP_CORK, &value, sizeof value);
  connection->corked = on;
}

// All data is in the kernel: makes it send the last partial segment. A connection that was sent a range will
// probably be sent more and stays corked: setting TCP_NODELAY again pushes the pending data.
static void push_end(struct connection *connection, bool sent_range) {
  const int on = 1;
  if (connection->corked && sent_range) setsockopt(connection->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  else set_cork(connection, false);
}

// Bytes of a range to send in one call: an amount that takes about SEND_SHARE_MS, estimated from previous
// calls.
static int64_t piece_bytes(const struct reactor *reactor) {
  if (reactor_has_others(reactor)) return SEND_PIECE_SMALL_BYTES;
  double piece = SEND_SHARE_MS / reactor->send_ms_per_byte;
  return piece > SEND_SHARE_BYTES ? SEND_SHARE_BYTES : piece < SEND_PIECE_LEAST_BYTES ? SEND_PIECE_LEAST_BYTES : (int64_t)piece;
}

static void note_piece(struct reactor *reactor, int64_t bytes, double took_ms) {
  // A sample that was interrupted by other threads has a limited effect.
  double sample = took_ms / (double)bytes, most = 2 * reactor->send_ms_per_byte;
  if (sample > most) sample = most;
  reactor->send_ms_per_byte += (sample - reactor->send_ms_per_byte) / 8;
}

// Sends bytes of the range at the head of the queue. False if the connection was closed.
static bool send_range(struct reactor *reactor, struct connection *connection, int64_t *share) {
  struct part *part = connection->first;
  if (!window_ready(reactor, connection, part)) return true;
  int64_t length = part->warm_end - part->position;
  if (length > *share) length = *share;
  int64_t piece = piece_bytes(reactor);
  // Avoids a small remainder that needs another iteration.
  if (length > piece + piece / 2) length = piece;
  off_t position = part->position;
  set_cork(connection, part->next && part->length <= CORK_MOST_BYTES);
  double start_ms = length < SEND_LEAST_BYTES ? 0 : hub_now_ms();
  // Node ignores SIGPIPE, so a closed socket is an error here too.
  ssize_t count = sendfile(connection->fd, part->fd, &position, (size_t)length);
  if (count < 0) return send_failed(reactor, connection, errno, CLOSE_RANGE);
  if (count == 0) {
    connection_close(reactor, connection, CLOSE_RANGE, 0);  // the file ends before the range
    return false;
  }
  if (count >= SEND_LEAST_BYTES) note_piece(reactor, count, hub_now_ms() - start_ms);
  *share -= count;
  sent(reactor, connection, (uint64_t)count);
  return true;
}

bool connection_send(struct reactor *reactor, struct connection *connection) {
  int64_t share = reactor->send_left < SEND_SHARE_BYTES ? reactor->send_left : SEND_SHARE_BYTES;
  if (share < SEND_LEAST_BYTES) share = SEND_LEAST_BYTES;
  int64_t given = share;
  bool sent_range = false;
  // One piece at a time while interactive connections are active: events are polled in between.
  double end_ms = reactor_has_others(reactor) ? 0 : hub_now_ms() + SEND_SHARE_MS;
  while (connection->first && connection->writable && !connection->warming && share > 0) {
    bool range = connection->first->kind == PART_RANGE;
    if (!(range ? send_range(reactor, connection, &share) : send_bytes(reactor, connection, &share))) return false;
    sent_range |= range;
    // The few bytes after a range are sent with it regardless of the time used: the receiver needs them to
    // continue, and another iteration costs more.
    if (range && connection->first && connection->first->kind == PART_RANGE && hub_now_ms() > end_ms) break;
  }
  reactor->send_left -= given - share;
  if (!connection->first) push_end(connection, sent_range);
  if (connection->first || connection->state != CONNECTION_DRAINING) return true;
  connection_close(reactor, connection, connection->reason, 0);
  return false;
}

// --- operations requested by JS ---

// Copies a range into the arena if it is small and completely in the page cache.
static bool copy_range(struct reactor *reactor, struct part *part) {
  if (part->length > SMALL_RANGE_BYTES || reactor->arena.length - reactor->arena_used < part->length) return false;
  uint8_t *target = reactor->arena.data + reactor->arena_used;
  struct iovec vector = {target, (size_t)part->length};
  if (file_read_now(part->fd, &vector, part->position) != (ssize_t)part->length) return false;
  reactor->arena_used += (uint32_t)part->length;
  part->kind = PART_ARENA;
  part->data = target;
  return true;
}

// A buffer that JS put into the array of parts. Few responses have one.
static napi_value part_buffer(struct reactor *reactor, uint32_t index) {
  napi_env env = reactor->hub.env;
  napi_value shared, buffers, buffer;
  if (napi_get_reference_value(env, reactor->shared, &shared) != napi_ok || napi_get_element(env, shared, SHARED_PARTS, &buffers) != napi_ok ||
      napi_get_element(env, buffers, index, &buffer) != napi_ok)
    return NULL;
  return buffer;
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

// Queues the parts of one send. False if they are invalid.
static bool queue_parts(struct reactor *reactor, struct connection *connection, const double *fields, uint32_t count) {
  for (; count > 0; count--, fields += PART_FIELDS) {
    struct part *part = part_new(reactor);
    if (!part) return false;
    if (!read_part(reactor, fields, part)) {
      part_free(reactor, part);
      return false;
    }
    if (part->kind == PART_RANGE && copy_range(reactor, part)) connection->ranges_done++;
    part_append(connection, part);
  }
  if (link_alone(&connection->touched)) link_append(&reactor->touched, &connection->touched);
  return true;
}

static void request_close(struct reactor *reactor, struct connection *connection, enum close_how how) {
  if (how == CLOSE_HOW_DRAIN && connection->first && connection->state == CONNECTION_OPEN) {
    connection->state = CONNECTION_DRAINING;
    connection->reason = CLOSE_LOCAL;
    connection_drop_received(reactor, connection);
    connection_deadline(reactor, connection, DRAIN_MS);
  } else if (how != CLOSE_HOW_DRAIN || connection->state != CONNECTION_DRAINING) {
    connection_close(reactor, connection, how == CLOSE_HOW_RANGE ? CLOSE_RANGE : CLOSE_LOCAL, 0);
  }
}

// Keeps the unsent borrowed parts valid after the flush. False if out of memory.
static bool keep_borrowed(struct reactor *reactor, struct connection *connection) {
  for (struct part *part = connection->borrowed; part; part = part->next) {
    if (part->kind == PART_ARENA) {
      part->block = malloc(part->length);
      if (!part->block) return false;
      part->data = memcpy(part->block, part->data, part->length);
    } else if (part->kind == PART_BUFFER) {
      napi_value buffer = part_buffer(reactor, part->index);
      if (!buffer || napi_create_reference(reactor->hub.env, buffer, 1, &part->reference) != napi_ok) return false;
    }
  }
  connection->borrowed = NULL;
  return true;
}

static void send_given(struct reactor *reactor, struct connection *connection) {
  link_remove(&connection->touched);
  // During an iteration there may be frames that JS has not processed yet, unless it was called for a single
  // one. Large data is sent after the responses to them.
  bool later = reactor_has_others(reactor)
                   ? connection_is_bulk(connection) && reactor->in_turn
                   : connection->unsent > SEND_PIECE_LEAST_BYTES && reactor->in_turn && reactor->frame_count > 1;
  if (!later && !connection_send(reactor, connection)) return;
  if (!keep_borrowed(reactor, connection)) {
    connection_close(reactor, connection, CLOSE_RESET, ENOMEM);
    return;
  }
  if (connection_has_work(connection)) connection_ready(reactor, connection);
  connection_progress(reactor, connection);
}

// Sends small responses before large ones.
static void send_touched(struct reactor *reactor) {
  struct link bulk;
  link_init(&bulk);
  while (!link_alone(&reactor->touched)) {
    struct connection *connection = CONTAINER_OF(reactor->touched.next, struct connection, touched);
    connection->is_sent_much = connection_is_bulk(connection);
    if (connection->is_sent_much) {
      link_remove(&connection->touched);
      link_append(&bulk, &connection->touched);
    } else {
      send_given(reactor, connection);
    }
  }
  while (!link_alone(&bulk)) send_given(reactor, CONTAINER_OF(bulk.next, struct connection, touched));
}

bool reactor_flush(struct reactor *reactor, uint32_t count, uint32_t arena_used) {
  reactor->flushing = true;
  reactor->result_count = 0;
  reactor->arena_used = arena_used;
  if (!reactor->in_turn) reactor->now_ms = hub_now_ms();
  bool sane = true;
  for (const double *fields = reactor->operations, *end = fields + count; sane && end - fields >= OPERATION_FIELDS;) {
    enum operation_kind kind = (enum operation_kind)fields[0];
    struct connection *connection = connection_at(reactor, fields[1], fields[2]);
    double value = fields[3];
    fields += OPERATION_FIELDS;
    if (kind == OPERATION_SEND) {
      if (value * PART_FIELDS > (double)(end - fields)) sane = false;
      else if (connection && connection->state != CONNECTION_DRAINING)
        sane = queue_parts(reactor, connection, fields, (uint32_t)value);
      fields += (size_t)value * PART_FIELDS;
    } else if (connection) {
      if (kind == OPERATION_CREDITS) connection_set_credits(reactor, connection, (int32_t)value);
      else if (kind == OPERATION_FAVOUR) connection->favoured = true;
      else request_close(reactor, connection, (enum close_how)value);
    }
  }
  send_touched(reactor);
  reactor->flushing = false;
  reactor_rearm(reactor);
  return sane;
}
