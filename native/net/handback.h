// Takes transfers back from the network threads and applies their results. See also handoff.h.
#ifndef ODRADEK_HANDBACK_H
#define ODRADEK_HANDBACK_H

#include "state.h"

// Applies the results of the transfers that are done.
void handoffs_poll(struct reactor *reactor);
// Whether the main thread may use the transport in this direction. With TLS, recalls a transfer in the other
// direction without waiting for it; the connection is scheduled when it is back. May close the connection.
bool handoff_yield(struct reactor *reactor, struct connection *connection, enum direction direction);
// Takes the transfer back and applies its result. Waits for at most one quantum of nonblocking I/O. May close
// the connection.
void handoff_recall(struct reactor *reactor, struct connection *connection);
// Sets `num.network.threads`.
void handoffs_set_threads(struct reactor *reactor, uint32_t max_threads);

#endif
