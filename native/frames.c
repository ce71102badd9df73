// Receive path: reads from sockets and splits the input into frames.
//
// Data is read into the shared buffer, and complete frames are passed to JS in place. Leftover bytes are kept
// per connection: a partial frame in `assembly`, and input that is waiting for credits in `backlog`. A large
// frame gets a dedicated buffer, and the rest of it is read directly into that buffer.
//
// The budget limits the memory used by incomplete large frames. Small frames never wait for it, and a large
// frame waits only when its buffer is full. The buffer size depends on how much of the budget is in use:
// - under 25%: the bytes received plus 1 MiB, so that most frames need no copy;
// - under 50%: twice the bytes received;
// - otherwise: the bytes received plus 1 MiB, so that admitted frames complete and release their memory.
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "reactor.h"

// A read is not worth the system call if the shared buffer has less than RECEIVE_MIN_BYTES free.
enum { RECEIVE_MIN_BYTES = 4 << 10, ASSEMBLY_MIN_BYTES = 512 };

static uint32_t read_size(const uint8_t *prefix) {
  return (uint32_t)prefix[0] << 24 | (uint32_t)prefix[1] << 16 | (uint32_t)prefix[2] << 8 | prefix[3];
}

// --- memory budget ---

// Restarts the stall timeout of the current frame.
static void progress_restart(const struct reactor *reactor, struct connection *connection) {
  connection->progress_ms = reactor->now_ms;
  connection->progress_bytes = 0;
}

// Resumes as many waiting connections as the free memory allows. If there is none and no connection is exempt
// from the limit, resumes the first waiter.
static void budget_resume(struct reactor *reactor, struct budget *budget) {
  double room = budget->cell[0] - budget->cell[1];
  while (!link_alone(&budget->waiting) && (room > 0 || !budget->progressing)) {
    struct connection *connection = CONTAINER_OF(budget->waiting.next, struct connection, waiting);
    link_remove(&connection->waiting);
    progress_restart(reactor, connection);
    connection_ready(reactor, connection);
    if (room <= 0) return;
    room -= FRAME_AHEAD_BYTES;
  }
}

static void budget_hold(struct reactor *reactor, struct connection *connection, uint64_t bytes) {
  reactor->budgets_changed |= bytes > 0;
  connection->held += bytes;
  connection->limits.budget->cell[1] += (double)bytes;
}

// The caller must call `budget_update` when it is done with the connection.
static void budget_return(struct reactor *reactor, struct connection *connection, uint64_t bytes) {
  reactor->budgets_changed |= bytes > 0;
  connection->held -= bytes;
  connection->limits.budget->cell[1] -= (double)bytes;
}

// Whether receiving more data requires more memory. Only true for large frames.
static bool needs_memory(const struct connection *connection) {
  const struct assembly *assembly = &connection->assembly;
  if (assembly->prefix_bytes < 4 || assembly->size <= SMALL_FRAME_BYTES) return false;
  return assembly->large < 0 || (assembly->have == assembly->capacity && assembly->have < assembly->size);
}

// Whether the connection may keep reading. To guarantee progress, one connection at a time is exempt from the
// limit while the others wait. A socket event can bring a waiting connection here before it is resumed.
static bool budget_admits(struct reactor *reactor, struct connection *connection) {
  struct budget *budget = connection->limits.budget;
  bool room = budget->cell[1] < budget->cell[0] || !needs_memory(connection);
  if (!room && !budget->progressing) budget->progressing = connection;
  if (room || budget->progressing == connection) {
    link_remove(&connection->waiting);
    return true;
  }
  if (link_alone(&connection->waiting)) link_append(&budget->waiting, &connection->waiting);
  reactor_tick_within(reactor, TICK_MAX_MS * 10);
  return false;
}

// Checks for data that the kernel has not reported because it is below the low-water mark. If there is enough
// to qualify as progress, schedules a read and returns true.
static bool has_hidden_progress(struct reactor *reactor, struct connection *connection) {
  int unread = 0;
  if (connection->low_water <= 1 || ioctl(connection->fd, FIONREAD, &unread) < 0) return false;
  if (connection->progress_bytes + (uint32_t)unread < PROGRESS_BYTES) return false;
  connection->readable = true;
  connection_ready(reactor, connection);
  return true;
}

// Whether the connection holds a sizable partial frame that has made no progress within the stall timeout.
static bool is_stalled(const struct reactor *reactor, const struct connection *connection) {
  const struct assembly *assembly = &connection->assembly;
  if (connection->state != CONNECTION_OPEN || connection->credits <= 0 || !link_alone(&connection->waiting)) return false;
  if (assembly->capacity < PROGRESS_BYTES || assembly_whole(assembly)) return false;
  return reactor->now_ms - connection->progress_ms >= connection->limits.budget->cell[3];
}

bool budgets_reclaim(struct reactor *reactor) {
  bool waiting = false;
  for (uint32_t i = 0; i < reactor->budget_count; i++) {
    // JS may have released memory.
    budget_resume(reactor, reactor->budgets[i]);
    waiting |= !link_alone(&reactor->budgets[i]->waiting);
  }
  for (uint32_t slot = 0; waiting && slot < reactor->slot_count; slot++) {
    struct connection *connection = reactor->slots[slot];
    if (!connection || link_alone(&connection->limits.budget->waiting)) continue;
    if (!is_stalled(reactor, connection) || has_hidden_progress(reactor, connection)) continue;
    connection_close(reactor, connection, CLOSE_FRAME_TIMEOUT, 0);
  }
  return waiting;
}

// Ends the connection's exemption from the limit if it holds no memory or has no credits, then resumes
// waiters. Must be called whenever either changes, even if the exemption went unused; otherwise the next
// waiter would block forever.
static void budget_settle(struct reactor *reactor, struct connection *connection) {
  struct budget *budget = connection->limits.budget;
  bool uses = connection->state == CONNECTION_OPEN && connection->credits > 0 && connection->held > 0;
  if (budget->progressing == connection && !uses) budget->progressing = NULL;
  budget_resume(reactor, budget);
}

// --- large frame buffers ---

static bool pool_set(struct reactor *reactor, uint32_t index, napi_value value) {
  napi_env env = reactor->hub.env;
  napi_value shared, array;
  return napi_get_reference_value(env, reactor->shared, &shared) == napi_ok &&
         napi_get_element(env, shared, SHARED_POOL, &array) == napi_ok &&
         napi_set_element(env, array, index, value) == napi_ok;
}

static void large_drop(struct reactor *reactor, uint32_t index) {
  reactor->pool[index] = (struct large){0};
  napi_value undefined;
  if (!reactor->shut && napi_get_undefined(reactor->hub.env, &undefined) == napi_ok) pool_set(reactor, index, undefined);
}

// Returns the pages fully inside the range to the OS. They read as zeros afterward.
static void release_pages(uint8_t *data, size_t length) {
  uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);
  uintptr_t start = ((uintptr_t)data + page - 1) / page * page, end = ((uintptr_t)data + length) / page * page;
  if (end > start) madvise((void *)start, end - start, MADV_DONTNEED);
}

bool pool_rest(struct reactor *reactor) {
  if (!reactor->pool_warm) return false;
  if (reactor->now_ms - reactor->pool_used_ms < POOL_REST_MS) return true;
  for (uint32_t i = 0; i < reactor->pool_count; i++) {
    const struct large *large = &reactor->pool[i];
    if (large->data && !large->busy) release_pages(large->data, large->capacity);
  }
  reactor->pool_warm = false;
  return false;
}

// Records that a buffer became idle and schedules `pool_trim`.
static void pool_warmed(struct reactor *reactor) {
  reactor->pool_used_ms = reactor->now_ms;
  if (reactor->pool_warm || reactor->shut) return;
  reactor->pool_warm = true;
  reactor_tick_within(reactor, TICK_MAX_MS * 10);
}

static void large_return(struct reactor *reactor, uint32_t index) {
  struct large *large = &reactor->pool[index];
  large->busy = false;
  pool_warmed(reactor);
  if (large->capacity > POOL_BUFFER_BYTES || reactor->pool_idle_bytes + large->capacity > POOL_IDLE_BYTES)
    large_drop(reactor, index);
  else reactor->pool_idle_bytes += large->capacity;
}

static uint32_t large_capacity(uint32_t wanted) {
  uint32_t capacity = 2 * SMALL_FRAME_BYTES;
  while (capacity < wanted && capacity < POOL_BUFFER_BYTES) capacity *= 2;
  if (capacity >= wanted) return capacity;
  return (wanted + FRAME_AHEAD_BYTES - 1) / FRAME_AHEAD_BYTES * FRAME_AHEAD_BYTES;
}

// Returns the index of a free pool slot, or -1 if out of memory.
static int32_t large_place(struct reactor *reactor) {
  for (uint32_t i = 0; i < reactor->pool_count; i++)
    if (!reactor->pool[i].data) return (int32_t)i;
  void *pool = realloc(reactor->pool, (reactor->pool_count + 16) * sizeof *reactor->pool);
  if (!pool) return -1;
  reactor->pool = pool;
  memset(reactor->pool + reactor->pool_count, 0, 16 * sizeof *reactor->pool);
  reactor->pool_count += 16;
  return (int32_t)reactor->pool_count - 16;
}

int32_t large_adopt(struct reactor *reactor, uint8_t *data, size_t capacity) {
  bool fits = capacity <= POOL_BUFFER_BYTES && capacity == large_capacity((uint32_t)capacity) &&
              reactor->pool_idle_bytes + capacity <= POOL_IDLE_BYTES;
  int32_t place = fits ? large_place(reactor) : -1;
  if (place < 0) return -1;
  reactor->pool[place] = (struct large){.data = data, .capacity = (uint32_t)capacity};
  reactor->pool_idle_bytes += capacity;
  pool_warmed(reactor);
  return place;
}

// Acquires a buffer of at least `min_bytes`, reusing an idle buffer of the same size class if possible.
// Returns its pool index, or -1 if out of memory.
static int32_t large_take(struct reactor *reactor, uint32_t wanted) {
  uint32_t capacity = large_capacity(wanted);
  for (uint32_t i = 0; i < reactor->pool_count; i++) {
    struct large *large = &reactor->pool[i];
    if (!large->data || large->busy || large->capacity != capacity) continue;
    large->busy = true;
    reactor->pool_idle_bytes -= capacity;
    return (int32_t)i;
  }
  int32_t place = large_place(reactor);
  napi_value buffer;
  void *data;
  if (place < 0 || napi_create_buffer(reactor->hub.env, capacity, &data, &buffer) != napi_ok ||
      !pool_set(reactor, (uint32_t)place, buffer)) {
    napi_value exception;
    if (addon_pending(reactor->hub.env)) napi_get_and_clear_last_exception(reactor->hub.env, &exception);
    return -1;
  }
  reactor->pool[place] = (struct large){.data = data, .capacity = capacity, .busy = true};
  return place;
}

// --- incomplete frames ---

static void assembly_release(struct reactor *reactor, struct connection *connection) {
  struct assembly *assembly = &connection->assembly;
  uint32_t held = assembly->capacity;
  if (assembly->large >= 0) large_return(reactor, (uint32_t)assembly->large);
  else free(assembly->data);
  *assembly = (struct assembly){.large = -1};
  budget_return(reactor, connection, held);
}

// Picks the buffer size for a frame that needs room for `min_bytes`; see the file header for the policy.
// `admitted` means that the frame already has data, so the budget was checked before this read.
static uint32_t assembly_capacity(const struct budget *budget, uint32_t size, uint32_t wanted, bool admitted) {
  uint64_t capacity = (uint64_t)wanted * 2;
  bool ahead = budget->cell[1] < budget->cell[0] / 4 || (admitted && budget->cell[1] >= budget->cell[0] / 2);
  if (ahead && wanted >= FRAME_TRUST_BYTES && wanted < FRAME_AHEAD_BYTES) capacity = (uint64_t)wanted + FRAME_AHEAD_BYTES;
  if (capacity < ASSEMBLY_MIN_BYTES) capacity = ASSEMBLY_MIN_BYTES;
  return capacity < size ? (uint32_t)capacity : size;
}

// Makes room for `incoming` more bytes, or for the rest of the frame if that is less. Returns false if out of
// memory.
static bool assembly_reserve(struct reactor *reactor, struct connection *connection, uint32_t incoming) {
  struct assembly *assembly = &connection->assembly;
  uint32_t missing = assembly->size - assembly->have;
  uint32_t wanted = assembly->have + (incoming < missing ? incoming : missing);
  if (wanted <= assembly->capacity) return true;
  uint32_t capacity = assembly_capacity(connection->limits.budget, assembly->size, wanted, assembly->have > 0);
  if (capacity <= SMALL_FRAME_BYTES) {
    uint8_t *data = realloc(assembly->data, capacity);
    if (!data) return false;
    assembly->data = data;
  } else {
    int32_t index = large_take(reactor, capacity);
    if (index < 0) return false;
    uint8_t *data = reactor->pool[index].data;
    if (assembly->have > 0) memcpy(data, assembly->data, assembly->have);
    if (assembly->large >= 0) large_return(reactor, (uint32_t)assembly->large);
    else free(assembly->data);
    assembly->data = data;
    assembly->large = index;
  }
  budget_hold(reactor, connection, capacity - assembly->capacity);
  assembly->capacity = capacity;
  return true;
}

// Appends bytes to the current frame, stopping at its end, and returns the number consumed. Closes the
// connection if the frame size is invalid.
static uint32_t assemble(struct reactor *reactor, struct connection *connection, const uint8_t *data, uint32_t length) {
  struct assembly *assembly = &connection->assembly;
  uint32_t used = 0;
  if (assembly->prefix_bytes == 0) progress_restart(reactor, connection);
  if (assembly->prefix_bytes < 4) {
    while (assembly->prefix_bytes < 4 && used < length) assembly->prefix[assembly->prefix_bytes++] = data[used++];
    if (assembly->prefix_bytes < 4) return used;
    assembly->size = read_size(assembly->prefix);
    if (assembly->size > connection->limits.max_frame_bytes) {
      connection_close(reactor, connection, CLOSE_FRAME_SIZE, (int)assembly->size);
      return used;
    }
  }
  uint32_t take = assembly->size - assembly->have;
  if (take > length - used) take = length - used;
  if (take == 0) return used;
  if (!assembly_reserve(reactor, connection, take)) {
    connection_close(reactor, connection, CLOSE_RESET, ENOMEM);
    return used;
  }
  memcpy(assembly->data + assembly->have, data + used, take);
  assembly->have += take;
  return used + take;
}

// --- delivering frames to JS ---

// Whether the frame limit for this round has been reached.
static bool frames_full(const struct reactor *reactor, const struct connection *connection) {
  const struct budget *budget = connection->limits.budget;
  return reactor->frame_count == reactor->frame_capacity || (budget->round == reactor->round && budget->frames >= budget->cell[4]);
}

static void add_frame(struct reactor *reactor, struct connection *connection, int32_t buffer, uint32_t start, uint32_t end) {
  int32_t *row = reactor->frames + (size_t)reactor->frame_count++ * FRAME_FIELDS;
  row[0] = (int32_t)connection->slot;
  row[1] = buffer;
  row[2] = (int32_t)start;
  row[3] = (int32_t)end;
  connection->credits--;
  struct budget *budget = connection->limits.budget;
  budget->frames = budget->round == reactor->round ? budget->frames + 1 : 1;
  budget->round = reactor->round;
}

// Delivers a small frame to JS, first copying it into the shared buffer unless it is already there. Returns
// false if there is no space.
static bool hand_over(struct reactor *reactor, struct connection *connection, const uint8_t *data, uint32_t size, bool shared) {
  if (frames_full(reactor, connection)) return false;
  uint32_t start = reactor->receive_used;
  if (shared) {
    start = (uint32_t)(data - reactor->receive.data);
  } else {
    if (reactor->receive.length - start < size) return false;
    if (size > 0) memcpy(reactor->receive.data + start, data, size);
    reactor->receive_used = start + size;
  }
  add_frame(reactor, connection, FRAME_SHARED, start, start + size);
  return true;
}

static bool hand_over_assembly(struct reactor *reactor, struct connection *connection) {
  struct assembly *assembly = &connection->assembly;
  if (connection->credits <= 0) return false;
  if (assembly->large < 0) {
    if (!hand_over(reactor, connection, assembly->data, assembly->size, false)) return false;
    assembly_release(reactor, connection);
    return true;
  }
  if (frames_full(reactor, connection)) return false;
  add_frame(reactor, connection, 1 + assembly->large, 0, assembly->size);
  reactor->large_frames++;
  uint32_t held = assembly->capacity;
  *assembly = (struct assembly){.large = -1};
  budget_return(reactor, connection, held);
  return true;
}

// Splits input into frames as far as credits and buffer space allow, and returns the number of bytes
// consumed. `shared` means that `data` points into the shared buffer.
static uint32_t take_apart(struct reactor *reactor, struct connection *connection, const uint8_t *data, uint32_t length, bool shared) {
  uint32_t at = 0;
  while (at < length && connection->credits > 0 && connection->state == CONNECTION_OPEN) {
    uint32_t left = length - at;
    if (!assembly_started(&connection->assembly) && left >= 4) {
      uint32_t size = read_size(data + at);
      if (size > connection->limits.max_frame_bytes) {
        connection_close(reactor, connection, CLOSE_FRAME_SIZE, (int)size);
        return at;
      }
      if (size <= SMALL_FRAME_BYTES && left - 4 >= size) {
        if (!hand_over(reactor, connection, data + at + 4, size, shared)) return at;
        at += 4 + size;
        continue;
      }
    }
    at += assemble(reactor, connection, data + at, left);
    if (assembly_whole(&connection->assembly) && !hand_over_assembly(reactor, connection)) return at;
  }
  return at;
}

static void backlog_free(struct reactor *reactor, struct connection *connection) {
  uint32_t held = connection->backlog_end;
  free(connection->backlog);
  connection->backlog = NULL;
  connection->backlog_start = connection->backlog_end = 0;
  budget_return(reactor, connection, held);
}

static void backlog_keep(struct reactor *reactor, struct connection *connection, const uint8_t *data, uint32_t length) {
  connection->backlog = malloc(length);
  if (!connection->backlog) {
    connection_close(reactor, connection, CLOSE_RESET, ENOMEM);
    return;
  }
  memcpy(connection->backlog, data, length);
  connection->backlog_end = length;
  budget_hold(reactor, connection, length);
}

// Delivers previously buffered frames to JS. Returns false if some could not be delivered yet.
static bool hand_over_received(struct reactor *reactor, struct connection *connection) {
  if (assembly_whole(&connection->assembly) && !hand_over_assembly(reactor, connection)) return false;
  if (!connection->backlog) return true;
  uint32_t start = connection->backlog_start, left = connection->backlog_end - start;
  uint32_t used = take_apart(reactor, connection, connection->backlog + start, left, false);
  if (connection->state != CONNECTION_OPEN) return false;
  connection->backlog_start = start + used;
  if (used < left) return false;
  backlog_free(reactor, connection);
  return true;
}

// --- receiving ---

static void end_of_input(struct reactor *reactor, struct connection *connection) {
  if (connection->unsent == 0) {
    connection_close(reactor, connection, CLOSE_PEER, 0);
    return;
  }
  // Half-closed: the client may still be waiting for responses.
  connection->state = CONNECTION_DRAINING;
  connection->reason = CLOSE_PEER;
  connection_drop_received(reactor, connection);
  connection_deadline(reactor, connection, DRAIN_MS);
}

// Reads into one or two buffers. Returns the number of bytes read, or 0 if none are available or the
// connection has ended.
static uint32_t receive_bytes(struct reactor *reactor, struct connection *connection, struct iovec *places, int count) {
  size_t capacity = places[0].iov_len + (count > 1 ? places[1].iov_len : 0);
  ssize_t got;
  do got = count > 1 ? readv(connection->fd, places, count) : recv(connection->fd, places->iov_base, capacity, 0);
  while (got < 0 && errno == EINTR);
  if (got > 0) {
    connection->active_ms = reactor->now_ms;
    connection->progress_bytes += (uint32_t)got;
    if (connection->progress_bytes >= PROGRESS_BYTES) progress_restart(reactor, connection);
    // A short read means that the socket is drained and new data will trigger a new edge. An EOF that was
    // already signaled will not.
    if ((size_t)got < capacity && !connection->hung_up) connection->readable = false;
    return (uint32_t)got;
  }
  if (got == 0) end_of_input(reactor, connection);
  else if (errno == EAGAIN) connection->readable = connection->hung_up = false;
  else connection_close(reactor, connection, CLOSE_RESET, errno);
  return 0;
}

// Returns the space available in the shared buffer for one read, or 0 if there is too little.
static size_t shared_room(const struct reactor *reactor, const struct connection *connection) {
  size_t room = reactor->receive.length - reactor->receive_used;
  if (room < RECEIVE_MIN_BYTES || frames_full(reactor, connection)) return 0;
  return room < SMALL_FRAME_BYTES ? room : SMALL_FRAME_BYTES;
}

// Delivers the frames just read into the shared buffer and saves any leftover bytes.
static void take_shared(struct reactor *reactor, struct connection *connection, uint32_t got) {
  uint32_t start = reactor->receive_used, frames = reactor->frame_count;
  const uint8_t *data = reactor->receive.data + start;
  reactor->receive_used = start + got;
  uint32_t used = take_apart(reactor, connection, data, got, true);
  if (connection->state == CONNECTION_OPEN && used < got) backlog_keep(reactor, connection, data + used, got - used);
  // Reclaim the space of bytes that were copied out.
  if (reactor->receive_used != start + got) return;
  const int32_t *last = reactor->frames + (size_t)(reactor->frame_count - 1) * FRAME_FIELDS;
  reactor->receive_used = reactor->frame_count > frames && last[1] == FRAME_SHARED ? (uint32_t)last[3] : start;
}

static uint32_t receive_shared(struct reactor *reactor, struct connection *connection) {
  struct iovec place = {reactor->receive.data + reactor->receive_used, shared_room(reactor, connection)};
  if (place.iov_len == 0) return 0;
  uint32_t got = receive_bytes(reactor, connection, &place, 1);
  if (got > 0) take_shared(reactor, connection, got);
  return got;
}

// Reads the rest of a large frame into its buffer and any following bytes into the shared buffer. The read
// that completes the frame therefore also reveals whether more data is available.
static uint32_t receive_large(struct reactor *reactor, struct connection *connection, int64_t share) {
  struct assembly *assembly = &connection->assembly;
  if (!assembly_reserve(reactor, connection, 1)) {
    connection_close(reactor, connection, CLOSE_RESET, ENOMEM);
    return 0;
  }
  uint32_t room = assembly->capacity - assembly->have;
  bool ends = assembly->capacity == assembly->size && room <= share;
  if (room > share) room = (uint32_t)share;
  struct iovec places[2] = {{assembly->data + assembly->have, room},
                            {reactor->receive.data + reactor->receive_used, ends ? shared_room(reactor, connection) : 0}};
  uint32_t got = receive_bytes(reactor, connection, places, places[1].iov_len > 0 ? 2 : 1);
  if (got == 0) return 0;
  assembly->have += got < room ? got : room;
  // Credits and space were checked earlier, so the frame can be delivered.
  if (got > room && hand_over_assembly(reactor, connection)) take_shared(reactor, connection, got - room);
  return got;
}

// Raises SO_RCVLOWAT during a large frame so that the kernel signals only when a large chunk, or the rest of
// the frame, has arrived. Each wakeup costs as much as copying tens of kilobytes. The kernel still signals
// early if the receive window fills up.
static void set_low_water(struct connection *connection) {
  if (connection->state != CONNECTION_OPEN) return;
  const struct assembly *assembly = &connection->assembly;
  uint32_t missing = assembly->large >= 0 ? assembly->size - assembly->have : 0;
  int wanted = missing > LOW_WATER_BYTES ? LOW_WATER_BYTES : missing > SMALL_FRAME_BYTES ? (int)missing : 1;
  // Keep the current value if more data is ready to be read.
  if (wanted == connection->low_water || connection->readable) return;
  if (setsockopt(connection->fd, SOL_SOCKET, SO_RCVLOWAT, &wanted, sizeof wanted) == 0) connection->low_water = wanted;
}

void connection_receive(struct reactor *reactor, struct connection *connection) {
  int64_t share = reactor->receive_left < RECEIVE_SHARE_BYTES ? reactor->receive_left : RECEIVE_SHARE_BYTES;
  uint32_t frames = reactor->frame_count;
  while (connection->state == CONNECTION_OPEN && hand_over_received(reactor, connection)) {
    if (connection->credits <= 0 || !connection->readable || share <= 0) break;
    // Defer EOF to a later iteration so that the responses to these frames are sent first.
    if (connection->hung_up && reactor->frame_count > frames) break;
    if (!budget_admits(reactor, connection)) break;
    bool large = connection->assembly.large >= 0;
    uint32_t got = large ? receive_large(reactor, connection, share) : receive_shared(reactor, connection);
    if (got == 0) break;
    share -= got;
    reactor->receive_left -= got;
  }
  set_low_water(connection);
  budget_settle(reactor, connection);
}

void connection_set_credits(struct reactor *reactor, struct connection *connection, int32_t credits) {
  if (connection->credits <= 0) progress_restart(reactor, connection);
  connection->credits = credits;
  if (credits <= 0) link_remove(&connection->waiting);
  budget_settle(reactor, connection);
  if (connection_has_work(connection)) connection_ready(reactor, connection);
}

void connection_set_limits(struct reactor *reactor, struct connection *connection, uint32_t max_frame_bytes, struct budget *budget) {
  connection->limits.max_frame_bytes = max_frame_bytes;
  if (budget == connection->limits.budget) return;
  uint64_t held = connection->held;
  link_remove(&connection->waiting);
  budget_return(reactor, connection, held);
  budget_settle(reactor, connection);
  connection->limits.budget = budget;
  budget_hold(reactor, connection, held);
  if (connection_has_work(connection)) connection_ready(reactor, connection);
}

void connection_drop_received(struct reactor *reactor, struct connection *connection) {
  if (connection->backlog) backlog_free(reactor, connection);
  assembly_release(reactor, connection);
  link_remove(&connection->waiting);
  budget_settle(reactor, connection);
}

void frames_recycle(struct reactor *reactor) {
  for (uint32_t i = 0; reactor->large_frames > 0 && i < reactor->frame_count; i++) {
    int32_t buffer = reactor->frames[(size_t)i * FRAME_FIELDS + 1];
    if (buffer == FRAME_SHARED) continue;
    if (buffer > 0) large_return(reactor, (uint32_t)buffer - 1);
    else reactor->pool[-(buffer + 1)] = (struct large){0};
    reactor->large_frames--;
  }
}
