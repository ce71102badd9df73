import assert from 'node:assert/strict';
import { zstdCompressSync } from 'node:zlib';
import { VirtualClock } from '../../../../sim/virtual/clock.ts';
import { VirtualCompute } from '../../../../sim/virtual/compute.ts';
import { VirtualDisk } from '../../../../sim/virtual/disk.ts';
import { VirtualObjectStore } from '../../../../sim/virtual/object-store.ts';
import { ErrorCode, errorName } from '../../../base/errors.ts';
import { nullLogger } from '../../../base/logger.ts';
import { MemoryShare } from '../../../base/memory-budget.ts';
import { Random } from '../../../base/random.ts';
import { randomUuid } from '../../../base/uuid.ts';
import { BrokerConfig } from '../../../config/broker-config.ts';
import { overlay, settingsFrom } from '../../../config/settings.ts';
import { developmentSettings } from '../../../config/sources/development-profile.ts';
import type { FileRange } from '../../../io/disk.ts';
import { type AbortedTransaction, TXN_ENTRY_BYTES } from '../../../log/index/transaction-index.ts';
import type { PartitionLog } from '../../../log/partition-log.ts';
import { BatchView, CURRENT_MAGIC } from '../../../records/batch.ts';
import { type BatchInput, buildBatch } from '../../../records/builder.ts';
import { writeInt64 } from '../../../records/int64.ts';
import { readLegacyEntry } from '../../../records/legacy.ts';
import type { RemoteQuery, RemoteRecords, TimestampQuery } from '../../../replication/remote-reads.ts';
import { checksumOf } from '../../layout/index-checksums.ts';
import { type SegmentKeys, segmentKeys } from '../../layout/object-keys.ts';
import { buildSegmentObjects } from '../../layout/segment-objects.ts';
import { RemotePartition } from '../../metadata/remote-partition.ts';
import type { RemoteSegment } from '../../metadata/remote-segment.ts';
import { TieringCounters } from '../../tiering-status.ts';
import { RemoteReader } from '../remote-reader.ts';

export const CACHE_DIR = '/cache/broker1';
const EMPTY = Buffer.alloc(0);

export interface HarnessOptions {
  readonly cacheBytes?: number | null;
  readonly memoryBytes?: number;
  readonly settings?: Record<string, string>;
}

interface Upload {
  readonly endOffset?: number;
  readonly aborted?: readonly AbortedTransaction[];
  readonly hasIndex?: boolean;
}

/** A `RemoteReader` in virtual time, for a log in epoch 0 whose local part has only abort markers. */
export class ReaderHarness {
  readonly clock = new VirtualClock();
  readonly disk = new VirtualDisk({ clock: this.clock });
  readonly compute = new VirtualCompute(this.clock);
  readonly store = new VirtualObjectStore({ clock: this.clock });
  readonly counters = new TieringCounters();
  readonly localAborts: AbortedTransaction[] = [];
  readonly state = {
    topic: 'orders',
    topicId: 'AQIDBAUGBwgJCgsMDQ4PEA',
    partition: 0,
    logStartOffset: 0,
    localStartOffset: 0,
    logEndOffset: Infinity,
    latestEpoch: 0,
    epochOfOffset: (_offset: number): number => 0,
    endOffsetForEpoch: (epoch) => ({ epoch, endOffset: Infinity }),
    offsetForTimestamp: (_timestampMs, done) => done(ErrorCode.NONE, null),
    offsetForMaxTimestamp: (done) => done(ErrorCode.NONE, null),
    abortedTransactionsBetween: ({ markerOffset }) =>
      this.localAborts.filter(({ lastOffset }) => lastOffset >= markerOffset),
  } satisfies Partial<PartitionLog>;
  readonly log = this.state as Partial<PartitionLog> as PartitionLog;
  readonly remote = new RemotePartition(this.state);
  reader: RemoteReader;
  readonly #random = new Random(1);

  constructor(options: HarnessOptions = {}) {
    this.reader = this.createReader(options);
  }

  /** The default cache has chunks of 4 KiB. */
  createReader({
    cacheBytes = 256 << 10,
    memoryBytes = 1 << 24,
    settings = {},
  }: HarnessOptions = {}): RemoteReader {
    const { clock, disk, compute } = this;
    const given = settingsFrom(settings, 'test');
    const config = new BrokerConfig(overlay(developmentSettings(given), given), {
      hostName: 'h',
      workingDirectory: '/',
    });
    return new RemoteReader({
      clock,
      disk,
      compute,
      logger: nullLogger,
      memory: { indexes: new MemoryShare(() => memoryBytes) },
      store: this.store.client({ clock, disk }),
      keyPrefix: '',
      cacheDir: CACHE_DIR,
      cacheBytes,
      config: () => config,
      remoteOf: () => this.remote,
      countersOf: () => this.counters,
      uploadedEndOffset: () => this.state.localStartOffset,
    });
  }

  /** Two records, whose timestamps default to ten times their offsets. */
  batch(
    baseOffset: number,
    input: Partial<BatchInput> & { valueBytes?: number; timestampMs?: number } = {},
  ): Buffer {
    const { valueBytes = 200, timestampMs = 10 * baseOffset } = input;
    const records = [0, 10].map((deltaMs) => ({
      key: null,
      value: Buffer.alloc(valueBytes, baseOffset),
      timestampMs: timestampMs + deltaMs,
    }));
    return buildBatch({ records, baseOffset, partitionLeaderEpoch: 0, ...input }, this.compute);
  }

  /** Uploads segments of consecutive batches, and returns all of their bytes. */
  fill(segmentCount: number, batchCount: number): Buffer {
    const all: Buffer[] = [];
    for (let i = 0; i < segmentCount; i++) {
      const batches = Array.from({ length: batchCount }, (_, j) =>
        this.batch(this.state.localStartOffset + 2 * j),
      );
      this.upload(batches);
      all.push(...batches);
    }
    return Buffer.concat(all);
  }

  /** Adds the next segment, with index entries for every batch. */
  upload(batches: readonly Buffer[], { endOffset, aborted = [], hasIndex = true }: Upload = {}): SegmentKeys {
    const startOffset = this.state.localStartOffset;
    const offset = Buffer.alloc(8 * batches.length);
    const timestamp = Buffer.alloc(12 * batches.length);
    const totals = { sizeBytes: 0, maxTimestampMs: -1, endOffset: 0 };
    for (const [i, batch] of batches.entries()) {
      const view = new BatchView().moveTo(batch, 0);
      const { lastOffset } = view.magic === CURRENT_MAGIC ? view : readLegacyEntry(batch, 0);
      if (view.magic === CURRENT_MAGIC)
        totals.maxTimestampMs = Math.max(totals.maxTimestampMs, view.maxTimestamp);
      offset.writeInt32BE(lastOffset - startOffset, 8 * i);
      offset.writeInt32BE(totals.sizeBytes, 8 * i + 4);
      writeInt64(timestamp, 12 * i, totals.maxTimestampMs);
      timestamp.writeInt32BE(lastOffset - startOffset, 12 * i + 8);
      totals.sizeBytes += batch.length;
      totals.endOffset = lastOffset + 1;
    }
    const transaction = Buffer.concat(aborted.map(encodeAborted));
    const segment = this.register({
      ...totals,
      endOffset: endOffset ?? totals.endOffset,
      mayHaveAbortedTransactions: aborted.length > 0,
      txnIndexCrc: checksumOf(this.compute, 'txnIndexCrc', { transaction }),
    });
    const indexes = {
      offset: hasIndex ? offset : EMPTY,
      timestamp,
      producerSnapshot: EMPTY,
      leaderEpoch: EMPTY,
      transaction,
    };
    const built = buildSegmentObjects({
      partition: this.log,
      segment,
      brokerId: 1,
      eventTimestampMs: 0,
      chunkBytes: 256,
      indexes,
    });
    const keys = segmentKeys('', this.log, segment);
    this.store.objects
      .set(keys.log, Buffer.concat(batches))
      .set(keys.indexes, built.indexes)
      .set(keys.manifest, built.manifest);
    return keys;
  }

  /** Rewrites an uploaded segment as compressed frames. */
  compress(keys: SegmentKeys, frameBytes: number): void {
    const plain = this.object(keys.log);
    const frames = Array.from({ length: Math.ceil(plain.length / frameBytes) }, (_, i) =>
      zstdCompressSync(plain.subarray(i * frameBytes, (i + 1) * frameBytes)),
    );
    const sizes = Buffer.alloc(9 + 4 * frames.length);
    sizes.writeInt32BE(frames.length);
    sizes.writeUInt8(4, 8);
    for (const [i, { length }] of frames.entries()) sizes.writeInt32BE(length, 9 + 4 * i);
    const chunkIndex = {
      type: 'variable',
      originalChunkSize: frameBytes,
      originalFileSize: plain.length,
      transformedChunks: zstdCompressSync(sizes).toString('base64'),
    };
    const manifest = JSON.parse(this.object(keys.manifest).toString()) as object;
    this.store.objects
      .set(keys.manifest, Buffer.from(JSON.stringify({ ...manifest, compression: true, chunkIndex })))
      .set(keys.log, Buffer.concat(frames));
  }

  /** Adds the metadata of the next segment, and moves the local start offset to its end. */
  register(fields: Partial<RemoteSegment> & Pick<RemoteSegment, 'endOffset' | 'sizeBytes'>): RemoteSegment {
    const segment = {
      id: randomUuid(this.#random),
      startOffset: this.state.localStartOffset,
      maxTimestampMs: 0,
      epochs: 0,
      mayHaveAbortedTransactions: true,
      txnIndexCrc: 0,
      endStateCrc: 0,
      customMetadata: null,
      ...fields,
    };
    this.remote.onCopyStarted(segment);
    this.remote.onCopyFinished(segment.id, segment.customMetadata);
    this.state.localStartOffset = segment.endOffset;
    return segment;
  }

  object(key: string): Buffer {
    return this.store.objects.get(key) ?? assert.fail(`${key} does not exist`);
  }

  /** Like a parked fetch, reads again only when notified. `done` receives null at the local log. */
  startRead(
    fetchOffset: number,
    overrides: Partial<RemoteQuery>,
    done: (records: RemoteRecords | null) => void,
  ): void {
    const query = {
      fetchOffset,
      maxBytes: 2000,
      minOneBatch: true,
      upperBoundOffset: Infinity,
      isReadCommitted: false,
      ...overrides,
    };
    const waiter = {
      onRemoteProgress: (): void => {
        const read = this.reader.read(this.log, query, waiter);
        if (read !== 'loading' && read !== 'failing') done(read === 'local' ? null : read);
      },
    };
    waiter.onRemoteProgress();
  }

  read(fetchOffset: number, overrides: Partial<RemoteQuery> = {}): RemoteRecords | null {
    return this.wait((done) => this.startRead(fetchOffset, overrides, done));
  }

  /** Consumes up to the local log in the background, with a millisecond between reads. */
  startConsumer(fromOffset: number): { readonly parts: Buffer[]; isDone: boolean } {
    const consumer = { parts: [] as Buffer[], isDone: false };
    const readFrom = (offset: number): void =>
      this.startRead(offset, {}, (records) => {
        consumer.isDone = records === null;
        if (records === null) return;
        const { endOffset } = records.headers(Infinity).at(-1) ?? assert.fail();
        consumer.parts.push(drain(records.range));
        this.clock.schedule(this.clock.monotonicMs() + 1, () => readFrom(endOffset));
      });
    readFrom(fromOffset);
    return consumer;
  }

  consume(fromOffset = 0): Buffer {
    const consumer = this.startConsumer(fromOffset);
    assert.ok(
      this.clock.runUntilTrue(() => consumer.isDone, 600_000),
      'the consumer must finish',
    );
    return Buffer.concat(consumer.parts);
  }

  /** Returns the offset, null or the name of the error. */
  find(timestampMs: number | 'max', overrides: Partial<TimestampQuery> = {}): number | string | null {
    return this.wait((done) =>
      this.reader.findTimestamp(this.log, { timestampMs, ...overrides }, (errorCode, found) =>
        done(errorCode === ErrorCode.NONE ? (found?.offset ?? null) : errorName(errorCode)),
      ),
    );
  }

  wait<T>(start: (done: (result: T) => void) => void): T {
    const results: T[] = [];
    start((result) => results.push(result));
    assert.ok(
      this.clock.runUntilTrue(() => results.length > 0, 600_000),
      'the operation must complete',
    );
    return results[0] as T;
  }
}

export function assertBytes(
  actual: Buffer,
  expected: Buffer,
  message = 'the bytes must be those uploaded',
): void {
  assert.ok(actual.equals(expected), message);
}

/** Copies and releases a range. */
export function drain(range: FileRange): Buffer {
  const bytes = Buffer.alloc(range.lengthBytes);
  range.read(bytes, 0, 0, bytes.length);
  range.release();
  return bytes;
}

function encodeAborted({
  producerId,
  firstOffset,
  lastOffset,
  lastStableOffset,
}: AbortedTransaction): Buffer {
  const entry = Buffer.alloc(TXN_ENTRY_BYTES);
  for (const [i, value] of [producerId, firstOffset, lastOffset, lastStableOffset].entries())
    writeInt64(entry, 2 + 8 * i, value);
  return entry;
}
