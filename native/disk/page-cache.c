// Checks whether file ranges are in the page cache, loads them into it and evicts them.
#include "page-cache.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>

// cachestat(2) was added in Linux 6.5 and has the same number on every architecture. Its structures are
// declared here to support older headers.
enum { CACHESTAT_SYSCALL = 451, PROBE_STEP_BYTES = 64 << 10, ADVISE_STEP_BYTES = 128 << 10 };
struct cache_range {
  uint64_t start, length;
};
struct cache_counts {
  uint64_t cached, dirty, writeback, evicted, recently_evicted;
};

// Uses a raw system call because musl lacks preadv2 before 1.2.5. The position is split across two arguments;
// 64-bit systems use only the first.
ssize_t file_read_nowait(int fd, const struct iovec *target, int64_t position) {
  long high = sizeof(long) < sizeof position ? (long)(position >> 32) : 0;
  return syscall(SYS_preadv2, fd, target, 1, (long)position, high, RWF_NOWAIT);
}

static enum cache_state query_cachestat(int fd, int64_t position, int64_t length) {
  struct cache_range range = {(uint64_t)position, (uint64_t)length};
  struct cache_counts counts = {0};
  if (syscall(CACHESTAT_SYSCALL, fd, &range, &counts, 0) < 0) return CACHE_UNKNOWN;
  int64_t page = sysconf(_SC_PAGESIZE);
  int64_t pages = (position + length - 1) / page - position / page + 1;
  return counts.cached >= (uint64_t)pages ? CACHE_HIT : CACHE_MISS;
}

static enum cache_state probe_bytes(int fd, int64_t position, int64_t length) {
  for (int64_t offset = position, end = position + length; offset < end; offset += PROBE_STEP_BYTES) {
    char byte;
    struct iovec vector = {&byte, 1};
    ssize_t bytes_read = file_read_nowait(fd, &vector, offset);
    if (bytes_read < 0) return errno == EAGAIN ? CACHE_MISS : CACHE_UNKNOWN;
  }
  return CACHE_HIT;
}

enum cache_state file_cache_state(int fd, int64_t position, int64_t length, bool probe) {
  if (length <= 0) return CACHE_HIT;
  enum cache_state state = probe ? CACHE_UNKNOWN : query_cachestat(fd, position, length);
  return state == CACHE_UNKNOWN ? probe_bytes(fd, position, length) : state;
}

// Reads and discards the range in chunks, as a fallback for when the kernel ignores POSIX_FADV_WILLNEED.
// Returns 0 or a negative errno.
static int read_through(int fd, int64_t position, int64_t length) {
  char *scratch = malloc(ADVISE_STEP_BYTES);
  if (!scratch) return -ENOMEM;
  int error = 0;
  while (length > 0 && error == 0) {
    ssize_t bytes_read =
        pread(fd, scratch, length < ADVISE_STEP_BYTES ? (size_t)length : ADVISE_STEP_BYTES, position);
    if (bytes_read > 0) {
      position += bytes_read;
      length -= bytes_read;
    } else if (bytes_read == 0) {
      break;  // the file was truncated; the send path detects this
    } else if (errno != EINTR) {
      error = -errno;
    }
  }
  free(scratch);
  return error;
}

void file_advise(int fd, int64_t position, int64_t length) {
  // The kernel caps each call at the device's read-ahead size, which may be as small as ADVISE_STEP_BYTES.
  for (int64_t offset = position, end = position + length; offset < end; offset += ADVISE_STEP_BYTES)
    posix_fadvise(fd, offset, end - offset < ADVISE_STEP_BYTES ? end - offset : ADVISE_STEP_BYTES,
                  POSIX_FADV_WILLNEED);
}

int file_prefetch(int fd, int64_t position, int64_t length) {
  file_advise(fd, position, length);
  // Wait for the I/O by reading one byte per step, which takes half the CPU time of copying all the data.
  for (int64_t offset = position, end = position + length; offset < end; offset += PROBE_STEP_BYTES) {
    char byte;
    if (pread(fd, &byte, 1, offset) < 0 && errno != EINTR) return -errno;
  }
  return file_cache_state(fd, position, length, false) == CACHE_HIT ? 0 : read_through(fd, position, length);
}

// The kernel evicts only folios that are entirely within the range. This is their limit with 4 KiB pages.
enum { MAX_FOLIO_BYTES = 2 << 20 };

int file_evict(int fd, int64_t position, int64_t size) {
  posix_fadvise(fd, position - position % MAX_FOLIO_BYTES, 0, POSIX_FADV_DONTNEED);
  // cachestat would report every page as missing on overlayfs, and a probing read would load the page.
  unsigned char resident[4096];
  int64_t page = sysconf(_SC_PAGESIZE), step = page * (int64_t)sizeof resident;
  for (int64_t start = position - position % page; start < size; start += step) {
    int64_t length = size - start < step ? size - start : step;
    void *mapping = mmap(nullptr, (size_t)length, PROT_NONE, MAP_SHARED, fd, start);
    if (mapping == MAP_FAILED) return -errno;
    int error = mincore(mapping, (size_t)length, resident) < 0 ? -errno : 0;
    munmap(mapping, (size_t)length);
    if (error < 0) return error;
    for (int64_t i = 0; i * page < length; i++)
      if (resident[i] & 1) return -EBUSY;
  }
  return 0;
}
