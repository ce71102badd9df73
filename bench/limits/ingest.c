// Lower bound for the cost of a Produce request: a single epoll loop that receives a frame, computes its
// CRC-32C, appends it to a file without syncing, and responds. Each connection gets its own file.
//
// Usage: ingest DIRECTORY (prints its port, then serves until killed)
#include "../../native/records/checksum.h"
#include "frames.h"

#define MAX_FD 4096
#define MAX_FRAME_BYTES (4 << 20)
#define READ_BYTES (1 << 16)
#define RESPONSE_BYTES 60

struct peer {
  unsigned char *bytes;
  size_t buffered;
  int file;
};

static struct peer peers[MAX_FD];
static crc_function crc;
static uint32_t sum;  // keeps the compiler from optimizing the checksums away
static const char *directory;
static int file_count;

static void close_peer(int fd) {
  close(peers[fd].file);
  close(fd);
  free(peers[fd].bytes);
  peers[fd] = (struct peer){0};
}

// Checksums and appends the first buffered frame, then responds. Returns -1 if the response cannot be sent.
static int handle_frame(int fd, struct peer *peer, size_t size) {
  unsigned char bytes[4 + RESPONSE_BYTES] = {0};
  write_u32(bytes, RESPONSE_BYTES);
  sum += ~crc(~UINT32_C(0), peer->bytes + 4, size - 4);
  if (write(peer->file, peer->bytes + 4, size - 4) != (ssize_t)(size - 4)) die("write");
  peer->buffered -= size;
  memmove(peer->bytes, peer->bytes + size, peer->buffered);
  return send(fd, bytes, sizeof bytes, MSG_NOSIGNAL) == sizeof bytes ? 0 : -1;
}

// Reads until the socket is drained and responds to each complete frame.
static void serve(int fd) {
  struct peer *peer = &peers[fd];
  for (int drained = 0;;) {
    size_t size = peer->buffered < 4 ? 0 : 4 + (size_t)read_u32(peer->bytes);
    if (size > MAX_FRAME_BYTES) return close_peer(fd);
    if (size > 0 && peer->buffered >= size) {
      if (handle_frame(fd, peer, size) < 0) return close_peer(fd);
      continue;
    }
    // Read a large frame exactly to its end; otherwise fill READ_BYTES, which may hold several frames.
    size_t read_size = (size > READ_BYTES ? size : READ_BYTES) - peer->buffered;
    if (drained) return;
    ssize_t received = read(fd, peer->bytes + peer->buffered, read_size);
    if (received < 0 && errno == EAGAIN) return;
    if (received <= 0) return close_peer(fd);
    peer->buffered += (size_t)received;
    drained = (size_t)received < read_size;
  }
}

static void accept_all(int listener, int epoll) {
  int fd;
  while ((fd = accept4(listener, nullptr, nullptr, SOCK_NONBLOCK)) >= 0) {
    char path[4096];
    if (fd >= MAX_FD) die("too many connections");
    // Always use a new file, so that page cache allocation costs the same as for a growing log.
    snprintf(path, sizeof path, "%s/%d", directory, ++file_count);
    set_nodelay(fd);
    peers[fd] = (struct peer){malloc(MAX_FRAME_BYTES + 4), 0, open(path, O_WRONLY | O_CREAT | O_TRUNC, 0644)};
    if (peers[fd].file < 0) die(path);
    watch(epoll, fd, EPOLLIN);
  }
}

int main(int argc, char **argv) {
  if (argc != 2) return fprintf(stderr, "usage: ingest DIRECTORY\n"), 2;
  directory = argv[1];
  crc = crc32c_fastest();
  int listener = listen_and_print_port(), epoll = epoll_create1(0);
  watch(epoll, listener, EPOLLIN);
  for (;;) {
    struct epoll_event events[256];
    int count = epoll_wait(epoll, events, 256, -1);
    for (int i = 0; i < count; i++) {
      if (events[i].data.fd == listener) accept_all(listener, epoll);
      else serve(events[i].data.fd);
    }
  }
}
