// See frames.h.
#include "frames.h"

#include "assembly.h"
#include "budget.h"
#include "close.h"
#include "frame-pool.h"
#include "handoff.h"
#include "schedule.h"

// A read is not worth the system call if the shared buffer has less than RECEIVE_MIN_BYTES free.
enum { RECEIVE_MIN_BYTES = 4 << 10 };

static uint32_t read_size(const uint8_t *prefix) {
  return (uint32_t)prefix[0] << 24 | (uint32_t)prefix[1] << 16 | (uint32_t)prefix[2] << 8 | prefix[3];
}

// --- incomplete frames ---

// Appends bytes to the current frame, stopping at its end, and returns the number consumed. Closes the
// connection if the frame is too large or memory runs out.
static uint32_t assemble(struct reactor *reactor, struct connection *connection, const uint8_t *data,
                         uint32_t length) {
  struct assembly *assembly = &connection->assembly;
  uint32_t used = 0;
  if (assembly->prefix_bytes == 0) progress_restart(reactor, connection);
  if (assembly->prefix_bytes < 4) {
    while (assembly->prefix_bytes < 4 && used < length)
      assembly->prefix[assembly->prefix_bytes++] = data[used++];
    if (assembly->prefix_bytes < 4) return used;
    assembly->size = read_size(assembly->prefix);
    if (assembly->size > connection->limits.max_frame_bytes) {
      connection_close(reactor, connection, CLOSE_FRAME_SIZE, (int)assembly->size);
      return used;
    }
  }
  uint32_t copy_bytes = assembly->size - assembly->received;
  if (copy_bytes > length - used) copy_bytes = length - used;
  if (copy_bytes == 0) return used;
  if (!assembly_reserve(reactor, connection, copy_bytes)) {
    connection_close(reactor, connection, CLOSE_RESET, ENOMEM);
    return used;
  }
  memcpy(assembly->data + assembly->received, data + used, copy_bytes);
  assembly->received += copy_bytes;
  return used + copy_bytes;
}

// --- delivering frames to JS ---

// Whether the frame limit for this round has been reached.
static bool frames_full(const struct reactor *reactor, const struct connection *connection) {
  const struct budget *budget = connection->limits.budget;
  return reactor->frame_count == reactor->frame_capacity ||
         (budget->round == reactor->round && budget->frames >= budget->cell[BUDGET_MAX_FRAMES]);
}

static void add_frame(struct reactor *reactor, struct connection *connection, int32_t buffer, uint32_t start,
                      uint32_t end) {
  int32_t *row = reactor->frames + (size_t)reactor->frame_count++ * FRAME_FIELDS;
  row[0] = (int32_t)connection->slot;
  row[1] = buffer;
  row[2] = (int32_t)start;
  row[3] = (int32_t)end;
  connection->credits--;
  connection->delivery_round = reactor->round;
  struct budget *budget = connection->limits.budget;
  budget->frames = budget->round == reactor->round ? budget->frames + 1 : 1;
  budget->round = reactor->round;
  if (budget->exempt == connection) budget->exempt = nullptr;
}

// Delivers a small frame to JS, first copying it into the shared buffer unless it is already there. Returns
// false if there is no space.
static bool deliver_frame(struct reactor *reactor, struct connection *connection, const uint8_t *data,
                          uint32_t size, bool shared) {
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

static bool deliver_assembly(struct reactor *reactor, struct connection *connection) {
  struct assembly *assembly = &connection->assembly;
  if (connection->credits <= 0) return false;
  if (assembly->large < 0) {
    if (!deliver_frame(reactor, connection, assembly->data, assembly->size, false)) return false;
    assembly_release(reactor, connection);
    return true;
  }
  if (frames_full(reactor, connection)) return false;
  add_frame(reactor, connection, 1 + assembly->large, 0, assembly->size);
  reactor->large_frames++;
  uint32_t charged_bytes = assembly->capacity;
  *assembly = (struct assembly){.large = -1};
  budget_release(reactor, connection, charged_bytes);
  return true;
}

// Splits input into frames as far as credits (the number of frames that JS still accepts) and buffer space
// allow. Returns the bytes consumed. `shared` means that `data` points into the shared buffer.
static uint32_t split_frames(struct reactor *reactor, struct connection *connection, const uint8_t *data,
                             uint32_t length, bool shared) {
  uint32_t position = 0;
  while (position < length && connection->credits > 0 && connection->state == CONNECTION_OPEN) {
    uint32_t left = length - position;
    if (!assembly_started(&connection->assembly) && left >= 4) {
      uint32_t size = read_size(data + position);
      if (size > connection->limits.max_frame_bytes) {
        connection_close(reactor, connection, CLOSE_FRAME_SIZE, (int)size);
        return position;
      }
      if (size <= SMALL_FRAME_BYTES && left - 4 >= size) {
        if (!deliver_frame(reactor, connection, data + position + 4, size, shared)) return position;
        position += 4 + size;
        continue;
      }
    }
    position += assemble(reactor, connection, data + position, left);
    if (assembly_complete(&connection->assembly) && !deliver_assembly(reactor, connection)) return position;
  }
  return position;
}

static void backlog_save(struct reactor *reactor, struct connection *connection, const uint8_t *data,
                         uint32_t length) {
  connection->backlog = malloc(length);
  if (!connection->backlog) {
    connection_close(reactor, connection, CLOSE_RESET, ENOMEM);
    return;
  }
  memcpy(connection->backlog, data, length);
  connection->backlog_end = length;
  budget_charge(reactor, connection, length);
}

// Delivers previously buffered frames to JS. Returns false if some could not be delivered yet.
static bool deliver_buffered(struct reactor *reactor, struct connection *connection) {
  if (assembly_complete(&connection->assembly) && !deliver_assembly(reactor, connection)) return false;
  if (!connection->backlog) return true;
  uint32_t start = connection->backlog_start, left = connection->backlog_end - start;
  uint32_t used = split_frames(reactor, connection, connection->backlog + start, left, false);
  if (connection->state != CONNECTION_OPEN) return false;
  connection->backlog_start = start + used;
  if (used < left) return false;
  backlog_free(reactor, connection);
  return true;
}

// --- receiving ---

// Closes the connection, after sending what is queued. If it has delivered frames in this round, EOF is read
// again later instead, because JS may still respond to them or mute the connection until they can start.
static void on_eof(struct reactor *reactor, struct connection *connection) {
  connection->hung_up = true;
  if (connection->delivery_round == reactor->round) return;
  if (!connection_has_output(connection)) {
    connection_close(reactor, connection, CLOSE_PEER, 0);
    return;
  }
  // Half-closed: the client may still be waiting for responses.
  connection_drain(reactor, connection, CLOSE_PEER);
}

// Reads into one or two buffers. Returns the number of bytes read, or 0 if none are available or the
// connection has ended.
static uint32_t receive_bytes(struct reactor *reactor, struct connection *connection, struct iovec *vectors,
                              int count) {
  size_t capacity = vectors[0].iov_len + (count > 1 ? vectors[1].iov_len : 0);
  ssize_t bytes_read = transport_receive(&connection->transport, vectors, count);
  if (bytes_read > 0) {
    connection->last_active_ms = reactor->now_ms;
    // The socket event may date from an earlier iteration, which can be long ago on a busy host.
    if (!connection->was_bulk) reactor->last_interactive_ms = reactor->now_ms;
    connection->progress_bytes += (uint32_t)bytes_read;
    if (connection->progress_bytes >= PROGRESS_BYTES) progress_restart(reactor, connection);
    // After a short read the socket is empty, and new data triggers a new epoll edge. An EOF that was already
    // signaled triggers none, so in that case keep reading.
    if ((size_t)bytes_read < capacity && !connection->hung_up && !transport_has_input(&connection->transport))
      connection->readable = false;
    return (uint32_t)bytes_read;
  }
  if (bytes_read == 0) {
    on_eof(reactor, connection);
  } else if (errno != EAGAIN) {
    connection_close(reactor, connection, CLOSE_RESET, errno);
  } else if (!transport_has_input(&connection->transport)) {
    connection->readable = connection->hung_up = false;
  }
  return 0;
}

// Returns the space available in the shared buffer for one read, or 0 if there is too little.
static size_t shared_space(const struct reactor *reactor, const struct connection *connection) {
  size_t available = reactor->receive.length - reactor->receive_used;
  if (available < RECEIVE_MIN_BYTES || frames_full(reactor, connection)) return 0;
  // Read just enough of a large frame for it to get its whole buffer, and leave the rest to a network thread.
  size_t max_bytes = connection->expects_large_frame ? FRAME_HEADROOM_THRESHOLD_BYTES + RECEIVE_MIN_BYTES
                                                     : SMALL_FRAME_BYTES;
  // Any read may start a large frame, whose buffer then exceeds an exhausted budget while it waits.
  if (budget_exhausted(connection->limits.budget)) {
    const struct assembly *assembly = &connection->assembly;
    max_bytes = RECEIVE_MIN_BYTES;
    if (assembly->size <= SMALL_FRAME_BYTES && assembly->size - assembly->received > max_bytes)
      max_bytes = assembly->size - assembly->received;
  }
  return available < max_bytes ? available : max_bytes;
}

// Delivers the frames just read into the shared buffer and saves any leftover bytes.
static void process_shared(struct reactor *reactor, struct connection *connection, uint32_t bytes_read) {
  uint32_t start = reactor->receive_used, frames = reactor->frame_count;
  const uint8_t *data = reactor->receive.data + start;
  reactor->receive_used = start + bytes_read;
  uint32_t used = split_frames(reactor, connection, data, bytes_read, true);
  if (connection->state == CONNECTION_OPEN && used < bytes_read)
    backlog_save(reactor, connection, data + used, bytes_read - used);
  // Reclaim the space of bytes that were copied out.
  if (reactor->receive_used != start + bytes_read) return;
  const int32_t *last = reactor->frames + (size_t)(reactor->frame_count - 1) * FRAME_FIELDS;
  reactor->receive_used =
      reactor->frame_count > frames && last[1] == FRAME_SHARED ? (uint32_t)last[3] : start;
}

static uint32_t receive_shared(struct reactor *reactor, struct connection *connection) {
  struct iovec vector = {reactor->receive.data + reactor->receive_used, shared_space(reactor, connection)};
  if (vector.iov_len == 0) return 0;
  uint32_t bytes_read = receive_bytes(reactor, connection, &vector, 1);
  if (bytes_read == 0) return 0;
  connection->expects_large_frame = false;
  process_shared(reactor, connection, bytes_read);
  return bytes_read;
}

// Reads the rest of a large frame into its buffer and any following bytes into the shared buffer. The read
// that completes the frame therefore also reveals whether more data is available.
static uint32_t receive_large(struct reactor *reactor, struct connection *connection, int64_t quantum) {
  struct assembly *assembly = &connection->assembly;
  if (!assembly_reserve(reactor, connection, 1)) {
    connection_close(reactor, connection, CLOSE_RESET, ENOMEM);
    return 0;
  }
  if (handoff_receive(reactor, connection)) return 0;
  uint32_t available = assembly->capacity - assembly->received;
  bool completes_frame = assembly->capacity == assembly->size && available <= quantum;
  if (available > quantum) available = (uint32_t)quantum;
  struct iovec vectors[2] = {{assembly->data + assembly->received, available},
                             {reactor->receive.data + reactor->receive_used,
                              completes_frame ? shared_space(reactor, connection) : 0}};
  uint32_t bytes_read = receive_bytes(reactor, connection, vectors, vectors[1].iov_len > 0 ? 2 : 1);
  if (bytes_read == 0) return 0;
  assembly->received += bytes_read < available ? bytes_read : available;
  // Credits and space were checked earlier, so the frame can be delivered.
  if (bytes_read > available && deliver_assembly(reactor, connection))
    process_shared(reactor, connection, bytes_read - available);
  return bytes_read;
}

// Raises SO_RCVLOWAT during a large frame, and lowers it afterward.
static void set_low_water(struct connection *connection) {
  if (connection->state != CONNECTION_OPEN) return;
  const struct assembly *assembly = &connection->assembly;
  uint32_t remaining = assembly->large >= 0 ? assembly->size - assembly->received : 0;
  int low_water = low_water_for(&connection->transport, remaining);
  // Keep the current value if more data is ready to be read.
  if (!connection->readable) transport_set_low_water(&connection->transport, low_water);
}

void connection_receive(struct reactor *reactor, struct connection *connection) {
  int64_t quantum =
      reactor->receive_left < RECEIVE_QUANTUM_BYTES ? reactor->receive_left : RECEIVE_QUANTUM_BYTES;
  while (connection->state == CONNECTION_OPEN && deliver_buffered(reactor, connection)) {
    if (connection->credits <= 0 || handoff_receive(reactor, connection)) break;
    if (!connection->readable || quantum <= 0) break;
    if (!budget_admits(reactor, connection)) break;
    bool large = connection->assembly.large >= 0;
    uint32_t bytes_read =
        large ? receive_large(reactor, connection, quantum) : receive_shared(reactor, connection);
    if (bytes_read == 0) break;
    quantum -= bytes_read;
    reactor->receive_left -= bytes_read;
  }
  if (connection->handed_off != DIRECTION_RECEIVE) set_low_water(connection);
  budget_update(reactor, connection);
}

void connection_set_credits(struct reactor *reactor, struct connection *connection, int32_t credits) {
  if (connection->credits <= 0) progress_restart(reactor, connection);
  connection->credits = credits;
  if (credits <= 0) link_remove(&connection->waiting);
  budget_update(reactor, connection);
  // The flush is about to send a touched connection's output, and schedules it only if work remains.
  if (!link_empty(&connection->touched)) return;
  if (connection_has_work(connection)) connection_schedule(reactor, connection);
}

void connection_set_limits(struct reactor *reactor, struct connection *connection, uint32_t max_frame_bytes,
                           struct budget *budget) {
  connection->limits.max_frame_bytes = max_frame_bytes;
  if (budget == connection->limits.budget) return;
  uint64_t charged_bytes = connection->charged_bytes;
  link_remove(&connection->waiting);
  budget_release(reactor, connection, charged_bytes);
  budget_update(reactor, connection);
  connection->limits.budget = budget;
  budget_charge(reactor, connection, charged_bytes);
  if (connection_has_work(connection)) connection_schedule(reactor, connection);
}

void frames_recycle(struct reactor *reactor) {
  for (uint32_t i = 0; reactor->large_frames > 0 && i < reactor->frame_count; i++) {
    int32_t buffer = reactor->frames[(size_t)i * FRAME_FIELDS + 1];
    if (buffer == FRAME_SHARED) continue;
    if (buffer > 0) pool_release(reactor, (uint32_t)buffer - 1);
    else reactor->pool[-(buffer + 1)] = (struct pool_buffer){0};  // JS took ownership
    reactor->large_frames--;
  }
}
