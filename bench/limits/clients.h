// The Kafka protocol state of the load generator's connections: idempotent producers (Produce v13) and
// tailing consumers (Fetch v18 with sessions) of one topic. An error code, a malformed response or a gap in
// the consumed offsets ends the process.
#ifndef ODRADEK_BENCH_CLIENTS_H
#define ODRADEK_BENCH_CLIENTS_H

#include "frames.h"
#include "latencies.h"

struct client;

// A size-prefixed request, valid until the client's next call.
struct request {
  const unsigned char *bytes;
  size_t length;
};

struct client_totals {
  size_t produced_records, consumed_records, fetches;
  struct latencies end_to_end;  // per batch, from its scheduled send time until a consumer has it
};

extern struct client_totals client_totals;

// `frames` holds either Produce requests, which are sent in a cycle, or one Fetch request that opens a
// session. Each partition may appear once. A batch must be uncompressed, and end with a record that has a
// value of at least 8 bytes and no headers.
struct client *client_create(struct frames frames);
bool client_is_consumer(const struct client *client);
// Connects and exchanges ApiVersions, so that the server has accepted the connection when the load starts.
int client_connect(int port);
struct request client_next_request(struct client *client, double due_us);
// Buffers part of a response, without its size prefix.
void client_receive(struct client *client, const unsigned char *bytes, size_t length);
// Checks the buffered response, which is complete.
void client_on_response(struct client *client, double now);
// Closes a consumer's fetch session, which would otherwise burden later runs.
void client_close(struct client *client, int port);

#endif
