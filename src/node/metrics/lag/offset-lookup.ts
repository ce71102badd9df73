import { ErrorCode } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import { partitionKey } from '../../../base/partition-key.ts';
import { limitRepeats } from '../../../base/repeat-limiter.ts';
import type { Steps } from '../../../base/steps.ts';
import type { MetadataCache } from '../../../broker/cluster/metadata-cache.ts';
import type { HighWatermarkQuery } from '../../../broker/share/share-services.ts';
import { LIST_OFFSETS } from '../../../client/apis.ts';
import { ClientError } from '../../../client/client-error.ts';
import type { PeerAddress, PeerConnections } from '../../../client/connection/peer-connections.ts';
import { OffsetSpec } from '../../../client/list-offsets.ts';
import type { Clock } from '../../../io/clock.ts';
import type { LookupCallback } from '../../../log/read/timestamp-lookup.ts';
import type { ListOffsetsResponse } from '../../../protocol/messages/list-offsets.ts';
import type { Partition } from '../../../replication/partition.ts';

/** Well below Prometheus's default scrape timeout of 10 s, so an unresponsive peer does not fail a scrape. */
export const LOOKUP_TIMEOUT_MS = 2000;
/** Bounds the time to encode a request and decode its response. */
const MAX_PARTITIONS_PER_REQUEST = 1000;
const LOCAL_LOOKUPS_PER_STEP = 256;
const WARNING_LIMIT = { maxPerInterval: 1, intervalMs: 10 * 60_000 };
const CONSUMER_REPLICA_ID = -1;

export interface OffsetQuery {
  readonly topic: string;
  readonly partition: number;
  /** A timestamp, `OffsetSpec.LATEST` or `OffsetSpec.EARLIEST`. */
  readonly timestampMs: number;
  /** Not called if the lookup fails. Null means that no record has such a timestamp. */
  readonly onResult: (found: { readonly offset: number; readonly timestampMs: number } | null) => void;
}

export interface OffsetLookupOptions {
  readonly nodeId: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metadataCache: MetadataCache;
  readonly connections: PeerConnections;
  readonly addressOf: (brokerId: number) => PeerAddress | null;
  readonly localReplica: (topic: string, partition: number) => Partition | null;
}

/** The lookups that one call of `OffsetLookup.run` waits for. */
class Round {
  #pending = 0;
  #isOver = false;
  #onOver: (() => void) | null = null;

  /** Returns the callback for a new lookup. It passes a result to `onResult` unless the round is over. */
  expect<Args extends unknown[]>(onResult: (...args: Args) => void): (...args: Args) => void {
    this.#pending++;
    return (...args) => {
      if (this.#isOver) return;
      onResult(...args);
      if (--this.#pending === 0) this.#onOver?.();
    };
  }

  *wait(clock: Clock): Steps<void> {
    if (this.#pending === 0) return;
    yield (resume) => {
      const end = (): void => {
        this.#isOver = true;
        clock.cancel(timer);
        resume();
      };
      const timer = clock.schedule(clock.monotonicMs() + LOOKUP_TIMEOUT_MS, end);
      this.#onOver = end;
    };
  }
}

/** Looks up offsets on the partition leaders: directly on this broker, and with ListOffsets on the others. */
export class OffsetLookup {
  readonly #options: OffsetLookupOptions;
  readonly #logger: Logger;
  /** Local searches that have not completed, including those of runs that have timed out. */
  #localSearches = 0;

  constructor(options: OffsetLookupOptions) {
    this.#options = options;
    const monotonicMs = (): number => options.clock.monotonicMs();
    this.#logger = limitRepeats(options.logger, { ...WARNING_LIMIT, monotonicMs }).logger;
  }

  /** Looks up each partition once, however many queries name it. ListOffsets rejects duplicates. */
  *findBounds(queries: Iterable<HighWatermarkQuery>): Steps<void> {
    const byPartition = new Map<string, HighWatermarkQuery[]>();
    let count = 0;
    for (const query of queries) {
      const key = partitionKey(query.topic, query.partition);
      if (byPartition.get(key)?.push(query) === undefined) byPartition.set(key, [query]);
      if (++count % LOCAL_LOOKUPS_PER_STEP === 0) yield;
    }
    // The start comes first, so that it is never above the end. A silent leader is waited for only once.
    const endQueries: OffsetQuery[] = [];
    const startQueries = Array.from(byPartition.values(), (group): OffsetQuery => {
      const { topic, partition } = group[0] as HighWatermarkQuery;
      const onStart: OffsetQuery['onResult'] = (start) => {
        const onResult: OffsetQuery['onResult'] = (end) => {
          if (end !== null) for (const query of group) query.onResult(end.offset, start?.offset ?? 0);
        };
        endQueries.push({ topic, partition, timestampMs: OffsetSpec.LATEST, onResult });
      };
      return { topic, partition, timestampMs: OffsetSpec.EARLIEST, onResult: onStart };
    });
    yield* this.run(startQueries);
    yield* this.run(endQueries);
  }

  /** Runs at most one query per partition and waits up to `LOOKUP_TIMEOUT_MS` for the results. */
  *run(queries: Iterable<OffsetQuery>): Steps<void> {
    const { clock, metadataCache, nodeId } = this.#options;
    const round = new Round();
    const isDiskStalled = this.#localSearches > 0;
    const byLeader = new Map<number, OffsetQuery[]>();
    let count = 0;
    for (const query of queries) {
      const { leaderId } = metadataCache.leader(query.topic, query.partition);
      if (leaderId === nodeId) {
        if (query.timestampMs < 0 || !isDiskStalled) this.#lookUpLocally(round, query);
      } else {
        const batch = byLeader.get(leaderId) ?? [];
        byLeader.set(leaderId, batch);
        if (batch.push(query) === MAX_PARTITIONS_PER_REQUEST) this.#send(round, leaderId, batch.splice(0));
      }
      // A timestamp search reads the log, so it gets a step of its own.
      if (++count % LOCAL_LOOKUPS_PER_STEP === 0 || query.timestampMs >= 0) yield;
    }
    for (const [leaderId, batch] of byLeader) this.#send(round, leaderId, batch);
    yield* round.wait(clock);
  }

  #lookUpLocally(round: Round, { topic, partition, timestampMs, onResult }: OffsetQuery): void {
    const replica = this.#options.localReplica(topic, partition);
    if (replica?.hasCurrentHighWatermark !== true || replica.log === null) return;
    if (timestampMs < 0) {
      const offset = timestampMs === OffsetSpec.LATEST ? replica.highWatermark : replica.log.logStartOffset;
      onResult({ offset, timestampMs: -1 });
      return;
    }
    const onSearched = round.expect<Parameters<LookupCallback>>((errorCode, found) => {
      if (errorCode === ErrorCode.NONE) onResult(found);
    });
    this.#localSearches++;
    replica.findTimestamp({ timestampMs, estimatesRemote: true }, (errorCode, found) => {
      this.#localSearches--;
      onSearched(errorCode, found);
    });
  }

  #send(round: Round, leaderId: number, queries: readonly OffsetQuery[]): void {
    const address = this.#options.addressOf(leaderId);
    if (address === null || queries.length === 0) return;
    const topics = [...Map.groupBy(queries, ({ topic }) => topic)].map(([name, partitions]) => ({
      name,
      partitions: partitions.map(({ partition, timestampMs }) => ({
        partitionIndex: partition,
        timestamp: timestampMs,
      })),
    }));
    const request = {
      replicaId: CONSUMER_REPLICA_ID,
      topics,
      timeoutMs: LOOKUP_TIMEOUT_MS,
      estimatesRemote: true,
    };
    const onResponse = round.expect((response: ListOffsetsResponse | ClientError) => {
      if (!(response instanceof ClientError)) this.#deliver(queries, response);
    });
    this.#options.connections.send(address, LIST_OFFSETS, request, {}, onResponse);
  }

  #deliver(queries: readonly OffsetQuery[], response: ListOffsetsResponse): void {
    const byPartition = new Map(queries.map((query) => [partitionKey(query.topic, query.partition), query]));
    for (const { name, partitions } of response.topics) {
      for (const { partitionIndex, errorCode, offset, timestamp } of partitions) {
        if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
          this.#logger.warn(
            'Failed to compute consumer lag: the inter-broker principal needs Describe on the topic',
            {
              event: 'metrics.lag_lookup_denied',
              topic: name,
            },
          );
        if (errorCode !== ErrorCode.NONE) continue;
        const found = offset < 0 ? null : { offset, timestampMs: Number(timestamp) };
        byPartition.get(partitionKey(name, partitionIndex))?.onResult(found);
      }
    }
  }
}
