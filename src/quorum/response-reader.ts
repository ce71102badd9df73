import { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import { runSteps, type Steps } from '../base/steps.ts';
import { DiskError } from '../io/disk.ts';
import { isResourceExhausted } from '../log/disk-errors.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import type { OutboundResponse, RaftApis, RecordsToRead, ServedApiKey } from '../raft/raft-api.ts';
import type { RaftMachine } from '../raft/raft-machine.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC, isCrcValid } from '../records/batch.ts';
import { readRange } from './raft-records.ts';
import { readSnapshot } from './snapshots/snapshot-format.ts';
import type { MetadataSnapshotStore, SnapshotId } from './snapshots/snapshot-store.ts';

/** Limits snapshot checks, and keeps the quorum usable if no voter has an intact copy. */
const RETRY_INTERVAL_MS = 10_000;

interface ResponseReaderOptions {
  readonly environment: LogEnvironment;
  readonly logger: Logger;
  readonly log: PartitionLog;
  readonly store: MetadataSnapshotStore;
  readonly machine: RaftMachine;
  readonly resign: () => void;
}

/**
 * Reads the records and snapshot chunks that the leader's responses refer to. No replica gets past corrupt
 * bytes, so the leader offers a later snapshot instead, or resigns in favor of a voter with another copy.
 */
export class ResponseReader {
  readonly #options: ResponseReaderOptions;
  #lastSentSnapshot = '';
  #nextCheckMs = 0;
  #nextResignationMs = 0;
  #isClosed = false;

  constructor(options: ResponseReaderOptions) {
    this.#options = options;
  }

  /** @throws DiskError if the snapshot cannot be read */
  complete(effect: OutboundResponse): RaftApis[ServedApiKey]['responseInput'] {
    if (effect.apiKey === ApiKey.FETCH && effect.records !== null)
      return { ...effect.body, responses: withFields(effect.body.responses, this.#fetch(effect.records)) };
    if (effect.apiKey !== ApiKey.FETCH_SNAPSHOT || effect.snapshot === null) return effect.body;
    const { id, position, maxBytes } = effect.snapshot;
    const unalignedRecords = this.#fetchSnapshot(id, position, maxBytes);
    return { ...effect.body, topics: withFields(effect.body.topics, { unalignedRecords }) };
  }

  close(): void {
    this.#isClosed = true;
  }

  #fetch(range: RecordsToRead): { records: Buffer | null; snapshotId?: SnapshotId } {
    const { log, store, machine } = this.#options;
    const { fromOffset } = range;
    if (fromOffset < log.logStartOffset || fromOffset >= log.logEndOffset) return { records: null };
    const records = this.#readValidBatches(range);
    if (records === null || records.length > 0) return { records };
    this.#logUnreadable(log.path, `the batch at offset ${fromOffset} is corrupt or unreadable`);
    const snapshotId = store.ids.find((id) => id.endOffset === machine.latestSnapshotEndOffset);
    if (snapshotId !== undefined && snapshotId.endOffset > fromOffset) return { records: null, snapshotId };
    this.#resign();
    return { records: null };
  }

  /** Returns no bytes if the first batch is corrupt or unreadable, and null after a transient error. */
  #readValidBatches({ fromOffset, endOffset, maxBytes }: RecordsToRead): Buffer | null {
    try {
      const bytes = readRange(this.#options.log, fromOffset, endOffset, maxBytes);
      if (bytes === null) return this.#options.log.hasFoundLoss ? Buffer.alloc(0) : null;
      return bytes.subarray(0, this.#validLength(bytes, fromOffset));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return isResourceExhausted(error) ? null : Buffer.alloc(0);
    }
  }

  /** Also checks the fields that no CRC covers, because a follower may accept a wrong epoch. */
  #validLength(bytes: Buffer, fromOffset: number): number {
    const { log, environment } = this.#options;
    const view = new BatchView();
    let position = 0;
    let offset = fromOffset;
    let startsInsideBatch = false;
    while (position + BATCH_HEADER_BYTES <= bytes.length) {
      const { sizeBytes, magic, baseOffset, endOffset, partitionLeaderEpoch } = view.moveTo(bytes, position);
      if (position === 0 && baseOffset < offset && offset < endOffset) startsInsideBatch = true;
      // The first batch may only seem to contain the fetch offset because its base offset is corrupt.
      else if (baseOffset !== offset) return startsInsideBatch ? 0 : position;
      if (sizeBytes < BATCH_HEADER_BYTES || position + sizeBytes > bytes.length) break;
      if (magic !== CURRENT_MAGIC || partitionLeaderEpoch !== log.epochOfOffset(offset)) break;
      if (!isCrcValid(environment.compute, bytes, position, sizeBytes)) break;
      position += sizeBytes;
      offset = endOffset;
    }
    return position;
  }

  #fetchSnapshot(id: SnapshotId, position: number, maxBytes: number): Buffer {
    if (position === 0) this.#onDownloadStarted(id);
    const target = Buffer.allocUnsafe(maxBytes);
    try {
      return target.subarray(0, this.#readChunk(id, position, target, maxBytes));
    } catch (error) {
      // The replica retries this chunk without restarting the download.
      if (error instanceof DiskError && !isResourceExhausted(error)) this.#checkSnapshot(id);
      throw error;
    }
  }

  /** A replica that cannot load a snapshot downloads it again. */
  #onDownloadStarted(id: SnapshotId): void {
    const path = this.#options.store.pathOf(id);
    if (path === this.#lastSentSnapshot) this.#checkSnapshot(id);
    this.#lastSentSnapshot = path;
  }

  /** Reads the entire snapshot in the background, and resigns if it is corrupt or unreadable. */
  #checkSnapshot(id: SnapshotId): void {
    const { store, environment } = this.#options;
    const { clock, compute } = environment;
    const path = store.pathOf(id);
    if (clock.monotonicMs() < this.#nextCheckMs) return;
    this.#nextCheckMs = Infinity;
    const read = (position: number, target: Buffer, lengthBytes: number): number =>
      this.#isClosed ? 0 : this.#readChunk(id, position, target, lengthBytes);
    function* check(): Steps<void> {
      yield* readSnapshot({ path, sizeBytes: store.sizeOf(id), read }, compute, () => undefined);
    }
    runSteps(clock, check(), (error) => {
      this.#nextCheckMs = clock.monotonicMs() + RETRY_INTERVAL_MS;
      if (error === null || this.#isClosed || !store.has(id)) return;
      if (!(error instanceof DiskError) && !(error instanceof BrokerError)) throw error;
      if (error instanceof DiskError && isResourceExhausted(error)) return;
      this.#logUnreadable(path, error.message);
      this.#resign();
    });
  }

  /** @throws DiskError */
  #readChunk(id: SnapshotId, position: number, target: Buffer, lengthBytes: number): number {
    const reader = this.#options.store.openReader(id);
    try {
      return reader.read(position, target, lengthBytes);
    } finally {
      reader.close();
    }
  }

  #logUnreadable(path: string, reason: string): void {
    this.#options.logger.error('Cannot send metadata that a replica needs; check the disk', {
      event: 'metadata.unreadable',
      path,
      reason,
    });
  }

  #resign(): void {
    const { machine, environment, resign } = this.#options;
    const nowMs = environment.clock.monotonicMs();
    if (machine.isOnlyVoter || nowMs < this.#nextResignationMs) return;
    this.#nextResignationMs = nowMs + RETRY_INTERVAL_MS;
    environment.clock.defer(resign);
  }
}

/** Adds `fields` to the only partition of a response. */
function withFields<Topic extends { readonly partitions: readonly object[] }>(
  topics: readonly Topic[],
  fields: Partial<Topic['partitions'][number]>,
): Topic[] {
  return topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((partition) => ({ ...partition, ...fields })),
  }));
}
