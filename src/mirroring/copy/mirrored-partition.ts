import { assert } from '../../base/assert.ts';
import { backoffMsFor } from '../../base/backoff.ts';
import { runSteps, type Steps, stepsWhile } from '../../base/steps.ts';
import {
  isWritablePhase,
  type MirrorPartitionState,
  type MirrorStop,
  type MirrorTopicState,
} from '../../protocol/mirrors/mirror-state.ts';
import type { MirrorProgress } from '../../protocol/mirrors/mirror-status.ts';
import { FIRST_IMPORTED_PRODUCER_ID } from '../../records/batch.ts';
import { CopySession, type SessionOwner } from './copy-session.ts';
import type { MirrorReplica } from './mirror-replica.ts';
import { advanceSeal, isSealed } from './seal.ts';
import { acceptLoss, isStopped, newStop, withOptions } from './stops.ts';
import { SyncTracker } from './sync-tracker.ts';
import { isInitialCopy } from './tombstone-check.ts';

const INITIAL_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 3000;
/** Earlier failures are expected while a leader change propagates. */
const FAILURES_BEFORE_WARNING = 8;
/** A partition that has caught up reports no lag while its source keeps responding within this time. */
const MAX_SILENCE_MS = 10_000;
const SILENT_SOURCE =
  "The lag is unknown: the source's leader is slow to respond, or no other source broker confirms it";
const MAX_CHECKPOINT_AGE_MS = 3_600_000;

/**
 * Runs a mirrored partition on its leader, one task at a time. The first matching row applies.
 *
 * | stored state               | task                                                   |
 * | -------------------------- | ------------------------------------------------------ |
 * | promoted or failed over    | abort the transactions whose markers were lost since   |
 * | promoting or failing over  | seal                                                   |
 * | stopped, loss accepted     | record the loss and clear the stop                     |
 * | stopped or paused          | none                                                   |
 * | otherwise                  | run a `CopySession`                                    |
 */
export class MirroredPartition implements SessionOwner {
  readonly replica: MirrorReplica;
  readonly tracker: SyncTracker;
  #session: CopySession | null = null;
  #isBusy = false;
  /** How the last session or task failed, until that has been handled. */
  #outcome: MirrorStop | string | null = null;
  #problem: string | null = null;
  #failures = 0;
  #discardedBytes = 0;

  constructor(replica: MirrorReplica) {
    const { synced } = replica.state;
    this.replica = replica;
    this.tracker = new SyncTracker(
      replica.host.clock,
      synced !== null && synced.offset <= replica.log.logEndOffset ? synced : null,
    );
  }

  update(topic: MirrorTopicState, state: MirrorPartitionState): void {
    this.replica.update(topic, state);
    this.#reconcile();
  }

  /** False if it has nothing to copy, or keeps failing to. */
  get isUsingSource(): boolean {
    return (
      this.#shouldCopy && (this.#failures < FAILURES_BEFORE_WARNING || this.#session?.isValidated === true)
    );
  }

  /** Continues with the host's new source. */
  restart(): void {
    this.#endSession();
    this.#reconcile();
  }

  #endSession(): void {
    this.#session?.close();
    this.#session = null;
  }

  close(): void {
    this.replica.close();
    this.#endSession();
  }

  run(steps: Steps<void>, isWanted: () => boolean, done?: () => void): void {
    if (!isWanted()) return done?.();
    assert(!this.#isBusy, 'a mirrored partition must run one task at a time');
    this.#isBusy = true;
    runSteps(this.replica.host.clock, stepsWhile(isWanted, steps), (error) => {
      if (error !== null) throw error;
      this.#isBusy = false;
      done?.();
      this.#reconcile();
    });
  }

  onProgress(): void {
    this.#problem = null;
    this.#failures = 0;
  }

  onReplicated(): void {
    // Until the first sync point is stored, the next leader applies the stricter rules of an initial copy.
    const { state, topic, isCurrent } = this.replica;
    if (topic.sourceDeleteRetentionMs === null || !isInitialCopy(state, state.synced)) return;
    if (topic.phase !== 'mirroring' || !isCurrent) return;
    this.#session?.updateTracker();
    const { synced } = this.tracker;
    if (!isInitialCopy(state, synced)) this.replica.propose({ synced });
  }

  onSessionEnded(reason: MirrorStop | string): void {
    const { host, partition } = this.replica;
    const outcome =
      typeof reason === 'string' ? reason : withOptions(reason, host.definition.name, partition.topic);
    this.#outcome = outcome;
    this.#discardedBytes = this.#session?.unappendedBytes ?? 0;
    this.#problem = typeof outcome === 'string' ? outcome : outcome.message;
    this.#endSession();
    this.#reconcile();
  }

  get #shouldCopy(): boolean {
    const { isCurrent, topic, state } = this.replica;
    return isCurrent && topic.phase === 'mirroring' && !isStopped(state) && !topic.isPaused;
  }

  #reconcile(): void {
    const { replica } = this;
    if (!this.#shouldCopy) this.#endSession();
    if (this.#isBusy || this.#session !== null || !replica.isCurrent) return;
    const { generation } = replica.topic;
    const task = this.#nextTask();
    if (task === null) return;
    this.run(
      task,
      () => replica.isCurrent && replica.topic.generation === generation,
      () => this.#session?.start(),
    );
  }

  #nextTask(): Steps<void> | null {
    const { replica } = this;
    const { phase } = replica.topic;
    const outcome = this.#outcome;
    this.#outcome = null;
    if (typeof outcome === 'string') return this.#backOff(outcome);
    if (isWritablePhase(phase)) {
      const open = replica
        .openProducers()
        .filter(({ producerId }) => producerId >= FIRST_IMPORTED_PRODUCER_ID);
      // Another mirror may have adopted the topic.
      return open.length === 0 || replica.partition.mirror !== null
        ? null
        : this.#attempt(replica.abort(open));
    }
    if (outcome !== null) return this.#stop(outcome);
    if (phase !== 'mirroring')
      return isSealed(replica) ? null : this.#attempt(advanceSeal(replica, this.tracker));
    const { stop } = replica.state;
    if (stop?.isAccepted === true && stop.loss !== null) return this.#accept(stop);
    return this.#shouldCopy ? this.#prepareSession() : null;
  }

  *#attempt(steps: Steps<string | null>): Steps<void> {
    this.#problem = yield* steps;
    this.#outcome = this.#problem;
  }

  *#backOff(why: string): Steps<void> {
    const { replica } = this;
    if (this.#failures === FAILURES_BEFORE_WARNING)
      replica.host.logger.warn('Failed to mirror a partition; retrying', {
        event: 'mirror.partition_retrying',
        ...replica.logFields,
        why,
      });
    const { retryThrottle } = replica.host;
    retryThrottle.record(this.#discardedBytes);
    const throttleMs = this.#discardedBytes > 0 ? retryThrottle.delayMs() : 0;
    this.#discardedBytes = 0;
    yield* replica.sleep(
      Math.max(throttleMs, backoffMsFor(this.#failures++, INITIAL_BACKOFF_MS, MAX_BACKOFF_MS)),
    );
  }

  *#stop(stop: MirrorStop): Steps<void> {
    const { replica } = this;
    const { cause, message: why } = stop;
    if (cause === 'records-expired' && replica.host.settings.skipsExpired(replica.partition.topic))
      return yield* this.#accept(stop);
    replica.host.logger.warn('Stopped mirroring a partition until an operator decides', {
      event: 'mirror.partition_stopped',
      ...replica.logFields,
      cause,
      why,
    });
    yield* replica.record({ stop, synced: this.tracker.synced });
  }

  *#accept(stop: MirrorStop): Steps<void> {
    const { replica } = this;
    replica.host.logger.warn(
      'Continuing to mirror a partition without the records that the source has deleted',
      { event: 'mirror.loss_accepted', ...replica.logFields, ...stop.loss },
    );
    yield* replica.record(acceptLoss(replica.state, stop, replica.host.clock.wallMs()));
    this.onProgress();
  }

  *#prepareSession(): Steps<void> {
    const { replica } = this;
    const { partition } = replica;
    yield* replica.awaitProposal();
    yield* replica.awaitCondition(() => partition.mirror !== null);
    const { startOffset, adoptedOffset } = replica.state;
    if (startOffset === null && adoptedOffset !== null) {
      yield (resume) => replica.log.whenAppendsDrained(resume);
      yield* replica.awaitCondition(() => partition.hasConverged);
    }
    const { logEndOffset, openTransactionCount } = replica.log;
    if (startOffset === null && (logEndOffset !== (adoptedOffset ?? 0) || openTransactionCount > 0)) {
      const difference =
        openTransactionCount > 0
          ? 'has an open transaction'
          : `ends at offset ${logEndOffset} instead of ${adoptedOffset ?? 0}`;
      return this.onSessionEnded(newStop('destination-differs', `The existing local log ${difference}.`));
    }
    if (!this.#shouldCopy) return;
    const source = replica.host.source();
    if (typeof source === 'string') this.onSessionEnded(source);
    else this.#session = new CopySession(this, source);
  }

  /** Stores the sync point now and then, from which the next leader judges lag and missed tombstones. */
  checkpoint(nowMs: number): void {
    const { topic, state } = this.replica;
    const storedMs = state.synced?.timeMs ?? -Infinity;
    const maxAgeMs =
      this.#session === null
        ? 0
        : Math.min(MAX_CHECKPOINT_AGE_MS, (topic.sourceDeleteRetentionMs ?? Infinity) / 4);
    if (Math.abs(nowMs - storedMs) <= maxAgeMs || topic.phase !== 'mirroring' || !this.replica.isCurrent)
      return;
    this.#session?.updateTracker();
    const { synced } = this.tracker;
    if (synced !== null && Math.abs(synced.timeMs - storedMs) > maxAgeMs) this.replica.propose({ synced });
  }

  /** Null if the topic is writable, or this broker is no longer the leader. */
  progress(): MirrorProgress | null {
    const { replica } = this;
    const { host, log, partition, topic, state: stored } = replica;
    if (!replica.isCurrent || isWritablePhase(topic.phase)) return null;
    this.#session?.updateTracker();
    const { source, synced } = this.tracker;
    const { highWatermark } = partition;
    const state = this.#describeState();
    const knownLag =
      source && Math.max(0, source.highWatermark - Math.max(highWatermark, stored.startOffset ?? 0));
    const ageMs = Math.max(
      0,
      host.clock.wallMs() - (synced?.timeMs ?? Math.max(stored.startedMs ?? 0, topic.attachedMs)),
    );
    // A large bucket is listed only rarely.
    const isSilent = knownLag === 0 && ageMs >= MAX_SILENCE_MS && host.settings.source.kind === 'cluster';
    const lagRecords = state === 'mirroring' && !isSilent ? knownLag : null;
    const problem = state === 'mirroring' && isSilent ? SILENT_SOURCE : this.#problem;
    return {
      mirror: host.definition.name,
      topic: partition.topic,
      partition: partition.partition,
      state,
      logStartOffset: log.logStartOffset,
      highWatermark,
      hasCurrentHighWatermark: partition.hasCurrentHighWatermark,
      sourceEndOffset: source?.highWatermark ?? null,
      lagRecords,
      syncedMs: synced?.timeMs ?? null,
      lagMs: lagRecords === 0 && ageMs < MAX_SILENCE_MS ? 0 : ageMs,
      openTransactions: replica.openTransactions(),
      problem: (isStopped(stored) ? stored.stop?.message : null) ?? (state === 'paused' ? null : problem),
    };
  }

  #describeState(): MirrorProgress['state'] {
    const { replica } = this;
    if (replica.topic.phase !== 'mirroring') return isSealed(replica) ? 'sealed' : 'sealing';
    if (isStopped(replica.state)) return 'stopped';
    if (replica.topic.isPaused) return 'paused';
    if (this.#problem !== null) return 'retrying';
    return this.#session?.isValidated === true ? 'mirroring' : 'starting';
  }
}
