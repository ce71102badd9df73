// See operations.h.
#include "operations.h"

#include "../disk/page-cache.h"
#include "close.h"
#include "connection.h"
#include "events.h"
#include "frames.h"
#include "handback.h"
#include "handoff.h"
#include "schedule.h"
#include "send-queue.h"
#include "send.h"

enum {
  // Ranges up to this size are copied through the arena and sent together with the adjacent parts. Compared
  // with a separate sendfile, this takes 11% less CPU time at 2 KiB, the same at 8 KiB and 14% more at 16
  // KiB.
  SMALL_RANGE_BYTES = 8 << 10,
};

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
    connection_drain(reactor, connection, CLOSE_LOCAL);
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
  if (!defer && handoff_yield(reactor, connection, DIRECTION_SEND)) connection_send(reactor, connection);
  if (connection->state == CONNECTION_CLOSED) return;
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
