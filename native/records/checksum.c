// CRC-32C (Castagnoli, reflected polynomial 0x82f63b78). Uses the x86-64 or ARMv8 CRC instruction if
// available and falls back to lookup tables.
#include "checksum.h"

#include <pthread.h>
#include <string.h>

#if defined(__x86_64__)
#include <nmmintrin.h>
#define HARDWARE_TARGET __attribute__((target("sse4.2")))
#elif defined(__aarch64__) && defined(__linux__)
#include <arm_acle.h>
#include <sys/auxv.h>
#define HARDWARE_TARGET __attribute__((target("+crc")))
#endif

enum {
  // Three blocks of this size are checksummed in parallel to hide instruction latency, then combined.
  BLOCK_BYTES = 4096,
  SHORT_BLOCK_BYTES = 256,
};
#define POLYNOMIAL UINT32_C(0x82f63b78)

static pthread_once_t once = PTHREAD_ONCE_INIT;
static crc_function best_function;
// tables[k][b] is the CRC of byte b followed by k zero bytes.
static uint32_t tables[8][256];
// shifts[i][b] advances a CRC whose byte i is b over one block of zeros.
static uint32_t shifts[4][256], short_shifts[4][256];

static uint64_t read_u64(const uint8_t *data) {
  uint64_t word;
  memcpy(&word, data, sizeof word);
  return word;
}

static uint32_t crc_by_tables(uint32_t crc, const uint8_t *data, size_t length) {
#if __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
  for (; length >= 8; data += 8, length -= 8) {
    uint64_t word = read_u64(data) ^ crc;
    crc = 0;
    for (int i = 0; i < 8; i++) crc ^= tables[7 - i][(word >> (8 * i)) & 0xff];
  }
#endif
  while (length-- > 0) crc = tables[0][(crc ^ *data++) & 0xff] ^ crc >> 8;
  return crc;
}

static void init_tables(void) {
  for (uint32_t byte = 0; byte < 256; byte++) {
    uint32_t crc = byte;
    for (int bit = 0; bit < 8; bit++) crc = crc & 1 ? crc >> 1 ^ POLYNOMIAL : crc >> 1;
    tables[0][byte] = crc;
  }
  for (int zeros = 1; zeros < 8; zeros++)
    for (uint32_t byte = 0; byte < 256; byte++)
      tables[zeros][byte] = tables[0][tables[zeros - 1][byte] & 0xff] ^ tables[zeros - 1][byte] >> 8;
}

#ifdef HARDWARE_TARGET

#if defined(__x86_64__)
#define CRC_WORD(crc, data) (uint32_t)_mm_crc32_u64(crc, read_u64(data))
#define CRC_BYTE(crc, byte) _mm_crc32_u8(crc, byte)
static bool has_hardware(void) { return __builtin_cpu_supports("sse4.2"); }
#else
#define CRC_WORD(crc, data) __crc32cd(crc, read_u64(data))
#define CRC_BYTE(crc, byte) __crc32cb(crc, byte)
// Bit 7 is HWCAP_CRC32.
static bool has_hardware(void) { return (getauxval(AT_HWCAP) & (1 << 7)) != 0; }
#endif

static inline uint32_t shift(uint32_t table[4][256], uint32_t crc) {
  return table[0][crc & 0xff] ^ table[1][crc >> 8 & 0xff] ^ table[2][crc >> 16 & 0xff] ^ table[3][crc >> 24];
}

HARDWARE_TARGET static inline uint32_t crc_three_blocks(uint32_t crc, const uint8_t *data, size_t block_bytes,
                                                        uint32_t table[4][256]) {
  uint32_t second = 0, third = 0;
  for (size_t i = 0; i < block_bytes; i += 8) {
    crc = CRC_WORD(crc, data + i);
    second = CRC_WORD(second, data + block_bytes + i);
    third = CRC_WORD(third, data + 2 * block_bytes + i);
  }
  return shift(table, shift(table, crc) ^ second) ^ third;
}

HARDWARE_TARGET static uint32_t crc_by_hardware(uint32_t crc, const uint8_t *data, size_t length) {
  for (; length >= 3 * BLOCK_BYTES; data += 3 * BLOCK_BYTES, length -= 3 * BLOCK_BYTES)
    crc = crc_three_blocks(crc, data, BLOCK_BYTES, shifts);
  for (; length >= 3 * SHORT_BLOCK_BYTES; data += 3 * SHORT_BLOCK_BYTES, length -= 3 * SHORT_BLOCK_BYTES)
    crc = crc_three_blocks(crc, data, SHORT_BLOCK_BYTES, short_shifts);
  for (; length >= 8; data += 8, length -= 8) crc = CRC_WORD(crc, data);
  while (length-- > 0) crc = CRC_BYTE(crc, *data++);
  return crc;
}

// CRCs are linear, so advancing over a block of zeros is the XOR of the results for each of the 32 bits.
static void init_shifts(uint32_t table[4][256], size_t block_bytes) {
  static const uint8_t zeros[BLOCK_BYTES];
  uint32_t bits[32];
  for (int bit = 0; bit < 32; bit++) bits[bit] = crc_by_tables(UINT32_C(1) << bit, zeros, block_bytes);
  for (int i = 0; i < 4; i++) {
    for (uint32_t byte = 0; byte < 256; byte++) {
      uint32_t shifted = 0;
      for (int bit = 0; bit < 8; bit++)
        if (byte >> bit & 1) shifted ^= bits[8 * i + bit];
      table[i][byte] = shifted;
    }
  }
}

static void initialize(void) {
  init_tables();
  init_shifts(shifts, BLOCK_BYTES);
  init_shifts(short_shifts, SHORT_BLOCK_BYTES);
  best_function = has_hardware() ? crc_by_hardware : crc_by_tables;
}
#else
static void initialize(void) {
  init_tables();
  best_function = crc_by_tables;
}
#endif

crc_function crc32c_fastest(void) {
  pthread_once(&once, initialize);
  return best_function;
}

crc_function crc32c_software(void) {
  pthread_once(&once, initialize);
  return crc_by_tables;
}
