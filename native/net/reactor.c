// The reactor loop. See reactor.h.
#include "reactor.h"

#include <sys/epoll.h>
#include <sys/socket.h>

#include "close.h"
#include "connection.h"
#include "events.h"
#include "frames.h"
#include "handback.h"
#include "handshake.h"
#include "prefetch.h"
#include "schedule.h"
#include "send-queue.h"
#include "send.h"
#include "sockets.h"
#include "timeouts.h"

enum { EVENTS_PER_WAIT = 256, WAITS_PER_ITERATION = 4 };

static void connection_finish_connect(struct reactor *reactor, struct connection *connection) {
  int error = 0;
  socklen_t length = sizeof error;
  if (getsockopt(connection->transport.fd, SOL_SOCKET, SO_ERROR, &error, &length) < 0) error = errno;
  if (error != 0) {
    connection_close(reactor, connection, CLOSE_CONNECT, error);
    return;
  }
  connection->state = CONNECTION_OPEN;
  connection->writable = true;
  connection->readable = true;
  event_add(reactor, EVENT_CONNECTED, connection->slot, connection->generation, 0);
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
  if (events & EPOLLERR && connection->credits <= 0 && !connection->handshake) {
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
        reactor_tick(reactor);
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

// Services a connection up to its quantum and requeues it if it has more work.
static void run_connection(struct reactor *reactor, struct connection *connection) {
  link_remove(&connection->ready);
  if (connection->handshake) {
    event_add(reactor, EVENT_HANDSHAKE, connection->slot, 0, 0);
    return;
  }
  if (connection_has_output(connection) && handoff_yield(reactor, connection, DIRECTION_SEND))
    connection_send(reactor, connection);
  if (connection->state == CONNECTION_CLOSED) return;
  connection_report_progress(reactor, connection);
  // Recall a transfer only if there is input to receive.
  bool receives =
      connection->transfer ? connection_can_receive(connection) : connection->state == CONNECTION_OPEN;
  if (receives && handoff_yield(reactor, connection, DIRECTION_RECEIVE))
    connection_receive(reactor, connection);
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

// Polls for socket events, then for completions. The order matters because polling consumes the wakeup that
// signals a completion.
static void poll_all(struct reactor *reactor) {
  // The end of a transfer causes a socket event, which would otherwise need another iteration.
  handoffs_poll(reactor);
  poll_events(reactor);
  handoffs_poll(reactor);
  prefetches_poll(reactor);
  handshakes_poll(reactor);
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
  handshakes_stop(reactor);
  handoffs_set_threads(reactor, 0);
  uint32_t closed = 0;
  for (struct link *link = reactor->closed.next; link != &reactor->closed; link = link->next) closed++;
  free_reported(reactor, closed);
  prefetchers_stop(reactor);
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

struct reactor *reactor_of(napi_env env, napi_value handle) {
  struct reactor *reactor = addon_external(env, handle);
  if (reactor && !reactor->shut_down) return reactor;
  addon_throw(env, "the network has been closed");
  return nullptr;
}
