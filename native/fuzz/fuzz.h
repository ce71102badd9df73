// Helpers for the libFuzzer targets, which tools/fuzz-native.ts builds and runs.
#ifndef ODRADEK_FUZZ_H
#define ODRADEK_FUZZ_H

#include <assert.h>

#include "../base/napi.h"

struct input {
  const uint8_t *data;
  size_t length;
};

// Consumes a big-endian integer. Missing bytes read as 0.
static inline uint32_t take(struct input *input, int bytes) {
  uint32_t value = 0;
  for (; bytes > 0; bytes--) {
    value <<= 8;
    if (input->length == 0) continue;
    value |= *input->data++;
    input->length--;
  }
  return value;
}

static inline void write_u32(uint8_t *target, uint32_t value) {
  for (int i = 0; i < 4; i++) target[i] = (uint8_t)(value >> (24 - 8 * i));
}

// Returns a copy of the exact size, so that AddressSanitizer detects any access beyond it.
static inline struct bytes copy_of(const uint8_t *data, size_t length) {
  return (struct bytes){memcpy(malloc(length), data, length), length};
}

#endif
