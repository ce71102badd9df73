// JS collects its operations (sends, credits, closes) in a table and submits them in one `reactor_flush`
// call. A flush queues all parts before sending, so that a connection's parts go out in one system call.
#ifndef ODRADEK_OPERATIONS_H
#define ODRADEK_OPERATIONS_H

#include "state.h"

// Executes the operations written by JS (`count` doubles, plus `arena_used` bytes in the arena) and fills the
// result table. Returns false if they are invalid.
bool reactor_flush(struct reactor *reactor, uint32_t count, uint32_t arena_used);

#endif
