// The receive path must deliver exactly the frames of a byte stream and return all of its budget, for any
// read sizes, credits and limits. This file stands in for the socket, the event loop and the JS buffers.
// Input: the limits, the frame sizes, and then the credits and the bytes that arrive in each round.
#include "../net/frames.h"

#include "../net/assembly.h"
#include "fuzz.h"

enum { MAX_FRAMES = 16, MAX_FRAME_BYTES = 2 << 20, MAX_POOL_BUFFERS = MAX_FRAMES + 2, MAX_ROUNDS = 10000 };

// The stream is `length` bytes long. The socket holds `[position, arrived)`.
static struct stream {
  uint8_t *data;
  size_t length, position, arrived, delivered;
  size_t deliverable;  // the end of the last complete frame within the size limit
  bool oversized;
} stream;

ssize_t transport_receive(struct transport *transport, const struct iovec *vectors, int count) {
  if (stream.position == stream.length) return 0;
  size_t start = stream.position;
  for (int i = 0; i < count; i++) {
    size_t bytes = min_of(vectors[i].iov_len, stream.arrived - stream.position);
    memcpy(vectors[i].iov_base, stream.data + stream.position, bytes);
    stream.position += bytes;
  }
  errno = EAGAIN;
  return stream.position > start ? (ssize_t)(stream.position - start) : -1;
}

void connection_close(struct reactor *reactor, struct connection *connection, enum close_reason reason,
                      int error) {
  connection->state = CONNECTION_CLOSED;
  connection->reason = (uint8_t)reason;
  connection_drop_received(reactor, connection);
}

int32_t pool_acquire(struct reactor *reactor, uint32_t min_bytes) {
  int32_t index = 0;
  while (reactor->pool[index].data) index++;
  reactor->pool[index] = (struct pool_buffer){.data = malloc(min_bytes), .capacity = min_bytes};
  return index;
}

void pool_release(struct reactor *reactor, uint32_t index) {
  assert(reactor->pool[index].data);
  free(reactor->pool[index].data);
  reactor->pool[index].data = nullptr;
}

// The connection is serviced in every round, has no output and uses no network threads.
void transport_set_low_water(struct transport *transport, int bytes) { assert(bytes > 0); }
void connection_schedule(struct reactor *reactor, struct connection *connection) {}
void reactor_tick_within(struct reactor *reactor, uint32_t delay_ms) {}
bool connection_can_receive(const struct connection *connection) { return true; }
bool connection_has_work(const struct connection *connection) { return true; }
bool handoff_receive(struct reactor *reactor, struct connection *connection) { return false; }

// Spreads sizes over all orders of magnitude.
static uint32_t take_size(struct input *input) {
  uint32_t shift = take(input, 1) % 32;
  return take(input, 4) >> shift;
}

// Writes length prefixes into pseudorandom bytes. The stream may end anywhere in its last frame.
static void build_stream(struct input *input, uint32_t max_frame_bytes) {
  static uint8_t data[MAX_FRAMES * (4 + MAX_FRAME_BYTES)];
  if (!stream.data)
    for (uint32_t i = 0; i < sizeof data; i++) data[i] = (uint8_t)(i * 2654435761u >> 24);
  stream = (struct stream){.data = data};
  for (uint32_t left = take(input, 1) % MAX_FRAMES; left > 0 && !stream.oversized; left--) {
    uint32_t size = take_size(input);
    write_u32(data + stream.length, size);
    stream.oversized = size > max_frame_bytes;
    size_t bytes = 4 + min_of(size, max_frame_bytes);
    size_t missing = left == 1 && !stream.oversized ? take_size(input) % bytes : 0;
    stream.length += bytes - missing;
    if (!stream.oversized && missing == 0) stream.deliverable = stream.length;
  }
}

static void check_frames(const struct reactor *reactor) {
  assert(reactor->frame_count <= reactor->frame_capacity);
  for (uint32_t i = 0; i < reactor->frame_count; i++) {
    const int32_t *row = reactor->frames + i * FRAME_FIELDS;
    const uint8_t *buffer = row[1] == FRAME_SHARED ? reactor->receive.data : reactor->pool[row[1] - 1].data;
    struct input expected = {stream.data + stream.delivered, 4};
    uint32_t size = take(&expected, 4);
    assert((uint32_t)(row[3] - row[2]) == size && memcmp(buffer + row[2], expected.data, size) == 0);
    stream.delivered += 4 + size;
  }
}

// Once the input is exhausted, the rest of the stream arrives and the credits are plentiful.
static void run_round(struct reactor *reactor, struct connection *connection, struct input *input) {
  bool scripted = input->length > 0;
  reactor->round++;
  reactor->frame_count = reactor->large_frames = 0;
  // Other connections may have used part of the shared buffer and of the iteration's bytes.
  reactor->receive_used = take_size(input) % (reactor->receive.length + 1);
  reactor->receive_left = RECEIVE_ITERATION_BYTES - take_size(input) % RECEIVE_ITERATION_BYTES;
  stream.arrived = scripted ? min_of(stream.arrived + take_size(input), stream.length) : stream.length;
  connection->readable = true;
  connection_set_credits(reactor, connection, scripted ? (int32_t)take(input, 1) % 8 : MAX_FRAMES);
  connection_receive(reactor, connection);
  assert(connection->credits >= 0);
  check_frames(reactor);
  frames_recycle(reactor);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length) {
  static uint8_t shared[2 * SMALL_FRAME_BYTES];
  struct input input = {data, length};
  int32_t frames[MAX_FRAMES * FRAME_FIELDS];
  struct pool_buffer pool[MAX_POOL_BUFFERS] = {0};
  struct reactor reactor = {.receive = {shared, sizeof shared}, .frames = frames, .pool = pool};
  reactor.frame_capacity = 1 + take(&input, 1) % MAX_FRAMES;
  double cell[BUDGET_FIELDS] = {0};
  cell[BUDGET_MAX_BYTES] = 1.0 + take_size(&input);
  cell[BUDGET_MAX_FRAMES] = 1 + take(&input, 1);
  struct budget budget = {.cell = cell};
  struct connection connection = {.state = CONNECTION_OPEN, .assembly.large = -1, .limits.budget = &budget};
  connection.limits.max_frame_bytes = MAX_FRAME_BYTES - take_size(&input) % MAX_FRAME_BYTES;
  link_init(&budget.waiting);
  link_init(&connection.waiting);
  build_stream(&input, connection.limits.max_frame_bytes);

  while (connection.state == CONNECTION_OPEN) {
    assert(reactor.round < MAX_ROUNDS);
    run_round(&reactor, &connection, &input);
  }
  assert(stream.delivered == stream.deliverable);
  assert(connection.reason == (stream.oversized ? CLOSE_FRAME_SIZE : CLOSE_PEER));
  assert(cell[BUDGET_USED_BYTES] == 0 && !budget.exempt);
  for (int i = 0; i < MAX_POOL_BUFFERS; i++) assert(!pool[i].data);
  return 0;
}
