// Closes connections and releases what they hold.
#ifndef ODRADEK_CLOSE_H
#define ODRADEK_CLOSE_H

#include "state.h"

// Stops receiving, and closes the connection once its output is sent.
void connection_drain(struct reactor *reactor, struct connection *connection, enum close_reason reason);
void connection_close(struct reactor *reactor, struct connection *connection, enum close_reason reason,
                      int error);

#endif
