import { awaitResult, runSteps, type Steps, type Wait } from '../../base/steps.ts';
import { buildEmptyBatch } from '../../records/builder.ts';
import type { TaskPool } from '../../tiering/tasks/task-pool.ts';
import type { RecordSink, SourceOffsets } from '../record-source.ts';
import { SourceError } from '../source-catalog.ts';
import { isBadObject, isBucketFailure } from './bucket-steps.ts';
import type { BucketOptions } from './bucket-view.ts';
import { OldFormatError, SegmentReader, type VerifiedBatch } from './segment-reader.ts';
import type { Extent, StoredLog } from './stored-log.ts';

const MAX_WRITE_BYTES = 1 << 20;
/** A write waits for replication. If that stalls, the download is dropped to let other partitions proceed. */
const MAX_WRITE_WAIT_MS = 2000;
/** A download may be corrupted in transit, and a running cluster may have just replaced the object. */
const MAX_READ_ATTEMPTS = 5;

export interface RestoreContext extends BucketOptions {
  /** A task holds one download in memory. */
  readonly downloads: TaskPool;
  /** Waits for the throttle, and returns the size of the reader's next download. */
  readonly admit: (reader: SegmentReader) => Steps<number>;
  /** How often in a row each partition has met the same bad object. Every attempt has a new sink. */
  readonly failures: Map<string, { readonly message: string; readonly count: number }>;
}

/** Copies one partition from a bucket to a sink. */
export class PartitionRestore {
  confirmedMs = 0;
  readonly #context: RestoreContext;
  readonly #sink: RecordSink;
  #update: { readonly log: StoredLog; readonly listedMs: number } | null = null;
  #log: StoredLog | null = null;
  #isRunning = false;
  #isClosed = false;
  /** Exceeds the fetch offset if compaction has removed the last batches of a segment. */
  #scannedOffset = 0;

  constructor(context: RestoreContext, sink: RecordSink) {
    this.#context = context;
    this.#sink = sink;
  }

  /** Takes effect after the current segment. */
  update(log: StoredLog, listedMs: number): void {
    this.#update = { log, listedMs };
    if (this.#isRunning) return;
    this.#isRunning = true;
    runSteps(this.#context.ports.clock, this.#run(), (error) => {
      this.#isRunning = false;
      if (error !== null) this.fail(error);
    });
  }

  fail(error: unknown): void {
    if (!isBucketFailure(error)) throw error;
    if (!this.#isActive()) return;
    if (error instanceof OldFormatError) this.#sink.stop('old-message-format', error.message);
    else this.#sink.interrupt(error.message);
  }

  close(): void {
    this.#isClosed = true;
  }

  #isActive(): boolean {
    return !this.#isClosed && !this.#sink.isEnded;
  }

  get #offset(): number {
    return Math.max(this.#sink.fetchOffset, this.#scannedOffset);
  }

  *#run(): Steps<void> {
    while (this.#update !== null && this.#isActive()) {
      const { log, listedMs } = this.#update;
      this.#update = null;
      this.#validate(log);
      if (!this.#isActive()) return;
      const sink = this.#sink;
      const offsets = offsetsOf(log);
      if (this.#log !== null) yield (resume) => sink.write(Buffer.alloc(0), offsets, resume);
      else
        yield (resume) =>
          sink.begin(
            sink.lastCopied === null ? { ...offsets, logStartOffset: log.startOffset } : offsets,
            resume,
          );
      this.#log = log;
      this.confirmedMs = listedMs;
      while (this.#isActive() && this.#offset < log.endOffset) {
        yield* this.#copyNext(log);
        if (this.#update !== null) break;
      }
      if (this.#offset >= log.endOffset && log.badTail !== undefined)
        throw new SourceError(log.badTail.message);
      if (this.#scannedOffset === log.endOffset) yield* this.#fillTail(log);
    }
  }

  /** A log cannot end in a gap, so an empty batch replaces a last one that Kafka's cleaner has removed. */
  *#fillTail(log: StoredLog): Steps<void> {
    const { endOffset } = log;
    const epoch = log.objects.history.findLast(({ startOffset }) => startOffset < endOffset)?.epoch ?? -1;
    while (this.#isActive() && this.#sink.fetchOffset < endOffset) {
      const batch = buildEmptyBatch(endOffset - 1, endOffset, epoch, this.#context.ports.compute);
      yield (resume) => this.#sink.write(batch, offsetsOf(log), resume);
      yield;
    }
  }

  #validate(log: StoredLog): void {
    const sink = this.#sink;
    if (sink.lastCopied === null) return;
    const { endOffset, sourceEpoch } = sink.lastCopied;
    const { copy } = log.objects;
    if (log.contradicts(endOffset, sourceEpoch))
      sink.stop(
        'source-truncated',
        `A later leader has replaced offset ${endOffset - 1} of epoch ${sourceEpoch} in the bucket.`,
      );
    else if (endOffset > log.endOffset)
      // The source uploads a discarded segment again, and continues after expired ones.
      sink.interrupt(
        log.badTail?.message ??
          `The bucket no longer has offset ${endOffset - 1} or any later one; the topic may have been deleted`,
      );
    else if (
      copy?.lapsedOffsets.includes(endOffset) === true &&
      copy.rewrittenMs !== this.#log?.objects.copy?.rewrittenMs
    )
      sink.stop(
        'tombstones-expired',
        `The source may have removed tombstones after offset ${endOffset - 1} between two backups.`,
      );
  }

  *#copyNext(log: StoredLog): Steps<void> {
    const offset = this.#offset;
    if (offset < log.startOffset) return this.#sink.reportMissing(log.startOffset);
    const hole = log.holes.find(({ startOffset, endOffset }) => startOffset <= offset && offset < endOffset);
    if (hole !== undefined) return this.#sink.reportMissing(hole.endOffset);
    let message = '';
    for (const extent of log.containing(offset)) {
      try {
        return yield* this.#copyExtent(log, extent);
      } catch (error) {
        if (!isBadObject(error) || error instanceof OldFormatError) throw error;
        if (this.#offset > offset) return;
        message = error.message;
      }
    }
    this.#onUnreadable(log, message);
  }

  /** Retries, and then lets an operator skip to where an object starts or ends. */
  #onUnreadable(log: StoredLog, message: string): void {
    const { failures } = this.#context;
    const id = `${this.#sink.sourceTopicId}/${this.#sink.partition}`;
    const last = failures.get(id);
    const count = last?.message === message ? last.count + 1 : 1;
    failures.set(id, { message, count });
    if (count < MAX_READ_ATTEMPTS) throw new SourceError(message);
    failures.delete(id);
    const nextOffset = log.extents
      .flatMap(({ segment, endOffset }) => [segment.startOffset, endOffset])
      .reduce((next, offset) => (offset > this.#offset ? Math.min(next, offset) : next), log.endOffset);
    this.#sink.reportMissing(nextOffset, `${message}. If you can replace the object, do so and resume.`);
  }

  *#copyExtent(log: StoredLog, { segment, endOffset }: Extent): Steps<void> {
    const { downloads } = this.#context;
    const reader = new SegmentReader(this.#context, segment);
    yield* downloads.run(reader.open(this.#offset));
    while (this.#isActive() && !reader.isAtEnd && this.#offset < endOffset) {
      const stalledWrite = yield* downloads.run(this.#copyChunk(log, reader, endOffset));
      if (stalledWrite !== null) return yield stalledWrite;
    }
    this.#scannedOffset = endOffset;
  }

  *#copyChunk(log: StoredLog, reader: SegmentReader, endOffset: number): Steps<Wait | null> {
    if (!this.#isActive()) return null;
    const downloaded = yield* reader.read(yield* this.#context.admit(reader));
    const batches = downloaded.filter((batch) => batch.endOffset <= endOffset);
    for (let first = 0; this.#isActive();) {
      while ((batches[first]?.endOffset ?? Infinity) <= this.#sink.fetchOffset) first++;
      if (first === batches.length) break;
      // A copy, because the sink may also modify the batches that it does not append.
      const stalledWrite = yield* this.#write(concatenate(batches, first), offsetsOf(log));
      if (stalledWrite !== null) return stalledWrite;
      yield;
    }
    return null;
  }

  /** Returns null once the write has completed, or else a wait for its completion. */
  *#write(records: Buffer, offsets: SourceOffsets): Steps<Wait | null> {
    const { clock } = this.#context.ports;
    const write = { isDone: false, onDone: (): void => undefined };
    this.#sink.write(records, offsets, () => {
      write.isDone = true;
      write.onDone();
    });
    if (write.isDone) return null;
    return yield* awaitResult<Wait | null>((done) => {
      const timer = clock.schedule(clock.monotonicMs() + MAX_WRITE_WAIT_MS, () =>
        done((resume) => (write.onDone = resume)),
      );
      write.onDone = () => {
        clock.cancel(timer);
        done(null);
      };
    });
  }
}

/** Objects also vanish when their topic is deleted, so that alone must not delete restored records. */
function offsetsOf(log: StoredLog): SourceOffsets {
  const compaction = log.objects.copy && { compactedMs: log.uploadedMs };
  return { logStartOffset: log.deletedOffset, highWatermark: log.endOffset, ...compaction };
}

function concatenate(batches: readonly VerifiedBatch[], first: number): Buffer {
  const parts: Buffer[] = [];
  for (let i = first, sizeBytes = 0; i < batches.length && sizeBytes < MAX_WRITE_BYTES; i++) {
    const { bytes } = batches[i] as VerifiedBatch;
    parts.push(bytes);
    sizeBytes += bytes.length;
  }
  return Buffer.concat(parts);
}
