// Positional I/O. Functions return a result >= 0 or a negative errno.
#ifndef ODRADEK_FILES_H
#define ODRADEK_FILES_H

#include <sys/uio.h>

#include "../base/napi.h"

enum {
  // Maximum buffers per write. The caller writes the rest in further calls.
  MAX_WRITE_PARTS = 64,
};

// Writes at `position`, retrying on EINTR. The write may be short.
int64_t file_write(int fd, const struct iovec *parts, int count, int64_t position);

#endif
