import { partitionKey } from '../../../base/partition-key.ts';
import type { Steps } from '../../../base/steps.ts';
import type { MetadataCache } from '../../../broker/cluster/metadata-cache.ts';
import type { CommittedOffset } from '../../../broker/coordinators/group-coordinator.ts';
import type { HighWatermarkQuery } from '../../../broker/share/share-services.ts';
import type { Clock } from '../../../io/clock.ts';
import type { TopicsImage } from '../../../metadata/topics/topics-image.ts';
import { LagSample } from './lag-sample.ts';
import { OffsetHistory } from './offset-history.ts';
import type { OffsetLookup, OffsetQuery } from './offset-lookup.ts';

const OFFSETS_PER_STEP = 256;
/** Limits on the timestamp lookups of one scrape. The next scrape continues where it stopped. */
const MAX_TIMESTAMP_LOOKUPS = 1024;
const MAX_LOOKUPS_PER_ROUND = 64;
const TIMESTAMP_LOOKUP_BUDGET_MS = 1000;

/** A partition for which at least one group has a committed offset. */
interface ConsumedPartition {
  readonly topic: string;
  readonly partition: number;
  minCommitted: number;
  startOffset: number;
  /** Null if the lookup of the current scrape has failed. */
  endOffset: number | null;
  history: OffsetHistory | null;
}

/** Computes the lag of the groups that this broker coordinates. */
export class ConsumerLag {
  readonly #lookup: OffsetLookup;
  readonly #metadataCache: MetadataCache;
  readonly #clock: Clock;
  /** The partitions of the previous scrape, whose histories the next one continues. */
  #consumed = new Map<string, ConsumedPartition>();

  constructor(lookup: OffsetLookup, metadataCache: MetadataCache, clock: Clock) {
    this.#lookup = lookup;
    this.#metadataCache = metadataCache;
    this.#clock = clock;
  }

  /** @param offsets a snapshot that is iterated twice; those of one group and topic must be adjacent */
  *sample(offsets: Iterable<CommittedOffset>, maxRows: number): Steps<LagSample> {
    const { topics } = this.#metadataCache.image;
    // Reading the commits before the end offsets keeps the lag of an active consumer from going negative.
    yield* this.#collect(offsets, topics);
    yield* this.#lookup.findBounds(this.#boundsQueries());
    yield* this.#extendHistories();
    const sample = new LagSample(maxRows);
    yield* visitCommits(offsets, topics, (committed, key) => {
      const { startOffset, endOffset, history } = this.#consumed.get(key) as ConsumedPartition;
      // Deleted records can no longer be consumed.
      const position = Math.max(committed.offset, startOffset);
      const lag = endOffset === null ? null : endOffset - position;
      sample.add(committed, lag, lag !== null && lag > 0 ? (history?.ageMs(position) ?? 0) : 0);
    });
    return sample;
  }

  *#collect(offsets: Iterable<CommittedOffset>, topics: TopicsImage): Steps<void> {
    const previous = this.#consumed;
    this.#consumed = new Map();
    yield* visitCommits(offsets, topics, ({ topic, partition, offset }, key) => {
      const consumed = this.#consumed.get(key);
      if (consumed !== undefined) consumed.minCommitted = Math.min(consumed.minCommitted, offset);
      else {
        const history = previous.get(key)?.history ?? null;
        this.#consumed.set(key, {
          topic,
          partition,
          minCommitted: offset,
          startOffset: 0,
          endOffset: null,
          history,
        });
      }
    });
  }

  *#boundsQueries(): Iterable<HighWatermarkQuery> {
    const nowMs = this.#clock.wallMs();
    for (const consumed of this.#consumed.values()) {
      const onResult: HighWatermarkQuery['onResult'] = (endOffset, startOffset) => {
        consumed.startOffset = startOffset;
        consumed.endOffset = endOffset;
        consumed.minCommitted = Math.max(consumed.minCommitted, startOffset);
        if (consumed.history === null) consumed.history = new OffsetHistory(nowMs, endOffset);
        else consumed.history.record(nowMs, endOffset, consumed.minCommitted);
      };
      yield { topic: consumed.topic, partition: consumed.partition, onResult };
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

/** Visits the commits of existing partitions. The key differs for a recreated topic. */
function* visitCommits(
  offsets: Iterable<CommittedOffset>,
  topics: TopicsImage,
  visit: (committed: CommittedOffset, key: string) => void,
): Steps<void> {
  let count = 0;
  for (const committed of offsets) {
    if (++count % OFFSETS_PER_STEP === 0) yield;
    const topic = topics.byName(committed.topic);
    if (committed.offset >= 0 && topic?.partition(committed.partition) !== undefined)
      visit(committed, partitionKey(topic.id, committed.partition));
  }
}
