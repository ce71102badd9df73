// Sequential file reads. See streams.h.
//
// For sequential readers the kernel reads ahead in increasingly large folios, which takes a tenth of the CPU
// time of the 4 KB pages loaded by POSIX_FADV_WILLNEED. Read-ahead state is kept per open file, so each
// reader reopens the file here. Read-ahead is disabled on the descriptor used for sendfile, because it would
// run on the event loop thread.
#include "streams.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "../base/hub.h"
#include "page-cache.h"

enum {
  // Maximum concurrent readers. Beyond that, the least recently used stream is evicted.
  MAX_STREAMS = 16,
  // A read that starts within this distance of the end of the previous one is attributed to the same reader.
  MAX_GAP_BYTES = 2 << 20,
  // Size of the splice pipe. The kernel reads this much per call even if the device's read-ahead is smaller.
  PIPE_BYTES = 1 << 20,
};
// A stream that has been idle this long is closed on a later read, because an open descriptor pins the disk
// space of a deleted file.
#define IDLE_TIMEOUT_MS 1000

struct stream {
  int fd;  // -1 if unused
  dev_t device;
  ino_t inode;
  int64_t end;
  double last_used_ms;
};

struct streams {
  // Pages are spliced through a pipe to /dev/null, which loads them without copying.
  int pipe[2], sink;
  struct stream entries[MAX_STREAMS];
};

struct streams *streams_new(void) {
  struct streams *streams = calloc(1, sizeof *streams);
  if (!streams) return nullptr;
  streams->sink = open("/dev/null", O_WRONLY | O_CLOEXEC);
  if (pipe2(streams->pipe, O_CLOEXEC) < 0) streams->pipe[0] = streams->pipe[1] = -1;
  else fcntl(streams->pipe[1], F_SETPIPE_SZ, PIPE_BYTES);  // failure is harmless
  for (size_t i = 0; i < MAX_STREAMS; i++) streams->entries[i].fd = -1;
  return streams;
}

static void stream_close(struct stream *stream) {
  if (stream->fd >= 0) close(stream->fd);
  stream->fd = -1;
}

void streams_close(struct streams *streams) {
  for (size_t i = 0; i < MAX_STREAMS; i++) stream_close(&streams->entries[i]);
}

void streams_free(struct streams *streams) {
  streams_close(streams);
  const int fds[] = {streams->sink, streams->pipe[0], streams->pipe[1]};
  for (size_t i = 0; i < COUNT_OF(fds); i++)
    if (fds[i] >= 0) close(fds[i]);
  free(streams);
}

// Returns the stream that continues at `position`, or else a free stream, evicting the least recently used if
// necessary.
static struct stream *stream_at(struct streams *streams, const struct stat *status, int64_t position,
                                double now_ms) {
  struct stream *oldest = &streams->entries[0];
  for (struct stream *stream = streams->entries; stream < streams->entries + MAX_STREAMS; stream++) {
    if (stream->fd >= 0 && now_ms - stream->last_used_ms > IDLE_TIMEOUT_MS) stream_close(stream);
    if (stream->fd >= 0 && stream->device == status->st_dev && stream->inode == status->st_ino &&
        llabs(position - stream->end) <= MAX_GAP_BYTES)
      return stream;
    if (oldest->fd >= 0 && (stream->fd < 0 || stream->last_used_ms < oldest->last_used_ms)) oldest = stream;
  }
  stream_close(oldest);
  return oldest;
}

// Reopens the file through /proc, which works even after a rename. Returns false on failure.
static bool stream_open(struct stream *stream, int fd, const struct stat *status) {
  char path[32];
  snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
  stream->fd = open(path, O_RDONLY | O_CLOEXEC);
  stream->device = status->st_dev;
  stream->inode = status->st_ino;
  return stream->fd >= 0;
}

// Loads part of a range into the page cache. Returns the number of bytes loaded, 0 at EOF, or a negative
// errno.
static int64_t read_some(const struct streams *streams, int fd, int64_t position, int64_t length) {
  loff_t offset = position;
  ssize_t bytes_read = splice(fd, &offset, streams->pipe[1], nullptr, (size_t)length, 0);
  if (bytes_read < 0) return -errno;
  for (ssize_t left = bytes_read, drained; left > 0; left -= drained) {
    drained = splice(streams->pipe[0], nullptr, streams->sink, nullptr, (size_t)left, 0);
    if (drained < 0 && errno != EINTR) return -errno;
    if (drained < 0) drained = 0;
  }
  return bytes_read;
}

int streams_read(struct streams *streams, int fd, int64_t position, int64_t length) {
  struct stat status;
  if (streams->sink < 0 || streams->pipe[0] < 0 || fstat(fd, &status) < 0)
    return file_prefetch(fd, position, length);
  double now_ms = hub_now_ms();
  struct stream *stream = stream_at(streams, &status, position, now_ms);
  if (stream->fd < 0 && !stream_open(stream, fd, &status)) return file_prefetch(fd, position, length);
  stream->last_used_ms = now_ms;
  stream->end = position + length;
  for (int64_t offset = position, bytes_read; offset < stream->end; offset += bytes_read) {
    bytes_read = read_some(streams, stream->fd, offset, stream->end - offset);
    if (bytes_read == 0) return 0;  // the file was truncated; the send path detects this
    if (bytes_read == -EINTR) bytes_read = 0;
    if (bytes_read < 0) return file_prefetch(fd, offset, stream->end - offset);
  }
  return 0;
}
