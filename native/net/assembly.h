// The buffers that hold a connection's undelivered input.
//
// Buffers are charged to the connection's budget (budget.c). A buffer normally grows to twice the bytes
// received. Between 16 KiB and 1 MiB it instead gets 1 MiB of headroom in two cases:
// - less than 25% of the budget is in use, so that most frames need no copy;
// - at least 50% is in use and the frame was already admitted, so that it completes and frees its memory.
#ifndef ODRADEK_ASSEMBLY_H
#define ODRADEK_ASSEMBLY_H

#include "state.h"

void assembly_release(struct reactor *reactor, struct connection *connection);
// Makes room for `incoming` more bytes, or for the rest of the frame if that is less. Returns false if out of
// memory.
bool assembly_reserve(struct reactor *reactor, struct connection *connection, uint32_t incoming);
void backlog_free(struct reactor *reactor, struct connection *connection);
// Frees all undelivered input. No network thread may be receiving for the connection.
void connection_drop_received(struct reactor *reactor, struct connection *connection);

#endif
