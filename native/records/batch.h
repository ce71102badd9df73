// The header of a batch with magic 2, which is described in src/records/batch.ts.
#ifndef ODRADEK_BATCH_H
#define ODRADEK_BATCH_H

#include "../base/common.h"
#include "checksum.h"

enum {
  BATCH_BASE_OFFSET = 0,
  BATCH_LENGTH = 8,
  BATCH_OVERHEAD_BYTES = 12,
  BATCH_MAGIC = 16,
  BATCH_CRC = 17,
  BATCH_ATTRIBUTES = 21,
  BATCH_LAST_OFFSET_DELTA = 23,
  BATCH_BASE_TIMESTAMP = 27,
  BATCH_MAX_TIMESTAMP = 35,
  BATCH_RECORD_COUNT = 57,
  BATCH_HEADER_BYTES = 61,
};
enum { CURRENT_MAGIC = 2 };
// Bits in the second byte of the attributes.
enum { CODEC_MASK = 7, LOG_APPEND_TIME = 0x08, CONTROL_BATCH = 0x20, HAS_DELETE_HORIZON = 0x40 };

static inline uint32_t read_u32(const uint8_t *p) {
  return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | (uint32_t)p[3];
}

static inline uint64_t read_u64(const uint8_t *p) { return (uint64_t)read_u32(p) << 32 | read_u32(p + 4); }

static inline void store_u32(uint8_t *p, uint32_t value) {
  for (int i = 0; i < 4; i++) p[i] = (uint8_t)(value >> (24 - 8 * i));
}

static inline void store_u64(uint8_t *p, uint64_t value) {
  store_u32(p, (uint32_t)(value >> 32));
  store_u32(p + 4, (uint32_t)value);
}

// Returns the size of the complete batch with magic 2 at the start of `bytes`, or 0 if there is none.
static inline size_t batch_size(struct bytes bytes) {
  if (bytes.length < BATCH_HEADER_BYTES || bytes.data[BATCH_MAGIC] != CURRENT_MAGIC) return 0;
  uint64_t size = (uint64_t)read_u32(bytes.data + BATCH_LENGTH) + BATCH_OVERHEAD_BYTES;
  return size >= BATCH_HEADER_BYTES && size <= bytes.length ? (size_t)size : 0;
}

static inline uint32_t batch_crc(struct bytes batch) {
  return ~crc32c_fastest()(UINT32_MAX, batch.data + BATCH_ATTRIBUTES, batch.length - BATCH_ATTRIBUTES);
}

// Writes the length and the CRC.
static inline void batch_seal(struct bytes batch) {
  store_u32(batch.data + BATCH_LENGTH, (uint32_t)batch.length - BATCH_OVERHEAD_BYTES);
  store_u32(batch.data + BATCH_CRC, batch_crc(batch));
}

#endif
