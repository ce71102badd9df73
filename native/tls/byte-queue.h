// A byte queue for data in transit. It borrows a large block while it is being filled, and keeps only as much
// memory as it has bytes once it is parked, so idle connections hold no buffers. The spare blocks are shared
// by all threads.
#ifndef ODRADEK_BYTE_QUEUE_H
#define ODRADEK_BYTE_QUEUE_H

#include <stddef.h>
#include <stdint.h>

// 256 KiB of payload, plus room for the framing of its TLS records.
enum { BYTE_QUEUE_BLOCK_BYTES = (256 + 8) << 10 };

// The queued bytes are `data[start, end)`. A zeroed struct is an empty queue.
struct byte_queue {
  uint8_t *data;
  size_t start, end, capacity;
};

static inline size_t byte_queue_length(const struct byte_queue *queue) { return queue->end - queue->start; }

// Returns space for `length` more bytes, or null if out of memory. The caller advances `end`.
uint8_t *byte_queue_reserve(struct byte_queue *queue, size_t length);
// Returns false if out of memory.
bool byte_queue_append(struct byte_queue *queue, const void *data, size_t length);
// Gives the block back and keeps the queued bytes, if any, in an allocation of their own.
void byte_queue_park(struct byte_queue *queue);
// Discards the queued bytes and releases the memory.
void byte_queue_clear(struct byte_queue *queue);

#endif
