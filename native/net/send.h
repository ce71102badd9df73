// Send path: writes buffers with gathered sends and file ranges with sendfile, up to the socket's capacity
// and the connection's quantum.
#ifndef ODRADEK_SEND_H
#define ODRADEK_SEND_H

#include "state.h"

// Continues after a network thread has sent the first `bytes` of the queue. May close the connection.
void connection_sent(struct reactor *reactor, struct connection *connection, uint64_t bytes);
// Sends as much as the socket accepts, up to the quantum. Call `handoff_yield` first. May close the
// connection.
void connection_send(struct reactor *reactor, struct connection *connection);

#endif
