// The state of a reactor and its connections, which the main thread owns. See reactor.h for an overview.
#ifndef ODRADEK_STATE_H
#define ODRADEK_STATE_H

#include "../base/hub.h"
#include "../base/list.h"
#include "../base/threads.h"
#include "layout.h"
#include "transport.h"
#include "tuning.h"

// Epoll data. For a connection, the low 32 bits hold the slot and the next 30 bits the generation. For a
// listener it is the index ORed with LISTENER_TAG.
#define LISTENER_TAG (UINT64_C(1) << 62)
#define GENERATION_MASK UINT32_C(0x3fffffff)

enum connection_state { CONNECTION_CONNECTING, CONNECTION_OPEN, CONNECTION_DRAINING, CONNECTION_CLOSED };

enum direction { DIRECTION_RECEIVE = 1, DIRECTION_SEND = 2 };

struct reactor;
struct connection;
struct handshake;
struct transfer;
struct network_threads;

// Limits the memory used for received data. `cell` is shared with JS and indexed by `enum budget_field`.
struct budget {
  double *cell;
  uint32_t round, frames;     // `frames` is the number delivered to JS in round `round`
  uint64_t turns;             // the latest `assembly.turn`
  struct link waiting;        // connections waiting for memory for a large frame
  struct connection *exempt;  // the one connection allowed to exceed the limit
};

// Buffer for a large frame. JS keeps the memory alive at the same index of its pool array.
struct pool_buffer {
  uint8_t *data;
  uint32_t capacity;
  bool busy;
};

// A partially received frame.
struct assembly {
  uint8_t prefix[4];
  uint8_t prefix_bytes;
  uint64_t turn;  // order in which it first reached the front of the budget's queue; 0 until then
  uint8_t *data;
  uint32_t size, received, capacity;  // `size` is known once the length prefix is complete
  int32_t large;                      // index of the pool buffer backing `data`, or -1 if `data` is malloc'd
};

static inline bool assembly_started(const struct assembly *assembly) { return assembly->prefix_bytes > 0; }
static inline bool assembly_complete(const struct assembly *assembly) {
  return assembly->prefix_bytes == 4 && assembly->received == assembly->size;
}

// The SO_RCVLOWAT for a frame that lacks `remaining` bytes. The kernel then signals only when a large chunk,
// or the rest of the frame, has arrived, or if the receive window fills up. Each wakeup costs as much as
// copying tens of kilobytes.
static inline int low_water_for(const struct transport *transport, uint64_t remaining) {
  if (remaining > MAX_LOW_WATER_BYTES) return MAX_LOW_WATER_BYTES;
  // TLS framing makes the kernel signal before the frame is complete, and the rest may be many records.
  return remaining > (transport->tls ? 0 : SMALL_FRAME_BYTES) ? (int)remaining : 1;
}

struct file_window {
  int fd;  // -1 for none
  int64_t start, end;
};

static inline bool file_window_contains(const struct file_window *window, int fd, int64_t position) {
  return fd == window->fd && position >= window->start && position < window->end;
}

// The size of the next window of a range that has `remaining` bytes left to send.
static inline int64_t window_bytes(uint64_t remaining) {
  return remaining <= WINDOW_BYTES + WINDOW_SLACK_BYTES ? (int64_t)remaining : WINDOW_BYTES;
}

static inline enum close_reason send_error_reason(int error, bool is_range) {
  bool is_socket_error = error == EPIPE || error == ECONNRESET || error == ETIMEDOUT || error == EPROTO;
  return is_range && !is_socket_error ? CLOSE_RANGE : CLOSE_RESET;
}

// An entry in a connection's send queue. Arena bytes and JS buffers are only borrowed during the flush that
// queued them. Anything still unsent after the flush is copied (`block`) or pinned (`reference`).
struct part {
  struct part *next;
  enum part_kind kind;
  bool holds_lease;     // whether JS releases a lease once this part is sent
  const uint8_t *data;  // arena or buffer: next byte to send
  void *block;
  napi_ref reference;
  uint32_t index;      // buffer: index in the SHARED_PARTS array
  int fd;              // range: source file
  int64_t position;    // range: next byte to send
  int64_t cached_end;  // range: end of the data known to be in the page cache
  uint64_t length;     // bytes left to send
};

struct limits {
  uint32_t max_frame_bytes;
  int send_buffer_bytes, receive_buffer_bytes;  // 0 keeps the system default
  struct budget *budget;
};

struct connection {
  struct link ready;     // in `reactor.ready`, `large_requests` or `bulk` if work is pending
  struct link waiting;   // in `budget.waiting` while reads are blocked on memory
  struct link deadline;  // in `reactor.deadlines`
  struct link closed;    // in `reactor.closed` until reported to JS
  struct link touched;   // in `reactor.touched` if this flush queued data
  struct transport transport;
  struct handshake *handshake;  // set during a TLS handshake, when the reactor does no I/O
  uint32_t slot, generation;
  int32_t listener;  // -1 for an outgoing connection
  enum connection_state state;
  bool readable, writable, hung_up, awaiting_prefetch;
  bool was_bulk;     // whether its most recent responses were large
  bool prioritized;  // latency-critical, so never treated as a bulk connection
  uint8_t reason;
  int error;
  // Number of frames that may still be delivered to JS.
  int32_t credits;
  uint32_t delivery_round;  // the last round in which a frame was delivered
  struct limits limits;
  double deadline_ms;
  double last_active_ms;    // time of the last read or write
  double progress_ms;       // start of the current stall timeout
  uint32_t progress_bytes;  // bytes received since `progress_ms`
  uint64_t charged_bytes;   // bytes charged to the budget
  uint8_t *backlog;         // input waiting for credits or buffer space
  uint32_t backlog_start, backlog_end;
  struct assembly assembly;
  struct part *first, *last;
  struct part *borrowed;  // first part queued in the current flush
  bool reported_unsent;   // whether the last unsent count reported to JS was nonzero
  uint64_t unsent;
  uint32_t queued_leases;  // parts with `holds_lease`
  uint32_t ranges_done;    // leases that JS has yet to release, oldest first
  // The file window most recently read ahead for this connection. A misprediction costs one read.
  struct file_window readahead;
  bool readahead_in_flight;
  bool awaiting_readahead;  // `awaiting_prefetch` is set until the read-ahead completes
  // The work that a network thread is doing for this connection, or null.
  struct transfer *transfer;
  uint8_t handed_off;        // the direction of `transfer`, or 0
  uint8_t blocked;           // the other direction if it waits for `transfer` to give up TLS, or 0
  bool expects_large_frame;  // whether a thread received the previous frame
  uint32_t watched;          // the events that the reactor polls for
};

// Bytes that have not reached the kernel: the send queue, and what TLS has taken from it but not yet written.
static inline uint64_t connection_unwritten_bytes(const struct connection *connection) {
  return connection->unsent + (connection->transfer ? 0 : transport_output_bytes(&connection->transport));
}

static inline bool connection_has_output(const struct connection *connection) {
  return connection->first || connection_unwritten_bytes(connection) > 0;
}

// Whether the main thread must wait for a network thread before it can receive or send.
static inline bool connection_is_blocked(const struct connection *connection, enum direction direction) {
  return (connection->handed_off | connection->blocked) & direction;
}

struct handoffs {
  struct network_threads *pool;  // created on first use
  uint32_t max_threads;
  uint32_t count;                       // connections with a transfer
  uint64_t received_bytes, sent_bytes;  // totals of all transfers
};

struct handshakes {
  struct handshake_thread {
    struct worker *worker;  // started on first use
    uint32_t load;          // steps in flight
  } threads[MAX_HANDSHAKE_THREADS];
  uint32_t steps_in_flight;
  struct completions reports;
};

struct listener {
  int fd;  // -1 when closed
  struct limits limits;
  uint32_t open_count;
  bool accept_disabled;  // set while JS has disabled accepting
  bool paused;           // not polled, because of a shortage or `accept_disabled`
};

struct reactor {
  struct hub hub;
  struct completions prefetched;  // completed prefetch jobs
  bool in_iteration, flushing, shut_down, released_by_js, released_by_loop;
  struct prefetcher {
    uint64_t device;
    struct worker *worker;
    struct streams *streams;  // owned by the worker thread
  } prefetchers[MAX_PREFETCHERS];
  uint32_t prefetcher_count;
  struct handoffs handoffs;
  struct handshakes handshakes;
  bool cachestat_unreliable;  // cachestat(2) gives wrong results on this file system
  // Connections with pending work: the default list, connections receiving a large request, and bulk
  // connections.
  struct link ready, large_requests, bulk;
  struct link deadlines, closed, touched;
  struct connection **slots;
  uint32_t *generations, *free_slots;
  uint32_t slot_count, slot_capacity, free_count;
  struct listener listeners[MAX_LISTENERS];
  struct budget **budgets;
  uint32_t budget_count;
  struct pool_buffer *pool;
  uint32_t pool_count;
  uint64_t pool_idle_bytes;
  bool pool_resident;  // whether idle buffers still hold pages
  double pool_used_ms;
  struct part *spare_parts;
  double send_ms_per_byte;  // moving average for file ranges
  double now_ms;
  double last_prefetch_ms;     // when the last prefetch completed
  double last_interactive_ms;  // when an interactive connection last received data
  uint32_t tick_ms;
  bool ticking, accept_paused;
  int max_open_files;              // RLIMIT_NOFILE
  double last_shortage_report_ms;  // when a failed accept was last reported to JS
  int max_socket_fd;               // highest descriptor allowed for an accepted connection
  bool budgets_changed;            // forces a call into JS, which keeps a copy of the usage counters
  // Memory shared with JS, and the reference that keeps it alive.
  struct bytes receive, arena;
  int32_t *frames;
  double *events, *results, *operations;
  uint32_t frame_capacity, event_capacity, operation_capacity;  // `results` has as many rows as `events`
  napi_ref shared;  // JS array of shared objects, indexed by SHARED_*
  // State of the current round; see `begin_round` in reactor.c.
  uint32_t round, frame_count, event_count, result_count, receive_used, large_frames, arena_used;
  int64_t receive_left, send_left;
};

static inline bool connection_is_bulk(const struct connection *connection) {
  return connection->unsent > SEND_MIN_BYTES && !connection->prioritized;
}

// Whether interactive connections are active, in which case bulk sends would delay them.
static inline bool reactor_has_interactive(const struct reactor *reactor) {
  return reactor->now_ms - reactor->last_interactive_ms < INTERACTIVE_WINDOW_MS;
}

// Whether cachestat(2) must be confirmed by probing, because it also counts pages that are still being read.
static inline bool reactor_must_probe(const struct reactor *reactor) {
  return !reactor->cachestat_unreliable && reactor->now_ms - reactor->last_prefetch_ms <= PREFETCH_SETTLE_MS;
}

#endif
