// See schedule.h.
#include "schedule.h"

bool connection_can_receive(const struct connection *connection) {
  if (connection->state != CONNECTION_OPEN || connection->credits <= 0 || !link_empty(&connection->waiting) ||
      connection_is_blocked(connection, DIRECTION_RECEIVE))
    return false;
  return connection->readable || connection->backlog || assembly_complete(&connection->assembly);
}

bool connection_has_work(const struct connection *connection) {
  if (connection->state == CONNECTION_CLOSED || connection->state == CONNECTION_CONNECTING) return false;
  if (connection->handshake) return false;
  bool can_send = connection->first ? !connection->awaiting_prefetch : connection_has_output(connection);
  if (can_send && connection->writable && !connection_is_blocked(connection, DIRECTION_SEND)) return true;
  return connection_can_receive(connection);
}

void connection_schedule(struct reactor *reactor, struct connection *connection) {
  if (!link_empty(&connection->ready)) return;
  struct link *list = connection->assembly.large >= 0 ? &reactor->large_requests : &reactor->ready;
  link_append(connection_is_bulk(connection) ? &reactor->bulk : list, &connection->ready);
}

void connection_wake(struct reactor *reactor, struct connection *connection) {
  if (link_empty(&connection->ready) && connection->limits.budget->cell[BUDGET_PRIORITY] != 0)
    link_prepend(&reactor->ready, &connection->ready);
  else connection_schedule(reactor, connection);
}

void reactor_rearm(struct reactor *reactor) {
  if (reactor->in_iteration || reactor->shut_down) return;
  bool ready =
      !link_empty(&reactor->ready) || !link_empty(&reactor->large_requests) || !link_empty(&reactor->bulk);
  if (ready || !link_empty(&reactor->closed)) hub_wake(&reactor->hub);
}

void reactor_tick_within(struct reactor *reactor, uint32_t delay_ms) {
  uint32_t tick = delay_ms / 10;
  if (tick < TICK_MIN_MS) tick = TICK_MIN_MS;
  if (tick < reactor->tick_ms) {
    reactor->tick_ms = tick;
    reactor->ticking = false;  // the running timer would expire too late
  }
  if (reactor->ticking) return;
  reactor->ticking = true;
  hub_set_timer(&reactor->hub, reactor->tick_ms);
}

void connection_set_deadline(struct reactor *reactor, struct connection *connection, uint32_t delay_ms) {
  if (!link_empty(&connection->deadline)) return;
  connection->deadline_ms = reactor->now_ms + delay_ms;
  link_append(&reactor->deadlines, &connection->deadline);
  reactor_tick_within(reactor, delay_ms);
}
