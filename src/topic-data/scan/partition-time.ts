/**
 * Partition time is the highest timestamp up to an offset, as in Kafka Streams. Unlike a timestamp it
 * never decreases, so partitions can be merged by it: a late record is placed where it was appended.
 */
import { ClientError } from '../../client/client-error.ts';
import type { TimedOffset, TopicReader } from './topic-reader.ts';

/** A larger jump into the future is ignored, because it would delay the rest of the partition. */
const MAX_CLOCK_SKEW_MS = 60_000;
const SEARCH_RESOLUTION_MS = 1000;
const SEARCH_GROWTH_FACTOR = 16;
/** Enough for a transaction marker. */
const PROBE_BYTES = 256;

export class PartitionTime {
  /** -1 until a record has a timestamp. */
  valueMs = -1;
  readonly #horizonMs: number;

  constructor(nowMs: number) {
    this.#horizonMs = nowMs + MAX_CLOCK_SKEW_MS;
  }

  advance(timestampMs: number): number {
    const isOutlier = timestampMs > this.#horizonMs && this.valueMs >= 0 && this.valueMs <= this.#horizonMs;
    if (timestampMs > this.valueMs && !isOutlier) this.valueMs = timestampMs;
    return this.valueMs;
  }
}

/**
 * For one record in each partition, finds the record that determines its partition time, to within a second.
 * A backward scan has not read that record yet, so this bisects the time index. It takes a single request
 * unless a record is late. A failed lookup affects only the order of the merge.
 *
 * The result is null where the index leads to an aborted record or a transaction marker. A marker has the
 * broker's time, which hides the timestamps of all records that carry an earlier event time.
 */
export async function findPartitionTimes(
  reader: TopicReader,
  records: ReadonlyMap<number, TimedOffset>,
): Promise<Map<number, TimedOffset | null>> {
  const peaks = await bisect(reader, records);
  const targets = [...peaks]
    .filter(([partition, peak]) => peak !== records.get(partition))
    .map(([partition, { offset }]) => ({ partition, offset, maxBytes: PROBE_BYTES }));
  const results = new Map<number, TimedOffset | null>(peaks);
  for (const [partition, chunk] of await reader.fetch(targets)) {
    if (chunk instanceof ClientError || chunk.nextOffset === peaks.get(partition)?.offset) continue;
    if (chunk.batches[0] !== 0) results.set(partition, null);
  }
  return results;
}

async function bisect(
  reader: TopicReader,
  records: ReadonlyMap<number, TimedOffset>,
): Promise<Map<number, TimedOffset>> {
  const horizonMs = reader.ports.clock.wallMs() + MAX_CLOCK_SKEW_MS;
  const searches = [...records].map(([partition, best]) => ({
    partition,
    end: best.offset,
    best,
    limitMs: horizonMs,
  }));
  for (let stepMs = SEARCH_RESOLUTION_MS; ; stepMs *= SEARCH_GROWTH_FACTOR) {
    const probes = new Map<number, number>();
    for (const { partition, best, limitMs } of searches) {
      const lowMs = Math.max(0, best.timestampMs);
      if (limitMs - lowMs > SEARCH_RESOLUTION_MS)
        probes.set(partition, lowMs + Math.min(stepMs, Math.ceil((limitMs - lowMs) / 2)));
    }
    if (probes.size === 0) return new Map(searches.map(({ partition, best }) => [partition, best]));
    const results = await reader.lookUp(probes);
    for (const search of searches) {
      const [found, probeMs] = [results.get(search.partition), probes.get(search.partition)];
      if (found === undefined || probeMs === undefined) continue;
      if (found instanceof ClientError) search.limitMs = 0;
      else if (found.offset < search.end && found.timestampMs >= probeMs && found.timestampMs <= horizonMs)
        search.best = found;
      else search.limitMs = probeMs;
    }
  }
}
