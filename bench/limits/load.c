// Load generator for any server that responds to Kafka frames in order. Either keeps `depth` frames in flight
// per connection or sends at a fixed rate, until a time or response limit is reached. Prints counts, sizes
// and latencies as one JSON line.
//
// Usage: load port= frames=FILE [connections=1] [depth=1] [seconds=3] [responses=N]
// [rate=REQUESTS_PER_SECOND] [discard=1] [idle=1]
//
// FILE contains size-prefixed frames. Connections start at evenly spaced frames and wrap around.
//
// idle=1 runs the client at idle priority, so that it takes no CPU time from a server on the same machine.
//
// With a rate, sends are scheduled at fixed intervals and latency is measured from the scheduled time, which
// avoids coordinated omission. Unless idle=1, the client then runs at real-time priority if permitted, since
// a client on a separate machine would not compete with the server for a CPU.
#include "frames.h"

#include <poll.h>
#include <sched.h>

#define MAX_CONNECTIONS 4096
#define MAX_DEPTH 64
#define MAX_SAMPLES 4000000
#define BUFFER_BYTES (1 << 18)
#define TAIL_BYTES (1 << 12)  // the end of a discarded response, which is read normally

struct connection {
  int fd;
  uint32_t remaining;       // bytes remaining in the current response
  unsigned char prefix[4];  // partially received size prefix
  int prefix_bytes;
  double sent_us[MAX_DEPTH];
  int oldest, in_flight;
  size_t next_frame;
};

static struct connection connections[MAX_CONNECTIONS];
static struct frames frames;
static float *samples;
static size_t responses, sent_frames, max_responses;
static double received_bytes, sent_bytes;
static uint32_t smallest = UINT32_MAX, largest;
static int depth;
static double rate;
static int discard_enabled;

static void send_frame(struct connection *conn, double due_us) {
  if (sent_frames == max_responses) return;
  size_t start = frames.starts[conn->next_frame], length = frames.starts[conn->next_frame + 1] - start;
  conn->next_frame = (conn->next_frame + 1) % frames.count;
  conn->sent_us[(conn->oldest + conn->in_flight++) % MAX_DEPTH] = due_us;
  sent_frames++;
  sent_bytes += (double)length;
  for (size_t position = 0; position < length;) {
    ssize_t count = write(conn->fd, frames.bytes + start + position, length - position);
    if (count < 0) die("write");
    position += (size_t)count;
  }
}

static void on_response(struct connection *conn) {
  uint32_t size = read_u32(conn->prefix);
  if (size < smallest) smallest = size;
  if (size > largest) largest = size;
  received_bytes += size + 4.0;
  double now = now_us();
  if (responses < MAX_SAMPLES) samples[responses] = (float)(now - conn->sent_us[conn->oldest]);
  responses++;
  conn->oldest = (conn->oldest + 1) % MAX_DEPTH;
  conn->in_flight--;
  if (rate == 0) send_frame(conn, now);
}

// Splits the received bytes into responses and records each complete one.
static void consume(struct connection *conn, const unsigned char *bytes, size_t length) {
  for (size_t position = 0; position < length;) {
    if (conn->prefix_bytes < 4) {
      conn->prefix[conn->prefix_bytes++] = bytes[position++];
      if (conn->prefix_bytes == 4) conn->remaining = read_u32(conn->prefix);
    } else {
      size_t step = conn->remaining < length - position ? conn->remaining : length - position;
      conn->remaining -= (uint32_t)step;
      position += step;
    }
    if (conn->prefix_bytes == 4 && conn->remaining == 0) {
      conn->prefix_bytes = 0;
      on_response(conn);
    }
  }
}

// Discards most of a large response in the kernel, to leave more CPU time to the server on a small machine.
// Returns whether any bytes were discarded.
static int discard_body(struct connection *conn) {
  if (conn->prefix_bytes < 4 || conn->remaining <= TAIL_BYTES) return 0;
  ssize_t received = recv(conn->fd, NULL, conn->remaining - TAIL_BYTES, MSG_TRUNC | MSG_DONTWAIT);
  if (received > 0) conn->remaining -= (uint32_t)received;
  return received > 0;
}

// Discards part of a large response if enabled; otherwise reads until a short read shows that the socket is
// empty.
static void receive(struct connection *conn) {
  if (discard_enabled && discard_body(conn)) return;

  static unsigned char bytes[BUFFER_BYTES];
  ssize_t received;
  do {
    received = recv(conn->fd, bytes, sizeof bytes, MSG_DONTWAIT);
    if (received < 0 && errno == EAGAIN) return;
    if (received <= 0) {
      fprintf(stderr, "the server closed a connection\n");
      exit(1);
    }
    consume(conn, bytes, (size_t)received);
  } while (received == sizeof bytes);
}

static int ascending(const void *a, const void *b) {
  float x = *(const float *)a, y = *(const float *)b;
  return (x > y) - (x < y);
}

static double quantile(size_t sample_count, double fraction) {
  size_t rank = (size_t)((double)sample_count * fraction);
  return sample_count == 0 ? 0 : samples[rank < sample_count ? rank : sample_count - 1];
}

// Sends all frames that are due and returns the microseconds to wait before the next call.
static double send_due(int count, double *due_us) {
  static int next;
  double now = now_us();
  for (; *due_us <= now; *due_us += 1e6 / rate) {
    struct connection *conn = &connections[next++ % count];
    if (conn->in_flight == MAX_DEPTH) return 1000;  // retry later; latency still runs from due_us
    send_frame(conn, *due_us);
  }
  return *due_us - now;
}

int main(int argc, char **argv) {
  int port = atoi(option(argc, argv, "port", NULL)), count = atoi(option(argc, argv, "connections", "1"));
  double seconds = atof(option(argc, argv, "seconds", "3"));
  depth = atoi(option(argc, argv, "depth", "1"));
  rate = atof(option(argc, argv, "rate", "0"));
  discard_enabled = atoi(option(argc, argv, "discard", "0"));
  const struct sched_param idle_param = {0};
  int idle = atoi(option(argc, argv, "idle", "0"));
  if (idle && sched_setscheduler(0, SCHED_IDLE, &idle_param) < 0) die("sched_setscheduler");
  const struct sched_param realtime_param = {.sched_priority = 1};
  if (rate > 0 && !idle && sched_setscheduler(0, SCHED_FIFO, &realtime_param) < 0) fprintf(stderr, "real-time priority is unavailable; latencies include client scheduling delay\n");
  max_responses = strtoull(option(argc, argv, "responses", "18446744073709551615"), NULL, 10);
  if (count < 1 || count > MAX_CONNECTIONS || depth < 1 || depth > MAX_DEPTH)
    return fprintf(stderr, "connections must be 1 to %d and depth 1 to %d\n", MAX_CONNECTIONS, MAX_DEPTH), 2;
  frames = read_frames(option(argc, argv, "frames", NULL));
  samples = malloc(MAX_SAMPLES * sizeof *samples);
  int epoll = epoll_create1(0);
  for (int i = 0; i < count; i++) {
    connections[i].fd = connect_to(port);
    connections[i].next_frame = frames.count * (size_t)i / (size_t)count;
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = &connections[i]};
    if (epoll_ctl(epoll, EPOLL_CTL_ADD, connections[i].fd, &event) < 0) die("epoll_ctl");
  }
  double start = now_us(), end = start + seconds * 1e6, due_us = start;
  for (int slot = 0; slot < depth && rate == 0; slot++)
    for (int i = 0; i < count; i++) send_frame(&connections[i], now_us());
  while (now_us() < end && responses < max_responses) {
    double wait_us = 100e3;
    if (rate > 0) wait_us = send_due(count, &due_us);
    // Wait with ppoll, because the millisecond timeout of epoll_wait is too coarse for the send schedule.
    struct pollfd poll = {.fd = epoll, .events = POLLIN};
    struct timespec timeout = {.tv_sec = (time_t)(wait_us / 1e6), .tv_nsec = (long)wait_us % 1000000 * 1000};
    if (ppoll(&poll, 1, &timeout, NULL) <= 0) continue;
    struct epoll_event events[256];
    int ready = epoll_wait(epoll, events, 256, 0);
    for (int i = 0; i < ready; i++) receive(events[i].data.ptr);
  }
  double elapsed_seconds = (now_us() - start) / 1e6;
  size_t sample_count = responses < MAX_SAMPLES ? responses : MAX_SAMPLES;
  qsort(samples, sample_count, sizeof *samples, ascending);
  printf("{\"responses\":%zu,\"seconds\":%.4f,\"sentBytes\":%.0f,\"receivedBytes\":%.0f,\"smallest\":%u,\"largest\":%u,"
         "\"p50Us\":%.1f,\"p99Us\":%.1f,\"maxUs\":%.1f}\n",
         responses, elapsed_seconds, sent_bytes, received_bytes, responses ? smallest : 0, largest, quantile(sample_count, 0.5), quantile(sample_count, 0.99),
         quantile(sample_count, 1));
  return 0;
}
