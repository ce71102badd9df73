// Validates uncompressed records that arrive in chunks of any size, in constant memory.
#ifndef ODRADEK_RECORDS_H
#define ODRADEK_RECORDS_H

#include "../base/napi.h"
#include "record-parser.h"

// Number of doubles in the result of a walk.
enum { WALK_RESULT_FIELDS = 7 };

// What is known about the records walked so far.
struct walk {
  int64_t expected, first_offset, count;
  int64_t max_timestamp_delta, min_timestamp_delta, first_null_key;
  int32_t offset_of_max;
  bool sequential;
};

// The varint that comes next in a record that spans chunks.
enum record_field {
  FIELD_LENGTH,
  FIELD_TIMESTAMP,
  FIELD_OFFSET,
  FIELD_KEY,
  FIELD_VALUE,
  FIELD_HEADER_COUNT,
  FIELD_HEADER_KEY,
  FIELD_HEADER_VALUE,
  FIELD_END,
};

struct record_stream {
  struct walk walk;
  // The state of a record that spans chunks.
  struct record record;
  enum record_field field;
  uint64_t varint;
  int varint_bytes;
  int32_t skip_bytes;       // bytes to skip before `field`
  int32_t remaining_bytes;  // bytes of the record after those to skip
  int32_t remaining_headers;
};

void record_stream_start(struct record_stream *stream, int64_t expected_count);
// Returns false if a record is malformed or there are too many records.
bool record_stream_feed(struct record_stream *stream, struct bytes chunk);
// Writes the result of the walk. Returns whether the stream consisted of exactly the expected records.
bool record_stream_finish(const struct record_stream *stream, double result[WALK_RESULT_FIELDS]);

#endif
