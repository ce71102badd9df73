// Receive budgets, which limit the memory used by incomplete large frames. Small frames never wait for a
// budget, and a large frame waits only when its buffer is full.
#ifndef ODRADEK_BUDGET_H
#define ODRADEK_BUDGET_H

#include "state.h"

// Restarts the stall timeout of the current frame.
void progress_restart(const struct reactor *reactor, struct connection *connection);
void budget_charge(struct reactor *reactor, struct connection *connection, uint64_t bytes);
// The caller must call `budget_update` when it is done with the connection.
void budget_release(struct reactor *reactor, struct connection *connection, uint64_t bytes);
bool budget_exhausted(const struct budget *budget);
// Whether the connection may keep reading. To guarantee progress, one frame at a time is exempt from the
// limit while the others wait. A socket event can bring a waiting connection here before it is resumed.
bool budget_admits(struct reactor *reactor, struct connection *connection);
// Resumes waiting connections after JS has changed a budget. Returns whether any are still waiting.
bool budgets_resume(struct reactor *reactor);
// Ends the connection's exemption from the limit if it holds no memory or has no credits, then resumes
// waiters. Must be called whenever either changes, even if the exemption went unused; otherwise the next
// waiter would block forever.
void budget_update(struct reactor *reactor, struct connection *connection);

#endif
