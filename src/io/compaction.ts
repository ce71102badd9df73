/**
 * The jobs in which the log cleaner hands the records of many batches to the compute port. Their reference
 * implementation is `src/log/cleaner/compaction-job.ts`.
 */

/** What the cleaner has decided for a batch, based on its header. Must match `native/records/compactor.h`. */
export const BatchDecision = {
  /** The records are neither mapped nor retained. */
  discardRecords: 1,
  /** The header is kept even if no record remains, because its offsets or its sequence are still needed. */
  retainIfEmpty: 2,
  /** The batch is a marker whose transaction has no data left, so it needs a delete horizon. */
  obsoleteMarker: 4,
  removeTombstones: 8,
} as const;

/** The latest offset of each key. `src/log/cleaner/offset-map.ts` defines the layout. */
export interface OffsetTable {
  readonly memory: Uint8Array;
  /** The 16-byte key of the hash function. */
  readonly secret: Uint8Array;
  /** Maximum number of keys. */
  readonly capacity: number;
  size: number;
  /** The table covers every record up to and including this offset. -1 if it covers none. */
  latestOffset: number;
  /**
   * Maps the key `[start, end)` of `bytes` to `offset`, which must exceed the key's previous offset. Returns
   * false if the key is new and the table is full.
   */
  put(bytes: Uint8Array, start: number, end: number, offset: number): boolean;
  /** Returns the latest offset of the key `[start, end)` of `bytes`, or -1 if it is absent. */
  get(bytes: Uint8Array, start: number, end: number): number;
}

export interface CompactionJob {
  /**
   * `map` adds the keys to the table, and `filter` removes the records that the table supersedes. Both verify
   * the CRC of every batch.
   */
  readonly phase: 'map' | 'filter';
  /** Complete batches with magic 2 and increasing offsets. */
  readonly batches: Buffer;
  /** The `BatchDecision` bits of each batch. */
  readonly decisions: Uint8Array;
  readonly table: OffsetTable;
  /** Records below this offset are not mapped. */
  readonly firstDirtyOffset: number;
  /** The delete horizon for batches that need one. A safe integer. */
  readonly newHorizonMs: number;
  /** Memory that the job may use for its output. */
  readonly target: Buffer;
  /** The port declines a batch with more uncompressed bytes. It holds at most two buffers of this size. */
  readonly maxBlockBytes: number;
}

/** Describes the leading batches that a job has completed. */
export interface CompactionResult {
  /**
   * - `ok`: at least one batch was completed, and the rest can be submitted again.
   * - `declined`: the next batch has had no effect, and the caller must process it itself.
   * - `map-full`: the table covers the next batch only up to its `latestOffset`.
   */
  readonly status: 'ok' | 'declined' | 'map-full';
  readonly batchCount: number;
  readonly inputBytes: number;
  /** The batches that remain after filtering. Never a view of the input. */
  readonly output: Buffer;
  /** Records that were dropped because they have no key. */
  readonly invalidRecords: number;
}

export type CompactionCallback = (result: CompactionResult) => void;

export const DECLINED_JOB: CompactionResult = {
  status: 'declined',
  batchCount: 0,
  inputBytes: 0,
  output: Buffer.alloc(0),
  invalidRecords: 0,
};
