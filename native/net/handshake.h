// Runs the steps of TLS handshakes on worker threads. A step processes what the socket has and never waits
// for the peer. The threads do nothing else and have a reduced priority, so that established connections go
// first.
//
//     IDLE ──advance──▶ RUNNING ──step ends──▶ FINISHED ──advance──▶ IDLE, or established
//                       │     ▲
//      peer certificate ▼     │ advance
//                      VERIFYING
//
// The connection is scheduled, and so reported to JS, when it becomes VERIFYING or FINISHED. OpenSSL cannot
// suspend a server's verification, so the thread waits for the verdict. All functions are for the main
// thread.
#ifndef ODRADEK_HANDSHAKE_H
#define ODRADEK_HANDSHAKE_H

#include "state.h"

// Makes the reactor leave the socket to a new TLS session. Returns 0 or a negative errno.
int handshake_begin(struct reactor *reactor, struct connection *connection, SSL_CTX *context,
                    const char *server_name);
// Starts or continues a step and returns HANDSHAKE_RUNNING, or returns the result of a finished step: a
// `handshake_status` or a negated OpenSSL error code. HANDSHAKE_DONE attaches the session to the transport.
int handshake_advance(struct reactor *reactor, struct connection *connection, struct tls_verifier *verifier);
// Ends the handshake of a closed connection without waiting. Closes the socket once no thread uses it.
void handshake_abort(struct connection *connection);
// Collects what the threads have reported.
void handshakes_poll(struct reactor *reactor);
// Cancels all steps and joins the threads. No handshake may advance afterward.
void handshakes_stop(struct reactor *reactor);

#endif
