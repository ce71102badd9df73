import type { Steps } from '../../../base/steps.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { MetadataCache } from '../../../broker/cluster/metadata-cache.ts';
import type { CommittedOffset } from '../../../broker/coordinators/group-coordinator.ts';
import { OffsetSpec } from '../../../client/list-offsets.ts';
import type { Clock } from '../../../io/clock.ts';
import { OffsetHistory } from './offset-history.ts';
import type { OffsetLookup, OffsetQuery } from './offset-lookup.ts';

const OFFSETS_PER_STEP = 256;
/** Limits on the timestamp lookups of one scrape. The next scrape continues where it stopped. */
const MAX_TIMESTAMP_LOOKUPS = 1024;
const MAX_LOOKUPS_PER_ROUND = 64;
const TIMESTAMP_LOOKUP_BUDGET_MS = 1000;

export interface PartitionLag extends CommittedOffset {
  /** The high watermark minus the committed offset. Null if the leader did not report it. */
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

export interface LagSample {
  readonly partitions: readonly PartitionLag[];
  readonly topics: readonly TopicLag[];
}

/** A partition for which at least one group has a committed offset. */
interface ConsumedPartition {
  readonly topic: string;
  readonly partition: number;
  minCommitted: number;
  /** Null if the lookup of the current scrape has failed. */
  endOffset: number | null;
  history: OffsetHistory | null;
}

type Commit = readonly [CommittedOffset, ConsumedPartition];

/** Computes the lag of the groups that this broker coordinates. */
export class ConsumerLag {
  readonly #lookup: OffsetLookup;
  readonly #metadataCache: MetadataCache;
  readonly #clock: Clock;
  /** The partitions of the previous scrape, whose histories the next one continues. */
  #consumed = new Map<`${Uuid}-${number}`, ConsumedPartition>();

  constructor(lookup: OffsetLookup, metadataCache: MetadataCache, clock: Clock) {
    this.#lookup = lookup;
    this.#metadataCache = metadataCache;
    this.#clock = clock;
  }

  /** @param offsets those of one group and topic must be adjacent */
  *sample(offsets: Iterable<CommittedOffset>): Steps<LagSample> {
    // Reading the commits before the end offsets keeps the lag of an active consumer from going negative.
    const commits = yield* this.#collect(offsets);
    yield* this.#lookup.run(this.#endOffsetQueries());
    yield* this.#extendHistories();
    return yield* summarize(commits);
  }

  *#collect(offsets: Iterable<CommittedOffset>): Steps<Commit[]> {
    const { topics } = this.#metadataCache.image;
    const previous = this.#consumed;
    const commits: Commit[] = [];
    let count = 0;
    this.#consumed = new Map();
    for (const committed of offsets) {
      if (++count % OFFSETS_PER_STEP === 0) yield;
      const { topic, partition, offset } = committed;
      const topicImage = topics.byName(topic);
      if (offset < 0 || topicImage?.partition(partition) === undefined) continue;
      const key = `${topicImage.id}-${partition}` as const;
      let consumed = this.#consumed.get(key);
      if (consumed === undefined) {
        const history = previous.get(key)?.history ?? null;
        consumed = { topic, partition, minCommitted: offset, endOffset: null, history };
        this.#consumed.set(key, consumed);
      }
      consumed.minCommitted = Math.min(consumed.minCommitted, offset);
      commits.push([committed, consumed]);
    }
    return commits;
  }

  *#endOffsetQueries(): Iterable<OffsetQuery> {
    const nowMs = this.#clock.wallMs();
    for (const consumed of this.#consumed.values()) {
      const onResult: OffsetQuery['onResult'] = (found) => {
        if (found === null) return;
        consumed.endOffset = found.offset;
        if (consumed.history === null) consumed.history = new OffsetHistory(nowMs, found.offset);
        else consumed.history.record(nowMs, found.offset, consumed.minCommitted);
      };
      yield {
        topic: consumed.topic,
        partition: consumed.partition,
        timestampMs: OffsetSpec.LATEST,
        onResult,
      };
    }
  }

  /** Uses record timestamps to date the records that were written before the scrapes began. */
  *#extendHistories(): Steps<void> {
    const deadlineMs = this.#clock.monotonicMs() + TIMESTAMP_LOOKUP_BUDGET_MS;
    const candidates = this.#consumed.values();
    let unfinished: ConsumedPartition[] = [];
    let lookups = 0;
    let visited = 0;
    while (lookups < MAX_TIMESTAMP_LOOKUPS && this.#clock.monotonicMs() < deadlineMs) {
      const extended: ConsumedPartition[] = [];
      const queries: OffsetQuery[] = [];
      while (queries.length < MAX_LOOKUPS_PER_ROUND) {
        const consumed = unfinished.pop() ?? candidates.next().value;
        if (consumed === undefined) break;
        if (++visited % OFFSETS_PER_STEP === 0) yield;
        const { topic, partition, history, endOffset, minCommitted } = consumed;
        const timestampMs = endOffset === null ? null : (history?.nextLookupMs(minCommitted) ?? null);
        if (timestampMs === null) continue;
        const onResult: OffsetQuery['onResult'] = (found) => {
          history?.extend(timestampMs, found);
          extended.push(consumed);
        };
        queries.push({ topic, partition, timestampMs, onResult });
      }
      if (queries.length === 0) return;
      lookups += queries.length;
      yield* this.#lookup.run(queries);
      unfinished = extended;
    }
  }
}

function* summarize(commits: readonly Commit[]): Steps<LagSample> {
  const partitions: PartitionLag[] = [];
  const topics: TopicLag[] = [];
  for (const [{ groupId, topic, partition, offset }, { endOffset, history }] of commits) {
    const lag = endOffset === null ? null : endOffset - offset;
    let total = topics.at(-1);
    if (total?.groupId !== groupId || total.topic !== topic) {
      total = {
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
      topics.push(total);
    }
    total.committedOffsets += offset;
    if (lag === null) total.unknownPartitions++;
    else total.knownPartitions++;
    if (lag !== null && lag > 0) {
      const ageMs = history?.ageMs(offset) ?? 0;
      total.lag += lag;
      total.maxLag = Math.max(total.maxLag, lag);
      total.maxAgeMs = Math.max(total.maxAgeMs, ageMs);
      if (lag > 1) total.maxBacklogAgeMs = Math.max(total.maxBacklogAgeMs, ageMs);
    }
    if (partitions.push({ groupId, topic, partition, offset, lag }) % OFFSETS_PER_STEP === 0) yield;
  }
  return { partitions, topics };
}
