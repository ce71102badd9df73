// Standard headers and definitions that the whole addon uses.
#ifndef ODRADEK_COMMON_H
#define ODRADEK_COMMON_H

#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))
#define CONTAINER_OF(pointer, type, member) ((type *)(void *)((char *)(pointer) - offsetof(type, member)))

static inline uint64_t min_of(uint64_t a, uint64_t b) { return a < b ? a : b; }

// Borrowed memory. That of a JS buffer or typed array is valid while the JS object is alive.
struct bytes {
  uint8_t *data;
  size_t length;
};

#endif
