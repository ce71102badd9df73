// The reactor drives the listeners and connections of one `AddonNetwork` from a single epoll set.
//
// Connection states:
//
//     CONNECTING ──established──▶ OPEN
//     OPEN ──close('drain'), or EOF with unsent bytes──▶ DRAINING
//     DRAINING ──everything sent, or deadline──▶ CLOSED
//     any state ──close('now'), or error──▶ CLOSED ──reported to JS──▶ freed, slot reused
//
// Each iteration (`run_iteration` in reactor.c) polls for events, services every ready connection up to its
// quantum (send.c, then frames.c), delivers frames and events to JS in one call, and sends the responses. It
// then services the bulk connections, which have more than SEND_MIN_BYTES queued. All other connections are
// called interactive. While interactive connections are active, bulk data is sent in small chunks, and the
// iteration ends after the chunk during which a request arrived.
//
// With network threads, the rest of a large frame and a large send queue are handed off to a thread
// (handoff.c). Frames are still admitted and delivered here, one at a time.
//
// Sockets are registered once, edge-triggered. `readable` and `writable` cache the state last reported by the
// kernel, and the ready lists hold the connections with pending work.
#ifndef ODRADEK_REACTOR_H
#define ODRADEK_REACTOR_H

#include "../base/hub.h"
#include "../base/list.h"
#include "../base/threads.h"
#include "transport.h"

enum {
  // Maximum bytes received and sent per connection (the quantum) and in total, in one round of an iteration.
  // The defaults of max.request.size and max.partition.fetch.bytes fit in one quantum. An iteration takes a
  // few milliseconds.
  RECEIVE_QUANTUM_BYTES = (1 << 20) + (128 << 10),
  RECEIVE_ITERATION_BYTES = 4 << 20,
  SEND_QUANTUM_BYTES = (1 << 20) + (128 << 10),
  SEND_ITERATION_BYTES = 4 << 20,
  // A connection may send this much even after the iteration's total is exhausted, so that small responses
  // are not stuck behind large ones.
  SEND_MIN_BYTES = 64 << 10,
  // Maximum size of a read into the shared buffer and of a frame delivered from it. Larger frames get a
  // dedicated buffer.
  SMALL_FRAME_BYTES = 64 << 10,
  // Extra capacity that a large frame's buffer may get beyond the bytes received. See frames.c for the
  // policy.
  FRAME_HEADROOM_BYTES = 1 << 20,
  // Until this many bytes have arrived, a frame's buffer is at most twice the bytes received.
  FRAME_HEADROOM_THRESHOLD_BYTES = 16 << 10,
  // While other connections are waiting for memory, a frame must grow by this much within the budget's stall
  // timeout.
  PROGRESS_BYTES = 16 << 10,
  // Maximum SO_RCVLOWAT while receiving a large frame.
  MAX_LOW_WATER_BYTES = 256 << 10,
  // Limits on idle pooled buffers: the total size, enough for the in-flight requests of a few producers, and
  // the size of a single buffer.
  POOL_MAX_IDLE_BYTES = 32 << 20,
  POOL_MAX_BUFFER_BYTES = 4 << 20,
  // Idle buffers release their pages after this long without a large frame.
  POOL_TRIM_MS = 1000,
  MAX_GATHER_PARTS = 64,
  // Corking makes longer ranges about 10% more expensive, which outweighs the saved packet.
  MAX_CORK_BYTES = 256 << 10,
  // File ranges are checked against the page cache, and prefetched if necessary, in windows of this size.
  WINDOW_BYTES = 1 << 20,
  // The last window may be this much longer, because a 1 MiB fetch returns slightly more than 1 MiB.
  WINDOW_SLACK_BYTES = 4 << 10,
  // For this long after a prefetch, pages reported as cached may still have I/O in flight.
  PREFETCH_SETTLE_MS = 1000,
  // Maximum number of prefetch threads, which read file data into the page cache. There is one per device.
  MAX_PREFETCHERS = 16,
  // Lets the event loop take precedence over prefetch threads when CPUs are scarce.
  PREFETCHER_NICENESS = 5,
  MAX_LISTENERS = 64,
  ACCEPTS_PER_ITERATION = 64,
  ACCEPT_RETRY_MS = 100,
  SHORTAGE_REPORT_INTERVAL_MS = 10000,
  // Bounds on the number of descriptors reserved for files, which is otherwise 1/8 of RLIMIT_NOFILE.
  MIN_RESERVED_FDS = 8,
  MAX_RESERVED_FDS = 256,
  // Time allowed for a draining connection to send its queued bytes.
  DRAIN_TIMEOUT_MS = 30000,
  TICK_MIN_MS = 5,
  TICK_MAX_MS = 1000,
};

// Approximate time a connection may spend sending file ranges per iteration. Sending 1 MB takes 0.1 to 3 ms,
// depending on the receiver and the CPU load.
#define SEND_QUANTUM_MS 0.5
#define SEND_INITIAL_MS_PER_BYTE (0.3 / (1 << 20))
// Interactive connections are considered active for this long after a request.
#define INTERACTIVE_WINDOW_MS 100

// Epoll data. For a connection, the low 32 bits hold the slot and the next 30 bits the generation. For a
// listener it is the index ORed with LISTENER_TAG.
#define LISTENER_TAG (UINT64_C(1) << 62)
#define GENERATION_MASK UINT32_C(0x3fffffff)

// Must match the order of `CLOSE_REASONS` in layout.ts.
enum close_reason {
  CLOSE_PEER,
  CLOSE_LOCAL,
  CLOSE_RESET,
  CLOSE_FRAME_SIZE,
  CLOSE_FRAME_TIMEOUT,
  CLOSE_RANGE,
  CLOSE_CONNECT
};

// Events delivered to JS. Each is four doubles: kind, slot and the two values listed below.
enum event_kind {
  EVENT_ACCEPTED,   // generation, listener
  EVENT_CONNECTED,  // generation
  EVENT_PROGRESS,   // unsent bytes, file ranges completed since the last progress event
  EVENT_CLOSED,     // reason; errno, a negated OpenSSL error code or the size of an oversized frame
  EVENT_SHORTAGE,   // errno of the failed accept, open file limit; the slot is the listener index
  EVENT_HANDSHAKE,  // none; the socket of a TLS handshake has events
};
enum { EVENT_FIELDS = 4, FRAME_FIELDS = 4 };

// Values of the buffer column in the frame table: 0 for the shared buffer, 1 + i for pool buffer i, and the
// negation of that once JS has taken ownership of the buffer.
enum { FRAME_SHARED = 0 };

enum connection_state { CONNECTION_CONNECTING, CONNECTION_OPEN, CONNECTION_DRAINING, CONNECTION_CLOSED };

enum direction { DIRECTION_RECEIVE = 1, DIRECTION_SEND = 2 };

struct reactor;
struct connection;
struct transfer;
struct network_threads;

enum budget_field {
  BUDGET_MAX_BYTES,
  BUDGET_USED_BYTES,
  BUDGET_PRIORITY,    // nonzero if the budget's connections are serviced first
  BUDGET_STALL_MS,    // timeout for a stalled frame while other connections are waiting for memory
  BUDGET_MAX_FRAMES,  // maximum frames delivered to JS per round
  BUDGET_CONGESTED,   // nonzero while JS has more frames than it can process
  BUDGET_FIELDS,
};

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

static inline uint64_t min_of(uint64_t a, uint64_t b) { return a < b ? a : b; }

// The size of the next window of a range that has `remaining` bytes left to send.
static inline int64_t window_bytes(uint64_t remaining) {
  return remaining <= WINDOW_BYTES + WINDOW_SLACK_BYTES ? (int64_t)remaining : WINDOW_BYTES;
}

static inline enum close_reason send_error_reason(int error, bool is_range) {
  bool is_socket_error = error == EPIPE || error == ECONNRESET || error == ETIMEDOUT || error == EPROTO;
  return is_range && !is_socket_error ? CLOSE_RANGE : CLOSE_RESET;
}

// Part kinds in the operation table: bytes in the arena, a JS buffer or a file range.
enum part_kind { PART_ARENA, PART_BUFFER, PART_RANGE };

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

// Operations submitted by JS. Each is four doubles: kind, slot, generation and value. A send is followed by
// `value` parts of PART_FIELDS doubles each.
enum operation_kind { OPERATION_CREDITS, OPERATION_CLOSE, OPERATION_SEND, OPERATION_PRIORITIZE };
enum close_mode { CLOSE_MODE_DRAIN, CLOSE_MODE_NOW, CLOSE_MODE_RANGE };
// A part is its kind followed by start and length (arena), index and length (buffer), or descriptor, length
// and position (range).
enum { OPERATION_FIELDS = 4, PART_FIELDS = 4 };

// Indexes into the JS array of shared objects.
enum {
  SHARED_RECEIVE,
  SHARED_FRAMES,
  SHARED_EVENTS,
  SHARED_OPERATIONS,
  SHARED_RESULTS,
  SHARED_ARENA,
  SHARED_BUDGETS,
  SHARED_PARTS,
  SHARED_POOL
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
  uint32_t slot, generation;
  int32_t listener;  // -1 for an outgoing connection
  enum connection_state state;
  bool readable, writable, hung_up, awaiting_prefetch;
  bool handshaking;  // JS is running the TLS handshake (handshake.c), so the reactor does no I/O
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
  // The work that a network thread is doing for this connection, or NULL.
  struct transfer *transfer;
  uint8_t handed_off;        // the direction of `transfer`, or 0
  uint8_t blocked;           // the other direction if it waits for `transfer` to give up TLS, or 0
  bool expects_large_frame;  // whether a thread received the previous frame
  uint32_t watched;          // the events that the reactor polls for
};

// Bytes that have not reached the kernel: the send queue, and what TLS has taken from it but not yet written.
static inline uint64_t connection_unwritten_bytes(const struct connection *connection) {
  return connection->unsent + (connection->transfer ? 0 : connection->transport.output_bytes);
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

// --- reactor.c ---

// Returns NULL if the connection has closed or its slot has been reused.
struct connection *connection_at(struct reactor *reactor, double slot, double generation);
struct connection *connection_new(struct reactor *reactor, int fd, const struct limits *limits,
                                  int32_t listener);
void connection_close(struct reactor *reactor, struct connection *connection, enum close_reason reason,
                      int error);
// Polls for the events that the main thread handles, which exclude those of a direction that is handed off.
void connection_watch(struct reactor *reactor, struct connection *connection);
// Whether the connection has input that it has credits for.
bool connection_can_receive(const struct connection *connection);
// Whether the connection can send or receive.
bool connection_has_work(const struct connection *connection);
void connection_schedule(struct reactor *reactor, struct connection *connection);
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
// Like `connection_schedule`, for a connection with new socket events. If it is not yet scheduled and its
// budget has priority, it goes to the front of the list.
void connection_wake(struct reactor *reactor, struct connection *connection);
// Sets the deadline of a draining connection if it does not have one yet.
void connection_set_deadline(struct reactor *reactor, struct connection *connection, uint32_t delay_ms);
// Appends an event for JS; see `enum event_kind` for `a` and `b`. Returns false if the table is full.
bool event_add(struct reactor *reactor, enum event_kind kind, uint32_t slot, double a, double b);
// Reports changes in unsent bytes and completed ranges to JS, as a flush result during a flush and as an
// event otherwise.
void connection_report_progress(struct reactor *reactor, struct connection *connection);
bool events_full(const struct reactor *reactor);
// Ensures that the timer ticks about ten times within `delay_ms`, so that a deadline is enforced with about
// 10% precision. Pass `10 * interval` to request a tick interval. The interval never exceeds TICK_MAX_MS.
void reactor_tick_within(struct reactor *reactor, uint32_t delay_ms);
// Requests another iteration if work is pending.
void reactor_rearm(struct reactor *reactor);
void reactor_shutdown(struct reactor *reactor);
void reactor_free(struct reactor *reactor);
extern const struct hub_events reactor_events;

// --- network.c ---

// Returns the reactor for a handle. Throws and returns NULL if the reactor has been shut down.
struct reactor *reactor_of(napi_env env, napi_value handle);

// --- sockets.c ---

// Returns the listener's index or a negative errno.
int listener_open(struct reactor *reactor, const char *host, uint16_t port, int backlog,
                  const struct limits *limits, uint16_t *bound_port);
void listener_close(struct reactor *reactor, struct listener *listener);
// While accepting is disabled, new connections queue in the kernel's backlog.
void listener_set_accepting(struct reactor *reactor, struct listener *listener, bool accepting);
void listener_accept(struct reactor *reactor, struct listener *listener);
void listeners_resume(struct reactor *reactor);
int connection_connect(struct reactor *reactor, const char *host, uint16_t port, const struct limits *limits,
                       struct connection **result);
void connection_finish_connect(struct reactor *reactor, struct connection *connection);
// Closes gracefully (FIN), or with a reset for CLOSE_RANGE.
void socket_close(int fd, enum close_reason reason);

// --- frames.c, budget.c and frame-pool.c ---

void connection_receive(struct reactor *reactor, struct connection *connection);
void connection_set_credits(struct reactor *reactor, struct connection *connection, int32_t credits);
// Changes the maximum frame size and moves the connection's charged bytes to the new budget.
void connection_set_limits(struct reactor *reactor, struct connection *connection, uint32_t max_frame_bytes,
                           struct budget *budget);
void connection_drop_received(struct reactor *reactor, struct connection *connection);
// Resumes waiting connections after JS has changed a budget. Returns whether any are still waiting.
bool budgets_resume(struct reactor *reactor);
// Closes connections with stalled frames while others are waiting for memory. Returns whether any connection
// was waiting.
bool budgets_reclaim(struct reactor *reactor);
// Releases the pages of idle buffers after POOL_TRIM_MS without large frames. Returns true if it must be
// called again.
bool pool_trim(struct reactor *reactor);
// Puts a buffer that JS had taken back into the pool. Returns its index, or -1 if the pool does not need it.
int32_t pool_adopt(struct reactor *reactor, uint8_t *data, size_t capacity);
// Called after JS has processed the frames. Returns large buffers to the pool unless JS took ownership of
// them.
void frames_recycle(struct reactor *reactor);

// --- send.c ---

// Sends consecutive in-memory parts, starting at `offset` in `part`, and returns like send(2). `max_bytes`
// must not exceed the queued bytes. Reads no `next` pointer beyond them, so network threads may call it too.
ssize_t parts_send_bytes(struct transport *transport, const struct part *part, uint64_t offset,
                         uint64_t max_bytes);
// Sends as much as the socket accepts, up to the quantum. Returns false if the connection was closed.
bool connection_send(struct reactor *reactor, struct connection *connection);
// Continues after a network thread has sent the first `bytes` of the queue. May close the connection.
void connection_sent(struct reactor *reactor, struct connection *connection, uint64_t bytes);
void connection_drop_unsent(struct reactor *reactor, struct connection *connection);
// Resumes the connection that was waiting for a prefetch, and frees the job.
void connection_prefetch_done(struct reactor *reactor, struct job *job);
// Executes the operations written by JS (`count` doubles, plus `arena_used` bytes in the arena) and fills the
// result table. Returns false if they are invalid.
bool reactor_flush(struct reactor *reactor, uint32_t count, uint32_t arena_used);
void parts_free_spares(struct reactor *reactor);

// --- handoff.c ---

// Sets `num.network.threads`.
void handoffs_set_threads(struct reactor *reactor, uint32_t max_threads);
// Applies the results of the transfers that are done.
void handoffs_poll(struct reactor *reactor);
// Whether a network thread can take over `bytes` in this direction, and would save more than it costs.
bool handoff_is_worthwhile(const struct reactor *reactor, const struct connection *connection,
                           enum direction direction, uint64_t bytes);
// Has a thread fill the buffer of the current frame, if that is worthwhile. Returns false otherwise.
bool handoff_receive(struct reactor *reactor, struct connection *connection);
// Has a thread send the queue, which must not contain borrowed parts. Returns false if none is available.
bool handoff_send(struct reactor *reactor, struct connection *connection);
// Like `last_active_ms`, but includes a transfer in progress and input below the low-water mark.
double connection_last_active_ms(const struct reactor *reactor, const struct connection *connection);

// The following functions require a connection that has a transfer.

// Whether the main thread may use the transport in this direction. With TLS, recalls a transfer in the other
// direction without waiting for it; the connection is scheduled when it is back. May close the connection.
bool handoff_yield(struct reactor *reactor, struct connection *connection, enum direction direction);
// Takes the transfer back and applies its result. Waits for at most one quantum of nonblocking I/O. May close
// the connection.
void handoff_recall(struct reactor *reactor, struct connection *connection);
// Like `handoff_recall`, but discards the result.
void handoff_cancel(struct reactor *reactor, struct connection *connection);

#endif
