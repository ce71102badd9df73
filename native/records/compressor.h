// Compresses the records of a batch at the codec's default level, with the framing that the codecs in
// src/io/node/codecs/ write.
#ifndef ODRADEK_COMPRESSOR_H
#define ODRADEK_COMPRESSOR_H

#include "../base/common.h"
#include "codec-libraries.h"

// Zero-initialize before use. Only one thread at a time may use a compressor.
struct compressor {
  struct zlib_stream gzip;
  bool gzip_initialized;
  void *zstd_context;
};

// Returns the bytes written, or 0 if `target` is too small or the library is unavailable or out of memory.
// `input` must be nonempty and smaller than 2 GiB.
size_t compressor_run(struct compressor *c, enum codec codec, struct bytes input, struct bytes target);
// Frees all memory. The compressor remains usable.
void compressor_release(struct compressor *c);

#endif
