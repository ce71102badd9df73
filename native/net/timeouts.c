// See timeouts.h.
#include "timeouts.h"

#include "budget.h"
#include "close.h"
#include "frame-pool.h"
#include "handback.h"
#include "schedule.h"
#include "sockets.h"

// Checks for data that the kernel has not reported because it is below the low-water mark. If there is enough
// to qualify as progress, schedules a read and returns true.
static bool check_unreported_progress(struct reactor *reactor, struct connection *connection) {
  if (connection->transport.low_water <= 1) return false;
  uint32_t unread = transport_unread_bytes(&connection->transport);
  if (connection->progress_bytes + unread < PROGRESS_BYTES) return false;
  connection->readable = true;
  connection_schedule(reactor, connection);
  return true;
}

// Whether the connection holds a sizable partial frame or the exemption, and has made no progress in time.
static bool is_stalled(const struct reactor *reactor, const struct connection *connection) {
  const struct assembly *assembly = &connection->assembly;
  if (connection->state != CONNECTION_OPEN || connection->credits <= 0 || !link_empty(&connection->waiting))
    return false;
  bool blocks_others =
      assembly->capacity >= PROGRESS_BYTES || connection->limits.budget->exempt == connection;
  if (!blocks_others || assembly_complete(assembly)) return false;
  return reactor->now_ms - connection->progress_ms >= connection->limits.budget->cell[BUDGET_STALL_MS];
}

// Closes connections with stalled frames while others are waiting for memory. Returns whether any connection
// was waiting.
static bool budgets_reclaim(struct reactor *reactor) {
  // JS may have released memory.
  bool waiting = budgets_resume(reactor);
  for (uint32_t slot = 0; waiting && slot < reactor->slot_count; slot++) {
    struct connection *connection = reactor->slots[slot];
    if (!connection || link_empty(&connection->limits.budget->waiting)) continue;
    // The progress of a network thread is known only once its transfer is back.
    if (connection->transfer && is_stalled(reactor, connection)) handoff_recall(reactor, connection);
    if (!is_stalled(reactor, connection) || check_unreported_progress(reactor, connection)) continue;
    connection_close(reactor, connection, CLOSE_FRAME_TIMEOUT, 0);
  }
  return waiting;
}

void reactor_tick(struct reactor *reactor) {
  reactor->ticking = false;
  if (reactor->accept_paused) listeners_resume(reactor);
  for (struct link *link = reactor->deadlines.next, *next; link != &reactor->deadlines; link = next) {
    next = link->next;
    struct connection *connection = CONTAINER_OF(link, struct connection, deadline);
    if (connection->deadline_ms > reactor->now_ms) continue;
    connection_close(reactor, connection, connection->reason, ETIMEDOUT);
  }
  // Bitwise OR, because both functions must run.
  bool waiting = budgets_reclaim(reactor) | pool_trim(reactor);
  if (link_empty(&reactor->deadlines) && !reactor->accept_paused && !waiting) reactor->tick_ms = TICK_MAX_MS;
  else reactor_tick_within(reactor, TICK_MAX_MS * 10);
}
