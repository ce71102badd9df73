import { assert } from '../base/assert.ts';
import { type Uuid, ZERO_UUID } from '../base/uuid.ts';
import type { DiskError } from '../io/disk.ts';
import type { AppendLane } from './append-lane.ts';
import type { LogCore } from './log-core.ts';
import type { LogFlushing } from './log-flushing.ts';
import { isShortage } from './shortage.ts';

/** Lowers stale checkpoint entries. Retries until it succeeds or the log is offline; reports each failure. */
export type CheckpointReset = (done: () => void, failed: (error: DiskError) => void) => void;

/**
 * Orders the first writes of a log: stale checkpoint entries are reset, then `partition.metadata` is written,
 * then records. A log without a topic ID is therefore empty or predates topic IDs, and a recreated topic
 * never inherits the records or checkpoints of a deleted one.
 */
export class TopicIdBarrier {
  readonly #core: LogCore;
  readonly #flushing: LogFlushing;
  readonly #lane: AppendLane;
  /** The write is deferred to the first append, so that creating many partitions needs no fsync for each. */
  #needsMetadataWrite: boolean;
  #isResettingCheckpoints = false;

  constructor(core: LogCore, flushing: LogFlushing, lane: AppendLane, needsMetadataWrite: boolean) {
    this.#core = core;
    this.#flushing = flushing;
    this.#lane = lane;
    this.#needsMetadataWrite = needsMetadataWrite;
  }

  assignTopicId(topicId: Uuid): void {
    assert(this.#core.topicId === ZERO_UUID, 'the topic ID of a log never changes');
    this.#core.topicId = topicId;
    this.#flushing.metadataChanged();
    this.#needsMetadataWrite = true;
  }

  /** Blocks appends and `partition.metadata` until `reset` succeeds. Each failure rejects waiting appends. */
  awaitCheckpointReset(reset: CheckpointReset): void {
    this.#isResettingCheckpoints = true;
    this.#flushing.holdName();
    this.#lane.hold();
    const onReset = (): void => {
      this.#isResettingCheckpoints = false;
      this.#flushing.letNameGo();
      if (this.#needsMetadataWrite) this.#writeMetadata();
      this.#lane.letGo();
    };
    reset(onReset, (error) => {
      if (!this.#lane.isIdle) this.#core.reportFailure(error);
      this.#lane.refuseHeld('Failed to write the checkpoint files of the log directory');
    });
  }

  /** Blocks the next append until the topic ID is durable. */
  beforeAppend(): void {
    if (this.#needsMetadataWrite && !this.#isResettingCheckpoints) this.#writeMetadata();
  }

  #writeMetadata(): void {
    this.#needsMetadataWrite = false;
    this.#lane.hold();
    this.#flushing.whenMetadataSaved((error) => {
      if (error !== null) this.#onWriteFailed(error);
      this.#lane.letGo();
    });
  }

  /**
   * Running out of resources loses nothing: waiting appends are rejected and the next append retries. Any
   * other error fails the log directory, as a failed fsync does.
   */
  #onWriteFailed(error: DiskError): void {
    this.#core.logger.warn('Failed to write partition.metadata', {
      event: 'log.partition_metadata_write_failed',
      error,
    });
    if (this.#core.offline) return;
    this.#needsMetadataWrite = true;
    this.#lane.refuseHeld('Failed to write the topic ID to partition.metadata');
    if (isShortage(error)) this.#core.reportFailure(error);
    else this.#core.directory.fail(error);
  }
}
