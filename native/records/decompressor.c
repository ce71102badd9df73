// Parses the framing of each codec and passes the compressed data to its library. See decompressor.h.
#include "decompressor.h"

enum {
  // Input and output per call of a streaming codec.
  CHUNK_BYTES = 64 << 10,
  // LZ4 and Snappy blocks are decompressed in one piece. This is the largest block that LZ4 allows.
  MAX_BLOCK_BYTES = 4 << 20,
  // The zstd window of compression level 19, and the size that RFC 8878 recommends decoders support.
  MAX_WINDOW_BYTES = 8 << 20,
  // A window or buffer is kept for the next stream only up to this size, zstd's window at its default level.
  MAX_RETAINED_BYTES = 2 << 20,
};

static size_t min_size(size_t a, size_t b) { return a < b ? a : b; }
static size_t remaining(const struct decompressor *d) { return (size_t)(d->end - d->position); }

static uint32_t read_u32_le(const uint8_t *p) {
  return (uint32_t)p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 | (uint32_t)p[3] << 24;
}

static void free_buffer(struct decompressor *d) {
  free(d->buffer);
  d->buffer = nullptr;
  d->capacity = 0;
}

// Makes the output buffer at least `size` bytes, discarding its contents.
static bool reserve(struct decompressor *d, size_t size) {
  if (d->buffer && size <= d->capacity) return true;
  free_buffer(d);
  size_t capacity = CHUNK_BYTES;
  while (capacity < size) capacity *= 2;
  d->buffer = malloc(capacity);
  if (d->buffer) d->capacity = capacity;
  return d->buffer != nullptr;
}

static enum stream_status next_uncompressed(struct decompressor *d, struct bytes *chunk) {
  *chunk = (struct bytes){(uint8_t *)d->position, min_size(remaining(d), CHUNK_BYTES)};
  d->position += chunk->length;
  return d->position == d->end ? STREAM_END : STREAM_MORE;
}

// --- gzip ---

static bool start_gzip(struct decompressor *d) {
  if (!reserve(d, CHUNK_BYTES)) return false;
  if (d->gzip_initialized) return zlib.reset(&d->gzip) == ZLIB_OK;
  d->gzip = (struct zlib_stream){0};
  d->gzip_initialized = zlib.init(&d->gzip, ZLIB_GZIP_WINDOW_BITS, zlib.version(), sizeof d->gzip) == ZLIB_OK;
  return d->gzip_initialized;
}

static enum stream_status next_gzip(struct decompressor *d, struct bytes *chunk) {
  d->gzip.next_in = d->position;
  d->gzip.avail_in = (unsigned)min_size(remaining(d), CHUNK_BYTES);
  d->gzip.next_out = d->buffer;
  d->gzip.avail_out = CHUNK_BYTES;
  int result = zlib.inflate(&d->gzip, ZLIB_NO_FLUSH);
  d->position = d->gzip.next_in;
  *chunk = (struct bytes){d->buffer, CHUNK_BYTES - d->gzip.avail_out};
  // zlib reports a call without progress, as on a truncated stream, as an error.
  if (result == ZLIB_OK) return STREAM_MORE;
  return result == ZLIB_STREAM_END && d->position == d->end ? STREAM_END : STREAM_DECLINED;
}

// --- zstd (RFC 8878) ---

#define ZSTD_MAGIC UINT32_C(0xfd2fb528)
#define ZSTD_SIZE_UNKNOWN UINT64_MAX
#define ZSTD_SIZE_ERROR (UINT64_MAX - 1)
enum {
  ZSTD_MIN_HEADER_BYTES = 6,
  ZSTD_SINGLE_SEGMENT = 0x20,
  ZSTD_RESET_SESSION = 1,
  // zstd decodes a frame that fits in the first output buffer in a single pass, which checks it differently.
  // Starting with the buffer size of node:zlib selects the same decoder for every frame.
  ZSTD_FIRST_CHUNK_BYTES = 16 << 10,
};

static void free_zstd(struct decompressor *d) {
  if (d->zstd_context) zstd.free(d->zstd_context);
  d->zstd_context = nullptr;
  d->zstd_largest_window = 0;
}

static uint64_t zstd_window_size(const uint8_t *header, uint64_t content_size) {
  if (header[4] & ZSTD_SINGLE_SEGMENT) return content_size;
  uint64_t base = UINT64_C(1) << (10 + (header[5] >> 3));
  return base + base / 8 * (header[5] & 7);
}

static bool start_zstd(struct decompressor *d) {
  if (remaining(d) < ZSTD_MIN_HEADER_BYTES || read_u32_le(d->position) != ZSTD_MAGIC) return false;
  d->zstd_content_size = zstd.content_size(d->position, remaining(d));
  if (d->zstd_content_size == ZSTD_SIZE_ERROR) return false;
  d->zstd_window = zstd_window_size(d->position, d->zstd_content_size);
  if (d->zstd_window > MAX_WINDOW_BYTES || !reserve(d, CHUNK_BYTES)) return false;
  if (!d->zstd_context) d->zstd_context = zstd.create();
  if (d->zstd_window > d->zstd_largest_window) d->zstd_largest_window = d->zstd_window;
  return d->zstd_context && !zstd.is_error(zstd.reset(d->zstd_context, ZSTD_RESET_SESSION));
}

static enum stream_status next_zstd(struct decompressor *d, struct bytes *chunk) {
  struct zstd_buffer input = {d->position, min_size(remaining(d), CHUNK_BYTES), 0};
  struct zstd_buffer output = {d->buffer, d->output_bytes == 0 ? ZSTD_FIRST_CHUNK_BYTES : CHUNK_BYTES, 0};
  size_t result = zstd.decompress(d->zstd_context, &output, &input);
  if (zstd.is_error(result)) return STREAM_DECLINED;
  d->position += input.position;
  *chunk = (struct bytes){d->buffer, output.position};
  uint64_t total = d->output_bytes + output.position;
  // zstd checks match offsets against its buffer, not against the frame's window. A buffer left over from a
  // larger window would accept offsets that a consumer's new context rejects.
  if (total > d->zstd_window && d->zstd_largest_window > d->zstd_window) {
    free_zstd(d);
    return STREAM_RESTART;
  }
  if (result != 0) return input.position + output.position > 0 ? STREAM_MORE : STREAM_DECLINED;
  bool size_matches = d->zstd_content_size == ZSTD_SIZE_UNKNOWN || d->zstd_content_size == total;
  return size_matches && d->position == d->end ? STREAM_END : STREAM_DECLINED;
}

// --- LZ4 (the format is described in src/io/node/codecs/lz4-frame.ts) ---

#define LZ4_MAGIC UINT32_C(0x184d2204)
enum {
  LZ4_API_VERSION = 100,
  LZ4_MIN_HEADER_BYTES = 7,
  LZ4_INDEPENDENT = 0x20,
  LZ4_BLOCK_CHECKSUM = 0x10,
  LZ4_CONTENT_CHECKSUM = 0x04,
  LZ4_DICTIONARY = 0x01,
  LZ4_CONTENT_CHECKSUM_BYTES = 4,
  LZ4_MAX_EXPANSION = 255,
};

static bool start_lz4(struct decompressor *d) {
  const uint8_t *header = d->position;
  size_t header_bytes = remaining(d);
  if (header_bytes < LZ4_MIN_HEADER_BYTES || read_u32_le(header) != LZ4_MAGIC) return false;
  if ((header[4] & (LZ4_INDEPENDENT | LZ4_BLOCK_CHECKSUM | LZ4_DICTIONARY)) != LZ4_INDEPENDENT) return false;
  if (!d->lz4_context && lz4.is_error(lz4.create(&d->lz4_context, LZ4_API_VERSION))) return false;
  lz4.reset(d->lz4_context);
  // The library checks the version, the reserved bits and the header checksum.
  uint64_t frame_info[8];  // room for an `LZ4F_frameInfo_t`
  if (lz4.is_error(lz4.read_header(d->lz4_context, frame_info, header, &header_bytes))) return false;
  d->lz4_max_block_bytes = (size_t)1 << (8 + 2 * (header[5] >> 4 & 7));
  d->lz4_has_content_checksum = header[4] & LZ4_CONTENT_CHECKSUM;
  d->position += header_bytes;
  return true;
}

// Whether a well-formed block has a match with offset 0. The format forbids it, but liblz4 does not check.
static bool has_zero_offset(const uint8_t *block, size_t size) {
  for (size_t i = 0; i < size;) {
    unsigned token = block[i++];
    size_t literals = token >> 4;
    if (literals == 15)
      for (uint8_t more = 255; more == 255 && i < size; literals += more) more = block[i++];
    i += literals + 2;
    if (i > size) break;  // the last sequence has no match
    if ((block[i - 2] | block[i - 1]) == 0) return true;
    if ((token & 15) == 15)
      while (i < size && block[i++] == 255) continue;
  }
  return false;
}

static enum stream_status next_lz4(struct decompressor *d, struct bytes *chunk) {
  if (remaining(d) < sizeof(uint32_t)) return STREAM_DECLINED;
  uint32_t field = read_u32_le(d->position);
  d->position += sizeof field;
  const uint8_t *block = d->position;
  size_t size = field & ~LZ4_STORED;
  // As in Apache Kafka, an empty stored block also ends the frame, and the content checksum is not verified.
  if (size == 0) {
    if (d->lz4_has_content_checksum && remaining(d) < LZ4_CONTENT_CHECKSUM_BYTES) return STREAM_DECLINED;
    return remaining(d) <= LZ4_CONTENT_CHECKSUM_BYTES ? STREAM_END : STREAM_DECLINED;
  }
  if (size > d->lz4_max_block_bytes || size > remaining(d)) return STREAM_DECLINED;
  d->position += size;
  if (field & LZ4_STORED) {
    *chunk = (struct bytes){(uint8_t *)block, size};
    return STREAM_MORE;
  }
  size_t capacity = min_size(d->lz4_max_block_bytes, size * LZ4_MAX_EXPANSION);
  if (!reserve(d, capacity)) return STREAM_DECLINED;
  int length = lz4.decompress_block(block, d->buffer, (int)size, (int)capacity);
  if (length <= 0 || has_zero_offset(block, size)) return STREAM_DECLINED;
  *chunk = (struct bytes){d->buffer, (size_t)length};
  return STREAM_MORE;
}

// --- Snappy (the format is described in src/io/node/codecs/snappy-xerial.ts) ---

enum { XERIAL_HEADER_BYTES = 16, SNAPPY_MAX_EXPANSION = 22 };

static bool start_snappy(struct decompressor *d) {
  static const uint8_t magic[] = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0};
  d->snappy_raw = remaining(d) < sizeof magic || memcmp(d->position, magic, sizeof magic) != 0;
  if (d->snappy_raw) return true;
  if (remaining(d) < XERIAL_HEADER_BYTES) return false;
  d->position += XERIAL_HEADER_BYTES;
  return true;
}

// Whether a block may declare a literal of 2^32 bytes, which libsnappy overflows to an empty one.
static bool may_overflow_literal(const uint8_t *block, size_t size) {
  static const uint8_t element[] = {0xfc, 0xff, 0xff, 0xff, 0xff};
  const uint8_t *end = block + size;
  for (const uint8_t *p = block; (p = memchr(p, element[0], (size_t)(end - p))); p++)
    if ((size_t)(end - p) >= sizeof element && memcmp(p, element, sizeof element) == 0) return true;
  return false;
}

static enum stream_status next_snappy(struct decompressor *d, struct bytes *chunk) {
  size_t size = remaining(d), length = 0;
  if (!d->snappy_raw) {
    if (size < sizeof(uint32_t)) return STREAM_DECLINED;
    size = __builtin_bswap32(read_u32_le(d->position));
    d->position += sizeof(uint32_t);
  }
  const uint8_t *block = d->position;
  if (size > remaining(d) || size > MAX_BLOCK_BYTES) return STREAM_DECLINED;
  d->position += size;
  if (snappy.uncompressed_length(block, size, &length) != SNAPPY_OK || length > MAX_BLOCK_BYTES ||
      length > size * SNAPPY_MAX_EXPANSION || may_overflow_literal(block, size) || !reserve(d, length) ||
      snappy.uncompress(block, size, d->buffer, &length) != SNAPPY_OK)
    return STREAM_DECLINED;
  *chunk = (struct bytes){d->buffer, length};
  return d->position == d->end ? STREAM_END : STREAM_MORE;
}

// --- All codecs ---

static const struct {
  bool (*start)(struct decompressor *d);
  enum stream_status (*next)(struct decompressor *d, struct bytes *chunk);
} codecs[CODEC_COUNT] = {
    [CODEC_NONE] = {nullptr, next_uncompressed},  [CODEC_GZIP] = {start_gzip, next_gzip},
    [CODEC_SNAPPY] = {start_snappy, next_snappy}, [CODEC_LZ4] = {start_lz4, next_lz4},
    [CODEC_ZSTD] = {start_zstd, next_zstd},
};

bool decompressor_start(struct decompressor *d, enum codec codec, struct bytes input) {
  d->output_bytes = 0;
  if (!codec_available(codec)) return false;
  d->codec = codec;
  d->position = input.data;
  d->end = input.data + input.length;
  return codec == CODEC_NONE || codecs[codec].start(d);
}

enum stream_status decompressor_next(struct decompressor *d, struct bytes *chunk) {
  *chunk = (struct bytes){(uint8_t *)d->position, 0};
  enum stream_status status = codecs[d->codec].next(d, chunk);
  d->output_bytes += chunk->length;
  return status;
}

void decompressor_finish(struct decompressor *d) {
  if (d->capacity > MAX_RETAINED_BYTES) free_buffer(d);
  // Only the part of a window that was written to is resident.
  if (d->codec == CODEC_ZSTD && d->zstd_window > MAX_RETAINED_BYTES && d->output_bytes > MAX_RETAINED_BYTES)
    free_zstd(d);
}

void decompressor_release(struct decompressor *d) {
  free_buffer(d);
  free_zstd(d);
  if (d->gzip_initialized) zlib.end(&d->gzip);
  if (d->lz4_context) lz4.free(d->lz4_context);
  *d = (struct decompressor){0};
}
