// The pool of dedicated buffers for large frames. Each is a JS buffer, so JS can take ownership of a frame.
#ifndef ODRADEK_FRAME_POOL_H
#define ODRADEK_FRAME_POOL_H

#include "state.h"

// Releases the pages of idle buffers after POOL_TRIM_MS without large frames. Returns true if it must be
// called again.
bool pool_trim(struct reactor *reactor);
void pool_release(struct reactor *reactor, uint32_t index);
// Puts a buffer that JS had taken back into the pool. Returns its index, or -1 if the pool does not need it.
int32_t pool_adopt(struct reactor *reactor, uint8_t *data, size_t capacity);
// Acquires a buffer of at least `min_bytes`, reusing an idle buffer of the same size class if possible.
// Returns its pool index, or -1 if out of memory.
int32_t pool_acquire(struct reactor *reactor, uint32_t min_bytes);

#endif
