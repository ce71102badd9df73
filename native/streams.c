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

#include "files.h"
#include "hub.h"

enum {
  // Maximum concurrent readers. Beyond that, the least recently used stream is evicted.
  STREAMS = 16,
  // A read that starts within this distance of the end of the previous one is attributed to the same reader.
  NEAR_BYTES = 2 << 20,
  // Size of the splice pipe. The kernel reads this much per call even if the device's read-ahead is smaller.
  PIPE_BYTES = 1 << 20,
};
// Idle streams are closed after this long, because an open descriptor pins the disk space of a deleted file.
#define UNUSED_MS 1000

struct stream {
  int fd;  // -1 if unused
  dev_t device;
  ino_t inode;
  int64_t end;
  double used_ms;
};

struct streams {
  // Pages are spliced through a pipe to /dev/null, which loads them without copying.
  int pipe[2], sink;
  struct stream all[STREAMS];
};

struct streams *streams_new(void) {
  struct streams *streams = calloc(1, sizeof *streams);
  if (!streams) return NULL;
  streams->sink = open("/dev/null", O_WRONLY | O_CLOEXEC);
  if (pipe2(streams->pipe, O_CLOEXEC) < 0) streams->pipe[0] = streams->pipe[1] = -1;
  else fcntl(streams->pipe[1], F_SETPIPE_SZ, PIPE_BYTES);  // failure is harmless
  for (size_t i = 0; i < STREAMS; i++) streams->all[i].fd = -1;
  return streams;
}

static void stream_close(struct stream *stream) {
  if (stream->fd >= 0) close(stream->fd);
  stream->fd = -1;
}

void streams_close(struct streams *streams) {
  for (size_t i = 0; i < STREAMS; i++) stream_close(&streams->all[i]);
}

void streams_free(struct streams *streams) {
  streams_close(streams);
  const int own[] = {streams->sink, streams->pipe[0], streams->pipe[1]};
  for (size_t i = 0; i < COUNT_OF(own); i++)
    if (own[i] >= 0) close(own[i]);
  free(streams);
}

// Returns the stream that continues at `position`, or else a free stream, evicting the least recently used if
// necessary.
static struct stream *stream_at(struct streams *streams, const struct stat *status, int64_t position, double now_ms) {
  struct stream *oldest = &streams->all[0];
  for (struct stream *stream = streams->all; stream < streams->all + STREAMS; stream++) {
    if (stream->fd >= 0 && now_ms - stream->used_ms > UNUSED_MS) stream_close(stream);
    if (stream->fd >= 0 && stream->device == status->st_dev && stream->inode == status->st_ino && llabs(position - stream->end) <= NEAR_BYTES)
      return stream;
    if (oldest->fd >= 0 && (stream->fd < 0 || stream->used_ms < oldest->used_ms)) oldest = stream;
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

// Reads part of a range. Returns the number of bytes read, 0 at EOF, or a negative errno.
static int64_t read_some(const struct streams *streams, int fd, int64_t position, int64_t length) {
  loff_t at = position;
  ssize_t got = splice(fd, &at, streams->pipe[1], NULL, (size_t)length, 0);
  if (got < 0) return -errno;
  for (ssize_t left = got, gone; left > 0; left -= gone) {
    gone = splice(streams->pipe[0], NULL, streams->sink, NULL, (size_t)left, 0);
    if (gone < 0 && errno != EINTR) return -errno;
    if (gone < 0) gone = 0;
  }
  return got;
}

int streams_read(struct streams *streams, int fd, int64_t position, int64_t length) {
  struct stat status;
  if (streams->sink < 0 || streams->pipe[0] < 0 || fstat(fd, &status) < 0) return file_warm(fd, position, length);
  double now_ms = hub_now_ms();
  struct stream *stream = stream_at(streams, &status, position, now_ms);
  if (stream->fd < 0 && !stream_open(stream, fd, &status)) return file_warm(fd, position, length);
  stream->used_ms = now_ms;
  stream->end = position + length;
  for (int64_t at = position, got; at < stream->end; at += got) {
    got = read_some(streams, stream->fd, at, stream->end - at);
    if (got == 0) return 0;  // the file was truncated; the send path detects this
    if (got == -EINTR) got = 0;
    if (got < 0) return file_warm(fd, at, stream->end - at);
  }
  return 0;
}
