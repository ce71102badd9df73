// The TLS session of a transport. OpenSSL implements the protocol; the session buffers ciphertext in both
// directions so that one system call carries many records. The I/O functions implement their namesakes in
// transport.h, and all functions leave OpenSSL's error queue empty.
#ifndef ODRADEK_TLS_SESSION_H
#define ODRADEK_TLS_SESSION_H

#include "../net/transport.h"
#include "openssl.h"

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
  HANDSHAKE_FAILED,       // see `tls_error`; the alert is queued
};

// Makes the sessions of a context consult the verifier that is passed to `tls_handshake`.
void tls_install_verifier(SSL_CTX *context);

// Attaches a session to the transport. A client sends `server_name` for SNI unless it is empty. Returns false
// if out of memory.
bool tls_open(struct transport *transport, SSL_CTX *context, const char *server_name);
// Advances the handshake. After HANDSHAKE_FAILED, further calls deliver the alert and discard input until
// they return HANDSHAKE_PEER_CLOSED. Closing earlier could reset the connection, and the peer would lose the
// alert.
enum handshake_status tls_handshake(struct transport *transport, struct tls_verifier *verifier);
// Frees the session. With `notify`, first sends close_notify if the socket accepts it immediately.
void tls_close(struct transport *transport, bool notify);
// Returns the OpenSSL error code behind EPROTO or HANDSHAKE_FAILED, or 0 if there is none.
int tls_error(const struct transport *transport);

ssize_t tls_receive(struct transport *transport, const struct iovec *vectors, int count);
ssize_t tls_send(struct transport *transport, const struct iovec *vectors, int count);
ssize_t tls_send_file(struct transport *transport, int fd, int64_t position, size_t length);
int tls_flush(struct transport *transport);
// Returns the ciphertext that was read from the socket but not decrypted. Valid while `has_input` is false.
size_t tls_buffered_input_bytes(const struct transport *transport);

#endif
