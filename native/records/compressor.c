// Writes the framing of each codec around the output of its library. See compressor.h.
#include "compressor.h"

#include "batch.h"

enum { ZLIB_DEFAULT_LEVEL = -1, ZLIB_DEFLATED = 8, ZLIB_MEMORY_LEVEL = 8, ZLIB_FINISH = 4 };
enum { ZSTD_DEFAULT_LEVEL = 3 };
enum { LZ4_BLOCK_BYTES = 64 << 10, SNAPPY_BLOCK_BYTES = 32 << 10, BLOCK_PREFIX_BYTES = 4 };

static size_t copy(const uint8_t *data, size_t length, struct bytes target) {
  if (length > target.length) return 0;
  memcpy(target.data, data, length);
  return length;
}

static size_t compress_gzip(struct compressor *c, struct bytes input, struct bytes target) {
  if (!c->gzip_initialized)
    c->gzip_initialized =
        zlib.deflate_init(&c->gzip, ZLIB_DEFAULT_LEVEL, ZLIB_DEFLATED, ZLIB_GZIP_WINDOW_BITS,
                          ZLIB_MEMORY_LEVEL, 0, zlib.version(), sizeof c->gzip) == ZLIB_OK;
  if (!c->gzip_initialized || zlib.deflate_reset(&c->gzip) != ZLIB_OK) return 0;
  c->gzip.next_in = input.data;
  c->gzip.avail_in = (unsigned)input.length;
  c->gzip.next_out = target.data;
  c->gzip.avail_out = (unsigned)min_of(target.length, INT32_MAX);
  return zlib.deflate(&c->gzip, ZLIB_FINISH) == ZLIB_STREAM_END ? c->gzip.total_out : 0;
}

static size_t compress_zstd(struct compressor *c, struct bytes input, struct bytes target) {
  if (!c->zstd_context) c->zstd_context = zstd.create_compressor();
  void *context = c->zstd_context;
  if (!context) return 0;
  size_t size =
      zstd.compress(context, target.data, target.length, input.data, input.length, ZSTD_DEFAULT_LEVEL);
  return zstd.is_error(size) ? 0 : size;
}

// Writes one block to `target` and its length to `prefix`. Returns the length, or 0 if it does not fit.
typedef size_t (*block_writer)(struct bytes block, uint8_t *prefix, struct bytes target);

// Appends the blocks to the `size` bytes of the header. Returns the new size, or 0 if they do not fit.
static size_t append_blocks(struct bytes input, size_t block_bytes, block_writer write_block,
                            struct bytes target, size_t size) {
  for (size_t position = 0; size > 0 && position < input.length; position += block_bytes) {
    size_t start = size + BLOCK_PREFIX_BYTES;
    if (start > target.length) return 0;
    struct bytes block = {input.data + position, min_of(block_bytes, input.length - position)};
    struct bytes rest = {target.data + start, target.length - start};
    size_t length = write_block(block, target.data + size, rest);
    if (length == 0) return 0;
    size = start + length;
  }
  return size;
}

static size_t write_lz4_block(struct bytes block, uint8_t *prefix, struct bytes target) {
  // A block that does not shrink is stored.
  int capacity = (int)min_of(target.length, block.length - 1);
  int compressed = lz4.compress_block(block.data, target.data, (int)block.length, capacity);
  size_t length = compressed > 0 ? (size_t)compressed : copy(block.data, block.length, target);
  store_u32(prefix, __builtin_bswap32((uint32_t)length | (compressed > 0 ? 0 : LZ4_STORED)));
  return length;
}

static size_t compress_lz4(struct bytes input, struct bytes target) {
  static const uint8_t header[] = {0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82};
  size_t size = copy(header, sizeof header, target);
  size = append_blocks(input, LZ4_BLOCK_BYTES, write_lz4_block, target, size);
  if (size == 0 || target.length - size < BLOCK_PREFIX_BYTES) return 0;
  store_u32(target.data + size, 0);  // the end mark
  return size + BLOCK_PREFIX_BYTES;
}

static size_t write_snappy_block(struct bytes block, uint8_t *prefix, struct bytes target) {
  size_t length = target.length;
  if (snappy.compress(block.data, block.length, target.data, &length) != SNAPPY_OK) return 0;
  store_u32(prefix, (uint32_t)length);
  return length;
}

static size_t compress_snappy(struct bytes input, struct bytes target) {
  static const uint8_t header[] = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0, 0, 0, 0, 1, 0, 0, 0, 1};
  size_t size = copy(header, sizeof header, target);
  return append_blocks(input, SNAPPY_BLOCK_BYTES, write_snappy_block, target, size);
}

size_t compressor_run(struct compressor *c, enum codec codec, struct bytes input, struct bytes target) {
  if (!codec_available(codec)) return 0;
  switch (codec) {
    case CODEC_GZIP:
      return compress_gzip(c, input, target);
    case CODEC_SNAPPY:
      return compress_snappy(input, target);
    case CODEC_LZ4:
      return compress_lz4(input, target);
    case CODEC_ZSTD:
      return compress_zstd(c, input, target);
    default:
      return copy(input.data, input.length, target);
  }
}

void compressor_release(struct compressor *c) {
  if (c->gzip_initialized) zlib.deflate_end(&c->gzip);
  if (c->zstd_context) zstd.free_compressor(c->zstd_context);
  *c = (struct compressor){0};
}
