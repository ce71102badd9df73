// See handoff.h.
#include "handoff.h"

#include "connection.h"
#include "network-threads.h"

enum {
  // A handoff takes about 30 microseconds of CPU time, mostly for two thread wakeups. That adds a third to
  // the cost of a 280 KB fetch. With TLS, each byte costs about four times as much, so the limit is lower.
  MIN_TRANSFER_BYTES = 512 << 10,
  MIN_TLS_TRANSFER_BYTES = 256 << 10,
  // Progress is reported, and sent ranges are released, only at the end of a transfer.
  MAX_SEND_TRANSFER_BYTES = 4 << 20,
};

bool handoff_is_worthwhile(const struct reactor *reactor, const struct connection *connection,
                           enum direction direction, uint64_t bytes) {
  if (reactor->handoffs.max_threads == 0 || connection->transfer) return false;
  if (!connection->transport.tls) return bytes >= MIN_TRANSFER_BYTES;
  if (bytes < MIN_TLS_TRANSFER_BYTES) return false;
  // A thread that sends does not poll for input.
  if (direction == DIRECTION_SEND && transport_send_needs_input(&connection->transport)) return false;
  // Two directions that need the TLS session would keep recalling each other's transfers.
  if (direction == DIRECTION_SEND) return connection->assembly.large < 0;
  return !connection->first && !transport_has_output(&connection->transport);
}

static bool start(struct reactor *reactor, struct connection *connection, struct transfer request) {
  struct handoffs *handoffs = &reactor->handoffs;
  if (!handoffs->pool) handoffs->pool = network_threads_new(&reactor->hub);
  struct transfer *transfer = handoffs->pool ? malloc(sizeof *transfer) : nullptr;
  if (!transfer) return false;
  *transfer = request;
  transfer->connection = connection;
  transfer->transport = &connection->transport;
  transfer->urgent = connection->prioritized || connection->limits.budget->cell[BUDGET_PRIORITY] != 0;
  if (!network_threads_submit(handoffs->pool, transfer, handoffs->max_threads)) {
    free(transfer);
    return false;
  }
  handoffs->count++;
  connection->transfer = transfer;
  connection->handed_off = request.direction;
  // Most sends never fill the socket, so the reactor stops polling only when it gets an unwanted event.
  if (request.direction == DIRECTION_RECEIVE) connection_watch(reactor, connection);
  return true;
}

bool handoff_receive(struct reactor *reactor, struct connection *connection) {
  const struct assembly *assembly = &connection->assembly;
  uint32_t space = assembly->capacity - assembly->received;
  if (connection->hung_up || !handoff_is_worthwhile(reactor, connection, DIRECTION_RECEIVE, space))
    return false;
  return start(
      reactor, connection,
      (struct transfer){
          .direction = DIRECTION_RECEIVE, .buffer = assembly->data + assembly->received, .length = space});
}

bool handoff_send(struct reactor *reactor, struct connection *connection) {
  // Take everything if only a little more would be left.
  bool is_capped = connection->unsent > MAX_SEND_TRANSFER_BYTES + MIN_TRANSFER_BYTES;
  struct cache_policy cache = {.cachestat_unreliable = reactor->cachestat_unreliable,
                               .probe = reactor_must_probe(reactor),
                               .readahead = connection->readahead};
  return start(reactor, connection,
               (struct transfer){.direction = DIRECTION_SEND,
                                 .part = connection->first,
                                 .cached_end = connection->first->cached_end,
                                 .length = is_capped ? MAX_SEND_TRANSFER_BYTES : connection->unsent,
                                 .cache = cache});
}

struct transfer handoff_release(struct reactor *reactor, struct connection *connection) {
  struct transfer result = *connection->transfer;
  free(connection->transfer);
  connection->transfer = nullptr;
  connection->handed_off = connection->blocked = 0;
  reactor->handoffs.count--;
  if (result.direction == DIRECTION_SEND) reactor->handoffs.sent_bytes += result.transferred;
  else reactor->handoffs.received_bytes += result.transferred;
  if (result.last_active_ms > connection->last_active_ms) connection->last_active_ms = result.last_active_ms;
  if (connection->state != CONNECTION_CLOSED) connection_watch(reactor, connection);
  return result;
}

void handoff_cancel(struct reactor *reactor, struct connection *connection) {
  network_threads_recall(reactor->handoffs.pool, connection->transfer, true);
  handoff_release(reactor, connection);
}

double connection_last_active_ms(const struct reactor *reactor, const struct connection *connection) {
  double transfer_ms =
      connection->transfer ? network_threads_last_active_ms(reactor->handoffs.pool, connection->transfer) : 0;
  double input_ms =
      connection->assembly.large >= 0 ? hub_now_ms() - transport_input_age_ms(&connection->transport) : 0;
  double last_ms = transfer_ms > input_ms ? transfer_ms : input_ms;
  return last_ms > connection->last_active_ms ? last_ms : connection->last_active_ms;
}
