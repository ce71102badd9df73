import assert from 'node:assert/strict';
import { largeValue } from '../../../sim/core/batch-sizes.ts';
import { VirtualClock, type HostClock } from '../../../sim/virtual/clock.ts';
import { VirtualDisk, type VirtualDiskOptions } from '../../../sim/virtual/disk.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import { nullLogger } from '../../base/logger.ts';
import { Random } from '../../base/random.ts';
import { PausableCompute } from '../../records/testing/pausable-compute.ts';
import { BATCH_OVERHEAD_BYTES, BatchField, BatchView } from '../../records/batch.ts';
import {
  type BatchInput,
  buildBatch,
  buildCompressedBatch,
  type RecordInput,
} from '../../records/builder.ts';
import { readRecords } from '../../records/reader.ts';
import type { AppendResult, AppendRequest } from '../append/append-request.ts';
import { DEFAULT_LOG_CONFIG, type LogConfig } from '../log-config.ts';
import type { LogDirectory } from '../directory/log-directory.ts';
import { LogManager, type LogManagerOptions } from '../log-manager.ts';
import { openLogDirectories } from '../directory/open-directories.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { DiskHeadroom } from '../volume/disk-headroom.ts';

export const TOPIC_ID = 'AQIDBAUGBwgJCgsMDQ4PEA';

/** Runs a log manager on a virtual disk and clock. The disk persists across restarts and crashes. */
export class LogHarness {
  readonly clock = new VirtualClock();
  readonly disk: VirtualDisk;
  readonly compute = new PausableCompute();
  readonly random: Random;
  readonly paths: readonly string[];
  config: LogConfig;
  manager: LogManager | null = null;
  directories: readonly LogDirectory[] = [];
  /** The clock of the current incarnation. Stopping it cancels the timers of a closed or crashed manager. */
  #hostClock: HostClock;
  managerOptions: Partial<LogManagerOptions> = {};
  headroom: DiskHeadroom | undefined;

  constructor(
    options: { seed?: number; disk?: VirtualDiskOptions; config?: Partial<LogConfig>; paths?: string[] } = {},
  ) {
    this.random = new Random(options.seed ?? 1);
    this.disk = new VirtualDisk({ clock: this.clock, random: this.random.fork(), ...options.disk });
    this.config = { ...DEFAULT_LOG_CONFIG, ...options.config };
    this.paths = options.paths ?? ['/data'];
    this.#hostClock = this.clock.forHost();
  }

  /** Starts a log manager and runs the clock until its logs are loaded. */
  open(): this {
    assert.ok(this.tryOpen(Number.POSITIVE_INFINITY));
    return this;
  }

  /** Like `open`, but returns false if the logs are still loading after `maxSteps` steps of the clock. */
  tryOpen(maxSteps: number): boolean {
    const environment = {
      clock: this.#hostClock,
      disk: this.disk,
      compute: this.compute,
      logger: nullLogger,
      random: this.random.fork(),
      headroomOf: () => this.headroom,
    };
    let failure: Error | null = null;
    openLogDirectories(
      environment,
      { paths: this.paths, nodeId: 1, clusterId: null, formatIfBlank: true },
      (error, directories) => {
        failure = error;
        if (error !== null) return;
        this.directories = directories;
        LogManager.open(
          environment,
          { directories, configOf: () => this.config, ...this.managerOptions },
          (cause, manager) => {
            failure = cause;
            this.manager = manager;
            manager?.scrubber?.start();
          },
        );
      },
    );
    let steps = 0;
    this.clock.runUntilTrue(() => this.manager !== null || failure !== null || steps++ >= maxSteps);
    if (failure !== null) throw failure as Error;
    return this.manager !== null;
  }

  /** Shuts down cleanly. */
  close(brokerEpoch = 7): void {
    let done = false;
    this.manager?.close({ clean: true, brokerEpoch }, () => {
      done = true;
    });
    assert.ok(this.clock.runUntilTrue(() => done));
    for (const directory of this.directories) directory.release();
    this.manager = null;
    this.#hostClock.stop();
    this.#hostClock = this.clock.forHost();
  }

  /** Simulates a power loss or a process crash. */
  crash(kind: 'power' | 'process'): void {
    this.manager = null;
    this.#hostClock.stop();
    this.#hostClock = this.clock.forHost();
    this.disk.crash(kind);
  }

  /** Removes the files of a log that Apache Kafka and earlier releases remove when they load it. */
  removeEvidence(path = '/data/t-0'): void {
    for (const { name } of this.disk.list(path))
      if (name.includes('-evidence')) this.disk.remove(`${path}/${name}`);
  }

  /** Returns the log of a partition, creating it if necessary. */
  log(topic = 't', partition = 0): PartitionLog {
    assert.ok(this.manager !== null);
    return this.manager.get(topic, partition) ?? this.manager.create(topic, partition, TOPIC_ID);
  }

  batch(records: number | RecordInput[], overrides: Partial<BatchInput> = {}): Buffer {
    const list = typeof records === 'number' ? this.records(records) : records;
    return buildBatch({ records: list, ...overrides }, this.compute);
  }

  /** Builds a single-record batch of exactly `sizeBytes`. */
  batchOf(
    sizeBytes: number,
    overrides: Partial<BatchInput> & { key?: string; timestampMs?: number } = {},
  ): Buffer {
    const { key, timestampMs = this.clock.wallMs(), ...input } = overrides;
    const build = (valueBytes: number): Buffer =>
      this.batch(
        [
          {
            key: key === undefined ? null : Buffer.from(key),
            value: largeValue(this.random, valueBytes),
            timestampMs,
          },
        ],
        input,
      );
    let valueBytes = sizeBytes - build(0).length;
    let batch = build(valueBytes);
    // The varint length fields grow with the value, so the first estimate may be too large.
    while (batch.length > sizeBytes) batch = build((valueBytes -= batch.length - sizeBytes));
    assert.equal(batch.length, sizeBytes);
    return batch;
  }

  /** Builds a gzip-compressed batch. */
  compressedBatch(records: number): Buffer {
    let compressed: Buffer | null = null;
    const input = { records: this.records(records) };
    buildCompressedBatch(input, { codec: 1, level: null }, this.compute, (_error, batch) => {
      compressed = batch;
    });
    assert.ok(compressed !== null);
    return compressed;
  }

  records(count: number, valueBytes = 20): RecordInput[] {
    return Array.from({ length: count }, () => ({
      key: Buffer.from(`k${this.random.below(100)}`),
      value: this.random.bytes(valueBytes),
      timestampMs: this.clock.wallMs(),
    }));
  }

  request(bytes: Buffer, overrides: Partial<AppendRequest> = {}): AppendRequest {
    return {
      buffer: bytes,
      start: 0,
      end: bytes.length,
      leaderEpoch: 0,
      origin: 'client',
      produceVersion: 13,
      nowMs: this.clock.wallMs(),
      ...overrides,
    };
  }

  /** Appends a copy of `bytes` and waits for the result. */
  append(log: PartitionLog, bytes: Buffer, overrides: Partial<AppendRequest> = {}): AppendResult {
    let outcome = null as AppendResult | null;
    log.append(this.request(Buffer.from(bytes), overrides), (result) => {
      assert.equal(outcome, null);
      outcome = result;
    });
    assert.ok(this.clock.runUntilTrue(() => outcome !== null));
    log.checkInvariants();
    return outcome as AppendResult;
  }

  /** Appends and asserts success. */
  produce(log: PartitionLog, bytes: Buffer, overrides: Partial<AppendRequest> = {}): AppendResult {
    const outcome = this.append(log, bytes, overrides);
    assert.equal(errorName(outcome.errorCode), 'NONE', outcome.errorMessage ?? '');
    return outcome;
  }

  flush(log: PartitionLog): void {
    let done = false;
    log.flush((error) => {
      assert.equal(error, null);
      done = true;
    });
    assert.ok(this.clock.runUntilTrue(() => done));
  }

  waitUntilIdle(log: PartitionLog): void {
    let idle = false;
    log.whenIdle(() => {
      idle = true;
    });
    assert.ok(this.clock.runUntilTrue(() => idle));
  }
}

export interface ReadRecord {
  readonly offset: number;
  readonly value: string;
  readonly epoch: number;
}

/**
 * Reads `[from, upperBound)` like a consumer, skipping partial batches and records below the fetch offset.
 */
export function readAll(
  log: PartitionLog,
  from = log.localStartOffset,
  upperBound = log.logEndOffset,
  maxBytes = 1 << 20,
): ReadRecord[] {
  const records: ReadRecord[] = [];
  let next = from;
  while (next < upperBound) {
    const before = next;
    for (const batch of readBatches(log, next, {
      maxBytes,
      upperBoundOffset: upperBound,
      minOneBatch: true,
    })) {
      const view = new BatchView().moveTo(batch, 0);
      for (const record of readRecords(batch, 0)) {
        if (record.offset < next) continue;
        records.push({
          offset: record.offset,
          value: record.value?.toString('hex') ?? '',
          epoch: view.partitionLeaderEpoch,
        });
      }
      next = Math.max(next, view.endOffset);
    }
    if (next === before) break;
  }
  return records;
}

/** Performs one read and returns its complete batches. */
export function readBatches(
  log: PartitionLog,
  offset: number,
  options: { maxBytes: number; upperBoundOffset: number; minOneBatch: boolean },
): Buffer[] {
  const result = log.read(offset, options);
  assert.equal(errorName(result.errorCode), 'NONE');
  if (result.range === null) return [];
  const bytes = Buffer.alloc(result.lengthBytes);
  result.range.read(bytes, 0, 0, bytes.length);
  result.range.release();
  const batches: Buffer[] = [];
  for (let position = 0; position + BATCH_OVERHEAD_BYTES <= bytes.length;) {
    const sizeBytes = bytes.readInt32BE(position + BatchField.batchLength) + BATCH_OVERHEAD_BYTES;
    if (position + sizeBytes > bytes.length) break;
    batches.push(bytes.subarray(position, position + sizeBytes));
    position += sizeBytes;
  }
  assert.ok(!options.minOneBatch || batches.length > 0, 'a read with minOneBatch must return a batch');
  return batches;
}

/** Returns the record values of a batch, hex-encoded as in `readAll`. */
export function valuesOf(batch: Buffer): string[] {
  return readRecords(batch, 0).map((record) => record.value?.toString('hex') ?? '');
}

export const NONE = ErrorCode.NONE;
