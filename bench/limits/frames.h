// Helpers shared by the bare programs: sockets, clocks, options and the int32 frame prefix.
#ifndef ODRADEK_BENCH_FRAMES_H
#define ODRADEK_BENCH_FRAMES_H

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static inline void die(const char *context) {
  fprintf(stderr, "%s: %s\n", context, strerror(errno));
  exit(1);
}

static inline uint32_t read_u32(const unsigned char *bytes) {
  return (uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 | (uint32_t)bytes[2] << 8 | bytes[3];
}

static inline void write_u32(unsigned char *bytes, uint32_t value) {
  for (int i = 0; i < 4; i++) bytes[i] = (unsigned char)(value >> (24 - 8 * i));
}

static inline double now_us(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec * 1e6 + t.tv_nsec / 1e3;
}

static inline void set_nodelay(int fd) {
  int on = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

static inline struct sockaddr_in loopback(int port) {
  struct sockaddr_in address = {0};
  address.sin_family = AF_INET;
  address.sin_port = htons((uint16_t)port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

// Opens a blocking connection with TCP_NODELAY.
static inline int connect_to(int port) {
  struct sockaddr_in address = loopback(port);
  int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) die("socket");
  if (connect(fd, (struct sockaddr *)&address, sizeof address) < 0) die("connect");
  set_nodelay(fd);
  return fd;
}

// Listens on a free loopback port and prints it. Ignores SIGPIPE so that writes to a closed connection return
// an error.
static inline int listen_and_print_port(void) {
  signal(SIGPIPE, SIG_IGN);
  int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  struct sockaddr_in address = loopback(0);
  socklen_t length = sizeof address;
  if (bind(listener, (struct sockaddr *)&address, sizeof address) < 0) die("bind");
  if (listen(listener, 4096) < 0) die("listen");
  getsockname(listener, (struct sockaddr *)&address, &length);
  printf("%d\n", ntohs(address.sin_port));
  fflush(stdout);
  return listener;
}

static inline void watch(int epoll, int fd, uint32_t events) {
  struct epoll_event event = {.events = events, .data.fd = fd};
  if (epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event) < 0) die("epoll_ctl");
}

// Returns the value of the option `name=...`, or `fallback`. The option is required if `fallback` is null.
static inline const char *option(int argc, char **argv, const char *name, const char *fallback) {
  size_t length = strlen(name);
  for (int i = 1; i < argc; i++)
    if (strncmp(argv[i], name, length) == 0 && argv[i][length] == '=') return argv[i] + length + 1;
  if (!fallback) {
    fprintf(stderr, "%s= is missing\n", name);
    exit(2);
  }
  return fallback;
}

// Size-prefixed frames, concatenated in one file.
struct frames {
  unsigned char *bytes;
  size_t *starts;  // position of each frame, plus the end position
  size_t count;
};

static inline struct frames read_frames(const char *path) {
  struct stat status;
  int fd = open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0 || fstat(fd, &status) < 0) die(path);
  size_t size = (size_t)status.st_size, capacity = 16;
  struct frames frames = {malloc(size), malloc(capacity * sizeof(size_t)), 0};
  for (size_t loaded = 0; loaded < size;) {
    ssize_t bytes_read = read(fd, frames.bytes + loaded, size - loaded);
    if (bytes_read <= 0) die(path);
    loaded += (size_t)bytes_read;
  }
  close(fd);
  for (size_t position = 0; position + 4 <= size; position += 4 + read_u32(frames.bytes + position)) {
    if (frames.count + 2 > capacity) frames.starts = realloc(frames.starts, (capacity *= 2) * sizeof(size_t));
    frames.starts[frames.count++] = position;
    frames.starts[frames.count] = position + 4 + read_u32(frames.bytes + position);
  }
  if (frames.count == 0 || frames.starts[frames.count] != size) {
    fprintf(stderr, "%s is empty or ends in a partial frame\n", path);
    exit(2);
  }
  return frames;
}

#endif
