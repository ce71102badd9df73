// The record parser must give the same result however its input is split into chunks.
// Input: the record count (1 byte), the chunk size minus 1 (1 byte), and the records.
#include "../records/records.h"

#include "fuzz.h"

static bool walk(struct input records, uint32_t count, size_t chunk_bytes, double *result) {
  struct record_stream stream;
  record_stream_start(&stream, count);
  for (size_t position = 0; position < records.length; position += chunk_bytes) {
    size_t left = records.length - position;
    struct bytes chunk = copy_of(records.data + position, left < chunk_bytes ? left : chunk_bytes);
    bool accepted = record_stream_feed(&stream, chunk);
    free(chunk.data);
    if (!accepted) return false;
  }
  return record_stream_finish(&stream, result);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length) {
  struct input input = {data, length};
  uint32_t count = take(&input, 1), chunk_bytes = take(&input, 1) + 1;
  double whole[WALK_RESULT_FIELDS], chunked[WALK_RESULT_FIELDS];
  bool valid = walk(input, count, input.length, whole);
  assert(walk(input, count, chunk_bytes, chunked) == valid);
  assert(!valid || memcmp(whole, chunked, sizeof whole) == 0);
  return 0;
}
