// See budget.h.
#include "budget.h"

#include "schedule.h"

void progress_restart(const struct reactor *reactor, struct connection *connection) {
  connection->progress_ms = reactor->now_ms;
  connection->progress_bytes = 0;
}

static bool can_exempt(const struct budget *budget) {
  return !budget->exempt && budget->cell[BUDGET_CONGESTED] == 0;
}

static void take_turn(struct budget *budget, struct connection *connection) {
  if (connection->assembly.turn == 0) connection->assembly.turn = ++budget->turns;
}

// A frame grows in several steps. If it has to wait again, it keeps its place ahead of later frames.
static void enqueue(struct budget *budget, struct connection *connection) {
  uint64_t turn = connection->assembly.turn;
  struct link *next = turn == 0 ? &budget->waiting : budget->waiting.next;
  for (; next != &budget->waiting; next = next->next) {
    uint64_t other = CONTAINER_OF(next, struct connection, waiting)->assembly.turn;
    if (other == 0 || other > turn) break;
  }
  link_append(next, &connection->waiting);
}

// Resumes as many waiting connections as the free memory allows. If no memory is free and no connection is
// exempt from the limit, resumes the first waiter so that it can take the exemption.
static void budget_resume(struct reactor *reactor, struct budget *budget) {
  double available = budget->cell[BUDGET_MAX_BYTES] - budget->cell[BUDGET_USED_BYTES];
  while (!link_empty(&budget->waiting) && (available > 0 || can_exempt(budget))) {
    struct connection *connection = CONTAINER_OF(budget->waiting.next, struct connection, waiting);
    link_remove(&connection->waiting);
    take_turn(budget, connection);
    progress_restart(reactor, connection);
    connection_schedule(reactor, connection);
    if (available <= 0) return;
    available -= FRAME_HEADROOM_BYTES;
  }
}

void budget_charge(struct reactor *reactor, struct connection *connection, uint64_t bytes) {
  reactor->budgets_changed |= bytes > 0;
  connection->charged_bytes += bytes;
  connection->limits.budget->cell[BUDGET_USED_BYTES] += (double)bytes;
}

void budget_release(struct reactor *reactor, struct connection *connection, uint64_t bytes) {
  reactor->budgets_changed |= bytes > 0;
  connection->charged_bytes -= bytes;
  connection->limits.budget->cell[BUDGET_USED_BYTES] -= (double)bytes;
}

// Whether receiving more data requires more memory. Only true for large frames.
static bool needs_memory(const struct connection *connection) {
  const struct assembly *assembly = &connection->assembly;
  if (assembly->prefix_bytes < 4 || assembly->size <= SMALL_FRAME_BYTES) return false;
  return assembly->large < 0 ||
         (assembly->received == assembly->capacity && assembly->received < assembly->size);
}

bool budget_exhausted(const struct budget *budget) {
  return budget->cell[BUDGET_USED_BYTES] >= budget->cell[BUDGET_MAX_BYTES];
}

bool budget_admits(struct reactor *reactor, struct connection *connection) {
  struct budget *budget = connection->limits.budget;
  bool has_delivered = connection->delivery_round == reactor->round;
  bool fits = !needs_memory(connection);
  bool is_next = link_empty(&budget->waiting) || budget->waiting.next == &connection->waiting;
  if (!fits && (is_next || connection->assembly.turn != 0)) {
    take_turn(budget, connection);
    fits = !budget_exhausted(budget);
    if (!fits && !has_delivered && can_exempt(budget)) budget->exempt = connection;
  }
  if (fits || budget->exempt == connection) {
    link_remove(&connection->waiting);
    // While memory is short, JS gets a chance to mute the connection before it delivers more frames.
    return !has_delivered || (budget->cell[BUDGET_CONGESTED] == 0 && !budget_exhausted(budget));
  }
  if (link_empty(&connection->waiting)) enqueue(budget, connection);
  reactor_tick_within(reactor, (uint32_t)budget->cell[BUDGET_STALL_MS]);
  return false;
}

bool budgets_resume(struct reactor *reactor) {
  bool waiting = false;
  for (uint32_t i = 0; i < reactor->budget_count; i++) {
    budget_resume(reactor, reactor->budgets[i]);
    waiting |= !link_empty(&reactor->budgets[i]->waiting);
  }
  return waiting;
}

void budget_update(struct reactor *reactor, struct connection *connection) {
  struct budget *budget = connection->limits.budget;
  bool needs_exemption =
      connection->state == CONNECTION_OPEN && connection->credits > 0 && connection->charged_bytes > 0;
  if (budget->exempt == connection && !needs_exemption) budget->exempt = nullptr;
  budget_resume(reactor, budget);
}
