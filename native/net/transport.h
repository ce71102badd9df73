// A transport is the byte stream of one connection: a nonblocking socket and, optionally, a TLS session.
//
// The functions follow the conventions of the system calls they stand for: they return a number of plaintext
// bytes, or -1 with `errno` set. EAGAIN means that the caller must wait for the socket, and EPROTO that TLS
// has failed. EINTR is retried internally. They use no reactor or Node-API state, so any thread may call them
// as long as only one uses a given transport at a time, for both directions.
//
// TLS buffers data in both directions, which adds two rules. Both cost nothing without TLS.
// - Input: wait for epoll only if `transport_has_input` is false, even after EAGAIN or a short read.
// - Output: call `transport_flush` after a series of sends, and whenever `transport_has_output` is true and
//   the socket is writable. A receive can produce output too, such as the reply to a key update.
// While `transport_send_needs_input` is true, a send also reads from the socket, so the input rule applies to
// it too, and its EAGAIN means that it waits for input.
#ifndef ODRADEK_TRANSPORT_H
#define ODRADEK_TRANSPORT_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

#include "../tls/session.h"

struct transport {
  int fd;
  int low_water;  // current SO_RCVLOWAT of the socket
  bool corked;
  struct tls_session *tls;  // nullptr for plaintext
};

static inline struct transport transport_of(int fd) { return (struct transport){.fd = fd, .low_water = 1}; }

// Whether the next receive may return data, EOF or an error that epoll will not report.
static inline bool transport_has_input(const struct transport *transport) {
  return transport->tls && tls_has_input(transport->tls);
}
// Whether the last receive ended within a post-handshake message, which must be complete before TLS can send.
static inline bool transport_send_needs_input(const struct transport *transport) {
  return transport->tls && tls_send_needs_input(transport->tls);
}
// Bytes that a send has accepted but not yet written to the socket.
static inline size_t transport_output_bytes(const struct transport *transport) {
  return transport->tls ? tls_output_bytes(transport->tls) : 0;
}
// Whether data is waiting to be written to the socket. A graceful close must wait for it.
static inline bool transport_has_output(const struct transport *transport) {
  return transport_output_bytes(transport) > 0;
}

// Like readv. Returns 0 at EOF.
ssize_t transport_receive(struct transport *transport, const struct iovec *vectors, int count);

// Like sendmsg. The bytes it accepts have been copied. `more` announces that another send follows
// immediately, so a partial packet may be held back.
ssize_t transport_send(struct transport *transport, const struct iovec *vectors, int count, bool more);

// Like sendfile. Returns 0 if the file ends at `position`, and blocks if the range is not in the page cache.
// With `more`, a partial packet is held back until `transport_push`. With TLS, the bytes it accepts have been
// copied; without, the kernel may still reference the file's pages.
ssize_t transport_send_file(struct transport *transport, int fd, int64_t position, size_t length, bool more);

// Encrypts and writes what the sends have collected. Returns 0 once nothing is left.
int transport_flush(struct transport *transport);

// Sends the partial packet that `transport_send_file` held back. Call it when there is nothing more to send.
// `expect_file` says that the next response will probably contain a file range too.
void transport_push(struct transport *transport, bool expect_file);

// Asks epoll to report the socket only once about `bytes` of plaintext can be received, and never later than
// that. 1 restores the default. Call it after the last receive, because it accounts for buffered input.
void transport_set_low_water(struct transport *transport, int bytes);

// Returns the number of bytes in the socket's receive queue, or 0 if it is unknown.
uint32_t transport_unread_bytes(const struct transport *transport);
// Returns the time since data last arrived, read or not, or UINT32_MAX if it is unknown. Uses only the
// socket, so it may be called while another thread uses the transport.
uint32_t transport_input_age_ms(const struct transport *transport);

#endif
