// Verifies the checksums of the record batches in a file, for log recovery.
#ifndef ODRADEK_BATCH_SCAN_H
#define ODRADEK_BATCH_SCAN_H

#include "../base/common.h"

// Reads the consecutive batches in a file range, and copies their headers to `headers` while they fit. Stops
// before a batch that is incomplete or unreadable, is not magic 2 or has an invalid CRC. May block. Returns
// the number of bytes copied.
size_t batch_scan(int fd, int64_t position, int64_t length, struct bytes headers);

#endif
