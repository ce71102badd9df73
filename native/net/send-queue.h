// A connection's queue of buffers and file ranges to send.
#ifndef ODRADEK_SEND_QUEUE_H
#define ODRADEK_SEND_QUEUE_H

#include "state.h"

struct part *part_new(struct reactor *reactor);
void part_free(struct reactor *reactor, struct part *part);
void parts_free_spares(struct reactor *reactor);
void part_append(struct connection *connection, struct part *part);
void connection_drop_unsent(struct reactor *reactor, struct connection *connection);
// Returns the JS buffer at `index` in the SHARED_PARTS array, or null on failure.
napi_value part_buffer(struct reactor *reactor, uint32_t index);
// Copies or pins the unsent borrowed parts so that they outlive the flush. Returns false if out of memory.
bool retain_borrowed(struct reactor *reactor, struct connection *connection);
// Advances the send queue past bytes that were sent.
void queue_advance(struct reactor *reactor, struct connection *connection, uint64_t bytes);
// Sends consecutive in-memory parts, starting at `offset` in `part`, and returns like send(2). `max_bytes`
// must not exceed the queued bytes. Reads no `next` pointer beyond them, so network threads may call it too.
ssize_t parts_send_bytes(struct transport *transport, const struct part *part, uint64_t offset,
                         uint64_t max_bytes);

#endif
