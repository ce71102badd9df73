import { assert } from '../../../base/assert.ts';
import { type CompactionCallback, type CompactionJob, DECLINED_JOB } from '../../compaction.ts';
import type { IoPoolBinding } from './binding.ts';
import { IoPool } from './io-pool.ts';
import { WALK_FIELDS } from './walk-result.ts';

/** A cleaner has one job at a time, so no more threads start than `log.cleaner.threads`. */
const MAX_THREADS = 64;
/** Indexed by `enum compaction_status` in `native/records/compactor.h`. */
const STATUSES = ['ok', 'declined', 'map-full'] as const;
/** The numbers that a job reads and writes. Must match `native/records/compaction-job.c`. */
const Field = {
  isFilter: 0,
  firstDirtyOffset: 1,
  newHorizonMs: 2,
  maxBlockBytes: 3,
  capacity: 4,
  size: 5,
  latestOffset: 6,
  batchCount: 7,
  inputBytes: 8,
  outputBytes: 9,
  invalidRecords: 10,
} as const;
const FIELD_COUNT = Object.keys(Field).length;

/** Runs compaction jobs in a separate pool, so that produced batches never wait behind them. */
export class Compactor {
  readonly #pool: IoPool;

  constructor(binding: IoPoolBinding) {
    this.#pool = new IoPool(binding, MAX_THREADS, new Float64Array(WALK_FIELDS), 'cleaner');
  }

  /** Implements `Compute.compactBatches`. */
  run(job: CompactionJob, done: CompactionCallback): void {
    const { batches, decisions, table, target } = job;
    const fields = new Float64Array(FIELD_COUNT);
    fields[Field.isFilter] = Number(job.phase === 'filter');
    fields[Field.firstDirtyOffset] = job.firstDirtyOffset;
    fields[Field.newHorizonMs] = job.newHorizonMs;
    fields[Field.maxBlockBytes] = job.maxBlockBytes;
    fields[Field.capacity] = table.capacity;
    fields[Field.size] = table.size;
    fields[Field.latestOffset] = table.latestOffset;
    const onCompleted = (result: number): void => {
      const status = STATUSES[result];
      assert(status !== undefined, 'a compaction job must end with a known status');
      table.size = fields[Field.size] as number;
      table.latestOffset = fields[Field.latestOffset] as number;
      done({
        status,
        batchCount: fields[Field.batchCount] as number,
        inputBytes: fields[Field.inputBytes] as number,
        output: target.subarray(0, fields[Field.outputBytes]),
        invalidRecords: fields[Field.invalidRecords] as number,
      });
    };
    if (!this.#pool.compact([batches, decisions, table.memory, table.secret, target, fields], onCompleted))
      done(DECLINED_JOB);
  }
}
