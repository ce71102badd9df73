// Queries and controls the page cache.
#ifndef ODRADEK_PAGE_CACHE_H
#define ODRADEK_PAGE_CACHE_H

#include <sys/uio.h>

#include "../base/common.h"

// Reads cached data without blocking. Same return convention as preadv2(2) with RWF_NOWAIT.
ssize_t file_read_nowait(int fd, const struct iovec *target, int64_t position);

enum cache_state { CACHE_MISS, CACHE_HIT, CACHE_UNKNOWN };

// Checks whether a file range is in the page cache. Uses cachestat(2), or reads sample bytes without blocking
// if `probe` is set or cachestat fails.
enum cache_state file_cache_state(int fd, int64_t position, int64_t length, bool probe);
// Whether reading a range will not block. cachestat also counts pages that are still being read, so set
// `confirm` shortly after a prefetch to probe the data as well.
static inline bool file_is_cached(int fd, int64_t position, int64_t length, bool probe, bool confirm) {
  return file_cache_state(fd, position, length, probe) == CACHE_HIT &&
         (!confirm || file_cache_state(fd, position, length, true) == CACHE_HIT);
}
// Starts asynchronous read-ahead for a range.
void file_advise(int fd, int64_t position, int64_t length);
// Reads a range into the page cache. May block. Returns 0 or a negative errno.
int file_prefetch(int fd, int64_t position, int64_t length);
// Drops a file of `size` bytes from the page cache, from at most 2 MiB before `position` to its end. Returns
// 0, or a negative errno: -EBUSY if a byte from `position` on is still cached.
int file_evict(int fd, int64_t position, int64_t size);

#endif
