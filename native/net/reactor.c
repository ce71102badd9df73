// The reactor loop and connection state transitions. See reactor.h.
#include "reactor.h"

#include <sys/epoll.h>

#include "../disk/streams.h"
#include "../tls/session.h"

enum { EVENTS_PER_WAIT = 256, WAITS_PER_ITERATION = 4 };

struct connection *connection_at(struct reactor *reactor, double slot, double generation) {
  if (!(slot >= 0 && slot < reactor->slot_count)) return NULL;
  struct connection *connection = reactor->slots[(uint32_t)slot];
  if (!connection || connection->generation != generation || connection->state == CONNECTION_CLOSED)
    return NULL;
  return connection;
}

// Allocates a connection slot. Returns false if out of memory.
static bool slot_allocate(struct reactor *reactor, uint32_t *slot) {
  if (reactor->free_count > 0) {
    *slot = reactor->free_slots[--reactor->free_count];
    return true;
  }
  if (reactor->slot_count == reactor->slot_capacity) {
    uint32_t capacity = reactor->slot_capacity ? reactor->slot_capacity * 2 : 64;
    void *slots = realloc(reactor->slots, capacity * sizeof *reactor->slots);
    if (slots) reactor->slots = slots;
    void *generations = realloc(reactor->generations, capacity * sizeof *reactor->generations);
    if (generations) reactor->generations = generations;
    void *free_slots = realloc(reactor->free_slots, capacity * sizeof *reactor->free_slots);
    if (free_slots) reactor->free_slots = free_slots;
    if (!slots || !generations || !free_slots) return false;
    reactor->slot_capacity = capacity;
  }
  *slot = reactor->slot_count++;
  reactor->generations[*slot] = 0;
  reactor->slots[*slot] = NULL;
  return true;
}

static uint64_t epoll_data(const struct connection *connection) {
  return (uint64_t)(connection->generation & GENERATION_MASK) << 32 | connection->slot;
}

static uint32_t events_to_watch(const struct connection *connection) {
  if (connection->handed_off == DIRECTION_SEND) return EPOLLIN | EPOLLRDHUP | EPOLLET;
  if (connection->handed_off == 0) return EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;
  // Changing the events reports a writable socket again, which would cost an iteration.
  return (connection->writable ? 0 : EPOLLOUT) | EPOLLRDHUP | EPOLLET;
}

void connection_watch(struct reactor *reactor, struct connection *connection) {
  uint32_t events = events_to_watch(connection);
  if (events == connection->watched) return;
  connection->watched = events;
  hub_watch(&reactor->hub, EPOLL_CTL_MOD, connection->transport.fd, events, epoll_data(connection));
}

struct connection *connection_new(struct reactor *reactor, int fd, const struct limits *limits,
                                  int32_t listener) {
  struct connection *connection = calloc(1, sizeof *connection);
  uint32_t slot;
  if (!connection || !slot_allocate(reactor, &slot)) {
    free(connection);
    return NULL;
  }
  struct link *links[] = {&connection->ready, &connection->waiting, &connection->deadline,
                          &connection->closed, &connection->touched};
  for (size_t i = 0; i < COUNT_OF(links); i++) link_init(links[i]);
  connection->transport = transport_of(fd);
  connection->slot = slot;
  // Masked to fit in a V8 small integer and, together with the slot, in the epoll data.
  connection->generation = reactor->generations[slot] = (reactor->generations[slot] + 1) & GENERATION_MASK;
  connection->listener = listener;
  connection->limits = *limits;
  connection->assembly.large = -1;
  connection->readahead.fd = -1;
  connection->last_active_ms = reactor->now_ms;
  connection->state = listener >= 0 ? CONNECTION_OPEN : CONNECTION_CONNECTING;
  connection->writable = listener >= 0;
  connection->watched = events_to_watch(connection);
  if (hub_watch(&reactor->hub, EPOLL_CTL_ADD, fd, connection->watched, epoll_data(connection)) < 0) {
    reactor->free_slots[reactor->free_count++] = slot;
    free(connection);
    return NULL;
  }
  reactor->slots[slot] = connection;
  hub_ref(&reactor->hub);
  return connection;
}

void connection_close(struct reactor *reactor, struct connection *connection, enum close_reason reason,
                      int error) {
  if (connection->state == CONNECTION_CLOSED) return;
  connection->state = CONNECTION_CLOSED;
  connection->reason = (uint8_t)reason;
  connection->error = error;
  // From here on, the socket's descriptor may be reused and the queued files may be truncated or closed.
  if (connection->transfer) handoff_cancel(reactor, connection);
  hub_watch(&reactor->hub, EPOLL_CTL_DEL, connection->transport.fd, 0, 0);
  if (connection->transport.tls) {
    if (error == EPROTO) connection->error = -tls_error(&connection->transport);
    // close_notify would make an aborted response look like an orderly close.
    tls_close(&connection->transport, reason != CLOSE_RANGE && reason != CLOSE_RESET);
  }
  // For CLOSE_RANGE this sends a reset. That discards the data still queued in the kernel, which may
  // reference pages of a file range that is no longer valid.
  socket_close(connection->transport.fd, reason);
  connection_drop_received(reactor, connection);
  connection_drop_unsent(reactor, connection);
  link_remove(&connection->ready);
  link_remove(&connection->waiting);
  link_remove(&connection->deadline);
  link_remove(&connection->touched);
  link_append(&reactor->closed, &connection->closed);
  if (connection->listener >= 0) reactor->listeners[connection->listener].open_count--;
  if (reactor->accept_paused) listeners_resume(reactor);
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

bool events_full(const struct reactor *reactor) { return reactor->event_count == reactor->event_capacity; }

bool event_add(struct reactor *reactor, enum event_kind kind, uint32_t slot, double a, double b) {
  if (events_full(reactor)) return false;
  double *event = reactor->events + (size_t)reactor->event_count++ * EVENT_FIELDS;
  event[0] = kind;
  event[1] = slot;
  event[2] = a;
  event[3] = b;
  return true;
}

// Reserves a row in the result table during a flush, and in the event table otherwise. Returns NULL if the
// table is full.
static double *progress_row(struct reactor *reactor) {
  if (!reactor->flushing)
    return events_full(reactor) ? NULL : reactor->events + (size_t)reactor->event_count++ * EVENT_FIELDS;
  return reactor->result_count == reactor->event_capacity
             ? NULL
             : reactor->results + (size_t)reactor->result_count++ * EVENT_FIELDS;
}

void connection_report_progress(struct reactor *reactor, struct connection *connection) {
  uint64_t unsent = connection_unwritten_bytes(connection);
  if (unsent == 0 && !connection->reported_unsent && connection->ranges_done == 0) return;
  double *row = progress_row(reactor);
  if (!row) {
    connection_schedule(reactor, connection);  // reported in the next iteration
    return;
  }
  row[0] = EVENT_PROGRESS;
  row[1] = connection->slot;
  row[2] = (double)unsent;
  row[3] = connection->ranges_done;
  connection->reported_unsent = unsent > 0;
  connection->ranges_done = 0;
}

// Timer handler. The deadline list holds only draining connections, so a linear scan is cheap.
static void tick(struct reactor *reactor) {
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

static void on_connection_event(struct reactor *reactor, struct connection *connection, uint32_t events) {
  if (connection->state == CONNECTION_CONNECTING) {
    if (events & (EPOLLOUT | EPOLLERR | EPOLLHUP)) connection_finish_connect(reactor, connection);
    if (connection_has_work(connection)) connection_schedule(reactor, connection);
    return;
  }
  if (events & EPOLLOUT && connection->handed_off == DIRECTION_SEND) connection_watch(reactor, connection);
  if (events & EPOLLIN) {
    connection->readable = true;
    if (!connection->was_bulk) reactor->last_interactive_ms = reactor->now_ms;
  }
  if (events & EPOLLOUT) connection->writable = true;
  if (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) connection->readable = connection->hung_up = true;
  if (events & (EPOLLERR | EPOLLHUP)) connection->writable = true;
  if (events & EPOLLERR && connection->credits <= 0 && !connection->handshaking) {
    // A connection without credits is never read, so the error would otherwise go unnoticed.
    connection_close(reactor, connection, CLOSE_RESET, ECONNRESET);
    return;
  }
  connection_wake(reactor, connection);
}

static void poll_events(struct reactor *reactor) {
  for (int round = 0; round < WAITS_PER_ITERATION; round++) {
    struct epoll_event events[EVENTS_PER_WAIT];
    int count = epoll_wait(reactor->hub.epoll_fd, events, EVENTS_PER_WAIT, 0);
    for (int i = 0; i < count; i++) {
      uint64_t data = events[i].data.u64;
      if (data == HUB_TIMER) {
        tick(reactor);
      } else if (data & LISTENER_TAG) {
        // HUB_WAKE also has the LISTENER_TAG bit set. It only triggers this iteration and needs no handling.
        if (data != HUB_WAKE) listener_accept(reactor, &reactor->listeners[data & 0xff]);
      } else if ((uint32_t)data < reactor->slot_count) {
        struct connection *connection = reactor->slots[(uint32_t)data];
        // An earlier event in this batch may have closed the connection.
        if (connection && connection->state != CONNECTION_CLOSED &&
            (connection->generation & GENERATION_MASK) == data >> 32)
          on_connection_event(reactor, connection, events[i].events);
      }
    }
    if (count < EVENTS_PER_WAIT) return;
  }
}

bool connection_can_receive(const struct connection *connection) {
  if (connection->state != CONNECTION_OPEN || connection->credits <= 0 || !link_empty(&connection->waiting) ||
      connection_is_blocked(connection, DIRECTION_RECEIVE))
    return false;
  return connection->readable || connection->backlog || assembly_complete(&connection->assembly);
}

bool connection_has_work(const struct connection *connection) {
  if (connection->state == CONNECTION_CLOSED || connection->state == CONNECTION_CONNECTING) return false;
  if (connection->handshaking) return false;
  bool can_send = connection->first ? !connection->awaiting_prefetch : connection_has_output(connection);
  if (can_send && connection->writable && !connection_is_blocked(connection, DIRECTION_SEND)) return true;
  return connection_can_receive(connection);
}

// Services a connection up to its quantum and requeues it if it has more work.
static void run_connection(struct reactor *reactor, struct connection *connection) {
  link_remove(&connection->ready);
  if (connection->handshaking) {
    event_add(reactor, EVENT_HANDSHAKE, connection->slot, 0, 0);
    return;
  }
  if (connection_has_output(connection) && !connection_send(reactor, connection)) return;
  connection_report_progress(reactor, connection);
  if (connection->state == CONNECTION_OPEN) connection_receive(reactor, connection);
  if (connection_has_work(connection)) connection_schedule(reactor, connection);
}

// Services each connection in the list at most once. Stops early if the event table is full or the round's
// receive or send allowance is used up.
static void run_list(struct reactor *reactor, const struct link *list) {
  // Count first, because a connection with more work is appended to the list again.
  uint32_t count = 0;
  for (struct link *link = list->next; link != list; link = link->next) count++;
  while (count-- > 0 && !link_empty(list)) {
    if (events_full(reactor) || reactor->receive_left <= 0 || reactor->send_left <= 0) return;
    run_connection(reactor, CONTAINER_OF(list->next, struct connection, ready));
  }
}

static void poll_prefetches(struct reactor *reactor) {
  for (struct job *job = completions_take(&reactor->prefetched), *next; job; job = next) {
    next = job->next;
    connection_prefetch_done(reactor, job);
  }
}

// Polls for socket events, then for completions. The order matters because polling consumes the wakeup that
// signals a completion.
static void poll_all(struct reactor *reactor) {
  // The end of a transfer causes a socket event, which would otherwise need another iteration.
  handoffs_poll(reactor);
  poll_events(reactor);
  handoffs_poll(reactor);
  poll_prefetches(reactor);
}

// Services bulk connections. If no interactive connection is active, each is serviced once; otherwise they
// send chunk by chunk until an interactive connection has work. To avoid starvation, bulk connections get as
// much time as the interactive ones took in this iteration, up to SEND_QUANTUM_MS.
static void run_bulk(struct reactor *reactor, double interactive_ms) {
  if (!reactor_has_interactive(reactor)) {
    run_list(reactor, &reactor->bulk);
    return;
  }
  double now_ms = hub_now_ms(), max_end_ms = now_ms + SEND_QUANTUM_MS, min_end_ms = now_ms + interactive_ms;
  do {
    if (events_full(reactor) || reactor->receive_left <= 0 || reactor->send_left <= 0) return;
    run_connection(reactor, CONTAINER_OF(reactor->bulk.next, struct connection, ready));
    poll_all(reactor);
    now_ms = hub_now_ms();
  } while (!link_empty(&reactor->bulk) && now_ms < max_end_ms &&
           (link_empty(&reactor->ready) || now_ms < min_end_ms));
}

static void connection_free(struct reactor *reactor, struct connection *connection) {
  reactor->slots[connection->slot] = NULL;
  reactor->free_slots[reactor->free_count++] = connection->slot;
  free(connection);
  hub_unref(&reactor->hub);
}

// Adds closed connections to the event table and returns how many fit. They are freed after JS has processed
// the table.
static uint32_t report_closed(struct reactor *reactor) {
  uint32_t count = 0;
  for (struct link *link = reactor->closed.next; link != &reactor->closed; link = link->next, count++) {
    const struct connection *connection = CONTAINER_OF(link, struct connection, closed);
    if (!event_add(reactor, EVENT_CLOSED, connection->slot, connection->reason, connection->error)) break;
  }
  return count;
}

static void free_reported(struct reactor *reactor, uint32_t count) {
  while (count-- > 0) {
    struct connection *connection = CONTAINER_OF(reactor->closed.next, struct connection, closed);
    link_remove(&connection->closed);
    connection_free(reactor, connection);
  }
}

static void call_js(struct reactor *reactor) {
  napi_value arguments[3];
  arguments[0] = addon_make_number(reactor->hub.env, reactor->frame_count);
  arguments[1] = addon_make_number(reactor->hub.env, reactor->event_count);
  arguments[2] = addon_make_number(reactor->hub.env, reactor->receive_used);
  hub_call(&reactor->hub, 3, arguments);
}

void reactor_rearm(struct reactor *reactor) {
  if (reactor->in_iteration || reactor->shut_down) return;
  bool ready =
      !link_empty(&reactor->ready) || !link_empty(&reactor->large_requests) || !link_empty(&reactor->bulk);
  if (ready || !link_empty(&reactor->closed)) hub_wake(&reactor->hub);
}

// Starts a round, which is a batch of I/O followed by at most one call into JS. An iteration has one round
// for interactive connections and, if needed, a second for bulk connections.
static void begin_round(struct reactor *reactor) {
  reactor->round++;
  reactor->frame_count = reactor->event_count = reactor->receive_used = reactor->large_frames = 0;
  reactor->receive_left = RECEIVE_ITERATION_BYTES;
  reactor->send_left = SEND_ITERATION_BYTES;
}

// Delivers frames and events to JS. Returns false if JS shut down the reactor.
static bool end_round(struct reactor *reactor) {
  uint32_t closed = report_closed(reactor);
  if (reactor->frame_count + reactor->event_count > 0 || reactor->budgets_changed) call_js(reactor);
  reactor->budgets_changed = false;
  if (reactor->shut_down) return false;
  reactor->send_left = SEND_ITERATION_BYTES;  // shared by all flushes until the next iteration
  frames_recycle(reactor);
  free_reported(reactor, closed);
  return true;
}

static void run_iteration(struct hub *hub) {
  struct reactor *reactor = CONTAINER_OF(hub, struct reactor, hub);
  reactor->in_iteration = true;
  reactor->now_ms = hub_now_ms();
  begin_round(reactor);
  poll_all(reactor);
  run_list(reactor, &reactor->ready);
  // Large requests can take many iterations, so small requests are serviced first. Top up the allowance so
  // that at least one large request makes progress in every iteration.
  if (reactor->receive_left < RECEIVE_QUANTUM_BYTES) reactor->receive_left = RECEIVE_QUANTUM_BYTES;
  run_list(reactor, &reactor->large_requests);
  bool open = end_round(reactor);
  if (open && !link_empty(&reactor->bulk)) {
    double elapsed_ms = hub_now_ms() - reactor->now_ms;
    begin_round(reactor);
    run_bulk(reactor, elapsed_ms);
    open = end_round(reactor);
  }
  reactor->in_iteration = false;
  if (open) reactor_rearm(reactor);
}

static void close_all(struct reactor *reactor) {
  for (uint32_t i = 0; i < MAX_LISTENERS; i++) listener_close(reactor, &reactor->listeners[i]);
  for (uint32_t slot = 0; slot < reactor->slot_count; slot++)
    if (reactor->slots[slot]) connection_close(reactor, reactor->slots[slot], CLOSE_LOCAL, 0);
}

// Releases everything except the memory that contains the hub.
void reactor_shutdown(struct reactor *reactor) {
  if (reactor->shut_down) return;
  reactor->shut_down = true;
  close_all(reactor);
  handoffs_set_threads(reactor, 0);
  uint32_t closed = 0;
  for (struct link *link = reactor->closed.next; link != &reactor->closed; link = link->next) closed++;
  free_reported(reactor, closed);
  for (uint32_t i = 0; i < reactor->prefetcher_count; i++) {
    worker_stop(reactor->prefetchers[i].worker);
    streams_free(reactor->prefetchers[i].streams);
  }
  poll_prefetches(reactor);
  parts_free_spares(reactor);
  napi_delete_reference(reactor->hub.env, reactor->shared);
  hub_close(&reactor->hub);
}

static void on_teardown(struct hub *hub) { reactor_shutdown(CONTAINER_OF(hub, struct reactor, hub)); }

void reactor_free(struct reactor *reactor) {
  for (uint32_t i = 0; i < reactor->budget_count; i++) free(reactor->budgets[i]);
  free(reactor->budgets);
  free(reactor->slots);
  free(reactor->generations);
  free(reactor->free_slots);
  free(reactor->pool);
  free(reactor);
}

static void on_closed(struct hub *hub) {
  struct reactor *reactor = CONTAINER_OF(hub, struct reactor, hub);
  reactor->released_by_loop = true;
  if (reactor->released_by_js) reactor_free(reactor);
}

const struct hub_events reactor_events = {
    .ready = run_iteration, .teardown = on_teardown, .closed = on_closed};
