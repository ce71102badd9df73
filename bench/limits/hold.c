// Opens many connections, sends one frame on each and prints "held". Once every connection has received
// another response, prints the first and last arrival times as one JSON line. Exits if stdin closes while it
// is waiting for responses.
//
// Usage: hold port= connections= frames=FILE responses=0|1
//
// responses=1 waits for the initial responses before printing "held" (idle connections).
// responses=0 prints "held" immediately and times the initial responses (delayed fetches).
#include "frames.h"

#define MAX_CONNECTIONS 20000
#define MAX_FD (MAX_CONNECTIONS * 4)

static struct frames frames;
static unsigned char *responded;  // indexed by file descriptor
static int epoll;

// Waits for a response on `count` connections and stores the first and last arrival times.
static void await_responses(int count, double *first_us, double *last_us) {
  unsigned char bytes[1 << 16];
  memset(responded, 0, MAX_FD);
  for (int responses = 0; responses < count;) {
    struct epoll_event events[256];
    int ready = epoll_wait(epoll, events, 256, -1);
    for (int i = 0; i < ready; i++) {
      if (events[i].data.fd == STDIN_FILENO) exit(0);
      ssize_t received = recv(events[i].data.fd, bytes, sizeof bytes, MSG_DONTWAIT);
      if (received <= 0) {
        fprintf(stderr, "the server closed a connection\n");
        exit(1);
      }
      if (responded[events[i].data.fd]) continue;
      responded[events[i].data.fd] = 1;
      *last_us = now_us();
      if (responses++ == 0) *first_us = *last_us;
    }
  }
}

int main(int argc, char **argv) {
  int port = atoi(option(argc, argv, "port", nullptr)),
      count = atoi(option(argc, argv, "connections", nullptr));
  int await_initial = atoi(option(argc, argv, "responses", nullptr));
  double first_us = 0, last_us = 0;
  if (count < 1 || count > MAX_CONNECTIONS)
    return fprintf(stderr, "connections must be 1 to %d\n", MAX_CONNECTIONS), 2;
  frames = read_frames(option(argc, argv, "frames", nullptr));
  responded = calloc(MAX_FD, 1);
  epoll = epoll_create1(0);
  watch(epoll, STDIN_FILENO, EPOLLIN);
  for (int i = 0; i < count; i++) {
    int fd = connect_to(port);
    size_t frame = (size_t)i % frames.count, length = frames.starts[frame + 1] - frames.starts[frame];
    if (write(fd, frames.bytes + frames.starts[frame], length) != (ssize_t)length) die("write");
    watch(epoll, fd, EPOLLIN);
  }
  if (await_initial) await_responses(count, &first_us, &last_us);
  puts("held");
  fflush(stdout);
  await_responses(count, &first_us, &last_us);
  printf("{\"firstUs\":%.1f,\"lastUs\":%.1f}\n", first_us, last_us);
  fflush(stdout);
  for (;;) pause();  // keep the connections open until killed
}
