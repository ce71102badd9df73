import type { Steps } from '../../../base/steps.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { type CoordinatorResult, nonAtomicWriteResult } from '../../runtime/coordinator-result.ts';
import { offsetTombstone } from '../group-records.ts';
import type { GroupState } from '../group-state.ts';

/** Number of groups and offsets scanned per step. */
const ENTRIES_PER_STEP = 1000;

/**
 * Deletes the committed and pending offsets of deleted topics. Each round scans all groups in bounded steps.
 * A topic may be recreated under the same name during a round, so the round deletes only the offsets of
 * partitions that had one when it started.
 */
export class DeletedTopicCleaner {
  readonly #state: GroupState;
  readonly #timer: CallbackTimer;
  /** Topics queued for the next round. */
  #queuedTopics: string[] = [];
  #round: Steps<void> | null = null;
  #records: CoordinatorRecord[] = [];
  #scanned = 0;

  constructor(state: GroupState) {
    this.#state = state;
    this.#timer = new CallbackTimer(() => state.context.perform(() => this.#step()));
  }

  /**
   * Queues deleted topics and runs one step, which starts a round unless one is in progress. The remaining
   * steps run from a timer.
   */
  add(topics: readonly string[]): CoordinatorResult<null> {
    this.#queuedTopics = this.#queuedTopics.concat(topics);
    return this.#step();
  }

  #step(): CoordinatorResult<null> {
    this.#records = [];
    this.#scanned = 0;
    if (this.#round === null) {
      this.#round = this.#scan(new Set(this.#queuedTopics));
      this.#queuedTopics = [];
    }
    if (this.#round.next().done === true) this.#round = null;
    if (this.#round !== null || this.#queuedTopics.length > 0) this.#state.context.schedule(this.#timer, 0);
    return nonAtomicWriteResult(this.#records, null);
  }

  *#scan(topics: ReadonlySet<string>): Steps<void> {
    const { offsets } = this.#state;
    const pending = [...offsets.pendingKeys()].filter(({ topic }) => topics.has(topic));
    for (const [groupId, byTopic] of offsets.byGroup.view()) {
      for (const topic of topics) {
        for (const [partition, offset] of byTopic.get(topic) ?? []) {
          const key = { groupId, topic, partition };
          // Keep an offset that was committed again after the round started.
          if (offsets.get(key) === offset) this.#records.push(offsetTombstone(key));
          if (++this.#scanned >= ENTRIES_PER_STEP) yield;
        }
      }
      if (++this.#scanned >= ENTRIES_PER_STEP) yield;
    }
    // Also delete the offsets of transactions that were open when the round started, if they are still
    // pending.
    for (const key of pending) {
      if (offsets.hasPending(key)) this.#records.push(offsetTombstone(key));
      if (++this.#scanned >= ENTRIES_PER_STEP) yield;
    }
  }
}
