// The event and result tables that JS reads.
#ifndef ODRADEK_EVENTS_H
#define ODRADEK_EVENTS_H

#include "state.h"

bool events_full(const struct reactor *reactor);
// Appends an event for JS; see `enum event_kind` for `a` and `b`. Returns false if the table is full.
bool event_add(struct reactor *reactor, enum event_kind kind, uint32_t slot, double a, double b);
// Reports changes in unsent bytes and completed ranges to JS, as a flush result during a flush and as an
// event otherwise.
void connection_report_progress(struct reactor *reactor, struct connection *connection);

#endif
