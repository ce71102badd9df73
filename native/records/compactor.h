// The log cleaner's work on records: verifying, decompressing, hashing, filtering and recompressing them.
//
// src/io/compaction.ts describes the jobs, and src/log/cleaner/compaction-job.ts is the reference. A batch is
// either processed exactly as it would be there, or declined without any effect.
#ifndef ODRADEK_COMPACTOR_H
#define ODRADEK_COMPACTOR_H

#include "compressor.h"
#include "decompressor.h"
#include "offset-map.h"

// Must match `BatchDecision` in src/io/compaction.ts.
enum { DISCARD_RECORDS = 1, RETAIN_IF_EMPTY = 2, OBSOLETE_MARKER = 4, REMOVE_TOMBSTONES = 8 };
enum compaction_status { COMPACTION_OK, COMPACTION_DECLINED, COMPACTION_MAP_FULL };

struct compaction {
  bool is_filter;
  struct bytes batches, decisions, target;
  struct offset_map map;
  int64_t first_dirty_offset, new_horizon_ms;
  size_t max_block_bytes;  // less than 2 GiB
  // The result. Initially zero.
  size_t batch_count, input_bytes, output_bytes, invalid_records;
};

struct block_buffer {
  struct bytes content;
  size_t capacity, max_bytes;
};

// Zero-initialize before use. Only one thread at a time may use a compactor.
struct compactor {
  struct decompressor decompressor;
  struct compressor compressor;
  struct block_buffer block, retained;
};

enum compaction_status compactor_run(struct compactor *compactor, struct compaction *job);
// Frees all memory. The compactor remains usable.
void compactor_release(struct compactor *compactor);

#endif
