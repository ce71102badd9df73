// The socket I/O of network threads. See transfer.h.
#include "transfer.h"

#include "../disk/page-cache.h"
#include "send-queue.h"

enum transfer_outcome transfer_fail(struct transfer *transfer, enum close_reason reason, int error) {
  transfer->failed = true;
  transfer->reason = reason;
  transfer->error = error;
  return TRANSFER_ENDED;
}

// --- receiving ---

static enum transfer_outcome await_input(struct transfer *transfer) {
  // TLS must respond to a message from the peer, and this transfer may only receive.
  if (transport_has_output(transfer->transport)) return TRANSFER_ENDED;
  if (transport_has_input(transfer->transport)) return TRANSFER_YIELDED;
  uint64_t remaining = transfer->length - transfer->transferred;
  transport_set_low_water(transfer->transport, low_water_for(transfer->transport, remaining));
  return TRANSFER_BLOCKED;
}

static enum transfer_outcome run_receive(struct transfer *transfer) {
  uint64_t end = min_of(transfer->length, transfer->transferred + RECEIVE_QUANTUM_BYTES);
  while (transfer->transferred < end) {
    struct iovec vector = {transfer->buffer + transfer->transferred, (size_t)(end - transfer->transferred)};
    ssize_t count = transport_receive(transfer->transport, &vector, 1);
    if (count < 0)
      return errno == EAGAIN ? await_input(transfer) : transfer_fail(transfer, CLOSE_RESET, errno);
    if (count == 0) {
      transfer->reached_eof = true;
      return TRANSFER_ENDED;
    }
    transfer->transferred += (uint64_t)count;
    if (transfer->transferred < end && !transport_has_input(transfer->transport))
      return await_input(transfer);
  }
  return end == transfer->length ? TRANSFER_ENDED : TRANSFER_YIELDED;
}

// --- sending ---

// Never follows the `next` pointer of the last part, which the main thread may be writing.
static void advance(struct transfer *transfer, uint64_t bytes) {
  transfer->transferred += bytes;
  transfer->part_offset += bytes;
  while (transfer->transferred < transfer->length && transfer->part_offset >= transfer->part->length) {
    transfer->part_offset -= transfer->part->length;
    transfer->part = transfer->part->next;
    transfer->cached_end = 0;
  }
}

// Whether the next bytes of the current range can be sent without waiting for the disk.
static bool window_ready(struct transfer *transfer) {
  const struct part *part = transfer->part;
  const struct cache_policy *cache = &transfer->cache;
  int64_t position = part->position + (int64_t)transfer->part_offset;
  if (position < transfer->cached_end) return true;
  if (file_window_contains(&cache->readahead, part->fd, position)) return false;
  int64_t window = window_bytes(part->length - transfer->part_offset);
  if (!file_is_cached(part->fd, position, window, cache->cachestat_unreliable, cache->probe)) return false;
  transfer->cached_end = position + window;
  return true;
}

static ssize_t send_range(struct transfer *transfer, uint64_t max_bytes) {
  const struct part *part = transfer->part;
  int64_t position = part->position + (int64_t)transfer->part_offset;
  uint64_t part_left = part->length - transfer->part_offset;
  uint64_t length = min_of((uint64_t)(transfer->cached_end - position), max_bytes);
  bool more = part_left < transfer->length - transfer->transferred && part_left <= MAX_CORK_BYTES;
  transfer->sent_range = true;
  return transport_send_file(transfer->transport, part->fd, position, (size_t)length, more);
}

static enum transfer_outcome on_send_error(struct transfer *transfer, bool is_range) {
  if (errno == EAGAIN) return TRANSFER_BLOCKED;
  return transfer_fail(transfer, send_error_reason(errno, is_range), errno);
}

static enum transfer_outcome run_send(struct transfer *transfer) {
  uint64_t end = min_of(transfer->length, transfer->transferred + SEND_QUANTUM_BYTES);
  while (transfer->transferred < end) {
    bool is_range = transfer->part->kind == PART_RANGE;
    if (is_range && !window_ready(transfer)) return TRANSFER_ENDED;
    uint64_t max_bytes = end - transfer->transferred;
    ssize_t count =
        is_range ? send_range(transfer, max_bytes)
                 : parts_send_bytes(transfer->transport, transfer->part, transfer->part_offset, max_bytes);
    if (count < 0) return on_send_error(transfer, is_range);
    if (count == 0) return transfer_fail(transfer, CLOSE_RANGE, 0);  // unexpected EOF
    advance(transfer, (uint64_t)count);
  }
  if (end < transfer->length) return TRANSFER_YIELDED;
  if (transport_flush(transfer->transport) < 0) return on_send_error(transfer, false);
  transport_push(transfer->transport, transfer->sent_range);
  return TRANSFER_ENDED;
}

enum transfer_outcome transfer_run(struct transfer *transfer) {
  return transfer->direction == DIRECTION_RECEIVE ? run_receive(transfer) : run_send(transfer);
}
