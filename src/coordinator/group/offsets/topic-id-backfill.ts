import { ErrorCode } from '../../../base/errors.ts';
import type { Steps } from '../../../base/steps.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import { METADATA_TOPIC_ID, ZERO_UUID } from '../../../base/uuid.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { type CoordinatorResult, nonAtomicWriteResult } from '../../runtime/coordinator-result.ts';
import { type OffsetKey, offsetCommitRecord } from '../group-records.ts';
import type { GroupState } from '../group-state.ts';
import type { DeletedTopics } from './deleted-topic-cleaner.ts';

const OFFSETS_PER_STEP = 200;
const RETRY_DELAY_MS = 1000;
/** A reserved id, which matches no topic that is created later. */
const NO_TOPIC = METADATA_TOPIC_ID;

/**
 * Rewrites the offsets that Kafka or an earlier release stored without a topic id. They would otherwise pass
 * to a topic that is recreated while the shard has no coordinator.
 */
export class TopicIdBackfill {
  readonly #state: GroupState;
  readonly #timer = new CallbackTimer(() => this.#run());
  #deletedNames = new Set<string>();
  #steps: Steps<void> | null = null;
  #records: CoordinatorRecord[] = [];
  #needsScan = false;
  #isComplete = false;

  constructor(state: GroupState) {
    this.#state = state;
  }

  /** The topics deleted before the backfill completed. Their offsets without an id are obsolete. */
  get deletedNames(): ReadonlySet<string> {
    return this.#deletedNames;
  }

  onOffsetWithoutId(): void {
    this.#needsScan = true;
  }

  onTopicsDeleted(topics: DeletedTopics): void {
    if (!this.#isComplete) for (const { name } of topics.values()) this.#deletedNames.add(name);
  }

  onLoaded(): void {
    this.#continue(0);
  }

  #continue(delayMs: number): void {
    this.#isComplete = this.#steps === null && !this.#needsScan;
    // A fetch in progress may still use the old set.
    if (this.#isComplete) this.#deletedNames = new Set();
    else this.#state.context.schedule(this.#timer, delayMs);
  }

  #run(): void {
    const { config, context } = this.#state;
    // Rewrites need spare heap, and how much there is shows only when all shards have loaded.
    if (config.isLoadingShards?.() === true || context.memory.isHeapExhausted())
      this.#continue(RETRY_DELAY_MS);
    else context.perform(() => this.#step());
  }

  #step(): CoordinatorResult<null> {
    this.#records = [];
    this.#steps ??= this.#scan();
    if (this.#steps.next().done === true) this.#steps = null;
    return {
      ...nonAtomicWriteResult(this.#records, null),
      onSettled: (errorCode) => {
        if (errorCode !== ErrorCode.NONE) this.#needsScan = true;
        this.#continue(this.#steps === null ? RETRY_DELAY_MS : 0);
      },
    };
  }

  *#scan(): Steps<void> {
    const { offsets } = this.#state;
    this.#needsScan = false;
    for (const key of offsets.pendingKeys())
      if (offsets.committedAndPending(key).some(({ topicId }) => topicId === ZERO_UUID))
        this.#needsScan = true;
    let count = 0;
    // Iterating over a view would keep all old offsets in memory next to their rewritten copies.
    for (const groupId of groupIdsOf(this.#state)) {
      for (const [topic, partitions] of offsets.groupOffsets(groupId) ?? []) {
        for (const [partition, { topicId }] of partitions) {
          if (topicId === ZERO_UUID) this.#rewrite({ groupId, topic, partition });
          if (++count % OFFSETS_PER_STEP === 0) yield;
        }
      }
    }
  }

  #rewrite(key: OffsetKey): void {
    const { offsets, metadata } = this.#state;
    const offset = offsets.get(key);
    if (offset?.topicId !== ZERO_UUID) return;
    // A later record would supersede the transaction's offset. Deleted topics are left to their cleaner.
    if (offsets.hasPending(key) || this.#deletedNames.has(key.topic)) {
      this.#needsScan = true;
      return;
    }
    const topicId = metadata().topics.byName(key.topic)?.id ?? NO_TOPIC;
    this.#records.push(offsetCommitRecord(key, { ...offset, topicId }));
  }
}

function groupIdsOf({ offsets }: GroupState): string[] {
  return [...offsets.byGroup.view().keys()];
}
