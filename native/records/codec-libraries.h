// The compression libraries, resolved at run time so that the addon needs neither their headers nor their
// binaries. zlib and zstd are the copies that Node exports; LZ4 and Snappy are optional system libraries.
// Only functions and structures from the libraries' stable ABIs are declared.
#ifndef ODRADEK_CODEC_LIBRARIES_H
#define ODRADEK_CODEC_LIBRARIES_H

#include <stddef.h>
#include <stdint.h>

// The codec IDs of a record batch.
enum codec { CODEC_NONE, CODEC_GZIP, CODEC_SNAPPY, CODEC_LZ4, CODEC_ZSTD, CODEC_COUNT };

enum { ZLIB_OK = 0, ZLIB_STREAM_END = 1, ZLIB_NO_FLUSH = 0, ZLIB_GZIP_WINDOW_BITS = 15 + 16 };
enum { SNAPPY_OK = 0 };
// Set in the length of an uncompressed LZ4 block.
#define LZ4_STORED UINT32_C(0x80000000)

// zlib's `z_stream`. `inflateInit2_` fails if the size differs from the library's.
struct zlib_stream {
  const uint8_t *next_in;
  unsigned avail_in;
  unsigned long total_in;
  uint8_t *next_out;
  unsigned avail_out;
  unsigned long total_out;
  void *message, *state, *allocate, *free, *opaque;
  int data_type;
  unsigned long adler, reserved;
};

// Both `ZSTD_inBuffer` and `ZSTD_outBuffer`.
struct zstd_buffer {
  const void *data;
  size_t size, position;
};

struct zlib_library {
  const char *(*version)(void);
  int (*init)(struct zlib_stream *stream, int window_bits, const char *version, int stream_size);
  int (*reset)(struct zlib_stream *stream);
  int (*inflate)(struct zlib_stream *stream, int flush);
  int (*end)(struct zlib_stream *stream);
  int (*deflate_init)(struct zlib_stream *stream, int level, int method, int window_bits, int memory_level,
                      int strategy, const char *version, int stream_size);
  int (*deflate_reset)(struct zlib_stream *stream);
  int (*deflate)(struct zlib_stream *stream, int flush);
  int (*deflate_end)(struct zlib_stream *stream);
};

struct zstd_library {
  unsigned (*version)(void);
  void *(*create)(void);
  size_t (*free)(void *context);
  size_t (*reset)(void *context, int directive);
  size_t (*decompress)(void *context, struct zstd_buffer *output, struct zstd_buffer *input);
  unsigned long long (*content_size)(const void *frame, size_t size);
  unsigned (*is_error)(size_t result);
  void *(*create_compressor)(void);
  size_t (*free_compressor)(void *context);
  size_t (*compress)(void *context, void *output, size_t capacity, const void *input, size_t size, int level);
};

struct lz4_library {
  int (*version)(void);
  size_t (*create)(void **context, unsigned api_version);
  size_t (*free)(void *context);
  void (*reset)(void *context);
  size_t (*read_header)(void *context, void *frame_info, const void *frame, size_t *size);
  unsigned (*is_error)(size_t result);
  int (*decompress_block)(const uint8_t *input, uint8_t *output, int input_size, int capacity);
  int (*compress_block)(const uint8_t *input, uint8_t *output, int input_size, int capacity);
};

struct snappy_library {
  int (*uncompressed_length)(const uint8_t *input, size_t input_size, size_t *length);
  int (*uncompress)(const uint8_t *input, size_t input_size, uint8_t *output, size_t *length);
  int (*compress)(const uint8_t *input, size_t input_size, uint8_t *output, size_t *length);
};

// A table may be used only after `codec_available` has returned true for its codec.
extern struct zlib_library zlib;
extern struct zstd_library zstd;
extern struct lz4_library lz4;
extern struct snappy_library snappy;

// Whether a supported version of the codec's library is present. Loads it on the first call. Thread-safe.
bool codec_available(enum codec codec);

#endif
