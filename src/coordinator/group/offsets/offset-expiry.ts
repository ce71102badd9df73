import type { Steps } from '../../../base/steps.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { type CoordinatorResult, nonAtomicWriteResult } from '../../runtime/coordinator-result.ts';
import { offsetTombstone } from '../group-records.ts';
import type { GroupState } from '../group-state.ts';
import type { Group } from '../group.ts';
import { isMirroredOffsetRetained } from './mirrored-offsets.ts';
import type { OffsetAndMetadata } from './offset-and-metadata.ts';

/** Number of groups and offsets scanned per step, which also bounds the tombstones written. */
const OFFSETS_PER_STEP = 1000;

/**
 * Deletes offsets that have been unused for `offsets.retention.minutes`, and groups that have no offsets or
 * members left (KIP-211). A round starts `offsets.retention.check.interval.ms` after the previous one has
 * finished. It scans, in bounded steps, the groups that existed when it started.
 */
export class OffsetExpiry {
  readonly #state: GroupState;
  readonly #timer: CallbackTimer;
  /** The current round, or null between rounds. */
  #round: Steps<void> | null = null;
  #records: CoordinatorRecord[] = [];
  #scanned = 0;

  constructor(state: GroupState) {
    this.#state = state;
    this.#timer = new CallbackTimer(() => state.context.perform(() => this.#step()));
  }

  /** Schedules the first round after one interval. */
  start(): void {
    this.#state.context.schedule(this.#timer, this.#state.config.offsetsRetentionCheckIntervalMs);
  }

  #step(): CoordinatorResult<null> {
    const { context, config } = this.#state;
    this.#records = [];
    this.#scanned = 0;
    this.#round ??= this.#scanGroups();
    if (this.#round.next().done === true) this.#round = null;
    context.schedule(this.#timer, this.#round === null ? config.offsetsRetentionCheckIntervalMs : 0);
    return nonAtomicWriteResult(this.#records, null);
  }

  *#scanGroups(): Steps<void> {
    for (const groupId of this.#state.groups.view().keys()) {
      yield* this.#scanGroup(groupId);
      if (++this.#scanned >= OFFSETS_PER_STEP) yield;
    }
  }

  /**
   * The state may change between steps, so each offset is re-read, and a group whose scan spans several steps
   * is not deleted until a later round.
   */
  *#scanGroup(groupId: string): Steps<void> {
    const { groups, offsets } = this.#state;
    let group = groups.get(groupId);
    let allOffsetsExpired = true;
    for (const [topic, partitions] of offsets.groupOffsets(groupId) ?? []) {
      for (const partition of partitions.keys()) {
        if (group === undefined) return;
        const key = { groupId, topic, partition };
        const offset = offsets.get(key);
        if (offset !== undefined && this.#isExpired(group, topic, offset) && !offsets.hasPending(key))
          this.#records.push(offsetTombstone(key));
        else allOffsetsExpired = false;
        if (++this.#scanned < OFFSETS_PER_STEP) continue;
        allOffsetsExpired = false;
        yield;
        group = groups.get(groupId);
      }
    }
    // A share group's progress is not in committed offsets, so it never expires.
    if (group === undefined || !allOffsetsExpired || group.type === 'share') return;
    if (group.isEmpty && !offsets.hasPendingOffsets(groupId)) group.delete(this.#records);
  }

  #isExpired(group: Group, topic: string, offset: OffsetAndMetadata): boolean {
    const sinceMs = group.unusedSinceMs(offset);
    if (sinceMs === null || group.isSubscribedTo(topic)) return false;
    const { context, config } = this.#state;
    if (offset.isMirrored === true && isMirroredOffsetRetained(this.#state, topic, offset)) return false;
    if (offset.expireTimestampMs >= 0) return context.wallMs >= offset.expireTimestampMs;
    return context.wallMs - sinceMs >= config.offsetsRetentionMs;
  }
}
