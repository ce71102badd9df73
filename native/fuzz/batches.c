// A reused validator that is interrupted after every chunk must agree with a new one that is not.
// Input: one batch, which is checked as it is and again with a correct length and CRC.
#include "../records/checksum.h"
#include "../records/validator.h"
#include "fuzz.h"

enum { LENGTH = 8, OVERHEAD_BYTES = 12, CRC = 17, ATTRIBUTES = 21, MAX_OUTPUT_BYTES = 1 << 20 };

static bool validate(struct validator *validator, struct bytes batch, uint64_t work_bytes, double *result) {
  validator_begin(validator, batch, MAX_OUTPUT_BYTES);
  enum verdict verdict;
  do verdict = validator_run(validator, work_bytes, result);
  while (verdict == VERDICT_UNFINISHED);
  return verdict == VERDICT_VALID;
}

static void check(struct bytes batch) {
  static struct validator reused;
  struct validator fresh = {0};
  double expected[WALK_RESULT_FIELDS], actual[WALK_RESULT_FIELDS];
  bool valid = validate(&fresh, batch, UINT64_MAX, expected);
  decompressor_release(&fresh.decompressor);
  assert(validate(&reused, batch, 1, actual) == valid);
  assert(!valid || memcmp(expected, actual, sizeof actual) == 0);
  size_t verified_bytes = verify_checksums(batch);
  assert(valid ? verified_bytes == batch.length : verified_bytes <= batch.length);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length) {
  // The batches of a codec without its library would be declined unread.
  for (enum codec codec = CODEC_NONE; codec < CODEC_COUNT; codec++) assert(codec_available(codec));
  struct bytes batch = copy_of(data, length);
  check(batch);
  if (length >= ATTRIBUTES) {
    write_u32(batch.data + LENGTH, (uint32_t)length - OVERHEAD_BYTES);
    write_u32(batch.data + CRC, ~crc32c_software()(UINT32_MAX, data + ATTRIBUTES, length - ATTRIBUTES));
    check(batch);
  }
  free(batch.data);
  return 0;
}
