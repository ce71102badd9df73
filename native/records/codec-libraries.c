// Loads the compression libraries. See codec-libraries.h.
#include "codec-libraries.h"

#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

// Version numbers are `major * 10000 + minor * 100 + patch`. A new major version may change the ABI.
enum {
  MIN_ZSTD_VERSION = 10400,  // the first with a stable `ZSTD_DCtx_reset`
  MIN_LZ4_VERSION = 10800,   // the first with a stable `LZ4F_resetDecompressionContext`
  NEXT_MAJOR_VERSION = 20000,
};

struct zlib_library zlib;
struct zstd_library zstd;
struct lz4_library lz4;
struct snappy_library snappy;

static bool available[CODEC_COUNT];

// Stores the address of a symbol in the function pointer at `target`.
static bool resolve(void *library, const char *name, void *target) {
  void *address = dlsym(library, name);
  memcpy(target, &address, sizeof address);
  return address != nullptr;
}

static void load_zlib(void) {
  void *node = RTLD_DEFAULT;
  available[CODEC_GZIP] =
      resolve(node, "zlibVersion", &zlib.version) && resolve(node, "inflateInit2_", &zlib.init) &&
      resolve(node, "inflateReset", &zlib.reset) && resolve(node, "inflate", &zlib.inflate) &&
      resolve(node, "inflateEnd", &zlib.end) && resolve(node, "deflateInit2_", &zlib.deflate_init) &&
      resolve(node, "deflateReset", &zlib.deflate_reset) && resolve(node, "deflate", &zlib.deflate) &&
      resolve(node, "deflateEnd", &zlib.deflate_end) && strncmp(zlib.version(), "1.", 2) == 0;
}

static void load_zstd(void) {
  void *node = RTLD_DEFAULT;
  available[CODEC_ZSTD] =
      resolve(node, "ZSTD_versionNumber", &zstd.version) && resolve(node, "ZSTD_createDCtx", &zstd.create) &&
      resolve(node, "ZSTD_freeDCtx", &zstd.free) && resolve(node, "ZSTD_DCtx_reset", &zstd.reset) &&
      resolve(node, "ZSTD_decompressStream", &zstd.decompress) &&
      resolve(node, "ZSTD_getFrameContentSize", &zstd.content_size) &&
      resolve(node, "ZSTD_createCCtx", &zstd.create_compressor) &&
      resolve(node, "ZSTD_freeCCtx", &zstd.free_compressor) &&
      resolve(node, "ZSTD_compressCCtx", &zstd.compress) && resolve(node, "ZSTD_isError", &zstd.is_error) &&
      zstd.version() >= MIN_ZSTD_VERSION && zstd.version() < NEXT_MAJOR_VERSION;
}

static void load_lz4(void) {
  void *library = dlopen("liblz4.so.1", RTLD_NOW | RTLD_LOCAL);
  available[CODEC_LZ4] = library && resolve(library, "LZ4_versionNumber", &lz4.version) &&
                         resolve(library, "LZ4F_createDecompressionContext", &lz4.create) &&
                         resolve(library, "LZ4F_freeDecompressionContext", &lz4.free) &&
                         resolve(library, "LZ4F_resetDecompressionContext", &lz4.reset) &&
                         resolve(library, "LZ4F_getFrameInfo", &lz4.read_header) &&
                         resolve(library, "LZ4F_isError", &lz4.is_error) &&
                         resolve(library, "LZ4_decompress_safe", &lz4.decompress_block) &&
                         resolve(library, "LZ4_compress_default", &lz4.compress_block) &&
                         lz4.version() >= MIN_LZ4_VERSION && lz4.version() < NEXT_MAJOR_VERSION;
}

// Snappy has no version function; the soname identifies its ABI.
static void load_snappy(void) {
  void *library = dlopen("libsnappy.so.1", RTLD_NOW | RTLD_LOCAL);
  available[CODEC_SNAPPY] = library &&
                            resolve(library, "snappy_uncompressed_length", &snappy.uncompressed_length) &&
                            resolve(library, "snappy_uncompress", &snappy.uncompress) &&
                            resolve(library, "snappy_compress", &snappy.compress);
}

bool codec_available(enum codec codec) {
  static pthread_once_t once[CODEC_COUNT] = {PTHREAD_ONCE_INIT, PTHREAD_ONCE_INIT, PTHREAD_ONCE_INIT,
                                             PTHREAD_ONCE_INIT, PTHREAD_ONCE_INIT};
  static void (*const loaders[CODEC_COUNT])(void) = {nullptr, load_zlib, load_snappy, load_lz4, load_zstd};
  if (codec == CODEC_NONE) return true;
  if ((unsigned)codec >= CODEC_COUNT) return false;
  pthread_once(&once[codec], loaders[codec]);
  return available[codec];
}
