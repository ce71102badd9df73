// See events.h.
#include "events.h"

#include "schedule.h"

bool events_full(const struct reactor *reactor) { return reactor->event_count == reactor->event_capacity; }

bool event_add(struct reactor *reactor, enum event_kind kind, uint32_t slot, double a, double b) {
  if (events_full(reactor)) return false;
  double *event = reactor->events + (size_t)reactor->event_count++ * EVENT_FIELDS;
  event[0] = kind;
  event[1] = slot;
  event[2] = a;
  event[3] = b;
  return true;
}

// Reserves a row in the result table during a flush, and in the event table otherwise. Returns null if the
// table is full.
static double *progress_row(struct reactor *reactor) {
  if (!reactor->flushing)
    return events_full(reactor) ? nullptr : reactor->events + (size_t)reactor->event_count++ * EVENT_FIELDS;
  return reactor->result_count == reactor->event_capacity
             ? nullptr
             : reactor->results + (size_t)reactor->result_count++ * EVENT_FIELDS;
}

void connection_report_progress(struct reactor *reactor, struct connection *connection) {
  uint64_t unsent = connection_unwritten_bytes(connection);
  if (unsent == 0 && !connection->reported_unsent && connection->ranges_done == 0) return;
  double *row = progress_row(reactor);
  if (!row) {
    connection_schedule(reactor, connection);  // reported in the next iteration
    return;
  }
  row[0] = EVENT_PROGRESS;
  row[1] = connection->slot;
  row[2] = (double)unsent;
  row[3] = connection->ranges_done;
  connection->reported_unsent = unsent > 0;
  connection->ranges_done = 0;
}
