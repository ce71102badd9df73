import type { Steps } from '../../../base/steps.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { type CoordinatorResult, writtenInParts } from '../../runtime/coordinator-result.ts';
import { offsetTombstone } from '../group-records.ts';
import type { GroupState } from '../group-state.ts';

/** Groups and offsets examined in one step. */
const LOOKED_AT_A_STEP = 1000;

/**
 * Deletes the offsets that groups have committed for deleted topics, in bounded steps. A new topic may be
 * created with the same name in the meantime, so a round deletes only offsets that existed when it started.
 */
export class DeletedTopics {
  readonly #state: GroupState;
  readonly #timer: CallbackTimer;
  /** Topics of the next round. */
  #waiting: string[] = [];
  #round: Steps<void> | null = null;
  #records: CoordinatorRecord[] = [];
  #looked = 0;

  constructor(state: GroupState) {
    this.#state = state;
    this.#timer = new CallbackTimer(() => state.context.perform(() => this.#step()));
  }

  /** Adds deleted topics. The first step runs at once, the others from a timer. */
  add(topics: readonly string[]): CoordinatorResult<null> {
    this.#waiting = this.#waiting.concat(topics);
    return this.#step();
  }

  #step(): CoordinatorResult<null> {
    this.#records = [];
    this.#looked = 0;
    if (this.#round === null) {
      this.#round = this.#lookAtAll(new Set(this.#waiting));
      this.#waiting = [];
    }
    if (this.#round.next().done === true) this.#round = null;
    if (this.#round !== null || this.#waiting.length > 0) this.#state.context.schedule(this.#timer, 0);
    return writtenInParts(this.#records, null);
  }

  *#lookAtAll(topics: ReadonlySet<string>): Steps<void> {
    const { offsets } = this.#state;
    const pending = [...offsets.pending()].filter(({ topic }) => topics.has(topic));
    for (const [groupId, byTopic] of offsets.byGroup.view()) {
      for (const topic of topics) {
        for (const [partition, seen] of byTopic.get(topic) ?? []) {
          const key = { groupId, topic, partition };
          if (offsets.get(key) === seen) this.#records.push(offsetTombstone(key));
          if (++this.#looked >= LOOKED_AT_A_STEP) yield;
        }
      }
      if (++this.#looked >= LOOKED_AT_A_STEP) yield;
    }
    // Offsets of transactions that were open when the round started, unless another offset was committed
    // there.
    for (const key of pending) {
      if (offsets.hasPending(key)) this.#records.push(offsetTombstone(key));
      if (++this.#looked >= LOOKED_AT_A_STEP) yield;
    }
  }
}
