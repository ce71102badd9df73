import type { Steps } from '../../base/steps.ts';
import { randomUuid } from '../../base/uuid.ts';
import type { FileSlice } from '../../io/object-store.ts';
import { completeStore } from '../../io/object-store-steps.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { SegmentExport } from '../../log/tier/local-tier.ts';
import { checksumOf } from '../layout/index-checksums.ts';
import { segmentKeys } from '../layout/object-keys.ts';
import { buildSegmentObjects } from '../layout/segment-objects.ts';
import { type RemoteSegment, SegmentState } from '../metadata/remote-segment.ts';
import { deleteObjects } from './remote-deleter.ts';
import { commitState, type TieringContext } from './tiering-context.ts';
import { attempt, TieringError } from './tiering-error.ts';

/** One attempt to upload a segment. Every attempt has its own segment ID and objects. */
export class SegmentUpload {
  readonly #context: TieringContext;
  readonly #log: PartitionLog;
  readonly #isWanted: () => boolean;
  #cancelPut: (() => void) | null = null;

  /** @param isWanted false once leadership has moved or copying is disabled */
  constructor(context: TieringContext, log: PartitionLog, isWanted: () => boolean) {
    this.#context = context;
    this.#log = log;
    this.#isWanted = isWanted;
  }

  cancelIfUnwanted(): void {
    if (!this.#isWanted()) this.#cancelPut?.();
  }

  /** Uploads the batches from `offset` to the end of their segment. Returns false if there are none. */
  *run(offset: number, maxEndOffset: number): Steps<boolean> {
    const { copyQuota, countersOf, logger } = this.#context;
    const { topic, partition, tier } = this.#log;
    const source = this.#isWanted() ? yield* tier.exportSegment(offset, maxEndOffset) : null;
    if (source === null) return false;
    const sizeBytes = source.file.lengthBytes;
    yield* copyQuota.acquire(sizeBytes, this.#isWanted);
    this.#checkCurrent(source);
    countersOf(topic).copyRequests++;
    const failure = yield* attempt(this.#copy(source));
    if (failure instanceof TieringError) {
      this.#checkCurrent(source);
      countersOf(topic).copyErrors++;
      throw failure;
    }
    countersOf(topic).copyBytes += sizeBytes;
    const { startOffset, endOffset } = source;
    const fields = { topic, partition, startOffset, endOffset, sizeBytes };
    logger.info('Copied segment to remote storage', { event: 'tiering.segment_copied', ...fields });
    return true;
  }

  *#copy(source: SegmentExport): Steps<void> {
    const context = this.#context;
    const log = this.#log;
    const segment: RemoteSegment = {
      id: randomUuid(context.random),
      startOffset: source.startOffset,
      endOffset: source.endOffset,
      maxTimestampMs: source.maxTimestampMs < 0 ? context.clock.wallMs() : source.maxTimestampMs,
      sizeBytes: source.file.lengthBytes,
      epochs: source.epochs,
      mayHaveAbortedTransactions: source.indexes.transaction !== null,
      txnIndexCrc: checksumOf(context.compute, 'txnIndexCrc', source.indexes),
      endStateCrc: checksumOf(context.compute, 'endStateCrc', source.indexes),
      customMetadata: null,
    };
    yield* commitState(context, log, [segment], SegmentState.COPY_STARTED, this.#isWanted);
    const failure = yield* attempt(this.#putObjects(segment, source));
    if (failure instanceof TieringError) {
      yield* commitState(context, log, [segment], SegmentState.DELETE_STARTED);
    } else {
      // If this fails, other replicas may still see the segment as finished, so its objects must stay.
      yield* commitState(context, log, [segment], SegmentState.COPY_FINISHED, this.#isWanted);
      if (context.catalog.get(log)?.isFinished(segment) === true) return;
    }
    // If this broker was paused, the next leader may already have completed the cleanup.
    if (context.catalog.get(log)?.pending.has(segment.id) !== true)
      yield* deleteObjects(context, log, segment, false);
    throw failure ?? new TieringError('canceled', 'another leader has discarded the upload');
  }

  *#putObjects(segment: RemoteSegment, source: SegmentExport): Steps<void> {
    const { keyPrefix, chunkBytes, brokerId, clock } = this.#context;
    const partition = this.#log;
    const keys = segmentKeys(keyPrefix, partition, segment);
    const description = { partition, segment, brokerId, eventTimestampMs: clock.wallMs(), chunkBytes };
    const { indexes, manifest } = buildSegmentObjects({ ...description, indexes: source.indexes });
    const objects: [string, Buffer | FileSlice][] = [
      [keys.log, source.file],
      [keys.indexes, indexes],
      [keys.manifest, manifest],
    ];
    for (const [key, content] of objects) {
      this.#checkCurrent(source);
      yield* completeStore((done) => {
        this.#cancelPut = this.#context.store.put(key, content, (outcome) => {
          this.#cancelPut = null;
          done(outcome);
        });
      });
    }
    this.#checkCurrent(source);
    // The store may have read the pages from the device again, and the followers will delete their copies.
    yield* source.verify();
    this.#checkCurrent(source);
  }

  #checkCurrent(source: SegmentExport): void {
    if (!this.#isWanted() || !source.isUnchanged())
      throw new TieringError('canceled', 'the replica has changed');
  }
}
