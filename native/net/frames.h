// Receive path: reads from sockets and splits the input into frames.
//
// Data is read into the shared buffer, and complete frames are passed to JS in place. Leftover bytes are kept
// per connection: a partial frame in `assembly`, and input that is waiting for credits in `backlog`. A large
// frame gets a dedicated buffer, and the rest of it is read directly into that buffer.
#ifndef ODRADEK_FRAMES_H
#define ODRADEK_FRAMES_H

#include "state.h"

// Reads and delivers frames, up to the quantum. Call `handoff_yield` first. May close the connection.
void connection_receive(struct reactor *reactor, struct connection *connection);
void connection_set_credits(struct reactor *reactor, struct connection *connection, int32_t credits);
// Changes the maximum frame size and moves the connection's charged bytes to the new budget.
void connection_set_limits(struct reactor *reactor, struct connection *connection, uint32_t max_frame_bytes,
                           struct budget *budget);
// Called after JS has processed the frames. Returns large buffers to the pool unless JS took ownership of
// them.
void frames_recycle(struct reactor *reactor);

#endif
