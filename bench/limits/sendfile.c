// Lower bound for the cost of a Fetch request: a single epoll loop that responds with a header and a file
// range, using MSG_MORE and sendfile.
//
// Usage: sendfile FILE (prints its port, then serves until killed)
//
// Request: int32 size (12), int64 position, int32 length.
// Response: int32 size, a header the size of a Fetch response header, then the file range.
#include <sys/sendfile.h>

#include "frames.h"

#define MAX_FD 4096
#define REQUEST_BYTES 16
#define HEADER_BYTES 90

struct peer {
  unsigned char request[REQUEST_BYTES];
  size_t buffered;  // bytes of the current request received so far
  off_t position;   // start of the unsent part of the range
  size_t remaining;
};

static struct peer peers[MAX_FD];
static int file;

static void close_peer(int fd) {
  close(fd);
  peers[fd] = (struct peer){0};
}

// Sends as much of the range as the socket accepts. Returns 0 if done or the socket is full, and -1 on an
// error or at the end of the file.
static int send_rest(int fd, struct peer *peer) {
  while (peer->remaining > 0) {
    ssize_t count = sendfile(fd, file, &peer->position, peer->remaining);
    if (count < 0 && errno == EAGAIN) return 0;
    if (count <= 0) return -1;
    peer->remaining -= (size_t)count;
  }
  return 0;
}

static int respond(int fd, struct peer *peer) {
  unsigned char header[4 + HEADER_BYTES] = {0};
  uint32_t length = read_u32(peer->request + 12);
  write_u32(header, HEADER_BYTES + length);
  peer->position = (off_t)read_u32(peer->request + 4) << 32 | read_u32(peer->request + 8);
  peer->remaining = length;
  peer->buffered = 0;
  if (send(fd, header, sizeof header, MSG_MORE | MSG_NOSIGNAL) != sizeof header) return -1;
  return send_rest(fd, peer);
}

static void serve(int fd) {
  struct peer *peer = &peers[fd];
  if (peer->remaining > 0 && send_rest(fd, peer) < 0) return close_peer(fd);
  while (peer->remaining == 0) {
    ssize_t received = read(fd, peer->request + peer->buffered, REQUEST_BYTES - peer->buffered);
    if (received < 0 && errno == EAGAIN) return;
    if (received <= 0) return close_peer(fd);
    peer->buffered += (size_t)received;
    if (peer->buffered < REQUEST_BYTES) return;
    if (respond(fd, peer) < 0) return close_peer(fd);
  }
}

int main(int argc, char **argv) {
  if (argc != 2 || (file = open(argv[1], O_RDONLY)) < 0) return fprintf(stderr, "usage: sendfile FILE\n"), 2;
  int listener = listen_and_print_port(), epoll = epoll_create1(0);
  watch(epoll, listener, EPOLLIN);
  for (;;) {
    struct epoll_event events[256];
    int count = epoll_wait(epoll, events, 256, -1);
    for (int i = 0; i < count; i++) {
      int fd = events[i].data.fd;
      if (fd != listener) {
        serve(fd);
        continue;
      }
      while ((fd = accept4(listener, nullptr, nullptr, SOCK_NONBLOCK)) >= 0) {
        if (fd >= MAX_FD) die("too many connections");
        set_nodelay(fd);
        watch(epoll, fd, EPOLLIN | EPOLLOUT | EPOLLET);
      }
    }
  }
}
