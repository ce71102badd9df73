// Validates a record batch in one pass: its CRC, the decompression of its records and their structure. The
// result is either "valid" or "declined". src/records/validate.ts decides why a batch is rejected.
#ifndef ODRADEK_VALIDATOR_H
#define ODRADEK_VALIDATOR_H

#include "decompressor.h"
#include "records.h"

// Must match Verdict in walk-result.ts.
enum verdict { VERDICT_DECLINED, VERDICT_VALID, VERDICT_UNFINISHED };

// Zero-initialize before use, and free with `decompressor_release`.
struct validator {
  struct decompressor decompressor;
  struct record_stream records;
  struct bytes batch;
  uint64_t max_output_bytes;
  const uint8_t *crc_position;
  uint32_t crc;
  bool started;
};

// Selects the batch to validate, abandoning any unfinished one. `batch` must be exactly one batch.
void validator_begin(struct validator *validator, struct bytes batch, uint64_t max_output_bytes);
// Continues until there is a verdict or about `work_bytes` of records have been processed. For a valid batch,
// writes the `WALK_RESULT_FIELDS` values of its walk to `result`.
enum verdict validator_run(struct validator *validator, uint64_t work_bytes, double *result);
// Returns the size of the leading batches that are complete, have magic 2 and match their CRC.
size_t verify_checksums(struct bytes batches);

#endif
