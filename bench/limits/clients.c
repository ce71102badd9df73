#include "clients.h"

#include <stdarg.h>

#include "../../native/records/checksum.h"

#define FETCH_API_KEY 1
#define UUID_BYTES 16
#define FINAL_SESSION_EPOCH UINT32_MAX
// Positions in a size-prefixed request.
enum { REQUEST_API_KEY = 4, REQUEST_CORRELATION_ID = 8, REQUEST_CLIENT_ID = 12 };
// Positions in a partition of a Fetch request, which has no tagged fields.
enum { PARTITION_FETCH_OFFSET = 8, PARTITION_BYTES = 33 };
// Positions in a record batch.
enum {
  BATCH_LENGTH = 8,
  BATCH_LEADER_EPOCH = 12,
  BATCH_CRC = 17,
  BATCH_ATTRIBUTES = 21,
  BATCH_BASE_TIMESTAMP = 27,
  BATCH_MAX_TIMESTAMP = 35,
  BATCH_BASE_SEQUENCE = 53,
  BATCH_RECORD_COUNT = 57,
  BATCH_HEADER_BYTES = 61,
};
// The scheduled send time ends the last value of a batch. Only the record's header count follows it.
#define DUE_TIME_FROM_END (sizeof(double) + 1)

// The pointers, except `request`, refer to the prepared Fetch request, which holds the current positions.
struct session {
  unsigned char *id, *epoch, *topic_id, *partitions;
  size_t partition_count;
  bool *is_changed;  // per partition: the server does not know its fetch offset yet
  unsigned char *request;
};

struct client {
  struct frames frames;
  uint32_t requests, responses;
  unsigned char *response;
  size_t response_length, response_capacity;
  size_t *batch_counts;  // per Produce request
  struct session session;
};

struct cursor {
  unsigned char *position, *end;
};

struct client_totals client_totals;
static crc_function crc;
static double wall_clock_offset_us;

[[noreturn, gnu::format(printf, 1, 2)]] static void fail(const char *format, ...) {
  va_list arguments;
  va_start(arguments, format);
  vfprintf(stderr, format, arguments);
  va_end(arguments);
  fputc('\n', stderr);
  exit(1);
}

static uint64_t read_u64(const unsigned char *bytes) {
  return (uint64_t)read_u32(bytes) << 32 | read_u32(bytes + 4);
}

static void write_u64(unsigned char *bytes, uint64_t value) {
  write_u32(bytes, (uint32_t)(value >> 32));
  write_u32(bytes + 4, (uint32_t)value);
}

static unsigned char *take(struct cursor *cursor, size_t length) {
  if ((size_t)(cursor->end - cursor->position) < length) fail("truncated message");
  cursor->position += length;
  return cursor->position - length;
}

static int take_i16(struct cursor *cursor) {
  const unsigned char *bytes = take(cursor, 2);
  return (int16_t)(bytes[0] << 8 | bytes[1]);
}

static size_t take_varint(struct cursor *cursor) {
  size_t value = 0;
  for (int shift = 0; shift < 35; shift += 7) {
    unsigned char byte = *take(cursor, 1);
    value |= (size_t)(byte & 0x7f) << shift;
    if (byte < 0x80) return value;
  }
  fail("invalid varint");
}

// Reads the length of a compact array, string or byte sequence. Null counts as empty.
static size_t take_length(struct cursor *cursor) {
  size_t encoded = take_varint(cursor);
  return encoded == 0 ? 0 : encoded - 1;
}

static unsigned char *put_length(unsigned char *out, size_t length) {
  for (length++; length >= 0x80; length >>= 7) *out++ = (unsigned char)(length | 0x80);
  *out++ = (unsigned char)length;
  return out;
}

static void skip_tagged_fields(struct cursor *cursor) {
  for (size_t count = take_varint(cursor); count > 0; count--) {
    take_varint(cursor);
    take(cursor, take_varint(cursor));
  }
}

// Reads a partition's index and error code, and returns the index.
static uint32_t take_partition(struct cursor *cursor, const char *api) {
  uint32_t index = read_u32(take(cursor, 4));
  int error_code = take_i16(cursor);
  if (error_code != 0) fail("%s failed for partition %u with error code %d", api, index, error_code);
  return index;
}

static struct cursor request_body(const struct frames *frames, size_t index) {
  struct cursor cursor = {frames->bytes + frames->starts[index], frames->bytes + frames->starts[index + 1]};
  take(&cursor, REQUEST_CLIENT_ID);
  take(&cursor, (size_t)take_i16(&cursor));
  skip_tagged_fields(&cursor);
  return cursor;
}

// Turns a prepared batch into its partition's next one. `cycle` counts the earlier batches.
static void stamp_batch(unsigned char *batch, size_t length, uint32_t cycle, double due_us) {
  uint32_t records = read_u32(batch + BATCH_RECORD_COUNT);
  uint64_t timestamp_ms = (uint64_t)((due_us + wall_clock_offset_us) / 1000);
  write_u64(batch + BATCH_BASE_TIMESTAMP, timestamp_ms);
  write_u64(batch + BATCH_MAX_TIMESTAMP, timestamp_ms);
  write_u32(batch + BATCH_BASE_SEQUENCE, cycle * records);
  memcpy(batch + length - DUE_TIME_FROM_END, &due_us, sizeof due_us);
  write_u32(batch + BATCH_CRC, ~crc(UINT32_MAX, batch + BATCH_ATTRIBUTES, length - BATCH_ATTRIBUTES));
  client_totals.produced_records += records;
}

static unsigned char *next_produce(struct client *client, double due_us) {
  size_t index = client->requests % client->frames.count;
  struct cursor cursor = request_body(&client->frames, index);
  take(&cursor, 1 + 2 + 4 + 1 + UUID_BYTES);  // null transactional ID, acks, timeout, topic count, topic ID
  client->batch_counts[index] = take_length(&cursor);
  for (size_t i = 0; i < client->batch_counts[index]; i++) {
    take(&cursor, 4);  // partition index
    size_t length = take_length(&cursor);
    stamp_batch(take(&cursor, length), length, (uint32_t)(client->requests / client->frames.count), due_us);
    skip_tagged_fields(&cursor);
  }
  return client->frames.bytes + client->frames.starts[index];
}

static void check_produce(struct cursor *cursor, size_t batch_count) {
  size_t acknowledged = 0;
  for (size_t topics = take_length(cursor); topics > 0; topics--) {
    take(cursor, UUID_BYTES);
    for (size_t partitions = take_length(cursor); partitions > 0; partitions--, acknowledged++) {
      take_partition(cursor, "Produce");
      take(cursor, 3 * 8);  // base offset, log append time, log start offset
      if (take_length(cursor) > 0) fail("Produce returned record errors");
      take(cursor, take_length(cursor));  // error message
      skip_tagged_fields(cursor);
    }
    skip_tagged_fields(cursor);
  }
  if (acknowledged != batch_count) fail("Produce acknowledged %zu of %zu batches", acknowledged, batch_count);
}

static struct session parse_session(const struct frames *frames) {
  struct session session = {.request = malloc(frames->starts[1])};
  struct cursor cursor = request_body(frames, 0);
  take(&cursor, 3 * 4 + 1);  // max wait, min bytes, max bytes, isolation level
  session.id = take(&cursor, 4);
  session.epoch = take(&cursor, 4);
  take_length(&cursor);  // topic count
  session.topic_id = take(&cursor, UUID_BYTES);
  session.partition_count = take_length(&cursor);
  session.partitions = take(&cursor, session.partition_count * PARTITION_BYTES);
  session.is_changed = memset(malloc(session.partition_count), true, session.partition_count);
  return session;
}

// Builds a Fetch request that lists the changed partitions.
static unsigned char *next_fetch(struct client *client, uint32_t epoch) {
  struct session *session = &client->session;
  const unsigned char *start = client->frames.bytes, *end = start + client->frames.starts[1];
  size_t changed_count = 0;
  for (size_t i = 0; i < session->partition_count; i++) changed_count += session->is_changed[i];
  write_u32(session->epoch, epoch);
  unsigned char *out = mempcpy(session->request, start, (size_t)(session->epoch + 4 - start));
  out = put_length(out, changed_count > 0 ? 1 : 0);
  if (changed_count > 0) {
    out = put_length(mempcpy(out, session->topic_id, UUID_BYTES), changed_count);
    for (size_t i = 0; i < session->partition_count; i++)
      if (session->is_changed[i])
        out = mempcpy(out, session->partitions + i * PARTITION_BYTES, PARTITION_BYTES);
    *out++ = 0;  // the topic's tagged fields
  }
  const unsigned char *after_topic = session->partitions + session->partition_count * PARTITION_BYTES + 1;
  out = mempcpy(out, after_topic, (size_t)(end - after_topic));
  write_u32(session->request, (uint32_t)(out - session->request - 4));
  memset(session->is_changed, false, session->partition_count);
  return session->request;
}

static size_t find_partition(const struct session *session, uint32_t index) {
  for (size_t i = 0; i < session->partition_count; i++)
    if (read_u32(session->partitions + i * PARTITION_BYTES) == index) return i;
  fail("Fetch returned partition %u, which was not requested", index);
}

// Advances a partition's fetch offset past the complete batches. The last batch may be truncated.
static void consume_batches(struct session *session, uint32_t index, struct cursor batches, double now) {
  size_t slot = find_partition(session, index);
  unsigned char *fetch_offset = session->partitions + slot * PARTITION_BYTES + PARTITION_FETCH_OFFSET;
  while (batches.end - batches.position >= BATCH_HEADER_BYTES) {
    size_t length = BATCH_LEADER_EPOCH + (size_t)read_u32(batches.position + BATCH_LENGTH);
    if (length > (size_t)(batches.end - batches.position)) return;
    const unsigned char *batch = take(&batches, length);
    unsigned long long offset = read_u64(batch), expected = read_u64(fetch_offset);
    if (offset != expected)
      fail("Fetch returned offset %llu of partition %u, not %llu", offset, index, expected);
    uint32_t records = read_u32(batch + BATCH_RECORD_COUNT);
    write_u64(fetch_offset, offset + records);
    session->is_changed[slot] = true;
    client_totals.consumed_records += records;
    double due_us;
    memcpy(&due_us, batch + length - DUE_TIME_FROM_END, sizeof due_us);
    add_latency(&client_totals.end_to_end, now - due_us);
  }
}

static void check_fetch(struct cursor *cursor, struct session *session, double now) {
  take(cursor, 4);  // throttle time
  int error_code = take_i16(cursor);
  if (error_code != 0) fail("Fetch failed with error code %d", error_code);
  memcpy(session->id, take(cursor, 4), 4);
  for (size_t topics = take_length(cursor); topics > 0; topics--) {
    take(cursor, UUID_BYTES);
    for (size_t partitions = take_length(cursor); partitions > 0; partitions--) {
      uint32_t index = take_partition(cursor, "Fetch");
      take(cursor, 3 * 8);  // high watermark, last stable offset, log start offset
      if (take_length(cursor) > 0) fail("Fetch returned aborted transactions");
      take(cursor, 4);  // preferred read replica
      unsigned char *batches = take(cursor, take_length(cursor));
      consume_batches(session, index, (struct cursor){batches, cursor->position}, now);
      skip_tagged_fields(cursor);
    }
    skip_tagged_fields(cursor);
  }
  if (read_u32(session->id) == 0) fail("the server did not create a fetch session");
  client_totals.fetches++;
}

// Sends a request on a new connection, discards the response, and returns the connection.
static int exchange(int port, const unsigned char *request) {
  int fd = connect_to(port);
  unsigned char prefix[4];
  if (write(fd, request, 4 + read_u32(request)) < 0) die("write");
  if (recv(fd, prefix, 4, MSG_WAITALL) != 4 ||
      recv(fd, nullptr, read_u32(prefix), MSG_WAITALL | MSG_TRUNC) <= 0)
    fail("the server closed a connection");
  return fd;
}

struct client *client_create(struct frames frames) {
  crc = crc32c_fastest();
  struct timespec wall_clock;
  clock_gettime(CLOCK_REALTIME, &wall_clock);
  wall_clock_offset_us = wall_clock.tv_sec * 1e6 + wall_clock.tv_nsec / 1e3 - now_us();
  struct client *client = calloc(1, sizeof *client);
  client->frames = frames;
  if (client_is_consumer(client)) client->session = parse_session(&frames);
  else client->batch_counts = calloc(frames.count, sizeof(size_t));
  return client;
}

bool client_is_consumer(const struct client *client) {
  return read_u32(client->frames.bytes + REQUEST_API_KEY) >> 16 == FETCH_API_KEY;
}

int client_connect(int port) {
  static const unsigned char api_versions_v0[] = {0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 0, 0, 0};
  return exchange(port, api_versions_v0);
}

struct request client_next_request(struct client *client, double due_us) {
  unsigned char *bytes =
      client_is_consumer(client) ? next_fetch(client, client->requests) : next_produce(client, due_us);
  write_u32(bytes + REQUEST_CORRELATION_ID, client->requests++);
  return (struct request){bytes, 4 + (size_t)read_u32(bytes)};
}

void client_receive(struct client *client, const unsigned char *bytes, size_t length) {
  size_t required = client->response_length + length;
  if (required > client->response_capacity) {
    client->response_capacity = 2 * required;
    client->response = realloc(client->response, client->response_capacity);
    if (client->response == nullptr) die("realloc");
  }
  memcpy(client->response + client->response_length, bytes, length);
  client->response_length = required;
}

void client_on_response(struct client *client, double now) {
  struct cursor cursor = {client->response, client->response + client->response_length};
  if (read_u32(take(&cursor, 4)) != client->responses) fail("a response has the wrong correlation ID");
  skip_tagged_fields(&cursor);
  if (client_is_consumer(client)) check_fetch(&cursor, &client->session, now);
  else check_produce(&cursor, client->batch_counts[client->responses % client->frames.count]);
  client->responses++;
  client->response_length = 0;
}

void client_close(struct client *client, int port) {
  if (!client_is_consumer(client)) return;
  write_u32(request_body(&client->frames, 0).position, 0);  // max wait
  // The consumer's own connection is blocked by its last fetch.
  close(exchange(port, next_fetch(client, FINAL_SESSION_EPOCH)));
}
