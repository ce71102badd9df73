// The reactor's periodic work: deadlines, stalled frames and idle buffers.
#ifndef ODRADEK_TIMEOUTS_H
#define ODRADEK_TIMEOUTS_H

#include "state.h"

// Timer handler. The deadline list holds only draining connections, so a linear scan is cheap.
void reactor_tick(struct reactor *reactor);

#endif
