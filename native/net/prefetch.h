// Loads file ranges into the page cache on a thread before they are sent.
#ifndef ODRADEK_PREFETCH_H
#define ODRADEK_PREFETCH_H

#include "state.h"

// Whether the next window of the range can be sent. If it is not cached, starts a prefetch and suspends the
// connection. If the prefetch cannot be started, returns true and the send may block.
bool prefetch_window_ready(struct reactor *reactor, struct connection *connection, struct part *part);
void prefetches_poll(struct reactor *reactor);
void prefetchers_stop(struct reactor *reactor);

#endif
