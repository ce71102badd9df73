// See byte-queue.h.
#include "byte-queue.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

// A thread uses at most two blocks at a time. They are kept because malloc maps and unmaps memory of this
// size, at the cost of a page fault per page.
enum { MAX_SPARE_BLOCKS = 32 };

static _Atomic(uint8_t *) spare_blocks[MAX_SPARE_BLOCKS];

static uint8_t *block_acquire(void) {
  for (size_t i = 0; i < MAX_SPARE_BLOCKS; i++) {
    if (!atomic_load_explicit(&spare_blocks[i], memory_order_relaxed)) continue;
    uint8_t *block = atomic_exchange(&spare_blocks[i], nullptr);
    if (block) return block;
  }
  return malloc(BYTE_QUEUE_BLOCK_BYTES);
}

static void block_release(uint8_t *block) {
  for (size_t i = 0; i < MAX_SPARE_BLOCKS; i++) {
    uint8_t *empty = nullptr;
    if (atomic_compare_exchange_strong(&spare_blocks[i], &empty, block)) return;
  }
  free(block);
}

void byte_queue_clear(struct byte_queue *queue) {
  if (queue->capacity == BYTE_QUEUE_BLOCK_BYTES) block_release(queue->data);
  else free(queue->data);
  *queue = (struct byte_queue){0};
}

// Moves the queued bytes to new memory. Returns false, and changes nothing, if out of memory.
static bool relocate(struct byte_queue *queue, size_t capacity) {
  uint8_t *data = capacity == BYTE_QUEUE_BLOCK_BYTES ? block_acquire() : malloc(capacity);
  if (!data) return false;
  size_t length = byte_queue_length(queue);
  if (length > 0) memcpy(data, queue->data + queue->start, length);
  byte_queue_clear(queue);
  *queue = (struct byte_queue){.data = data, .end = length, .capacity = capacity};
  return true;
}

uint8_t *byte_queue_reserve(struct byte_queue *queue, size_t length) {
  if (queue->start == queue->end) queue->start = queue->end = 0;
  if (!queue->data || queue->capacity - queue->end < length) {
    size_t needed = byte_queue_length(queue) + length;
    if (!relocate(queue, needed <= BYTE_QUEUE_BLOCK_BYTES ? BYTE_QUEUE_BLOCK_BYTES : 2 * needed))
      return nullptr;
  }
  return queue->data + queue->end;
}

bool byte_queue_append(struct byte_queue *queue, const void *data, size_t length) {
  uint8_t *target = byte_queue_reserve(queue, length);
  if (!target) return false;
  memcpy(target, data, length);
  queue->end += length;
  return true;
}

void byte_queue_park(struct byte_queue *queue) {
  size_t length = byte_queue_length(queue);
  if (length == 0) byte_queue_clear(queue);
  else if (queue->capacity == BYTE_QUEUE_BLOCK_BYTES) relocate(queue, length);
}
