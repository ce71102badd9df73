// Layout of the memory shared with JS; must match src/io/node/addon/layout.ts.
#ifndef ODRADEK_LAYOUT_H
#define ODRADEK_LAYOUT_H

// Must match the order of `CLOSE_REASONS` in layout.ts.
enum close_reason {
  CLOSE_PEER,
  CLOSE_LOCAL,
  CLOSE_RESET,
  CLOSE_FRAME_SIZE,
  CLOSE_FRAME_TIMEOUT,
  CLOSE_RANGE,
  CLOSE_CONNECT
};

// Events delivered to JS. Each is four doubles: kind, slot and the two values listed below.
enum event_kind {
  EVENT_ACCEPTED,   // generation, listener
  EVENT_CONNECTED,  // generation
  EVENT_PROGRESS,   // unsent bytes, file ranges completed since the last progress event
  EVENT_CLOSED,     // reason; errno, a negated OpenSSL error code or the size of an oversized frame
  EVENT_SHORTAGE,   // errno of the failed accept, open file limit; the slot is the listener index
  EVENT_HANDSHAKE,  // none; the socket or the thread of a TLS handshake has something to report
};
enum { EVENT_FIELDS = 4, FRAME_FIELDS = 4 };

// Values of the buffer column in the frame table: 0 for the shared buffer, 1 + i for pool buffer i, and the
// negation of that once JS has taken ownership of the buffer.
enum { FRAME_SHARED = 0 };

enum budget_field {
  BUDGET_MAX_BYTES,
  BUDGET_USED_BYTES,
  BUDGET_PRIORITY,    // nonzero if the budget's connections are serviced first
  BUDGET_STALL_MS,    // timeout for a stalled frame while other connections are waiting for memory
  BUDGET_MAX_FRAMES,  // maximum frames delivered to JS per round
  BUDGET_CONGESTED,   // nonzero while JS has more frames than it can process
  BUDGET_FIELDS,
};

// Part kinds in the operation table: bytes in the arena, a JS buffer or a file range.
enum part_kind { PART_ARENA, PART_BUFFER, PART_RANGE };

// Operations submitted by JS. Each is four doubles: kind, slot, generation and value. A send is followed by
// `value` parts of PART_FIELDS doubles each.
enum operation_kind { OPERATION_CREDITS, OPERATION_CLOSE, OPERATION_SEND, OPERATION_PRIORITIZE };
enum close_mode { CLOSE_MODE_DRAIN, CLOSE_MODE_NOW, CLOSE_MODE_RANGE };
// A part is its kind followed by start and length (arena), index and length (buffer), or descriptor, length
// and position (range).
enum { OPERATION_FIELDS = 4, PART_FIELDS = 4 };

// Indexes into the JS array of shared objects.
enum {
  SHARED_RECEIVE,
  SHARED_FRAMES,
  SHARED_EVENTS,
  SHARED_OPERATIONS,
  SHARED_RESULTS,
  SHARED_ARENA,
  SHARED_BUDGETS,
  SHARED_PARTS,
  SHARED_POOL
};

#endif
