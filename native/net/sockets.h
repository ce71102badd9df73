// Socket setup and teardown: listen, accept, connect and close.
#ifndef ODRADEK_SOCKETS_H
#define ODRADEK_SOCKETS_H

#include "state.h"

// Returns the listener's index or a negative errno.
int listener_open(struct reactor *reactor, const char *host, uint16_t port, int backlog,
                  const struct limits *limits, uint16_t *bound_port);
void listener_close(struct reactor *reactor, struct listener *listener);
void listeners_resume(struct reactor *reactor);
// While accepting is disabled, new connections queue in the kernel's backlog.
void listener_set_accepting(struct reactor *reactor, struct listener *listener, bool accepting);
void listener_accept(struct reactor *reactor, struct listener *listener);
int connection_connect(struct reactor *reactor, const char *host, uint16_t port, const struct limits *limits,
                       struct connection **result);
// Closes gracefully (FIN), or with a reset for CLOSE_RANGE.
void socket_close(int fd, enum close_reason reason);

#endif
