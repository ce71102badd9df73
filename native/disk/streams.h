// Reads files sequentially into the page cache, using the kernel's read-ahead.
#ifndef ODRADEK_STREAMS_H
#define ODRADEK_STREAMS_H

#include "../base/napi.h"

// The set of files that one thread is reading sequentially. Not thread-safe.
struct streams;

// Returns null if out of memory.
struct streams *streams_new(void);
// Loads a range into the page cache and starts read-ahead beyond it. May block. Returns 0 or a negative
// errno.
int streams_read(struct streams *streams, int fd, int64_t position, int64_t length);
// Closes all files. Later reads reopen them.
void streams_close(struct streams *streams);
void streams_free(struct streams *streams);

#endif
