// See close.h.
#include "close.h"

#include <sys/epoll.h>

#include "assembly.h"
#include "handoff.h"
#include "handshake.h"
#include "schedule.h"
#include "send-queue.h"
#include "sockets.h"

void connection_drain(struct reactor *reactor, struct connection *connection, enum close_reason reason) {
  connection->state = CONNECTION_DRAINING;
  connection->reason = (uint8_t)reason;
  if (connection->handed_off == DIRECTION_RECEIVE) handoff_cancel(reactor, connection);
  connection_drop_received(reactor, connection);
  connection_set_deadline(reactor, connection, DRAIN_TIMEOUT_MS);
}

void connection_close(struct reactor *reactor, struct connection *connection, enum close_reason reason,
                      int error) {
  if (connection->state == CONNECTION_CLOSED) return;
  connection->state = CONNECTION_CLOSED;
  connection->reason = (uint8_t)reason;
  connection->error = error;
  // From here on, the socket's descriptor may be reused and the queued files may be truncated or closed.
  if (connection->transfer) handoff_cancel(reactor, connection);
  hub_watch(&reactor->hub, EPOLL_CTL_DEL, connection->transport.fd, 0, 0);
  if (connection->transport.tls) {
    if (error == EPROTO) connection->error = -tls_error(connection->transport.tls);
    // close_notify would make an aborted response look like an orderly close.
    tls_close(connection->transport.tls, reason != CLOSE_RANGE && reason != CLOSE_RESET);
    connection->transport.tls = nullptr;
  }
  // CLOSE_RANGE sends a reset. That discards the data still queued in the kernel, which may reference pages
  // of a file range that is no longer valid.
  if (connection->handshake) handshake_abort(connection);
  else socket_close(connection->transport.fd, reason);
  connection_drop_received(reactor, connection);
  connection_drop_unsent(reactor, connection);
  link_remove(&connection->ready);
  link_remove(&connection->waiting);
  link_remove(&connection->deadline);
  link_remove(&connection->touched);
  link_append(&reactor->closed, &connection->closed);
  if (connection->listener >= 0) reactor->listeners[connection->listener].open_count--;
  if (reactor->accept_paused) listeners_resume(reactor);
}
