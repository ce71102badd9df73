// The pool of network threads (`num.network.threads`). Each runs its transfers round-robin and waits for
// their sockets on its own epoll set. All functions are for the main thread.
//
//     RUNNABLE <--> RUNNING --ended, or recalled--> DONE --network_threads_take--> main thread
//        ^             |
//        +-- WAITING <-+ socket not ready
//
// A thread touches a transfer's socket, memory and files only while the transfer is RUNNING. In every other
// state, the main thread can take it back immediately.
#ifndef ODRADEK_NETWORK_THREADS_H
#define ODRADEK_NETWORK_THREADS_H

#include "transfer.h"

enum { MAX_NETWORK_THREADS = 64 };

// Creates a pool without threads. It wakes `hub` when a transfer is done. Returns null if out of memory.
struct network_threads *network_threads_new(struct hub *hub);
// Joins the threads and frees the pool, which must have no transfers.
void network_threads_free(struct network_threads *pool);
// Passes a transfer to the least loaded thread. If all are busy, starts another unless there are already
// `max_threads`. Returns false if there is no thread and none can be started.
bool network_threads_submit(struct network_threads *pool, struct transfer *transfer, uint32_t max_threads);
// Returns a transfer that is done, or null.
struct transfer *network_threads_take(struct network_threads *pool);
// Takes a transfer back. If it is running, then either waits for the end of its quantum, or returns false and
// leaves it to `network_threads_take` after that quantum.
bool network_threads_recall(struct network_threads *pool, struct transfer *transfer, bool wait);
double network_threads_last_active_ms(struct network_threads *pool, const struct transfer *transfer);

#endif
