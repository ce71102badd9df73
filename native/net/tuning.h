// The reactor's limits, quanta and timeouts.
#ifndef ODRADEK_TUNING_H
#define ODRADEK_TUNING_H

enum {
  // Maximum bytes received and sent per connection (the quantum) and in total, in one round of an iteration.
  // The defaults of max.request.size and max.partition.fetch.bytes fit in one quantum. An iteration takes a
  // few milliseconds.
  RECEIVE_QUANTUM_BYTES = (1 << 20) + (128 << 10),
  RECEIVE_ITERATION_BYTES = 4 << 20,
  SEND_QUANTUM_BYTES = (1 << 20) + (128 << 10),
  SEND_ITERATION_BYTES = 4 << 20,
  // A connection may send this much even after the iteration's total is exhausted, so that small responses
  // are not stuck behind large ones.
  SEND_MIN_BYTES = 64 << 10,
  // Maximum size of a read into the shared buffer and of a frame delivered from it. Larger frames get a
  // dedicated buffer.
  SMALL_FRAME_BYTES = 64 << 10,
  // Extra capacity that a large frame's buffer may get beyond the bytes received. See assembly.h for the
  // policy.
  FRAME_HEADROOM_BYTES = 1 << 20,
  // Until this many bytes have arrived, a frame's buffer is at most twice the bytes received.
  FRAME_HEADROOM_THRESHOLD_BYTES = 16 << 10,
  // While other connections are waiting for memory, a frame must grow by this much within the budget's stall
  // timeout.
  PROGRESS_BYTES = 16 << 10,
  // Maximum SO_RCVLOWAT while receiving a large frame.
  MAX_LOW_WATER_BYTES = 256 << 10,
  // Limits on idle pooled buffers: the total size, enough for the in-flight requests of a few producers, and
  // the size of a single buffer.
  POOL_MAX_IDLE_BYTES = 32 << 20,
  POOL_MAX_BUFFER_BYTES = 4 << 20,
  // Idle buffers release their pages after this long without a large frame.
  POOL_TRIM_MS = 1000,
  // Every chunk wakes the receiver, so smaller chunks cost more than they save for other connections.
  MIN_CHUNK_BYTES = 256 << 10,
  MAX_GATHER_PARTS = 64,
  // Corking makes longer ranges about 10% more expensive, which outweighs the saved packet.
  MAX_CORK_BYTES = 256 << 10,
  // File ranges are checked against the page cache, and prefetched if necessary, in windows of this size.
  WINDOW_BYTES = 1 << 20,
  // The last window may be this much longer, because a 1 MiB fetch returns slightly more than 1 MiB.
  WINDOW_SLACK_BYTES = 4 << 10,
  // For this long after a prefetch, pages reported as cached may still have I/O in flight.
  PREFETCH_SETTLE_MS = 1000,
  // Maximum number of prefetch threads, which read file data into the page cache. There is one per device.
  MAX_PREFETCHERS = 16,
  // Lets the event loop take precedence over prefetch threads when CPUs are scarce.
  PREFETCHER_NICENESS = 5,
  // There are up to `num.network.threads` handshake threads, and at least one.
  MAX_HANDSHAKE_THREADS = 8,
  // On a CPU that it shares with a busy main thread, a handshake thread gets a quarter of the time.
  HANDSHAKE_NICENESS = 5,
  MAX_LISTENERS = 64,
  ACCEPTS_PER_ITERATION = 64,
  ACCEPT_RETRY_MS = 100,
  SHORTAGE_REPORT_INTERVAL_MS = 10000,
  // Bounds on the number of descriptors reserved for files, which is otherwise 1/8 of RLIMIT_NOFILE.
  MIN_RESERVED_FDS = 8,
  MAX_RESERVED_FDS = 256,
  // Time allowed for a draining connection to send its queued bytes.
  DRAIN_TIMEOUT_MS = 30000,
  TICK_MIN_MS = 5,
  TICK_MAX_MS = 1000,
};

// Approximate time a connection may spend sending file ranges per iteration. Sending 1 MB takes 0.1 to 3 ms,
// depending on the receiver and the CPU load.
#define SEND_QUANTUM_MS 0.5
#define SEND_INITIAL_MS_PER_BYTE (0.3 / (1 << 20))
// Interactive connections are considered active for this long after a request.
#define INTERACTIVE_WINDOW_MS 100

#endif
