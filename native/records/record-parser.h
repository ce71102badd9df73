// Parses the records of a batch with magic 2 (Apache Kafka's documentation: "Message Format"). Every
// length is checked against the remaining bytes before it is used.
//
//     record := length varint, attributes int8, timestampDelta varlong, offsetDelta varint, key, value,
//               headerCount varint, header*
//     header := keyLength varint (not negative), key bytes, value
//     key, value := length varint (negative for null), bytes
#ifndef ODRADEK_RECORD_PARSER_H
#define ODRADEK_RECORD_PARSER_H

#include "../base/common.h"

enum { MAX_VARINT_BYTES = 5, MAX_VARLONG_BYTES = 10 };
#define MAX_SAFE_INTEGER INT64_C(0x1fffffffffffff)

struct record {
  int64_t timestamp_delta;
  int32_t offset_delta, key_length;
  bool null_key, null_value;
  const uint8_t *attributes, *after_timestamp, *key;
};

struct cursor {
  const uint8_t *position, *end;
};

static inline int32_t decode_int32(uint64_t zigzag) {
  uint32_t word = (uint32_t)zigzag;
  return (int32_t)(word >> 1 ^ (0 - (word & 1)));
}

static inline int64_t decode_int64(uint64_t zigzag) { return (int64_t)(zigzag >> 1 ^ (0 - (zigzag & 1))); }

// Reads an unsigned varint of at most `max_bytes` bytes. As in Kafka, overflowing bits are ignored.
static inline bool read_unsigned(struct cursor *cursor, int max_bytes, uint64_t *value) {
  uint64_t result = 0;
  for (int i = 0; i < max_bytes && cursor->position < cursor->end; i++) {
    uint8_t byte = *cursor->position++;
    result |= (uint64_t)(byte & 0x7f) << (7 * i);
    if (byte < 0x80) {
      *value = result;
      return true;
    }
  }
  return false;
}

static inline bool read_varint(struct cursor *cursor, int32_t *value) {
  uint64_t zigzag;
  if (cursor->position < cursor->end && *cursor->position < 0x80) zigzag = *cursor->position++;
  else if (!read_unsigned(cursor, MAX_VARINT_BYTES, &zigzag)) return false;
  *value = decode_int32(zigzag);
  return true;
}

static inline bool read_varlong(struct cursor *cursor, int64_t *value) {
  uint64_t zigzag;
  if (cursor->position < cursor->end && *cursor->position < 0x80) zigzag = *cursor->position++;
  else if (!read_unsigned(cursor, MAX_VARLONG_BYTES, &zigzag)) return false;
  *value = decode_int64(zigzag);
  return true;
}

static inline bool skip(struct cursor *cursor, int32_t length) {
  if (length < 0) return true;  // null
  if (length > cursor->end - cursor->position) return false;
  cursor->position += length;
  return true;
}

static inline bool walk_headers(struct cursor *cursor) {
  int32_t count, length;
  if (!read_varint(cursor, &count) || count < 0) return false;
  for (; count > 0; count--) {
    if (!read_varint(cursor, &length) || length < 0 || !skip(cursor, length)) return false;
    if (!read_varint(cursor, &length) || !skip(cursor, length)) return false;
  }
  return true;
}

// Reads one record and advances the cursor. Returns false if the record is malformed or incomplete.
static inline bool walk_record(struct cursor *cursor, struct record *record) {
  int32_t length;
  if (!read_varint(cursor, &length) || length < 1 || length > cursor->end - cursor->position) return false;
  struct cursor body = {cursor->position + 1, cursor->position + length};  // skip the unused attributes byte
  record->attributes = cursor->position;
  if (!read_varlong(&body, &record->timestamp_delta)) return false;
  record->after_timestamp = body.position;
  if (!read_varint(&body, &record->offset_delta) || !read_varint(&body, &length)) return false;
  record->key = body.position;
  record->key_length = length;
  record->null_key = length < 0;
  if (!skip(&body, length) || !read_varint(&body, &length) || !skip(&body, length)) return false;
  record->null_value = length < 0;
  if (!walk_headers(&body) || body.position != body.end) return false;
  cursor->position = body.end;
  return true;
}

#endif
