// See compaction-job.h.
#include "compaction-job.h"

// Must match `Field` in compactor.ts.
struct fields {
  double is_filter, first_dirty_offset, new_horizon_ms, max_block_bytes, capacity;
  double size, latest_offset;
  double batch_count, input_bytes, output_bytes, invalid_records;
};

enum { SECRET_BYTES = 16 };

static bool is_valid(const struct compaction_job *job) {
  if (job->fields.length != sizeof(struct fields) || job->secret.length != SECRET_BYTES) return false;
  const struct fields *fields = (void *)job->fields.data;
  size_t slot_count = job->table.length / sizeof(struct offset_slot);
  return slot_count <= UINT32_MAX && fields->capacity < (double)slot_count &&
         fields->max_block_bytes <= INT32_MAX;
}

struct compaction_job compaction_job_of(napi_env env, const napi_value *arguments) {
  struct compaction_job job = {addon_bytes(env, arguments[0]), addon_bytes(env, arguments[1]),
                               addon_bytes(env, arguments[2]), addon_bytes(env, arguments[3]),
                               addon_bytes(env, arguments[4]), addon_bytes(env, arguments[5])};
  if (!is_valid(&job)) addon_throw(env, "the compaction job is invalid");
  return job;
}

enum compaction_status compaction_job_run(const struct compaction_job *job, struct compactor *compactor) {
  struct fields *fields = (void *)job->fields.data;
  struct compaction compaction = {
      .is_filter = fields->is_filter != 0,
      .batches = job->batches,
      .decisions = job->decisions,
      .target = job->target,
      .map = {.slots = (void *)job->table.data,
              .slot_count = (uint32_t)(job->table.length / sizeof(struct offset_slot)),
              .size = (uint32_t)fields->size,
              .capacity = (uint32_t)fields->capacity,
              .latest_offset = (int64_t)fields->latest_offset},
      .first_dirty_offset = (int64_t)fields->first_dirty_offset,
      .new_horizon_ms = (int64_t)fields->new_horizon_ms,
      .max_block_bytes = (size_t)fields->max_block_bytes,
  };
  memcpy(compaction.map.secret, job->secret.data, SECRET_BYTES);
  enum compaction_status status = compactor_run(compactor, &compaction);
  fields->size = compaction.map.size;
  fields->latest_offset = (double)compaction.map.latest_offset;
  fields->batch_count = (double)compaction.batch_count;
  fields->input_bytes = (double)compaction.input_bytes;
  fields->output_bytes = (double)compaction.output_bytes;
  fields->invalid_records = (double)compaction.invalid_records;
  return status;
}
