// See handback.h.
#include "handback.h"

#include "close.h"
#include "handoff.h"
#include "network-threads.h"
#include "schedule.h"
#include "send.h"

static void apply_receive(struct connection *connection, const struct transfer *result) {
  connection->assembly.received += (uint32_t)result->transferred;
  connection->progress_bytes += (uint32_t)result->transferred;
  if (connection->progress_bytes >= PROGRESS_BYTES && result->last_active_ms > connection->progress_ms) {
    connection->progress_ms = result->last_active_ms;
    connection->progress_bytes = 0;
  }
  connection->expects_large_frame = true;
  // Read again even if no input is pending, because that read lowers the socket's low-water mark.
  connection->readable = true;
  // The connection may have been muted since the handoff, so EOF must wait for the main thread's next read.
  connection->hung_up |= result->reached_eof;
}

// Applies the result of a transfer that the pool has given back. May close the connection.
static void complete(struct reactor *reactor, struct connection *connection) {
  struct transfer result = handoff_release(reactor, connection);
  if (result.failed) {
    connection_close(reactor, connection, result.reason, result.error);
    return;
  }
  if (result.direction == DIRECTION_SEND) connection_sent(reactor, connection, result.transferred);
  else apply_receive(connection, &result);
  if (connection->state != CONNECTION_CLOSED) connection_wake(reactor, connection);
}

void handoffs_poll(struct reactor *reactor) {
  for (struct transfer *transfer;
       reactor->handoffs.count > 0 && (transfer = network_threads_take(reactor->handoffs.pool));)
    complete(reactor, transfer->connection);
}

bool handoff_yield(struct reactor *reactor, struct connection *connection, enum direction direction) {
  if (!connection->transfer) return true;
  if (connection_is_blocked(connection, direction)) return false;
  if (!connection->transport.tls) return true;
  if (!network_threads_recall(reactor->handoffs.pool, connection->transfer, false)) {
    connection->blocked = direction;
    return false;
  }
  complete(reactor, connection);
  return connection->state != CONNECTION_CLOSED;
}

void handoff_recall(struct reactor *reactor, struct connection *connection) {
  network_threads_recall(reactor->handoffs.pool, connection->transfer, true);
  complete(reactor, connection);
}

void handoffs_set_threads(struct reactor *reactor, uint32_t max_threads) {
  struct handoffs *handoffs = &reactor->handoffs;
  bool shrinks = max_threads < handoffs->max_threads;
  handoffs->max_threads = max_threads;
  if (!shrinks || !handoffs->pool) return;
  // Stop all threads. Those that are still allowed start again on demand.
  for (uint32_t slot = 0; slot < reactor->slot_count; slot++)
    if (reactor->slots[slot] && reactor->slots[slot]->transfer) handoff_recall(reactor, reactor->slots[slot]);
  network_threads_free(handoffs->pool);
  handoffs->pool = nullptr;
}
