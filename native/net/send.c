// See send.h.
#include "send.h"

#include "close.h"
#include "connection.h"
#include "handoff.h"
#include "prefetch.h"
#include "send-queue.h"

enum {
  MAX_GATHER_BYTES = 256 << 10,
  // Chunk size while interactive connections are active, since they wait for each chunk to be sent.
  INTERACTIVE_CHUNK_BYTES = 64 << 10,
};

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

// Sends the in-memory parts at the head of the queue. Returns false if the connection was closed.
static bool send_bytes(struct reactor *reactor, struct connection *connection, int64_t *quantum) {
  uint64_t max_bytes = min_of(min_of((uint64_t)*quantum, MAX_GATHER_BYTES), connection->unsent);
  ssize_t count = parts_send_bytes(&connection->transport, connection->first, 0, max_bytes);
  if (count < 0) return handle_send_error(reactor, connection, errno, false);
  *quantum -= count;
  queue_advance(reactor, connection, (uint64_t)count);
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
  if (!prefetch_window_ready(reactor, connection, part)) return true;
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
  if (first->kind == PART_RANGE && !prefetch_window_ready(reactor, connection, first)) return false;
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
// May close the connection.
static void finish_sending(struct reactor *reactor, struct connection *connection, bool sent_range) {
  if (!flush_transport(reactor, connection)) return;
  if (!connection->transfer && transport_has_input(&connection->transport)) connection->readable = true;
  if (connection_has_output(connection)) return;
  transport_push(&connection->transport, sent_range);
  if (connection->state != CONNECTION_DRAINING) return;
  connection_close(reactor, connection, connection->reason, 0);
}

void connection_sent(struct reactor *reactor, struct connection *connection, uint64_t bytes) {
  if (bytes > 0) queue_advance(reactor, connection, bytes);
  // If it is not, the next send finds out.
  connection->writable = true;
  finish_sending(reactor, connection, true);
}

void connection_send(struct reactor *reactor, struct connection *connection) {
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
      return;
    sent_range |= range;
    // When the time is up, stop only before more range data. The few in-memory bytes that follow a range are
    // still sent, because the receiver needs them to proceed and another iteration would cost more.
    if (range && connection->first && connection->first->kind == PART_RANGE && hub_now_ms() > end_ms) break;
  }
  reactor->send_left -= initial_quantum - quantum;
  finish_sending(reactor, connection, sent_range);
}
