// Lower bound for the cost of log recovery: reads the given files sequentially and verifies the CRC-32C of
// every batch.
//
// Usage: recover (reads one path per line from stdin; prints the bytes read and the elapsed seconds)
#include "../../native/records/checksum.h"
#include "frames.h"

#define CHUNK_BYTES (1 << 20)
#define MAX_PATH_BYTES 4096
#define LENGTH_OFFSET 8
#define LOG_OVERHEAD 12  // base offset and length, which the length field excludes
#define CRC_OFFSET 17
#define ATTRIBUTES_OFFSET 21
#define HEADER_BYTES 61

static unsigned char chunk[CHUNK_BYTES];
static crc_function crc;
static uint64_t total;

// Batches larger than CHUNK_BYTES are not supported; the benchmark never writes any.
static void verify_file(const char *path) {
  int fd = open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) die(path);
  posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL);
  size_t buffered = 0;
  for (ssize_t bytes_read; (bytes_read = read(fd, chunk + buffered, CHUNK_BYTES - buffered)) > 0;) {
    buffered += (size_t)bytes_read;
    total += (uint64_t)bytes_read;
    size_t position = 0;
    while (buffered - position >= HEADER_BYTES) {
      size_t size = (size_t)read_u32(chunk + position + LENGTH_OFFSET) + LOG_OVERHEAD;
      if (size > buffered - position) break;
      uint32_t sum = ~crc(~UINT32_C(0), chunk + position + ATTRIBUTES_OFFSET, size - ATTRIBUTES_OFFSET);
      if (sum != read_u32(chunk + position + CRC_OFFSET)) die("crc");
      position += size;
    }
    memmove(chunk, chunk + position, buffered - position);
    buffered -= position;
  }
  close(fd);
}

int main(void) {
  char path[MAX_PATH_BYTES];
  crc = crc32c_fastest();
  struct timespec from, to;
  clock_gettime(CLOCK_MONOTONIC, &from);
  while (fgets(path, sizeof path, stdin) != nullptr) {
    path[strcspn(path, "\n")] = 0;
    verify_file(path);
  }
  clock_gettime(CLOCK_MONOTONIC, &to);
  printf("{\"bytes\": %llu, \"seconds\": %.6f}\n", (unsigned long long)total,
         (double)(to.tv_sec - from.tv_sec) + (double)(to.tv_nsec - from.tv_nsec) / 1e9);
  return 0;
}
