// See sockets.h.
#include "sockets.h"

#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "connection.h"
#include "events.h"
#include "schedule.h"

// Maximum input discarded before a close. Closing with unread input makes the kernel send a reset, and the
// client could lose the last bytes sent to it.
enum { DISCARD_BYTES = 1 << 20 };

static void set_option(int fd, int level, int name, int value) {
  setsockopt(fd, level, name, &value, sizeof value);
}

static void set_options(int fd, const struct limits *limits) {
  set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  if (limits->send_buffer_bytes > 0) set_option(fd, SOL_SOCKET, SO_SNDBUF, limits->send_buffer_bytes);
  if (limits->receive_buffer_bytes > 0) set_option(fd, SOL_SOCKET, SO_RCVBUF, limits->receive_buffer_bytes);
}

// Resolves a host. Blocks only for host names, which only `listener_open` allows. Returns 0 or a negative
// errno.
static int resolve(const char *host, uint16_t port, int flags, struct addrinfo **addresses) {
  char service[8];
  snprintf(service, sizeof service, "%u", (unsigned)port);
  struct addrinfo hints = {
      .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM, .ai_flags = flags | AI_NUMERICSERV};
  int error = getaddrinfo(host, service, &hints, addresses);
  if (error == 0) return 0;
  return error == EAI_SYSTEM ? -errno : error == EAI_MEMORY ? -ENOMEM : -ENXIO;
}

static int bind_to(const struct addrinfo *address, int backlog, const struct limits *limits) {
  int fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return -errno;
  set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
  // The IPv6 wildcard address also accepts IPv4, regardless of the system's default.
  if (address->ai_family == AF_INET6) set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
  // Accepted sockets inherit SO_RCVBUF. It must be set before the handshake, which fixes the window scale.
  if (limits->receive_buffer_bytes > 0) set_option(fd, SOL_SOCKET, SO_RCVBUF, limits->receive_buffer_bytes);
  if (bind(fd, address->ai_addr, address->ai_addrlen) == 0 && listen(fd, backlog) == 0) return fd;
  int error = -errno;
  close(fd);
  return error;
}

static uint16_t port_of(int fd) {
  struct sockaddr_storage address;
  socklen_t length = sizeof address;
  if (getsockname(fd, (struct sockaddr *)&address, &length) < 0) return 0;
  return ntohs(address.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)&address)->sin6_port
                                             : ((struct sockaddr_in *)&address)->sin_port);
}

int listener_open(struct reactor *reactor, const char *host, uint16_t port, int backlog,
                  const struct limits *limits, uint16_t *bound_port) {
  // The index of a closed listener stays reserved while its connections still refer to it.
  int index = 0;
  while (index < MAX_LISTENERS &&
         (reactor->listeners[index].fd >= 0 || reactor->listeners[index].open_count > 0))
    index++;
  if (index == MAX_LISTENERS) return -EMFILE;
  struct addrinfo *addresses;
  int fd = resolve(host, port, AI_PASSIVE, &addresses);
  if (fd < 0) return fd;
  fd = -EADDRNOTAVAIL;
  for (const struct addrinfo *address = addresses; address && fd < 0; address = address->ai_next)
    fd = bind_to(address, backlog, limits);
  freeaddrinfo(addresses);
  if (fd < 0) return fd;
  int error = hub_watch(&reactor->hub, EPOLL_CTL_ADD, fd, EPOLLIN, LISTENER_TAG | (uint64_t)index);
  if (error < 0) {
    close(fd);
    return error;
  }
  reactor->listeners[index] = (struct listener){.fd = fd, .limits = *limits};
  *bound_port = port_of(fd);
  hub_ref(&reactor->hub);
  return index;
}

void listener_close(struct reactor *reactor, struct listener *listener) {
  if (listener->fd < 0) return;
  hub_watch(&reactor->hub, EPOLL_CTL_DEL, listener->fd, 0, 0);
  close(listener->fd);
  listener->fd = -1;
  hub_unref(&reactor->hub);
}

// Stops polling the listener until `listeners_resume`, which runs when a connection closes and on each tick.
// A listener that JS has disabled stays paused.
static void pause_accepting(struct reactor *reactor, struct listener *listener) {
  hub_watch(&reactor->hub, EPOLL_CTL_MOD, listener->fd, 0,
            LISTENER_TAG | (uint64_t)(listener - reactor->listeners));
  listener->paused = reactor->accept_paused = true;
}

void listeners_resume(struct reactor *reactor) {
  reactor->accept_paused = false;
  for (uint32_t i = 0; i < MAX_LISTENERS; i++) {
    struct listener *listener = &reactor->listeners[i];
    if (listener->fd < 0 || !listener->paused) continue;
    if (listener->accept_disabled) continue;
    listener->paused = false;
    hub_watch(&reactor->hub, EPOLL_CTL_MOD, listener->fd, EPOLLIN, LISTENER_TAG | (uint64_t)i);
  }
}

void listener_set_accepting(struct reactor *reactor, struct listener *listener, bool accepting) {
  if (listener->fd < 0 || listener->accept_disabled == !accepting) return;
  listener->accept_disabled = !accepting;
  if (accepting) listeners_resume(reactor);
  else if (!listener->paused) pause_accepting(reactor, listener);
}

// Whether the next descriptor would fall in the range reserved for files. Relies on the kernel always
// allocating the lowest free descriptor.
static bool descriptors_exhausted(const struct reactor *reactor) {
  int next = fcntl(reactor->hub.epoll_fd, F_DUPFD_CLOEXEC, 0);
  if (next >= 0) close(next);
  return next < 0 || next > reactor->max_socket_fd;
}

// Pauses accepting when descriptors or memory run out. New connections queue in the kernel's backlog
// meanwhile.
static void pause_for_shortage(struct reactor *reactor, struct listener *listener, int error) {
  if (reactor->last_shortage_report_ms == 0 ||
      reactor->now_ms - reactor->last_shortage_report_ms >= SHORTAGE_REPORT_INTERVAL_MS) {
    event_add(reactor, EVENT_SHORTAGE, (uint32_t)(listener - reactor->listeners), error,
              reactor->max_open_files);
    reactor->last_shortage_report_ms = reactor->now_ms;
  }
  pause_accepting(reactor, listener);
  reactor_tick_within(reactor, ACCEPT_RETRY_MS * 10);
}

void listener_accept(struct reactor *reactor, struct listener *listener) {
  // Leave half of the event table for the events of existing connections.
  for (int i = 0; i < ACCEPTS_PER_ITERATION && reactor->event_count < reactor->event_capacity / 2; i++) {
    if (listener->fd < 0 || listener->accept_disabled) return;
    if (descriptors_exhausted(reactor)) {
      pause_for_shortage(reactor, listener, EMFILE);
      return;
    }
    int fd = accept4(listener->fd, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0) {
      if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
        pause_for_shortage(reactor, listener, errno);
      } else if (errno == ECONNABORTED || errno == EINTR || errno == EPROTO) {
        continue;
      }
      return;
    }
    set_options(fd, &listener->limits);
    struct connection *connection =
        connection_new(reactor, fd, &listener->limits, (int32_t)(listener - reactor->listeners));
    if (!connection) {
      close(fd);
      continue;
    }
    listener->open_count++;
    event_add(reactor, EVENT_ACCEPTED, connection->slot, connection->generation, connection->listener);
  }
}

int connection_connect(struct reactor *reactor, const char *host, uint16_t port, const struct limits *limits,
                       struct connection **result) {
  struct addrinfo *address;
  int error = resolve(host, port, AI_NUMERICHOST, &address);
  if (error < 0) return error;
  int fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) {
    error = -errno;
  } else {
    set_options(fd, limits);
    if (connect(fd, address->ai_addr, address->ai_addrlen) < 0 && errno != EINPROGRESS) error = -errno;
  }
  freeaddrinfo(address);
  if (error == 0) {
    *result = connection_new(reactor, fd, limits, -1);
    if (*result) return 0;
    error = -ENOMEM;
  }
  if (fd >= 0) close(fd);
  return error;
}

void socket_close(int fd, enum close_reason reason) {
  if (reason == CLOSE_RANGE) {
    // A zero linger time makes close() send a reset and discard unsent data.
    struct linger linger = {.l_onoff = 1, .l_linger = 0};
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof linger);
  } else if (reason != CLOSE_PEER) {
    char discarded[16 << 10];
    size_t left = DISCARD_BYTES;
    for (ssize_t bytes_read;
         left > 0 && (bytes_read = recv(fd, discarded, sizeof discarded, MSG_DONTWAIT)) > 0;)
      left -= (size_t)bytes_read < left ? (size_t)bytes_read : left;
  }
  close(fd);
}
