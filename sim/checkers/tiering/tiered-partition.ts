import { parseOffsetCheckpoint } from '../../../src/log/directory/checkpoint-file.ts';
import { LOG_START_FILE } from '../../../src/log/directory/file-names.ts';
import type { World } from '../../core/world.ts';
import { lastBelow, lineageOf, type PartitionHistory } from '../../tiering/partition-history.ts';
import { peekFile, type ReplicaState, type ReplicaTracker } from '../../tiering/replica-tracker.ts';
import type { TieredTopicPlan } from '../../tiering/tiering-scenario.ts';
import { Violation } from '../checker.ts';
import { describeBatch } from '../replication/replica-comparator.ts';
import { checkRestoredState } from './restored-state.ts';
import { retentionLimit } from './retention-limit.ts';
import { type LedgerSegment, SegmentLedger } from './segment-ledger.ts';

const LOG_START = 'the log start offset advances only as far as retention or DeleteRecords allows';
const LOCAL_DELETION = 'a replica lacks only records that are in finished remote segments';
const REMOTE_DELETION = 'remote records are deleted only below a checkpointed log start offset';

/** Checks that every retained record of a tiered partition is local or remote for each replica. */
export class TieredPartitionChecker {
  readonly plan: TieredTopicPlan;
  readonly history: PartitionHistory;
  readonly ledger: SegmentLedger;
  readonly replicas: readonly ReplicaTracker[];
  readonly #world: World;
  /** Records below this offset may be deleted. */
  #deletableOffset = 0;
  /** Remote records below this offset were given up by disabling tiering. */
  #forfeitedOffset = 0;
  #checkpointedOffset = 0;
  /** The generation in which each replica's epochs and producer state were last checked. */
  readonly #checkedGenerations = new Map<ReplicaTracker, number>();

  constructor(world: World, plan: TieredTopicPlan, history: PartitionHistory, replicas: ReplicaTracker[]) {
    this.#world = world;
    this.plan = plan;
    this.history = history;
    this.replicas = replicas;
    this.ledger = new SegmentLedger(history);
  }

  allowDeletion(offset: number): void {
    this.#deletableOffset = Math.max(this.#deletableOffset, offset);
  }

  /** Called as long as any broker may regard tiering as disabled. */
  forfeitRemoteRecords(): void {
    this.#forfeitedOffset = this.ledger.finishedEndOffset;
    this.allowDeletion(this.#forfeitedOffset);
  }

  /** @throws Violation */
  onReplicaChanged(replica: ReplicaTracker, before: ReplicaState | null): void {
    const { state } = replica;
    if (this.ledger.isTopicDeleted) return;
    const previous = before?.generation === state?.generation ? before : null;
    // Retention may have counted a tail that is now gone.
    if (previous === null) this.#applyRetention(before);
    if (state === null) return;
    if (state.startOffset > this.history.maxStartOffset) this.#checkLogStart(replica, state);
    if (state.highWatermark !== previous?.highWatermark || state.startOffset !== previous.startOffset)
      this.#markStable(state);
    if (state.localStartOffset !== previous?.localStartOffset) this.#checkLocalStart(replica, state, before);
    // The producer state may be rebuilt in the background until the next append.
    const hasAppended = previous !== null && state.endOffset > previous.endOffset;
    if (hasAppended && this.#checkedGenerations.get(replica) !== state.generation) {
      this.#checkedGenerations.set(replica, state.generation);
      checkRestoredState(replica.name, state, this.history.maxStartOffset);
    }
  }

  /** Must be called after every event, because a checkpoint can be lost together with its disk. */
  readCheckpoints(): void {
    const { topic, partition, maxStartOffset } = this.history;
    if (maxStartOffset <= this.#checkpointedOffset) return;
    for (const { node, state } of this.replicas) {
      if (state === null || state.startOffset <= this.#checkpointedOffset) continue;
      const file = node.machine.disk.tree.find(`${state.log.directory.path}/${LOG_START_FILE}`);
      const text = peekFile(file)?.toString();
      const entries = text === undefined ? [] : parseOffsetCheckpoint(text);
      const entry = entries.find((listed) => listed.topic === topic && listed.partition === partition);
      this.#checkpointedOffset = Math.max(this.#checkpointedOffset, entry?.offset ?? 0);
    }
  }

  /**
   * Called when a segment's deletion starts, and when it loses an object.
   * @throws Violation
   */
  onSegmentDeleted(segment: LedgerSegment): void {
    // A leader also deletes the segments of other lineages.
    if (!segment.wasFinished || this.ledger.isTopicDeleted || this.plan.hasUncleanElections) return;
    const startOffset = Math.max(this.#checkpointedOffset, this.#forfeitedOffset);
    const lost = segment.batches.find((batch) => batch.endOffset > startOffset && !this.ledger.has(batch));
    if (lost === undefined) return;
    const detail = `${segment.name} had the only copy of ${describeBatch(lost)}`;
    throw new Violation(REMOTE_DELETION, `${detail}, and the checkpoint has offset ${startOffset}`);
  }

  #applyRetention(state: ReplicaState | null): void {
    const batches = lineageOf(state?.last ?? null, this.#deletableOffset);
    this.allowDeletion(retentionLimit(batches, this.plan, this.#world.clock.wallMs()));
  }

  #checkLogStart(replica: ReplicaTracker, { startOffset }: ReplicaState): void {
    for (const { state } of this.replicas) this.#applyRetention(state);
    if (startOffset > this.#deletableOffset)
      throw new Violation(
        LOG_START,
        `${replica.name} starts at ${startOffset}, above ${this.#deletableOffset}`,
      );
    this.history.maxStartOffset = startOffset;
    this.#world.cover('log start advanced');
  }

  #markStable({ last, highWatermark }: ReplicaState): void {
    const committed = lastBelow(last, highWatermark);
    // A replica that restarted at the log start offset does not know the transactions that began below it.
    const open = [...(committed?.openTransactions.values() ?? [])];
    const stableOffset = Math.min(
      highWatermark,
      ...open.filter((first) => first >= this.history.maxStartOffset),
    );
    for (let batch = lastBelow(committed, stableOffset); batch?.isStable === false; batch = batch.previous)
      batch.isStable = true;
  }

  #checkLocalStart(replica: ReplicaTracker, state: ReplicaState, before: ReplicaState | null): void {
    const { startOffset, localStartOffset, last, generation } = state;
    if (localStartOffset <= startOffset) return;
    const isContinued = before?.generation === generation;
    if (isContinued) this.#world.cover('local deletion');
    else if (before?.log !== state.log) this.#world.cover('tail loaded');
    else if (localStartOffset > before.endOffset) this.#world.cover('follower bootstrap');
    const fromOffset = Math.max(
      this.history.maxStartOffset,
      this.#forfeitedOffset,
      isContinued ? before.localStartOffset : 0,
    );
    const detail = `${replica.name} starts at ${startOffset} and locally at ${localStartOffset}`;
    if (last === null && fromOffset < localStartOffset)
      throw new Violation(LOCAL_DELETION, `${detail}, where no batch of its leader epoch ends`);
    for (const batch of lineageOf(lastBelow(last, localStartOffset), fromOffset)) {
      if (this.plan.hasUncleanElections ? this.ledger.everHad(batch) : this.ledger.has(batch)) continue;
      throw new Violation(LOCAL_DELETION, `${detail}, but ${describeBatch(batch)} is not remote`);
    }
  }
}
