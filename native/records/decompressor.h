// Streams the records of one batch at a time through the codec libraries, reusing their contexts.
//
// It handles what producers write: one gzip member, one zstd or LZ4 frame, and xerial or raw Snappy. It
// declines everything else, valid or not, and must decline whatever the codecs in src/io/node/codecs/ reject.
#ifndef ODRADEK_DECOMPRESSOR_H
#define ODRADEK_DECOMPRESSOR_H

#include "../base/napi.h"
#include "codec-libraries.h"

enum stream_status {
  STREAM_MORE,
  STREAM_END,
  STREAM_DECLINED,
  // The output so far is void, and the stream must be started again.
  STREAM_RESTART,
};

// Zero-initialize before use. Only one thread at a time may use a decompressor.
struct decompressor {
  enum codec codec;
  const uint8_t *position, *end;  // the input that has not been consumed
  uint64_t output_bytes;
  uint8_t *buffer;
  size_t capacity;

  struct zlib_stream gzip;
  bool gzip_initialized;

  void *zstd_context;
  uint64_t zstd_window, zstd_content_size;
  uint64_t zstd_largest_window;  // of all frames that the context has seen

  void *lz4_context;
  size_t lz4_max_block_bytes;
  bool lz4_has_content_checksum;

  bool snappy_raw;
};

// Starts a stream. Returns false if it is declined.
bool decompressor_start(struct decompressor *decompressor, enum codec codec, struct bytes input);
// Produces the next chunk, which may be empty and is valid until the next call. `STREAM_END` also comes with
// a chunk.
enum stream_status decompressor_next(struct decompressor *decompressor, struct bytes *chunk);
// Frees the memory that an unusually large stream needed. Call it after every stream, complete or not.
void decompressor_finish(struct decompressor *decompressor);
// Frees all memory. The decompressor remains usable.
void decompressor_release(struct decompressor *decompressor);

#endif
