// Replaces sendfile with pread and send, so that a broker copies fetched data through user space and is
// otherwise unchanged.
//
// Usage: LD_PRELOAD=copy COPY_MARKER=FILE node ...
//
// The first call creates FILE, which proves that the replacement is in effect.
#include <fcntl.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

// Small enough to stay in the CPU cache between the read and the send.
#define CHUNK_BYTES (256 << 10)

ssize_t sendfile(int socket, int file, off_t *position, size_t length) {
  static thread_local char *chunk;
  if (!chunk) {
    if (!(chunk = malloc(CHUNK_BYTES))) return -1;
    const char *marker = getenv("COPY_MARKER");
    if (marker) close(creat(marker, 0600));
  }
  size_t total = 0;
  while (total < length) {
    ssize_t count =
        pread(file, chunk, length - total < CHUNK_BYTES ? length - total : CHUNK_BYTES, *position);
    bool more = count > 0 && total + (size_t)count < length;
    ssize_t sent =
        count > 0 ? send(socket, chunk, (size_t)count, MSG_NOSIGNAL | (more ? MSG_MORE : 0)) : count;
    if (sent <= 0) return total > 0 ? (ssize_t)total : sent;
    total += (size_t)sent;
    *position += sent;
    if (sent < count) break;
  }
  return (ssize_t)total;
}

// The name under which glibc provides sendfile to programs built with 64-bit file offsets.
ssize_t sendfile64(int socket, int file, off_t *position, size_t length) __attribute__((alias("sendfile")));
