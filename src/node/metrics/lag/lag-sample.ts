import type { CommittedOffset } from '../../../broker/coordinators/group-coordinator.ts';
import { isShortLabel, OVERFLOW_LABEL } from '../exposition.ts';

export interface PartitionLag extends CommittedOffset {
  /** Null if the leader did not report its offsets. */
  readonly lag: number | null;
}

/** The lag of one group on one topic, over the partitions whose lag is known. */
export interface TopicLag {
  readonly groupId: string;
  readonly topic: string;
  committedOffsets: number;
  lag: number;
  maxLag: number;
  maxAgeMs: number;
  /** Like `maxAgeMs`, but only of the partitions with a lag above 1. */
  maxBacklogAgeMs: number;
  knownPartitions: number;
  unknownPartitions: number;
}

/** The lag rows of one scrape. Rows over the series limit are combined as they arrive, to bound memory. */
export class LagSample {
  readonly #maxRows: number;
  readonly #partitions: PartitionLag[] = [];
  readonly #topics: TopicLag[] = [];
  #otherPartitionLag: number | null = null;
  #otherTopics: TopicLag | null = null;

  constructor(maxRows: number) {
    this.#maxRows = maxRows;
  }

  get partitions(): readonly PartitionLag[] {
    const other = { groupId: OVERFLOW_LABEL, topic: OVERFLOW_LABEL, partition: -1, offset: -1 };
    return [...this.#partitions, { ...other, lag: this.#otherPartitionLag }];
  }

  get topics(): readonly TopicLag[] {
    return this.#topics.concat(this.#otherTopics ?? []);
  }

  /** The offsets of one group and topic must be added consecutively. */
  add(committed: CommittedOffset, lag: number | null, ageMs: number): void {
    if (this.#partitions.length < this.#maxRows && isShortLabel(committed.groupId))
      this.#partitions.push({ ...committed, lag });
    else if (lag !== null) this.#otherPartitionLag = (this.#otherPartitionLag ?? 0) + lag;
    const total = this.#totalOf(committed);
    total.committedOffsets += committed.offset;
    if (lag === null) total.unknownPartitions++;
    else total.knownPartitions++;
    if (lag === null || lag <= 0) return;
    total.lag += lag;
    total.maxLag = Math.max(total.maxLag, lag);
    total.maxAgeMs = Math.max(total.maxAgeMs, ageMs);
    if (lag > 1) total.maxBacklogAgeMs = Math.max(total.maxBacklogAgeMs, ageMs);
  }

  #totalOf({ groupId, topic }: CommittedOffset): TopicLag {
    const last = this.#topics.at(-1);
    if (last?.groupId === groupId && last.topic === topic) return last;
    if (this.#topics.length >= this.#maxRows || !isShortLabel(groupId))
      return (this.#otherTopics ??= emptyTotal(OVERFLOW_LABEL, OVERFLOW_LABEL));
    const total = emptyTotal(groupId, topic);
    this.#topics.push(total);
    return total;
  }
}

function emptyTotal(groupId: string, topic: string): TopicLag {
  return {
    groupId,
    topic,
    committedOffsets: 0,
    lag: 0,
    maxLag: 0,
    maxAgeMs: 0,
    maxBacklogAgeMs: 0,
    knownPartitions: 0,
    unknownPartitions: 0,
  };
}
