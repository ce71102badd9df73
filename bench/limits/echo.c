// Lower bound for the cost of a small request: a single epoll loop that echoes every Kafka frame.
//
// Usage: echo (prints its port, then serves until killed)
#include "frames.h"

#define MAX_FD 65536
#define BUFFER_BYTES (1 << 16)

struct peer {
  unsigned char *bytes;
  size_t used;
};

static struct peer peers[MAX_FD];

// Echoes all complete frames with one write and keeps any trailing partial frame.
static int respond(int fd, struct peer *peer) {
  size_t complete = 0;
  while (peer->used - complete >= 4) {
    size_t size = 4 + (size_t)read_u32(peer->bytes + complete);
    if (size > BUFFER_BYTES) return -1;
    if (peer->used - complete < size) break;
    complete += size;
  }
  if (complete == 0) return 0;
  if (write(fd, peer->bytes, complete) != (ssize_t)complete) return -1;
  memmove(peer->bytes, peer->bytes + complete, peer->used - complete);
  peer->used -= complete;
  return 0;
}

static void serve(int fd) {
  struct peer *peer = &peers[fd];
  ssize_t received = read(fd, peer->bytes + peer->used, BUFFER_BYTES - peer->used);
  if (received < 0 && errno == EAGAIN) return;
  if (received > 0) peer->used += (size_t)received;
  if (received <= 0 || respond(fd, peer) < 0) {
    close(fd);
    free(peer->bytes);
    *peer = (struct peer){0};
  }
}

static void accept_all(int listener, int epoll) {
  int fd;
  while ((fd = accept4(listener, nullptr, nullptr, SOCK_NONBLOCK)) >= 0) {
    if (fd >= MAX_FD) {
      close(fd);
      continue;
    }
    set_nodelay(fd);
    peers[fd] = (struct peer){malloc(BUFFER_BYTES), 0};
    watch(epoll, fd, EPOLLIN);
  }
}

int main(void) {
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
