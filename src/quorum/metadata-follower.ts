import { runSteps, type Steps } from '../base/steps.ts';
import type { Clock } from '../io/clock.ts';
import type { Compute } from '../io/compute.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { MetadataPublication } from '../metadata/metadata-loader.ts';
import { mergePublications, replayLog, replaySnapshot } from './metadata-replay.ts';
import { type FollowerReplayer, MetadataReplica } from './metadata-replica.ts';
import type { MetadataSnapshots } from './snapshots/metadata-snapshots.ts';
import type { RaftClient } from './raft-client.ts';

export interface MetadataFollowerOptions {
  readonly clock: Clock;
  readonly compute: Compute;
  readonly log: PartitionLog;
  readonly snapshots: MetadataSnapshots;
  readonly state: FollowerReplayer;
  /** Exclusive end offset of the published metadata. */
  readonly committedEndOffset: () => number;
  /** Publishes committed metadata. */
  readonly commit: (publication: MetadataPublication) => void;
  /**
   * Called, possibly repeatedly, when this node is following a leader and has published everything that it
   * knows to be committed.
   */
  readonly onCaughtUp: () => void;
  /** Called after each replay. More records may have been committed in the meantime. */
  readonly onReplayed: () => void;
  readonly onFailed: (error: unknown) => void;
  /** Whether the node has been stopped. */
  readonly isStopped: () => boolean;
}

/** Replays and publishes committed metadata while this node is not the leader. */
export class MetadataFollower {
  readonly #options: MetadataFollowerOptions;
  /** The snapshot loaded at startup. It is published together with the records that follow it. */
  loadedSnapshot: MetadataPublication | null = null;
  /** Whether a replay is in progress. */
  isReplaying = false;
  /**
   * The first high watermark learned after joining the quorum, or -1 if unknown. No older image is published.
   */
  #firstHighWatermark = -1;

  constructor(options: MetadataFollowerOptions) {
    this.#options = options;
  }

  /**
   * Replays newly committed records. The first publication includes everything that was committed when this
   * node joined, because a stale image could make the broker delete live replicas or become their leader.
   */
  follow(raftClient: RaftClient): void {
    const { clock, log, committedEndOffset, isStopped, onCaughtUp, onFailed, onReplayed } = this.#options;
    const endOffset = raftClient.readableEndOffset;
    if (this.isReplaying) return;
    if (this.#firstHighWatermark < 0) this.#firstHighWatermark = raftClient.machine.leaderHighWatermark;
    if (this.#firstHighWatermark < 0 || endOffset < this.#firstHighWatermark) return;
    if (endOffset <= committedEndOffset()) {
      if (raftClient.machine.role === 'follower' && endOffset > 0) onCaughtUp();
      return;
    }
    this.isReplaying = true;
    const { logStartOffset } = log;
    runSteps(clock, this.#replayTo(endOffset), (error) => {
      this.isReplaying = false;
      if (isStopped()) return;
      if (error !== null) {
        this.rollbackUncommitted();
        // A read error is expected if a snapshot from the leader replaced the log during the replay.
        if (log.logStartOffset === logStartOffset) return onFailed(error);
      }
      onReplayed();
    });
  }

  /** Rolls back unpublished records, which may never be committed. */
  rollbackUncommitted(): void {
    this.#options.state.rollbackTo(this.#options.committedEndOffset() - 1);
  }

  *#replayTo(endOffset: number): Steps<void> {
    const { compute, log, snapshots, state, commit, isStopped } = this.#options;
    yield* this.catchUpFromSnapshot();
    const options = { compute, onBatchReplayed: (sizeBytes: number) => snapshots.addBytes(sizeBytes) };
    const replayed = yield* replayLog(log, state, options, Math.min(endOffset, log.logEndOffset));
    const publication = yield* mergePublications(this.loadedSnapshot, replayed);
    this.loadedSnapshot = null;
    if (publication !== null && !isStopped()) commit(publication);
  }

  /**
   * Loads the latest snapshot if a snapshot from the leader has replaced the records still to be replayed.
   * @throws BrokerError, DiskError
   */
  *catchUpFromSnapshot(): Steps<void> {
    const { log, state, commit, committedEndOffset, isStopped } = this.#options;
    if (state.nextOffset >= log.logStartOffset) return;
    this.loadedSnapshot = null;
    const installed = yield* this.#loadLatestSnapshot();
    if (installed === null || isStopped()) return;
    // The first publication must also include the records after the snapshot.
    if (committedEndOffset() === 0) {
      this.loadedSnapshot = installed;
      return;
    }
    commit(installed);
  }

  /**
   * Replaces the state with that of the latest snapshot.
   * @throws BrokerError, DiskError
   */
  *#loadLatestSnapshot(): Steps<MetadataPublication | null> {
    const { log, snapshots, state } = this.#options;
    const loadedSnapshot = yield* replaySnapshot(log, snapshots, new MetadataReplica());
    return loadedSnapshot === null ? null : yield* state.loadSnapshot(loadedSnapshot.image);
  }
}
