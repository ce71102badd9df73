// Functions shared within the receive path. Its entry points are declared in reactor.h.
#ifndef ODRADEK_FRAMES_H
#define ODRADEK_FRAMES_H

#include "reactor.h"

// --- budget.c ---

// Restarts the stall timeout of the current frame.
void progress_restart(const struct reactor *reactor, struct connection *connection);
void budget_charge(struct reactor *reactor, struct connection *connection, uint64_t bytes);
// The caller must call `budget_update` when it is done with the connection.
void budget_release(struct reactor *reactor, struct connection *connection, uint64_t bytes);
// Whether the connection may keep reading. To guarantee progress, one frame at a time is exempt from the
// limit while the others wait. A socket event can bring a waiting connection here before it is resumed.
bool budget_admits(struct reactor *reactor, struct connection *connection);
bool budget_exhausted(const struct budget *budget);
// Ends the connection's exemption from the limit if it holds no memory or has no credits, then resumes
// waiters. Must be called whenever either changes, even if the exemption went unused; otherwise the next
// waiter would block forever.
void budget_update(struct reactor *reactor, struct connection *connection);

// --- frame-pool.c ---

void pool_release(struct reactor *reactor, uint32_t index);
// Acquires a buffer of at least `min_bytes`, reusing an idle buffer of the same size class if possible.
// Returns its pool index, or -1 if out of memory.
int32_t pool_acquire(struct reactor *reactor, uint32_t min_bytes);

#endif
