// Compacting a batch either has no effect, or yields a valid batch that a second pass leaves unchanged.
// Input: the decision, the map's capacity, the target's size (2 bytes), and a batch, which is given a correct
// length and CRC.
#include "../records/batch.h"
#include "../records/compactor.h"
#include "fuzz.h"

enum { MAX_BLOCK_BYTES = 1 << 20 };

static struct compactor compactor;

static void check_output(struct compaction job, struct bytes output) {
  assert(batch_size(output) == output.length);
  // Valid Snappy data can resemble the literal that decompressor.c leaves to the portable decoder.
  bool is_snappy = (output.data[BATCH_ATTRIBUTES + 1] & CODEC_MASK) == CODEC_SNAPPY;
  size_t block_bytes = output.length - BATCH_HEADER_BYTES;
  if (is_snappy && memmem(output.data + BATCH_HEADER_BYTES, block_bytes, "\xfc\xff\xff\xff\xff", 5)) return;
  job.batches = output;
  job.target = (struct bytes){malloc(output.length), output.length};
  assert(compactor_run(&compactor, &job) == COMPACTION_OK);
  assert(job.output_bytes == output.length && memcmp(job.target.data, output.data, output.length) == 0);
  free(job.target.data);
}

static void check(struct compaction job) {
  struct compaction mapped = job;
  bool declined = compactor_run(&compactor, &mapped) == COMPACTION_DECLINED;
  assert(!declined || (mapped.map.size == 0 && mapped.map.latest_offset == -1));
  job.map = mapped.map;
  job.is_filter = true;
  struct compaction filtered = job;
  if (compactor_run(&compactor, &filtered) == COMPACTION_DECLINED) {
    assert(filtered.batch_count == 0 && filtered.output_bytes == 0 && filtered.invalid_records == 0);
    return;
  }
  assert(!declined);
  // Every mapped key retains a record, unless that is an expired tombstone.
  uint32_t count = filtered.output_bytes > 0 ? read_u32(job.target.data + BATCH_RECORD_COUNT) : 0;
  assert(count >= job.map.size || (job.decisions.data[0] & REMOVE_TOMBSTONES));
  if (filtered.output_bytes > 0) check_output(job, (struct bytes){job.target.data, filtered.output_bytes});
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length) {
  for (enum codec codec = CODEC_NONE; codec < CODEC_COUNT; codec++) assert(codec_available(codec));
  struct input input = {data, length};
  uint8_t decision = (uint8_t)take(&input, 1);
  uint32_t capacity = take(&input, 1), target_bytes = take(&input, 2);
  struct compaction job = {
      .batches = copy_of(input.data, input.length),
      .decisions = {&decision, 1},
      .target = {malloc(target_bytes), target_bytes},
      .map = {.slots = calloc(capacity + 1, sizeof(struct offset_slot)),
              .slot_count = capacity + 1,
              .capacity = capacity,
              .latest_offset = -1},
      .new_horizon_ms = INT64_C(1) << 40,
      .max_block_bytes = MAX_BLOCK_BYTES,
  };
  if (input.length >= BATCH_ATTRIBUTES) batch_seal(job.batches);
  check(job);
  free(job.batches.data);
  free(job.target.data);
  free(job.map.slots);
  return 0;
}
