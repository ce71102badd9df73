import { assert } from '../../base/assert.ts';
import type { Steps } from '../../base/steps.ts';
import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import type { DiskError } from '../../io/disk.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import { isCorruptTopicId } from '../directory/partition-metadata.ts';
import type { LogCore } from '../log-core.ts';
import { isResourceExhausted } from '../disk-errors.ts';
import type { LogLifecycle } from '../log-lifecycle.ts';

/**
 * Lowers stale checkpoint entries. Calls `onError` after each failed attempt and retries, and calls `done` on
 * success or once the log is offline.
 */
export type CheckpointReset = (done: () => void, onError: (error: DiskError) => void) => void;

/**
 * Orders the first writes of a log: stale checkpoint entries are reset, then `partition.metadata` is written,
 * then records. A log without a topic ID is therefore empty or predates topic IDs, and a recreated topic
 * never inherits the records or checkpoints of a deleted one.
 */
export class TopicIdBarrier {
  readonly #core: LogCore;
  readonly #lifecycle: LogLifecycle;
  /**
   * Whether `partition.metadata` still has to be written. The write is deferred to the first append or to
   * `saveInBackground`, so that creating many partitions does not wait for an fsync for each.
   */
  #needsMetadataWrite: boolean;
  #isResettingCheckpoints = false;

  constructor(core: LogCore, lifecycle: LogLifecycle, needsMetadataWrite: boolean) {
    this.#core = core;
    this.#lifecycle = lifecycle;
    this.#needsMetadataWrite = needsMetadataWrite;
  }

  assignTopicId(topicId: Uuid): void {
    assert(
      this.#core.topicId === ZERO_UUID || isCorruptTopicId(this.#core.topicId, topicId),
      'the topic ID of a log never changes',
    );
    this.#core.topicId = topicId;
    this.#lifecycle.flusher.markMetadataDirty();
    this.#needsMetadataWrite = true;
    this.#core.offsets.markChanged();
  }

  get needsMetadataWrite(): boolean {
    return this.#needsMetadataWrite;
  }

  /**
   * Writes `partition.metadata` unless that is done or already scheduled. An append waits for the same write.
   * After a failure, the first append or the close retries it and reports the error.
   */
  *saveInBackground(): Steps<void> {
    const { background, offline } = this.#core;
    if (!this.#needsMetadataWrite || this.#isResettingCheckpoints || offline) return;
    background.begin();
    const error = yield* awaitDisk((done) => this.#lifecycle.flusher.whenMetadataSaved(done));
    if (error === null) this.#needsMetadataWrite = false;
    background.end();
  }

  /** Blocks appends and `partition.metadata` until `reset` succeeds. Each failure rejects waiting appends. */
  awaitCheckpointReset(reset: CheckpointReset): void {
    this.#isResettingCheckpoints = true;
    this.#lifecycle.flusher.pauseMetadataWrites();
    this.#lifecycle.pipeline.pause();
    const onReset = (): void => {
      this.#isResettingCheckpoints = false;
      this.#lifecycle.flusher.resumeMetadataWrites();
      if (this.#needsMetadataWrite) this.#writeMetadata();
      this.#lifecycle.pipeline.resume();
    };
    reset(onReset, (error) => {
      // The failure affects the replica only if appends are waiting.
      if (!this.#lifecycle.pipeline.isIdle) this.#core.reportFailure(error);
      this.#lifecycle.pipeline.rejectIfPaused('Failed to write the checkpoint files of the log directory');
    });
  }

  /**
   * If `partition.metadata` has not been written yet, starts the write and blocks appends until it is
   * durable.
   */
  beforeAppend(): void {
    if (this.#needsMetadataWrite && !this.#isResettingCheckpoints) this.#writeMetadata();
  }

  #writeMetadata(): void {
    this.#needsMetadataWrite = false;
    this.#lifecycle.pipeline.pause();
    // A move must not rename the directory during the write. A closed log starts none.
    const ticket = this.#core.closed ? null : this.#core.background.beginWrite();
    this.#lifecycle.flusher.whenMetadataSaved((error) => {
      if (error !== null) this.#onWriteFailed(error);
      this.#lifecycle.pipeline.resume();
      if (ticket !== null) this.#core.background.endWrite(ticket);
    });
  }

  /**
   * If disk space or file descriptors ran out, the waiting appends are rejected and the next append retries
   * the write. Any other error also fails the log directory, as a failed fsync does.
   */
  #onWriteFailed(error: DiskError): void {
    this.#core.logger.warn('Failed to write partition.metadata; rejecting the pending appends', {
      event: 'log.partition_metadata_write_failed',
      error,
    });
    if (this.#core.offline) return;
    this.#needsMetadataWrite = true;
    this.#lifecycle.pipeline.rejectIfPaused('Failed to write the topic ID to partition.metadata');
    if (isResourceExhausted(error)) this.#core.reportFailure(error);
    else this.#core.directory.fail(error);
  }
}
