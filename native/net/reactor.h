// The reactor drives the listeners and connections of one `AddonNetwork` from a single epoll set.
//
// Connection states:
//
//     CONNECTING ──established──▶ OPEN
//     OPEN ──close('drain'), or EOF with unsent bytes──▶ DRAINING
//     DRAINING ──everything sent, or deadline──▶ CLOSED
//     any state ──close('now'), or error──▶ CLOSED ──reported to JS──▶ freed, slot reused
//
// Each iteration (`run_iteration` in reactor.c) polls for events, services every ready connection up to its
// quantum (send.c, then frames.c), delivers frames and events to JS in one call, and sends the responses. It
// then services the bulk connections, which have more than SEND_MIN_BYTES queued. All other connections are
// called interactive. While interactive connections are active, bulk data is sent in small chunks, and the
// iteration ends after the chunk during which a request arrived.
//
// With network threads, the rest of a large frame and a large send queue are handed off to a thread
// (handoff.c). Frames are still admitted and delivered here, one at a time.
//
// Sockets are registered once, edge-triggered. `readable` and `writable` cache the state last reported by the
// kernel, and the ready lists hold the connections with pending work.
#ifndef ODRADEK_REACTOR_H
#define ODRADEK_REACTOR_H

#include "state.h"

void reactor_shutdown(struct reactor *reactor);
void reactor_free(struct reactor *reactor);
// Returns the reactor for a handle. Throws and returns null if the reactor has been shut down.
struct reactor *reactor_of(napi_env env, napi_value handle);
extern const struct hub_events reactor_events;

#endif
