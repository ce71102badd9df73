// Socket I/O for one connection. See transport.h.
#include "transport.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/sendfile.h>
#include <sys/socket.h>

static bool set_option(const struct transport *transport, int level, int name, int value) {
  return setsockopt(transport->fd, level, name, &value, sizeof value) == 0;
}

// A corked socket sends only full segments. The last few bytes of a response then share a packet with the end
// of the preceding range instead of waking the receiver a second time.
static void set_cork(struct transport *transport, bool on) {
  if (transport->corked != on) set_option(transport, IPPROTO_TCP, TCP_CORK, on);
  transport->corked = on;
}

ssize_t transport_receive(struct transport *transport, const struct iovec *vectors, int count) {
  if (transport->tls) return tls_receive(transport->tls, vectors, count);
  ssize_t result;
  do
    result = count > 1 ? readv(transport->fd, vectors, count)
                       : recv(transport->fd, vectors->iov_base, vectors->iov_len, 0);
  while (result < 0 && errno == EINTR);
  return result;
}

ssize_t transport_send(struct transport *transport, const struct iovec *vectors, int count, bool more) {
  if (transport->tls) return tls_send(transport->tls, vectors, count);
  struct msghdr message = {.msg_iov = (struct iovec *)(uintptr_t)vectors, .msg_iovlen = (size_t)count};
  int flags = MSG_NOSIGNAL | (more ? MSG_MORE : 0);
  ssize_t result;
  do
    result = count > 1 ? sendmsg(transport->fd, &message, flags)
                       : send(transport->fd, vectors->iov_base, vectors->iov_len, flags);
  while (result < 0 && errno == EINTR);
  return result;
}

ssize_t transport_send_file(struct transport *transport, int fd, int64_t position, size_t length, bool more) {
  if (transport->tls) return tls_send_file(transport->tls, fd, position, length);
  set_cork(transport, more);
  off_t offset = position;
  ssize_t result;
  // Node ignores SIGPIPE, so a closed socket results in an error return.
  do result = sendfile(transport->fd, fd, &offset, length);
  while (result < 0 && errno == EINTR);
  return result;
}

int transport_flush(struct transport *transport) { return transport->tls ? tls_flush(transport->tls) : 0; }

void transport_push(struct transport *transport, bool expect_file) {
  // Setting TCP_NODELAY again pushes the pending data and leaves the socket corked.
  if (transport->corked && expect_file) set_option(transport, IPPROTO_TCP, TCP_NODELAY, 1);
  else set_cork(transport, false);
}

void transport_set_low_water(struct transport *transport, int bytes) {
  if (transport->tls) {
    size_t buffered = tls_buffered_input_bytes(transport->tls);
    bytes = (size_t)bytes > buffered ? bytes - (int)buffered : 1;
  }
  if (bytes != transport->low_water && set_option(transport, SOL_SOCKET, SO_RCVLOWAT, bytes))
    transport->low_water = bytes;
}

uint32_t transport_unread_bytes(const struct transport *transport) {
  int unread = 0;
  return ioctl(transport->fd, FIONREAD, &unread) < 0 ? 0 : (uint32_t)unread;
}

uint32_t transport_input_age_ms(const struct transport *transport) {
  struct tcp_info info;
  socklen_t length = sizeof info;
  return getsockopt(transport->fd, IPPROTO_TCP, TCP_INFO, &info, &length) < 0 ? UINT32_MAX
                                                                              : info.tcpi_last_data_recv;
}
