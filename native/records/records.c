// Validates the records of a batch. See records.h.
#include "records.h"

enum walk_status { WALK_OK, WALK_CORRUPT, WALK_OVERFLOW };
// Fields of the result array. Must match the order in walk-result.ts. MAX and MIN are timestamp
// deltas, MAX_OFFSET is the offset delta of the record with the largest timestamp, and NULL_KEY is the index
// of the first record without a key, or -1.
enum {
  RESULT_STATUS,
  RESULT_COUNT,
  RESULT_MAX,
  RESULT_MAX_OFFSET,
  RESULT_MIN,
  RESULT_SEQUENTIAL,
  RESULT_NULL_KEY,
  RESULT_FIELDS
};
static_assert((int)RESULT_FIELDS == (int)WALK_RESULT_FIELDS, "records.h must match the result fields");

static struct walk start_walk(int64_t expected, int64_t first_offset) {
  return (struct walk){.expected = expected,
                       .first_offset = first_offset,
                       .max_timestamp_delta = INT64_MIN,
                       .min_timestamp_delta = INT64_MAX,
                       .first_null_key = -1,
                       .offset_of_max = -1,
                       .sequential = true};
}

static inline void add_record(struct walk *walk, const struct record *record) {
  if (record->timestamp_delta > walk->max_timestamp_delta) {
    walk->max_timestamp_delta = record->timestamp_delta;
    walk->offset_of_max = record->offset_delta;
  }
  if (record->timestamp_delta < walk->min_timestamp_delta)
    walk->min_timestamp_delta = record->timestamp_delta;
  if (record->offset_delta != walk->first_offset + walk->count) walk->sequential = false;
  if (record->null_key && walk->first_null_key < 0) walk->first_null_key = walk->count;
  walk->count++;
}

// Returns the position of the first record that is malformed, incomplete or in excess of the expected count.
static const uint8_t *walk_complete_records(struct walk *total, struct cursor cursor) {
  // A local copy can stay in registers.
  struct walk walk = *total;
  struct record record;
  const uint8_t *position = cursor.position;
  for (; walk.count < walk.expected && walk_record(&cursor, &record); position = cursor.position)
    add_record(&walk, &record);
  *total = walk;
  return position;
}

// Returns false if the records are corrupt.
static bool write_result(const struct walk *walk, bool consumed_all, double *result) {
  bool complete = consumed_all && walk->count == walk->expected, empty = walk->count == 0;
  int64_t max = empty ? 0 : walk->max_timestamp_delta, min = empty ? 0 : walk->min_timestamp_delta;
  bool safe = max <= MAX_SAFE_INTEGER && min >= -MAX_SAFE_INTEGER;
  result[RESULT_STATUS] = !complete ? WALK_CORRUPT : safe ? WALK_OK : WALK_OVERFLOW;
  result[RESULT_COUNT] = (double)walk->count;
  result[RESULT_MAX] = (double)max;
  result[RESULT_MAX_OFFSET] = walk->offset_of_max;
  result[RESULT_MIN] = (double)min;
  result[RESULT_SEQUENTIAL] = walk->sequential;
  result[RESULT_NULL_KEY] = (double)walk->first_null_key;
  return complete;
}

// Skips `length` bytes of a record that spans chunks, and then expects `next`. A negative length means null.
static bool expect_after(struct record_stream *stream, int32_t length, enum record_field next) {
  if (length > stream->remaining_bytes) return false;
  stream->skip_bytes = length < 0 ? 0 : length;
  stream->remaining_bytes -= stream->skip_bytes;
  stream->field = next;
  return true;
}

// Applies the rules of `walk_record` to one varint of a record that spans chunks.
static bool accept_field(struct record_stream *stream, uint64_t zigzag) {
  int32_t value = decode_int32(zigzag);
  switch (stream->field) {
    case FIELD_LENGTH:
      stream->remaining_bytes = value;
      return expect_after(stream, 1, FIELD_TIMESTAMP);  // skip the attributes
    case FIELD_TIMESTAMP:
      stream->record.timestamp_delta = decode_int64(zigzag);
      return expect_after(stream, 0, FIELD_OFFSET);
    case FIELD_OFFSET:
      stream->record.offset_delta = value;
      return expect_after(stream, 0, FIELD_KEY);
    case FIELD_KEY:
      stream->record.null_key = value < 0;
      return expect_after(stream, value, FIELD_VALUE);
    case FIELD_VALUE:
      return expect_after(stream, value, FIELD_HEADER_COUNT);
    case FIELD_HEADER_COUNT:
      stream->remaining_headers = value;
      return value >= 0 && expect_after(stream, 0, value > 0 ? FIELD_HEADER_KEY : FIELD_END);
    case FIELD_HEADER_KEY:
      return value >= 0 && expect_after(stream, value, FIELD_HEADER_VALUE);
    case FIELD_HEADER_VALUE:
      return expect_after(stream, value, --stream->remaining_headers > 0 ? FIELD_HEADER_KEY : FIELD_END);
    default:
      return false;
  }
}

static bool accept_varint_byte(struct record_stream *stream, uint8_t byte) {
  if (stream->field != FIELD_LENGTH && stream->remaining_bytes-- == 0) return false;
  stream->varint |= (uint64_t)(byte & 0x7f) << (7 * stream->varint_bytes++);
  if (byte >= 0x80)
    return stream->varint_bytes < (stream->field == FIELD_TIMESTAMP ? MAX_VARLONG_BYTES : MAX_VARINT_BYTES);
  uint64_t zigzag = stream->varint;
  stream->varint = 0;
  stream->varint_bytes = 0;
  return accept_field(stream, zigzag);
}

static bool is_between_records(const struct record_stream *stream) {
  return stream->field == FIELD_LENGTH && stream->varint_bytes == 0;
}

void record_stream_start(struct record_stream *stream, int64_t expected_count) {
  *stream = (struct record_stream){.walk = start_walk(expected_count, 0)};
}

bool record_stream_feed(struct record_stream *stream, struct bytes chunk) {
  const uint8_t *position = chunk.data, *end = chunk.data + chunk.length;
  while (position < end) {
    if (is_between_records(stream)) {
      position = walk_complete_records(&stream->walk, (struct cursor){position, end});
      if (position == end) break;
      if (stream->walk.count >= stream->walk.expected) return false;
    }
    if (stream->skip_bytes > 0) {
      int32_t skipped = end - position < stream->skip_bytes ? (int32_t)(end - position) : stream->skip_bytes;
      position += skipped;
      stream->skip_bytes -= skipped;
    } else if (!accept_varint_byte(stream, *position++)) {
      return false;
    }
    if (stream->field != FIELD_END || stream->skip_bytes > 0) continue;
    if (stream->remaining_bytes != 0) return false;
    add_record(&stream->walk, &stream->record);
    stream->field = FIELD_LENGTH;
  }
  return true;
}

bool record_stream_finish(const struct record_stream *stream, double result[WALK_RESULT_FIELDS]) {
  return write_result(&stream->walk, is_between_records(stream), result);
}

// walkRecords(buffer, start, end, expectedCount, result, firstOffsetDelta)
static napi_value walk_records(napi_env env, napi_callback_info info) {
  napi_value arguments[6];
  if (!addon_arguments(env, info, arguments, 6)) return nullptr;
  struct bytes bytes = addon_bytes(env, arguments[0]), result = addon_bytes(env, arguments[4]);
  int64_t start = addon_integer(env, arguments[1]), end = addon_integer(env, arguments[2]);
  int64_t expected = addon_integer(env, arguments[3]), first_offset = addon_integer(env, arguments[5]);
  if (start < 0 || end < start || (uint64_t)end > bytes.length) addon_throw(env, "range is out of bounds");
  if (result.length < RESULT_FIELDS * sizeof(double)) addon_throw(env, "the shared memory is too small");
  if (addon_exception_pending(env)) return nullptr;
  struct walk walk = start_walk(expected, first_offset);
  struct cursor cursor = {bytes.data + start, bytes.data + end};
  write_result(&walk, walk_complete_records(&walk, cursor) == cursor.end, (double *)(void *)result.data);
  return nullptr;
}

bool records_define(napi_env env, napi_value exports) {
  static const struct addon_function functions[] = {{"walkRecords", walk_records}};
  return addon_define(env, exports, functions, COUNT_OF(functions));
}
