import { ErrorCode } from '../../../base/errors.ts';
import type { Steps } from '../../../base/steps.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import { type Uuid, ZERO_UUID } from '../../../base/uuid.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { type CoordinatorResult, nonAtomicWriteResult } from '../../runtime/coordinator-result.ts';
import { type OffsetKey, offsetTombstone } from '../group-records.ts';
import type { GroupState } from '../group-state.ts';
import type { ShareGroups } from '../share/share-groups.ts';
import type { OffsetAndMetadata } from './offset-and-metadata.ts';

/** Number of groups and offsets scanned per step. */
const ENTRIES_PER_STEP = 1000;
const RETRY_DELAY_MS = 1000;

/** Deleted topics by id. */
export type DeletedTopics = ReadonlyMap<Uuid, { readonly name: string }>;

interface Round {
  readonly topics: DeletedTopics;
  readonly steps: Steps<void>;
}

/**
 * Deletes the committed and pending offsets of deleted topics. Each round scans all groups in bounded steps.
 * Offsets are matched by topic id, because the topic may have been recreated. An offset that was stored
 * without an id is matched by name. The first step of a round also drops the topics from share groups.
 */
export class DeletedTopicCleaner {
  readonly #state: GroupState;
  readonly #share: ShareGroups;
  readonly #timer = new CallbackTimer(() => this.resume());
  /** The topics of the next round. */
  #queued = new Map<Uuid, { readonly name: string }>();
  #round: Round | null = null;
  #records: CoordinatorRecord[] = [];
  #scanned = 0;

  constructor(state: GroupState, share: ShareGroups) {
    this.#share = share;
    this.#state = state;
  }

  add(topics: DeletedTopics): void {
    this.#enqueue(topics);
    this.resume();
  }

  /** Runs one step, unless the shard is still loading. The remaining steps run from a timer. */
  resume(): void {
    if (this.#round !== null || this.#queued.size > 0) this.#state.context.perform(() => this.#step());
  }

  #enqueue(topics: DeletedTopics): void {
    for (const [topicId, { name }] of topics) this.#queued.set(topicId, { name });
  }

  #retry(topics: DeletedTopics): void {
    this.#enqueue(topics);
    if (!this.#timer.scheduled) this.#state.context.schedule(this.#timer, RETRY_DELAY_MS);
  }

  #step(): CoordinatorResult<null> {
    this.#records = [];
    this.#scanned = 0;
    if (this.#round === null) {
      this.#records = this.#share.dropTopics(new Set(this.#queued.keys()));
      this.#round = { topics: this.#queued, steps: this.#scan(this.#queued) };
      this.#queued = new Map();
    }
    const { topics, steps } = this.#round;
    if (steps.next().done === true) this.#round = null;
    // New deletions start the next round immediately, but a mere retry waits.
    const isUrgent = this.#round !== null || [...this.#queued.keys()].some((id) => !topics.has(id));
    if (isUrgent || this.#queued.size > 0)
      this.#state.context.schedule(this.#timer, isUrgent ? 0 : RETRY_DELAY_MS);
    return {
      ...nonAtomicWriteResult(this.#records, null),
      onSettled: (errorCode) => {
        if (errorCode !== ErrorCode.NONE) this.#retry(topics);
      },
    };
  }

  *#scan(topics: DeletedTopics): Steps<void> {
    const { offsets } = this.#state;
    const names = new Set(Array.from(topics.values(), ({ name }) => name));
    // Both snapshots are taken together, so that a transaction cannot commit between them.
    const pending = [...offsets.pendingKeys()].filter(({ topic }) => names.has(topic));
    let isComplete = true;
    for (const [groupId, byTopic] of offsets.byGroup.view()) {
      for (const topic of names) {
        for (const partition of byTopic.get(topic)?.keys() ?? []) {
          if (!this.#clean({ groupId, topic, partition }, topics)) isComplete = false;
          if (++this.#scanned >= ENTRIES_PER_STEP) yield;
        }
      }
      if (++this.#scanned >= ENTRIES_PER_STEP) yield;
    }
    for (const key of pending) {
      if (!this.#clean(key, topics)) isComplete = false;
      if (++this.#scanned >= ENTRIES_PER_STEP) yield;
    }
    if (!isComplete) this.#enqueue(topics);
  }

  /**
   * A tombstone deletes a partition's committed and pending offsets alike. Returns false if it has to wait
   * for a transaction to end, because some of them belong to a recreated topic.
   */
  #clean(key: OffsetKey, topics: DeletedTopics): boolean {
    const isDeleted = ({ topicId }: OffsetAndMetadata): boolean =>
      topicId === ZERO_UUID || topics.has(topicId);
    const offsets = this.#state.offsets.committedAndPending(key);
    if (!offsets.some(isDeleted)) return true;
    if (!offsets.every(isDeleted)) return false;
    this.#records.push(offsetTombstone(key));
    return true;
  }
}
