// See batch-scan.h.
#include "batch-scan.h"

#include "../records/batch.h"

// Small enough to still be in the CPU cache when its checksum is computed.
enum { CHUNK_BYTES = 128 << 10 };

struct reader {
  int fd;
  int64_t position, end;  // the part of the range that has not been consumed
  uint8_t *chunk;
  struct bytes buffered;  // the bytes at `position`
};

// Buffers at least `min_bytes`. Returns false after an error, or if the range or the file ends first.
static bool fill(struct reader *reader, size_t min_bytes) {
  if (reader->buffered.length >= min_bytes) return true;
  size_t length = (size_t)min_of(CHUNK_BYTES, (uint64_t)(reader->end - reader->position));
  ssize_t count;
  do count = pread(reader->fd, reader->chunk, length, reader->position);
  while (count < 0 && errno == EINTR);
  reader->buffered = (struct bytes){reader->chunk, count < 0 ? 0 : (size_t)count};
  return reader->buffered.length >= min_bytes;
}

static void consume(struct reader *reader, size_t bytes) {
  reader->buffered.data += bytes;
  reader->buffered.length -= bytes;
  reader->position += (int64_t)bytes;
}

// Consumes a batch and copies its header. Returns whether it is valid.
static bool read_batch(struct reader *reader, uint8_t *header) {
  if (!fill(reader, BATCH_HEADER_BYTES)) return false;
  memcpy(header, reader->buffered.data, BATCH_HEADER_BYTES);
  int64_t size = (int64_t)(int32_t)read_u32(header + BATCH_LENGTH) + BATCH_OVERHEAD_BYTES;
  int64_t end = reader->position + size;
  if (header[BATCH_MAGIC] != CURRENT_MAGIC || size < BATCH_HEADER_BYTES || end > reader->end) return false;
  consume(reader, BATCH_ATTRIBUTES);
  uint32_t crc = UINT32_MAX;
  while (reader->position < end) {
    if (!fill(reader, 1)) return false;
    size_t bytes = (size_t)min_of(reader->buffered.length, (uint64_t)(end - reader->position));
    crc = crc32c_fastest()(crc, reader->buffered.data, bytes);
    consume(reader, bytes);
  }
  return ~crc == read_u32(header + BATCH_CRC);
}

size_t batch_scan(int fd, int64_t position, int64_t length, struct bytes headers) {
  struct reader reader = {
      .fd = fd, .position = position, .end = position + length, .chunk = malloc(CHUNK_BYTES)};
  if (!reader.chunk) return 0;
  size_t copied = 0;
  while (headers.length - copied >= BATCH_HEADER_BYTES && read_batch(&reader, headers.data + copied))
    copied += BATCH_HEADER_BYTES;
  free(reader.chunk);
  return copied;
}
