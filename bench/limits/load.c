// Load generator for any server that responds to Kafka frames in order. Either keeps `depth` frames in flight
// per connection or sends at a fixed rate, until a time or response limit is reached. Prints counts, sizes
// and latencies as one JSON line.
//
// Usage: load port= frames=FILE [connections=1] [discard=1] [OPTION]...
//        load clients=LIST [readers=0] [OPTION]...
// Options: seconds=3 responses=N rate=REQUESTS_PER_SECOND depth=N idle=1 cpu=N meter=FD
//
// FILE contains size-prefixed frames. Connections start at evenly spaced frames and wrap around.
//
// LIST has a line `PORT FILE` for each connection of a Kafka producer or consumer (see clients.h). Every
// record must be consumed `readers` times. The rate, the depth and the response limit apply to producers.
//
// cpu=N pins the client to a CPU and polls the sockets every TICK_US. The server then never pays for waking
// the client, as if it were on a separate machine.
//
// meter=FD writes a byte to that socket and waits for one in return, just before and just after the load. The
// caller can then read the server's CPU time without the cost of opening and closing the connections.
//
// idle=1 runs the client at idle priority, so that it takes no CPU time from a server on the same machine.
//
// With a rate, sends are scheduled at fixed intervals and latency is measured from the scheduled time, which
// avoids coordinated omission. Without idle= or cpu=, the client then runs at real-time priority if
// permitted, since a client on a separate machine would not compete with the server for a CPU.
#include <poll.h>
#include <sched.h>
#include <sys/prctl.h>

#include "clients.h"

#define MAX_CONNECTIONS 4096
#define MAX_DEPTH 64
#define TICK_US 200
#define MAX_WAIT_US 100e3
#define DRAIN_TIMEOUT_US 15e6
#define BUFFER_BYTES (1 << 18)
#define TAIL_BYTES (1 << 12)  // the end of a discarded response, which is read normally

struct connection {
  int fd, port;
  struct client *client;    // nullptr if the frames are sent unchanged
  uint32_t remaining;       // bytes remaining in the current response
  unsigned char prefix[4];  // partially received size prefix
  int prefix_bytes;
  double sent_us[MAX_DEPTH];
  int oldest, in_flight;
  size_t next_frame, frame_count;
  double due_us, interval_us;  // the send schedule
};

static struct connection connections[MAX_CONNECTIONS];
static int connection_count, epoll;
static struct frames frames;
static struct latencies latencies;
static size_t responses, sent_frames, max_responses;
static double received_bytes, sent_bytes;
static uint32_t smallest = UINT32_MAX, largest;
static int depth;
static double rate;
static bool discard_enabled, is_pinned;
static double end_us, idle_us, longest_tick_us;

static bool is_consumer(const struct connection *conn) {
  return conn->client != nullptr && client_is_consumer(conn->client);
}

static struct request next_request(struct connection *conn, double due_us) {
  if (conn->client != nullptr) return client_next_request(conn->client, due_us);
  size_t index = conn->next_frame++ % frames.count;
  return (struct request){frames.bytes + frames.starts[index],
                          frames.starts[index + 1] - frames.starts[index]};
}

static void write_request(struct connection *conn, double due_us) {
  struct request request = next_request(conn, due_us);
  sent_bytes += (double)request.length;
  for (size_t position = 0; position < request.length;) {
    ssize_t count = send(conn->fd, request.bytes + position, request.length - position, MSG_NOSIGNAL);
    if (count < 0) die("send");
    position += (size_t)count;
  }
}

static void send_frame(struct connection *conn, double due_us) {
  if (sent_frames == max_responses || due_us >= end_us) return;
  conn->sent_us[(conn->oldest + conn->in_flight++) % MAX_DEPTH] = due_us;
  sent_frames++;
  write_request(conn, due_us);
}

static void on_response(struct connection *conn) {
  uint32_t size = read_u32(conn->prefix);
  if (size < smallest) smallest = size;
  if (size > largest) largest = size;
  received_bytes += size + 4.0;
  double now = now_us();
  if (conn->client != nullptr) client_on_response(conn->client, now);
  if (is_consumer(conn)) return write_request(conn, now);
  add_latency(&latencies, now - conn->sent_us[conn->oldest]);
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
      if (conn->client != nullptr) client_receive(conn->client, bytes + position, step);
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
  ssize_t received = recv(conn->fd, nullptr, conn->remaining - TAIL_BYTES, MSG_TRUNC | MSG_DONTWAIT);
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

// Sends the frames that are due and returns the microseconds until the next one. A connection that has
// `depth` frames in flight falls behind its schedule, without delaying the others.
static double send_due(void) {
  double now = now_us(), wait_us = MAX_WAIT_US;
  for (struct connection *conn = connections; conn < connections + connection_count; conn++) {
    if (is_consumer(conn)) continue;
    for (; conn->due_us <= now && conn->in_flight < depth; conn->due_us += conn->interval_us)
      send_frame(conn, conn->due_us);
    if (conn->in_flight < depth && conn->due_us - now < wait_us) wait_us = conn->due_us - now;
  }
  return wait_us;
}

// Counts each frame that was due but never sent with the time that it has waited so far.
static void add_unsent_latencies(void) {
  double now = now_us();
  for (struct connection *conn = connections; conn < connections + connection_count; conn++)
    for (; !is_consumer(conn) && conn->due_us < end_us; conn->due_us += conn->interval_us)
      add_latency(&latencies, now - conn->due_us);
}

static void await_tick(void) {
  static double previous_us;
  double now = now_us(), wait_us = previous_us + TICK_US - now;
  if (wait_us > 0) {
    nanosleep(&(struct timespec){.tv_nsec = (long)(wait_us * 1000)}, nullptr);
    idle_us += wait_us;
    now = now_us();
  }
  if (previous_us > 0 && now - previous_us > longest_tick_us) longest_tick_us = now - previous_us;
  previous_us = now;
}

static void poll_connections(double wait_us) {
  // Wait with ppoll, because the millisecond timeout of epoll_wait is too coarse for the send schedule.
  struct pollfd poll = {.fd = epoll, .events = POLLIN};
  if (is_pinned) await_tick();
  else if (ppoll(&poll, 1, &(struct timespec){.tv_nsec = (long)(wait_us * 1000)}, nullptr) <= 0) return;
  static struct epoll_event events[MAX_CONNECTIONS];
  int ready = epoll_wait(epoll, events, MAX_CONNECTIONS, 0);
  for (int i = 0; i < ready; i++) receive(events[i].data.ptr);
}

// Waits for the outstanding responses, and until every record has been consumed `readers` times.
static void drain(size_t readers) {
  size_t expected = readers * client_totals.produced_records;
  double deadline_us = now_us() + DRAIN_TIMEOUT_US;
  while (responses < sent_frames || client_totals.consumed_records != expected) {
    if (now_us() > deadline_us) {
      fprintf(stderr, "timed out with %zu of %zu responses and %zu of %zu consumed records\n", responses,
              sent_frames, client_totals.consumed_records, expected);
      exit(1);
    }
    poll_connections(MAX_WAIT_US);
  }
}

static void add_connection(struct connection conn) {
  if (connection_count == MAX_CONNECTIONS) {
    fprintf(stderr, "at most %d connections are supported\n", MAX_CONNECTIONS);
    exit(2);
  }
  connections[connection_count] = conn;
  struct epoll_event event = {.events = EPOLLIN, .data.ptr = &connections[connection_count++]};
  if (epoll_ctl(epoll, EPOLL_CTL_ADD, conn.fd, &event) < 0) die("epoll_ctl");
}

static void connect_clients(const char *list_path) {
  FILE *list = fopen(list_path, "r");
  if (list == nullptr) die(list_path);
  char path[4096];
  for (int port; fscanf(list, "%d %4095[^\n]", &port, path) == 2;) {
    struct frames own = read_frames(path);
    add_connection((struct connection){
        .fd = client_connect(port), .port = port, .client = client_create(own), .frame_count = own.count});
  }
  fclose(list);
}

static void connect_plain(int argc, char **argv) {
  int port = atoi(option(argc, argv, "port", nullptr));
  size_t count = strtoul(option(argc, argv, "connections", "1"), nullptr, 10);
  discard_enabled = atoi(option(argc, argv, "discard", "0"));
  frames = read_frames(option(argc, argv, "frames", nullptr));
  for (size_t i = 0; i < count; i++)
    add_connection((struct connection){
        .fd = connect_to(port), .next_frame = frames.count * i / count, .frame_count = frames.count});
}

static void set_scheduling(int argc, char **argv) {
  int cpu = atoi(option(argc, argv, "cpu", "-1"));
  is_pinned = cpu >= 0;
  if (is_pinned) {
    cpu_set_t cpu_mask;
    CPU_ZERO(&cpu_mask);
    CPU_SET(cpu, &cpu_mask);
    if (sched_setaffinity(0, sizeof cpu_mask, &cpu_mask) < 0) die("sched_setaffinity");
    // The default slack would add a quarter to every tick.
    prctl(PR_SET_TIMERSLACK, 1);
  } else if (atoi(option(argc, argv, "idle", "0"))) {
    if (sched_setscheduler(0, SCHED_IDLE, &(struct sched_param){0}) < 0) die("sched_setscheduler");
  } else if (rate > 0 && sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1}) < 0) {
    fprintf(stderr, "real-time priority is unavailable; latencies include client scheduling delay\n");
  }
}

// Sends the first requests, or divides the rate among the connections in proportion to their frames.
static void start_load(double start_us) {
  size_t sender_count = 0, total_frames = 0, rank = 0;
  struct connection *end = connections + connection_count;
  for (struct connection *conn = connections; conn < end; conn++) {
    if (is_consumer(conn)) {
      write_request(conn, start_us);
      continue;
    }
    sender_count++;
    total_frames += conn->frame_count;
  }
  for (int slot = 0; slot < depth && rate == 0; slot++)
    for (struct connection *conn = connections; conn < end; conn++)
      if (!is_consumer(conn)) send_frame(conn, now_us());
  for (struct connection *conn = connections; conn < end && rate > 0; conn++) {
    if (is_consumer(conn)) continue;
    conn->interval_us = 1e6 / rate * (double)total_frames / (double)conn->frame_count;
    conn->due_us = start_us + conn->interval_us * (double)rank++ / (double)sender_count;
  }
}

static void await_meter(int fd) {
  char byte = 0;
  if (fd >= 0 && (write(fd, &byte, 1) != 1 || read(fd, &byte, 1) != 1)) die("meter");
}

static void print_report(double elapsed_us) {
  printf("{\"responses\":%zu,\"seconds\":%.4f,\"sentBytes\":%.0f,\"receivedBytes\":%.0f,", responses,
         elapsed_us / 1e6, sent_bytes, received_bytes);
  printf("\"smallest\":%u,\"largest\":%u,", responses ? smallest : 0, largest);
  printf("\"p50Us\":%.1f,\"p99Us\":%.1f,\"maxUs\":%.1f,", quantile(&latencies, 0.5),
         quantile(&latencies, 0.99), quantile(&latencies, 1));
  printf("\"records\":%zu,\"fetches\":%zu,\"endToEndP99Us\":%.1f,", client_totals.produced_records,
         client_totals.fetches, quantile(&client_totals.end_to_end, 0.99));
  printf("\"idleSeconds\":%.4f,\"longestTickUs\":%.1f}\n", idle_us / 1e6, longest_tick_us);
}

int main(int argc, char **argv) {
  rate = atof(option(argc, argv, "rate", "0"));
  depth = atoi(option(argc, argv, "depth", rate > 0 ? "64" : "1"));
  if (depth < 1 || depth > MAX_DEPTH) return fprintf(stderr, "depth must be 1 to %d\n", MAX_DEPTH), 2;
  max_responses = strtoull(option(argc, argv, "responses", "18446744073709551615"), nullptr, 10);
  set_scheduling(argc, argv);
  epoll = epoll_create1(0);
  const char *client_list = option(argc, argv, "clients", "");
  bool has_clients = *client_list != '\0';
  if (has_clients) connect_clients(client_list);
  else connect_plain(argc, argv);
  if (connection_count == 0) return fprintf(stderr, "at least one connection is required\n"), 2;

  int meter = atoi(option(argc, argv, "meter", "-1"));
  await_meter(meter);
  double start_us = now_us();
  end_us = start_us + atof(option(argc, argv, "seconds", "3")) * 1e6;
  start_load(start_us);
  while (now_us() < end_us && responses < max_responses)
    poll_connections(rate > 0 ? send_due() : MAX_WAIT_US);
  if (has_clients || rate > 0) drain(strtoul(option(argc, argv, "readers", "0"), nullptr, 10));
  double elapsed_us = now_us() - start_us;
  if (rate > 0 && sent_frames < max_responses) add_unsent_latencies();
  await_meter(meter);
  for (int i = 0; i < connection_count && has_clients; i++)
    client_close(connections[i].client, connections[i].port);
  print_report(elapsed_us);
  return 0;
}
