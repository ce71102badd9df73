// A transfer is the byte work that a network thread does for one connection: it receives the rest of a large
// frame, or sends the head of a send queue. The reactor keeps all of the connection's state (handoff.c).
//
// From `network_threads_submit` until it gets the transfer back, the main thread must not use the transport
// in the same direction (with TLS, in either direction), close the socket, or free or modify the buffer, the
// parts or their files. It may append to the send queue.
#ifndef ODRADEK_TRANSFER_H
#define ODRADEK_TRANSFER_H

#include "state.h"

// The result of `transfer_run`.
enum transfer_outcome {
  TRANSFER_YIELDED,  // used up its quantum
  TRANSFER_BLOCKED,  // waits for the socket
  TRANSFER_ENDED,    // complete, failed, or needs the main thread to continue
};

// Which file ranges a transfer may send. It ends before any others, so that it never waits for a disk.
struct cache_policy {
  bool cachestat_unreliable;
  bool probe;  // pages reported as cached may still have I/O in flight
  // The connection's read-ahead window. Sending from it must start the next read-ahead, which is up to the
  // main thread.
  struct file_window readahead;
};

struct network_thread;

struct transfer {
  // Constant.
  struct connection *connection;  // only for the main thread
  struct transport *transport;
  enum direction direction;
  bool urgent;  // urgent transfers share every other turn of a busy thread
  uint64_t length;
  uint8_t *buffer;            // receive
  struct cache_policy cache;  // send

  // Owned by the thread while it runs the transfer.
  uint64_t transferred;
  const struct part *part;  // send: the current part, of which `part_offset` bytes have been sent
  uint64_t part_offset;
  int64_t cached_end;  // send: like `part.cached_end`
  bool sent_range, reached_eof;
  bool watched;  // whether the socket is in the thread's epoll set
  bool failed;
  enum close_reason reason;
  int error;

  // Guarded by the mutex in network-threads.c.
  struct link link;
  struct network_thread *thread;
  enum { TRANSFER_RUNNABLE, TRANSFER_RUNNING, TRANSFER_WAITING, TRANSFER_DONE } state;
  bool recalled;
  double last_active_ms;  // when bytes were last transferred, or 0
};

// Transfers at most one quantum without blocking. Uses no reactor or Node-API state.
enum transfer_outcome transfer_run(struct transfer *transfer);
// Ends the transfer with an error that will close the connection.
enum transfer_outcome transfer_fail(struct transfer *transfer, enum close_reason reason, int error);

#endif
