// The ready lists and the timer, which determine when a connection is serviced.
#ifndef ODRADEK_SCHEDULE_H
#define ODRADEK_SCHEDULE_H

#include "state.h"

// Whether the connection has input that it has credits for.
bool connection_can_receive(const struct connection *connection);
// Whether the connection can send or receive.
bool connection_has_work(const struct connection *connection);
void connection_schedule(struct reactor *reactor, struct connection *connection);
// Like `connection_schedule`, for a connection with new socket events. If it is not yet scheduled and its
// budget has priority, it goes to the front of the list.
void connection_wake(struct reactor *reactor, struct connection *connection);
// Requests another iteration if work is pending.
void reactor_rearm(struct reactor *reactor);
// Ensures that the timer ticks about ten times within `delay_ms`, so that a deadline is enforced with about
// 10% precision. Pass `10 * interval` to request a tick interval. The interval never exceeds TICK_MAX_MS.
void reactor_tick_within(struct reactor *reactor, uint32_t delay_ms);
// Sets the deadline of a draining connection if it does not have one yet.
void connection_set_deadline(struct reactor *reactor, struct connection *connection, uint32_t delay_ms);

#endif
