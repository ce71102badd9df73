import { runSteps, type Steps } from '../base/steps.ts';
import type { Clock } from '../io/clock.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { MetadataPublication } from '../metadata/metadata-loader.ts';
import { joinPublications, replayLog, replaySnapshot } from './metadata-replay.ts';
import { type FollowingState, MetadataReplica } from './metadata-replica.ts';
import type { MetadataSnapshots } from './metadata-snapshots.ts';
import type { RaftClient } from './raft-client.ts';

export interface FollowingOptions {
  readonly clock: Clock;
  readonly log: PartitionLog;
  readonly snapshots: MetadataSnapshots;
  readonly state: FollowingState;
  /** Exclusive end offset of the published metadata. */
  readonly committedEndOffset: () => number;
  /** Publishes committed metadata. */
  readonly commit: (publication: MetadataPublication) => void;
  /** Called when a leader is known and everything committed before this node joined has been published. */
  readonly onCaughtUp: () => void;
  /** Called after each replay. More records may have been committed in the meantime. */
  readonly onReplayed: () => void;
  readonly onFailed: (error: unknown) => void;
  /** Whether the node has been stopped. */
  readonly isOver: () => boolean;
}

/** Replays and publishes committed metadata while this node is not the leader. */
export class MetadataFollowing {
  readonly #options: FollowingOptions;
  /** The snapshot loaded at startup. It is published together with the records that follow it. */
  loaded: MetadataPublication | null = null;
  /** Whether a replay is in progress. */
  isReplaying = false;
  /**
   * The first high watermark learned after joining the quorum, or -1 if unknown. No older image is published.
   */
  #firstHighWatermark = -1;

  constructor(options: FollowingOptions) {
    this.#options = options;
  }

  /**
   * Replays newly committed records. The first publication includes everything that was committed when this
   * node joined, because a stale image could make the broker delete live replicas or become their leader.
   */
  follow(node: RaftClient): void {
    const { clock, log, committedEndOffset, isOver, onCaughtUp, onFailed, onReplayed } = this.#options;
    const endOffset = node.readableEndOffset;
    if (this.isReplaying) return;
    if (this.#firstHighWatermark < 0) this.#firstHighWatermark = node.machine.toldHighWatermark;
    if (this.#firstHighWatermark < 0 || endOffset < this.#firstHighWatermark) return;
    if (endOffset <= committedEndOffset()) {
      if (node.machine.role === 'follower' && endOffset > 0) onCaughtUp();
      return;
    }
    this.isReplaying = true;
    const { logStartOffset } = log;
    runSteps(clock, this.#steps(endOffset), (error) => {
      this.isReplaying = false;
      if (isOver()) return;
      if (error !== null) {
        this.forgetUncommitted();
        // A read error is expected if a snapshot from the leader replaced the log during the replay.
        if (log.logStartOffset === logStartOffset) return onFailed(error);
      }
      onReplayed();
    });
  }

  /** Rolls back unpublished records, which may never be committed. */
  forgetUncommitted(): void {
    this.#options.state.rollbackTo(this.#options.committedEndOffset() - 1);
  }

  *#steps(endOffset: number): Steps<void> {
    const { log, snapshots, state, commit, isOver } = this.#options;
    yield* this.catchUpBySnapshot();
    const count = (sizeBytes: number): void => snapshots.addBytes(sizeBytes);
    const replayed = yield* replayLog(log, state, count, Math.min(endOffset, log.logEndOffset));
    const publication = yield* joinPublications(this.loaded, replayed);
    this.loaded = null;
    if (publication !== null && !isOver()) commit(publication);
  }

  /**
   * Loads the latest snapshot if a snapshot from the leader has replaced the records still to be replayed.
   * @throws BrokerError, DiskError
   */
  *catchUpBySnapshot(): Steps<void> {
    const { log, state, commit, committedEndOffset, isOver } = this.#options;
    if (state.nextOffset >= log.logStartOffset) return;
    this.loaded = null;
    const installed = yield* this.#loadInstalled();
    if (installed === null || isOver()) return;
    // The first publication must also include the records after the snapshot.
    if (committedEndOffset() === 0) {
      this.loaded = installed;
      return;
    }
    commit(installed);
  }

  /**
   * Replaces the state with that of the latest snapshot.
   * @throws BrokerError, DiskError
   */
  *#loadInstalled(): Steps<MetadataPublication | null> {
    const { log, snapshots, state } = this.#options;
    const loaded = yield* replaySnapshot(log, snapshots, new MetadataReplica());
    return loaded === null ? null : yield* state.loadSnapshot(loaded.image);
  }
}
