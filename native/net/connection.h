// The connection table and the registration of sockets with epoll.
#ifndef ODRADEK_CONNECTION_H
#define ODRADEK_CONNECTION_H

#include "state.h"

// Returns null if the connection has closed or its slot has been reused.
struct connection *connection_at(struct reactor *reactor, double slot, double generation);
// Polls for the events that the main thread handles, which exclude those of a direction that is handed off.
void connection_watch(struct reactor *reactor, struct connection *connection);
struct connection *connection_new(struct reactor *reactor, int fd, const struct limits *limits,
                                  int32_t listener);
void connection_free(struct reactor *reactor, struct connection *connection);

#endif
