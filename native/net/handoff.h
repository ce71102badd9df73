// The reactor's side of network threads: hands the byte work of large frames to a thread as a transfer
// (transfer.h). handback.c applies the result. A connection has at most one transfer.
#ifndef ODRADEK_HANDOFF_H
#define ODRADEK_HANDOFF_H

#include "transfer.h"

// Whether a network thread can take over `bytes` in this direction, and would save more than it costs.
bool handoff_is_worthwhile(const struct reactor *reactor, const struct connection *connection,
                           enum direction direction, uint64_t bytes);
// Has a thread fill the buffer of the current frame, if that is worthwhile. Returns false otherwise.
bool handoff_receive(struct reactor *reactor, struct connection *connection);
// Has a thread send the queue, which must not contain borrowed parts. Returns false if none is available.
bool handoff_send(struct reactor *reactor, struct connection *connection);
// Frees a transfer that the pool has given back, and returns its final state.
struct transfer handoff_release(struct reactor *reactor, struct connection *connection);
// Takes the transfer back and discards its result. Waits for at most one quantum of nonblocking I/O.
void handoff_cancel(struct reactor *reactor, struct connection *connection);
// Like `last_active_ms`, but includes a transfer in progress and input below the low-water mark.
double connection_last_active_ms(const struct reactor *reactor, const struct connection *connection);

#endif
