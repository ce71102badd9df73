// CRC-32C with no dependency on Node, so that the standalone benchmarks can share it with the broker.
#ifndef ODRADEK_CHECKSUM_H
#define ODRADEK_CHECKSUM_H

#include <stddef.h>
#include <stdint.h>

// Updates a CRC with more bytes. The caller inverts input and output: `~function(~seed, data, length)`.
typedef uint32_t (*crc_function)(uint32_t crc, const uint8_t *data, size_t length);

// Returns the hardware implementation if the CPU supports it, otherwise the table-driven one.
crc_function crc32c_fastest(void);
// Returns the table-driven implementation.
crc_function crc32c_software(void);

#endif
