// Maps and filters record batches. See compactor.h. Functions that return bool decline the batch with false.
#include "compactor.h"

#include "batch.h"
#include "record-parser.h"

enum {
  // A job ends after this many uncompressed bytes, because an aborted pass and shutdown wait for it.
  MAX_JOB_BYTES = 4 << 20,
  // Keys that are hashed before the first of them is looked up.
  WINDOW_RECORDS = 16,
  NO_TIMESTAMP = -1,
};

struct batch {
  struct bytes bytes;
  uint8_t attributes, decision;
  int64_t base_offset;
  int32_t last_offset_delta, record_count;
  uint64_t base_timestamp;  // unsigned, so that sums wrap around like a Java long
  struct bytes records;     // uncompressed and valid; empty if they are discarded
};

struct entry {
  struct record record;
  const uint8_t *start, *end;
  int64_t offset;
  struct hashed_key key;
};

// Describes the records in `compactor->retained`.
struct selection {
  int32_t count;
  size_t invalid_records;
  bool has_tombstone;
  int64_t max_timestamp;
};

static bool append(struct block_buffer *buffer, const uint8_t *start, const uint8_t *end) {
  if (start == end) return true;
  size_t length = buffer->content.length + (size_t)(end - start);
  if (length > buffer->max_bytes) return false;
  if (length > buffer->capacity) {
    size_t capacity = min_of(2 * length, buffer->max_bytes);
    uint8_t *data = realloc(buffer->content.data, capacity);
    if (!data) return false;
    buffer->content.data = data;
    buffer->capacity = capacity;
  }
  memcpy(buffer->content.data + buffer->content.length, start, (size_t)(end - start));
  buffer->content.length = length;
  return true;
}

static struct cursor cursor_of(struct bytes bytes) {
  return (struct cursor){bytes.data, bytes.data + bytes.length};
}

// --- Reading ---

static bool decompress(struct compactor *compactor, enum codec codec, struct bytes input) {
  compactor->block.content.length = 0;
  if (input.length == 0 || !decompressor_start(&compactor->decompressor, codec, input)) return false;
  for (;;) {
    struct bytes chunk;
    enum stream_status status = decompressor_next(&compactor->decompressor, &chunk);
    if (status == STREAM_RESTART) return decompress(compactor, codec, input);
    if (status == STREAM_DECLINED) return false;
    if (!append(&compactor->block, chunk.data, chunk.data + chunk.length)) return false;
    if (status == STREAM_END) return compactor->block.content.length > 0;
  }
}

// Whether the records are well formed, match the count, and have increasing offsets within the batch.
static bool has_valid_records(const struct batch *batch) {
  struct cursor cursor = cursor_of(batch->records);
  int32_t previous_delta = -1;
  for (int32_t i = 0; i < batch->record_count; i++) {
    struct record record;
    if (!walk_record(&cursor, &record) || record.offset_delta <= previous_delta) return false;
    previous_delta = record.offset_delta;
  }
  return cursor.position == cursor.end && previous_delta <= batch->last_offset_delta;
}

// Validates the job's next batch completely, so that a declined batch leaves the map unchanged.
static bool open_batch(struct compactor *compactor, const struct compaction *job, struct batch *batch) {
  uint8_t *header = job->batches.data + job->input_bytes;
  struct bytes bytes = {header, batch_size((struct bytes){header, job->batches.length - job->input_bytes})};
  if (bytes.length == 0 || batch_crc(bytes) != read_u32(header + BATCH_CRC)) return false;
  *batch = (struct batch){.bytes = bytes,
                          .attributes = header[BATCH_ATTRIBUTES + 1],
                          .decision = job->decisions.data[job->batch_count],
                          .base_offset = (int64_t)read_u64(header + BATCH_BASE_OFFSET),
                          .last_offset_delta = (int32_t)read_u32(header + BATCH_LAST_OFFSET_DELTA),
                          .record_count = (int32_t)read_u32(header + BATCH_RECORD_COUNT),
                          .base_timestamp = read_u64(header + BATCH_BASE_TIMESTAMP),
                          .records = {header + BATCH_HEADER_BYTES, 0}};
  if (batch->base_offset < 0 || batch->base_offset >= MAX_SAFE_INTEGER - INT32_MAX) return false;
  if (batch->record_count < 0) return false;
  if (batch->record_count == 0 || (batch->decision & DISCARD_RECORDS)) return true;
  batch->records.length = bytes.length - BATCH_HEADER_BYTES;
  enum codec codec = batch->attributes & CODEC_MASK;
  if (codec != CODEC_NONE) {
    bool decompressed = decompress(compactor, codec, batch->records);
    decompressor_finish(&compactor->decompressor);
    if (!decompressed) return false;
    batch->records = compactor->block.content;
  }
  return batch->records.length <= job->max_block_bytes && has_valid_records(batch);
}

// Reads the next records and hashes their keys. Returns their number, which is 0 at the end of the batch.
static size_t read_window(const struct offset_map *map, const struct batch *batch, struct cursor *cursor,
                          struct entry window[WINDOW_RECORDS]) {
  for (size_t count = 0; count < WINDOW_RECORDS; count++) {
    struct entry *entry = &window[count];
    struct record *record = &entry->record;
    entry->start = cursor->position;
    if (!walk_record(cursor, record)) return count;
    entry->end = cursor->position;
    entry->offset = batch->base_offset + record->offset_delta;
    if (!record->null_key) entry->key = offset_map_hash(map, record->key, (size_t)record->key_length);
  }
  return WINDOW_RECORDS;
}

// --- Phase 1: mapping ---

static enum compaction_status map_batch(struct compaction *job, const struct batch *batch) {
  struct offset_map *map = &job->map;
  struct cursor cursor = cursor_of(batch->records);
  struct entry window[WINDOW_RECORDS];
  for (size_t count; (count = read_window(map, batch, &cursor, window)) > 0;) {
    for (const struct entry *entry = window; entry < window + count; entry++) {
      if (entry->offset < job->first_dirty_offset) continue;
      if (!entry->record.null_key && !offset_map_put(map, &entry->key, entry->offset))
        return COMPACTION_MAP_FULL;
      map->latest_offset = entry->offset;
    }
  }
  int64_t last_offset = batch->base_offset + batch->last_offset_delta;
  if (last_offset >= job->first_dirty_offset) map->latest_offset = last_offset;
  return COMPACTION_OK;
}

// --- Phase 2: filtering ---

static bool should_retain(const struct offset_map *map, const struct batch *batch,
                          const struct entry *entry) {
  if ((batch->attributes & CONTROL_BATCH) || entry->offset > map->latest_offset) return true;
  if (entry->record.null_key || entry->offset < offset_map_get(map, &entry->key)) return false;
  return !entry->record.null_value || !(batch->decision & REMOVE_TOMBSTONES);
}

static bool select_records(struct compactor *compactor, const struct offset_map *map,
                           const struct batch *batch, struct selection *kept) {
  *kept = (struct selection){.max_timestamp = NO_TIMESTAMP};
  compactor->retained.content.length = 0;
  struct cursor cursor = cursor_of(batch->records);
  struct entry window[WINDOW_RECORDS];
  for (size_t count; (count = read_window(map, batch, &cursor, window)) > 0;) {
    for (const struct entry *entry = window; entry < window + count; entry++) {
      if (!should_retain(map, batch, entry)) {
        kept->invalid_records += entry->record.null_key;
        continue;
      }
      if (!append(&compactor->retained, entry->start, entry->end)) return false;
      kept->count++;
      kept->has_tombstone |= entry->record.null_value;
      int64_t timestamp = (int64_t)(batch->base_timestamp + (uint64_t)entry->record.timestamp_delta);
      if (timestamp > kept->max_timestamp) kept->max_timestamp = timestamp;
    }
  }
  return true;
}

// Returns the position after the zigzag-encoded value.
static uint8_t *write_varlong(uint8_t *target, int64_t value) {
  uint64_t zigzag = (uint64_t)value << 1 ^ (value < 0 ? UINT64_MAX : 0);
  for (; zigzag >= 0x80; zigzag >>= 7) *target++ = (uint8_t)(zigzag | 0x80);
  *target++ = (uint8_t)zigzag;
  return target;
}

// Copies the records to `output`, adding `shift` to each timestamp delta.
static bool shift_timestamps(struct bytes records, uint64_t shift, struct block_buffer *output) {
  output->content.length = 0;
  struct record record;
  for (struct cursor cursor = cursor_of(records); walk_record(&cursor, &record);) {
    uint8_t length[MAX_VARLONG_BYTES], head[1 + MAX_VARLONG_BYTES] = {*record.attributes};
    uint8_t *head_end = write_varlong(head + 1, (int64_t)((uint64_t)record.timestamp_delta + shift));
    int64_t body_bytes = (head_end - head) + (cursor.position - record.after_timestamp);
    if (!append(output, length, write_varlong(length, body_bytes)) || !append(output, head, head_end) ||
        !append(output, record.after_timestamp, cursor.position))
      return false;
  }
  return true;
}

// Copies the start of the batch to the end of the output, without committing it. Null if it does not fit.
static uint8_t *copy_to_output(const struct compaction *job, const struct batch *batch, size_t length) {
  if (length > job->target.length - job->output_bytes) return nullptr;
  return memcpy(job->target.data + job->output_bytes, batch->bytes.data, length);
}

static bool write_unchanged(struct compaction *job, const struct batch *batch) {
  if (!copy_to_output(job, batch, batch->bytes.length)) return false;
  job->output_bytes += batch->bytes.length;
  return true;
}

static bool write_empty(struct compaction *job, const struct batch *batch) {
  uint8_t *header = copy_to_output(job, batch, BATCH_HEADER_BYTES);
  if (!header) return false;
  header[BATCH_ATTRIBUTES + 1] &= (uint8_t)~(CODEC_MASK | HAS_DELETE_HORIZON);
  store_u64(header + BATCH_BASE_TIMESTAMP, (uint64_t)NO_TIMESTAMP);
  store_u32(header + BATCH_RECORD_COUNT, 0);
  batch_seal((struct bytes){header, BATCH_HEADER_BYTES});
  job->output_bytes += BATCH_HEADER_BYTES;
  return true;
}

static bool write_retained(struct compactor *compactor, struct compaction *job, const struct batch *batch,
                           const struct selection *kept) {
  if (kept->count == 0) {
    if (!(batch->decision & RETAIN_IF_EMPTY)) return true;
    return batch->record_count == 0 ? write_unchanged(job, batch) : write_empty(job, batch);
  }
  bool expires = kept->has_tombstone || (batch->decision & OBSOLETE_MARKER);
  bool needs_horizon = expires && !(batch->attributes & HAS_DELETE_HORIZON);
  if (!needs_horizon && kept->count == batch->record_count) return write_unchanged(job, batch);
  uint8_t *header = copy_to_output(job, batch, BATCH_HEADER_BYTES);
  if (!header) return false;
  store_u32(header + BATCH_RECORD_COUNT, (uint32_t)kept->count);
  if (!(batch->attributes & LOG_APPEND_TIME))
    store_u64(header + BATCH_MAX_TIMESTAMP, (uint64_t)kept->max_timestamp);
  struct bytes records = compactor->retained.content;
  if (needs_horizon) {
    // The horizon replaces the base timestamp. The original records are no longer needed.
    uint64_t horizon = (uint64_t)job->new_horizon_ms;
    header[BATCH_ATTRIBUTES + 1] |= HAS_DELETE_HORIZON;
    store_u64(header + BATCH_BASE_TIMESTAMP, horizon);
    if (!shift_timestamps(records, batch->base_timestamp - horizon, &compactor->block)) return false;
    records = compactor->block.content;
  }
  size_t start = job->output_bytes + BATCH_HEADER_BYTES;
  struct bytes rest = {job->target.data + start, job->target.length - start};
  size_t length = compressor_run(&compactor->compressor, batch->attributes & CODEC_MASK, records, rest);
  if (length == 0) return false;
  batch_seal((struct bytes){header, BATCH_HEADER_BYTES + length});
  job->output_bytes = start + length;
  return true;
}

static enum compaction_status filter_batch(struct compactor *compactor, struct compaction *job,
                                           const struct batch *batch) {
  struct selection kept;
  if (!select_records(compactor, &job->map, batch, &kept) || !write_retained(compactor, job, batch, &kept))
    return COMPACTION_DECLINED;
  job->invalid_records += kept.invalid_records;
  return COMPACTION_OK;
}

// --- Jobs ---

enum compaction_status compactor_run(struct compactor *compactor, struct compaction *job) {
  if (job->max_block_bytes < compactor->block.max_bytes) compactor_release(compactor);
  compactor->block.max_bytes = compactor->retained.max_bytes = job->max_block_bytes;
  for (size_t work_bytes = 0; job->batch_count < job->decisions.length && work_bytes < MAX_JOB_BYTES;) {
    struct batch batch;
    if (!open_batch(compactor, job, &batch)) return COMPACTION_DECLINED;
    enum compaction_status status =
        job->is_filter ? filter_batch(compactor, job, &batch) : map_batch(job, &batch);
    if (status != COMPACTION_OK) return status;
    job->batch_count++;
    job->input_bytes += batch.bytes.length;
    work_bytes += batch.records.length;
  }
  return COMPACTION_OK;
}

void compactor_release(struct compactor *compactor) {
  decompressor_release(&compactor->decompressor);
  compressor_release(&compactor->compressor);
  free(compactor->block.content.data);
  free(compactor->retained.content.data);
  compactor->block = compactor->retained = (struct block_buffer){0};
}
