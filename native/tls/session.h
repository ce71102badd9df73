// The TLS session of a socket. OpenSSL implements the protocol; the session buffers ciphertext in both
// directions so that one system call carries many records. The I/O functions implement their namesakes in
// net/transport.h, and all functions leave OpenSSL's error queue empty.
#ifndef ODRADEK_TLS_SESSION_H
#define ODRADEK_TLS_SESSION_H

#include <sys/uio.h>

#include "../base/common.h"
#include "openssl.h"

struct tls_session;

// Accepts or rejects the peer's certificate. `error` is OpenSSL's result, an X509_V_* code.
struct tls_verifier {
  bool (*accepts)(struct tls_verifier *verifier, const X509 *certificate, int error);
};

// Must match `HandshakeStatus` in tls-binding.ts.
enum handshake_status {
  HANDSHAKE_DONE,
  HANDSHAKE_WAITING,      // for the socket
  HANDSHAKE_UNFINISHED,   // more input is ready
  HANDSHAKE_PEER_CLOSED,  // by EOF or a socket error
  HANDSHAKE_PEER_SILENT,  // the same, before the peer sent anything
  HANDSHAKE_NO_HELLO,     // waiting for a complete ClientHello
  HANDSHAKE_RUNNING,      // on a thread; not returned by `tls_handshake`
  HANDSHAKE_FAILED,       // see `tls_error`; the alert is queued
};

// Makes the sessions of a context consult the verifier that is passed to `tls_handshake`.
void tls_install_verifier(SSL_CTX *context);

// Creates a session for a socket. A client sends `server_name` for SNI unless it is empty. Returns null
// if out of memory.
struct tls_session *tls_open(int fd, SSL_CTX *context, const char *server_name);
// Advances the handshake. After HANDSHAKE_FAILED, further calls deliver the alert and discard input until
// they return HANDSHAKE_PEER_CLOSED. Closing earlier could reset the connection, and the peer would lose the
// alert.
enum handshake_status tls_handshake(struct tls_session *session, struct tls_verifier *verifier);
// Frees the session. With `notify`, first sends close_notify if the socket accepts it immediately.
void tls_close(struct tls_session *session, bool notify);
// Returns the OpenSSL error code behind EPROTO or HANDSHAKE_FAILED, or 0 if there is none.
int tls_error(const struct tls_session *session);

ssize_t tls_receive(struct tls_session *session, const struct iovec *vectors, int count);
ssize_t tls_send(struct tls_session *session, const struct iovec *vectors, int count);
ssize_t tls_send_file(struct tls_session *session, int fd, int64_t position, size_t length);
int tls_flush(struct tls_session *session);
bool tls_has_input(const struct tls_session *session);
bool tls_send_needs_input(const struct tls_session *session);
size_t tls_output_bytes(const struct tls_session *session);
// Returns the ciphertext that was read from the socket but not decrypted. Valid while `has_input` is false.
size_t tls_buffered_input_bytes(const struct tls_session *session);

#endif
