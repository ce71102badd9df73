// The reactor: listening sockets and connections of one `AddonNetwork`, driven by one epoll set.
//
// States of a connection:
//
//     CONNECTING ──established──▶ OPEN ──close('drain'), or end of input with unsent bytes──▶ DRAINING
//     any state ──close('now'), error, deadline; DRAINING: everything sent──▶ CLOSED ──reported to JS──▶ freed, slot reused
//
// One iteration (`turn` in reactor.c) takes the ready events, serves each ready connection within its share
// (send.c, then frames.c), passes the frames and events to JS in one call, and sends what JS answered. Then
// it serves the bulk connections, which have more than SEND_LEAST_BYTES to send. The others are called
// interactive. While interactive connections are active, bulk data is sent in small pieces, and the iteration
// ends after the piece during which a request arrived. Sockets are registered once, edge-triggered:
// `readable` and `writable` hold the state that the kernel reported last, and the ready lists hold the
// connections with pending work.
#ifndef ODRADEK_REACTOR_H
#define ODRADEK_REACTOR_H

#include "addon.h"
#include "hub.h"
#include "threads.h"

enum {
  // Most bytes that one connection may receive, and send, in one iteration, and the totals for all
  // connections. The defaults of max.request.size and max.partition.fetch.bytes fit into a share. An
  // iteration takes a few milliseconds.
  RECEIVE_SHARE_BYTES = (1 << 20) + (128 << 10),
  RECEIVE_TURN_BYTES = 4 << 20,
  SEND_SHARE_BYTES = (1 << 20) + (128 << 10),
  SEND_TURN_BYTES = 4 << 20,
  // A connection may send this much even if the iteration's total is used up, so that small responses do not
  // wait behind large ones.
  SEND_LEAST_BYTES = 64 << 10,
  // Size of one receive into the shared buffer, and of the largest frame that is passed to JS there. Larger
  // frames have their own buffer.
  SMALL_FRAME_BYTES = 64 << 10,
  // The buffer of a large frame is first this much larger than the bytes received, and then doubles.
  FRAME_AHEAD_BYTES = 1 << 20,
  // While fewer bytes than this have arrived, the buffer of a frame is at most twice as large as the bytes
  // received.
  FRAME_TRUST_BYTES = 16 << 10,
  // While other connections wait for memory, a frame must receive this many bytes within its budget's
  // timeout.
  PROGRESS_BYTES = 16 << 10,
  // Most bytes of a large frame to wait for at once (SO_RCVLOWAT).
  LOW_WATER_BYTES = 256 << 10,
  BUDGET_FIELDS = 5,
  // Idle buffers of large frames: most bytes in total, which is what a few producers have on their way, and
  // the size of the largest one that is kept.
  POOL_IDLE_BYTES = 32 << 20,
  POOL_BUFFER_BYTES = 4 << 20,
  // The memory of idle buffers is released when no large frame has arrived for so long.
  POOL_REST_MS = 1000,
  // Most threads that read file data into the page cache, one per device.
  WARMERS = 16,
  // Threads that read old data yield to the event loop when there are more threads than processors.
  WARMER_NICENESS = 5,
  LISTENERS = 64,
  ACCEPTS_PER_TURN = 64,
  ACCEPT_RETRY_MS = 100,
  SHORTAGE_TOLD_MS = 10000,
  // Descriptors reserved for files: an eighth of the limit of open files, within these bounds.
  FILES_LEAST = 8,
  FILES_MOST = 256,
  // Time that a draining connection has to send its queued bytes.
  DRAIN_MS = 30000,
  TICK_MIN_MS = 5,
  TICK_MAX_MS = 1000,
};

// Approximate time per iteration for sending file ranges of one connection. A megabyte takes 0.1 to 3 ms,
// depending on the receiver and the load of the processors.
#define SEND_SHARE_MS 0.5
#define SEND_FIRST_MS_PER_BYTE (0.3 / (1 << 20))
// After a request on an interactive connection, another one is expected within this time.
#define OTHERS_MS 100

// Epoll data: a connection is its slot in the low 32 bits and 30 bits of its generation above; a listener is
// its index plus this bit.
#define LISTENER_TAG (UINT64_C(1) << 62)
#define GENERATION_BITS UINT32_C(0x3fffffff)

// Why a connection ended, in the order of `CLOSE_REASONS` in layout.ts.
enum close_reason { CLOSE_PEER, CLOSE_LOCAL, CLOSE_RESET, CLOSE_FRAME_SIZE, CLOSE_FRAME_TIMEOUT, CLOSE_RANGE, CLOSE_CONNECT };

// Events for JS, four doubles each: the kind, the slot and two values.
enum event_kind {
  EVENT_ACCEPTED,   // generation, listener
  EVENT_CONNECTED,  // generation
  EVENT_PROGRESS,   // bytes unsent, file ranges completed since the last such event
  EVENT_CLOSED,     // reason; errno, or the size of a frame that is too large
  EVENT_SHORTAGE,   // errno of a failed accept, limit of open files; the slot is the listener
};
enum { EVENT_FIELDS = 4, FRAME_FIELDS = 4 };

// Buffer column of a frame's row: 0 is the shared buffer, 1 + i is buffer i of the pool, and -(1 + i) the
// same buffer after JS has taken ownership of it.
enum { FRAME_SHARED = 0 };

enum connection_state { CONNECTION_CONNECTING, CONNECTION_OPEN, CONNECTION_DRAINING, CONNECTION_CLOSED };

struct reactor;
struct connection;

// A limit on received bytes, shared with JS. `cell[0]` is the maximum, `cell[1]` the bytes in use, `cell[2]`
// not 0 if its connections have priority, `cell[3]` the time in ms after which a frame without progress is
// aborted while other connections wait for memory, and `cell[4]` the most frames passed to JS in one round.
struct budget {
  double *cell;
  uint32_t round, frames;         // `frames` were passed to JS in `round`
  struct link waiting;            // connections whose large frame needs more memory than is available
  struct connection *progressing;  // the one connection that may exceed the limit
};

// The buffer of a large frame. JS keeps the memory alive in its pool array at the same index.
struct large {
  uint8_t *data;
  uint32_t capacity;
  bool busy;
};

// A frame that is partly received.
struct assembly {
  uint8_t prefix[4];
  uint8_t prefix_bytes;
  uint8_t *data;
  uint32_t size, have, capacity;  // known once the prefix is complete
  int32_t large;         // index of the large buffer that contains `data`, -1 if `data` was allocated with malloc
};

static inline bool assembly_started(const struct assembly *assembly) { return assembly->prefix_bytes > 0; }
static inline bool assembly_whole(const struct assembly *assembly) {
  return assembly->prefix_bytes == 4 && assembly->have == assembly->size;
}

// The kinds in JS's table of operations: bytes in the arena, a JS buffer, a file range.
enum part_kind { PART_ARENA, PART_BUFFER, PART_RANGE };

// Data to send. Bytes in the arena and JS buffers are borrowed during the flush that queued them. What is
// unsent at its end is copied (`block`) or referenced (`reference`).
struct part {
  struct part *next;
  enum part_kind kind;
  const uint8_t *data;  // bytes: next byte to send
  void *block;
  napi_ref reference;
  uint32_t index;     // JS buffer: index in the array of the flush
  int fd;             // range: the file
  int64_t position;   // range: next byte to send
  int64_t warm_end;   // range: up to here the data is known to be in the page cache
  uint64_t length;    // bytes unsent
};

// Operations requested by JS, in doubles: the kind, slot, generation and a value. A send is followed by
// `value` parts of PART_FIELDS each.
enum operation_kind { OPERATION_CREDITS, OPERATION_CLOSE, OPERATION_SEND, OPERATION_FAVOUR };
enum close_how { CLOSE_HOW_DRAIN, CLOSE_HOW_NOW, CLOSE_HOW_RANGE };
// A part: the kind, then arena start and length; or index in the array of buffers and length; or descriptor,
// length and position.
enum { OPERATION_FIELDS = 4, PART_FIELDS = 4 };

// Indexes in the array of shared objects.
enum { SHARED_RECEIVE, SHARED_FRAMES, SHARED_EVENTS, SHARED_OPERATIONS, SHARED_RESULTS, SHARED_ARENA, SHARED_BUDGETS, SHARED_PARTS, SHARED_POOL };

struct limits {
  uint32_t max_frame_bytes;
  int send_buffer_bytes, receive_buffer_bytes;  // socket options; 0 keeps the system's default
  struct budget *budget;
};

struct connection {
  struct link ready;     // in `reactor.ready`, `large_requests` or `bulk`: has pending work
  struct link waiting;   // in `budget.waiting`: waits for memory to continue reading
  struct link deadline;  // in `reactor.deadlines`
  struct link closed;    // in `reactor.closed`: not yet reported to JS
  struct link touched;   // in `reactor.touched`: has new data to send in this flush
  int fd;
  uint32_t slot, generation;
  int32_t listener;  // -1 for an outgoing connection
  enum connection_state state;
  bool readable, writable, hung_up, warming, input_ended, corked;
  bool is_sent_much;  // its last responses were large
  bool favoured;      // others wait for what it receives: it is never a bulk connection
  uint8_t reason;
  int error;
  int32_t credits;
  int low_water;  // current SO_RCVLOWAT of the socket
  struct limits limits;
  double deadline_ms;
  double active_ms;  // when bytes were last received, or sent
  double progress_ms;  // when the current frame last received PROGRESS_BYTES
  uint32_t progress_bytes;  // bytes received since `progress_ms`
  uint64_t held;  // bytes counted in the budget
  uint8_t *backlog;  // received bytes that wait for credits or buffer space
  uint32_t backlog_start, backlog_end;
  struct assembly assembly;
  struct part *first, *last;
  struct part *borrowed;  // the first part that was queued in this flush
  bool told_unsent;  // the last unsent count reported to JS was not 0
  uint64_t unsent;
  uint32_t ranges_done;
  // The window of old data that was read ahead for this connection, in the file with this descriptor. A wrong
  // guess costs one read.
  int ahead_fd;
  int64_t ahead_start, ahead_end;
  bool reading_ahead;
  bool awaits_ahead;  // `warming` until that read is complete
};

struct listener {
  int fd;  // -1 when closed
  struct limits limits;
  uint32_t open;
  bool closed_to_all;  // JS has paused accepting
  bool paused;
};

struct reactor {
  struct hub hub;
  struct completions warmed;  // file windows read by a thread
  bool in_turn, flushing, shut, freed_by_js, freed_by_loop;
  struct warmer {
    uint64_t device;
    struct worker *worker;
    struct streams *streams;  // owned by the worker's thread
  } warmers[WARMERS];
  uint32_t warmer_count;
  bool cachestat_misleads;  // cachestat reports wrong results on this file system
  // Connections with pending work: most of them, those that are receiving a large request, and bulk
  // connections.
  struct link ready, large_requests, bulk;
  struct link deadlines, closed, touched;
  struct connection **slots;
  uint32_t *generations, *free_slots;
  uint32_t slot_count, slot_capacity, free_count;
  struct listener listeners[LISTENERS];
  struct budget **budgets;
  uint32_t budget_count;
  struct large *pool;
  uint32_t pool_count;
  uint64_t pool_idle_bytes;
  bool pool_warm;  // idle buffers have memory
  double pool_used_ms;
  struct part *spare_parts;
  double send_ms_per_byte;  // running mean for file ranges
  double now_ms;
  double cold_ms;  // when a thread last read a window
  double others_ms;  // when an interactive connection last received data
  uint32_t tick_ms;
  bool ticking, accept_paused;
  int open_files;  // limit of open files
  double told_shortage_ms;  // when a failed accept was last reported to JS
  int last_socket;  // highest descriptor that an accepted connection may have
  bool budgets_changed;  // JS copies the counts, so it is called even without frames and events
  // Memory shared with JS, and the reference that keeps it alive.
  struct bytes receive, arena;
  int32_t *frames;
  double *events, *results, *operations;
  uint32_t frame_capacity, event_capacity, operation_capacity;  // `results` has as many rows as `events`
  napi_ref shared;  // JS array of the shared objects, see SHARED_RECEIVE
  // State of the current iteration.
  uint32_t round, frame_count, event_count, result_count, receive_used, large_frames, arena_used;
  int64_t receive_left, send_left;
};

// reactor.c
struct connection *connection_at(struct reactor *reactor, double slot, double generation);
struct connection *connection_new(struct reactor *reactor, int fd, const struct limits *limits, int32_t listener);
void connection_close(struct reactor *reactor, struct connection *connection, enum close_reason reason, int error);
// True if the connection can continue: it has data to send, or input that its credits allow.
bool connection_has_work(const struct connection *connection);
void connection_ready(struct reactor *reactor, struct connection *connection);
// True for a bulk connection.
static inline bool connection_is_bulk(const struct connection *connection) { return connection->unsent > SEND_LEAST_BYTES && !connection->favoured; }
// True while interactive connections are active, which bulk data would delay.
static inline bool reactor_has_others(const struct reactor *reactor) { return reactor->now_ms - reactor->others_ms < OTHERS_MS; }
// Like `connection_ready`, for a connection with new events. It is served first if its budget has priority.
void connection_woken(struct reactor *reactor, struct connection *connection);
// Sets the deadline of a draining connection, unless one is set.
void connection_deadline(struct reactor *reactor, struct connection *connection, uint32_t delay_ms);
bool event_add(struct reactor *reactor, enum event_kind kind, uint32_t slot, double a, double b);
// Reports unsent bytes and completed ranges to JS if they changed: as an event of the iteration, or as a
// result of the flush.
void connection_progress(struct reactor *reactor, struct connection *connection);
bool events_full(const struct reactor *reactor);
void reactor_tick_within(struct reactor *reactor, uint32_t delay_ms);
// Requests another iteration if work is pending.
void reactor_rearm(struct reactor *reactor);
void reactor_shutdown(struct reactor *reactor);
void reactor_free(struct reactor *reactor);
extern const struct hub_events reactor_events;

// sockets.c
int listener_open(struct reactor *reactor, const char *host, uint16_t port, int backlog, const struct limits *limits,
                  uint16_t *bound_port);
void listener_close(struct reactor *reactor, struct listener *listener);
// While a listener does not accept, connections wait in the kernel's backlog.
void listener_set_accepting(struct reactor *reactor, struct listener *listener, bool accepting);
void listener_accept(struct reactor *reactor, struct listener *listener);
void listeners_resume(struct reactor *reactor);
int connection_start(struct reactor *reactor, const char *host, uint16_t port, const struct limits *limits,
                     struct connection **started);
void connection_established(struct reactor *reactor, struct connection *connection);
// Closes in order (FIN), or with a reset if the reason demands it.
void socket_close(int fd, enum close_reason reason);

// frames.c
void connection_receive(struct reactor *reactor, struct connection *connection);
void connection_set_credits(struct reactor *reactor, struct connection *connection, int32_t credits);
// Sets another limit of frame size, and moves what the connection holds to another budget.
void connection_set_limits(struct reactor *reactor, struct connection *connection, uint32_t max_frame_bytes, struct budget *budget);
void connection_drop_received(struct reactor *reactor, struct connection *connection);
// Closes connections whose frames make no progress while others wait for memory. False if none waits.
bool budgets_reclaim(struct reactor *reactor);
// Releases the memory of idle buffers after a time without large frames. True if it has to be called again.
bool pool_rest(struct reactor *reactor);
// Adds a buffer to the pool that JS had taken from it. Returns its index, or -1 if the pool does not need it.
int32_t large_adopt(struct reactor *reactor, uint8_t *data, size_t capacity);
// After JS has processed the frames: returns large buffers to the pool, except those that JS has taken.
void frames_recycle(struct reactor *reactor);

// send.c
//
// Sends as much as the socket accepts, up to a share. False if the connection was closed.
bool connection_send(struct reactor *reactor, struct connection *connection);
void connection_drop_unsent(struct reactor *reactor, struct connection *connection);
// Resumes the connection that waited for a file window; frees the job.
void connection_warmed(struct reactor *reactor, struct job *job);
// Executes the operations written by JS, which are `count` doubles and `arena_used` bytes, and fills the
// results. False if they are invalid.
bool reactor_flush(struct reactor *reactor, uint32_t count, uint32_t arena_used);
void parts_free_spares(struct reactor *reactor);

#endif
