import { ErrorCode } from '../../base/errors.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { METADATA } from '../../client/apis.ts';
import { ClientError, responseError } from '../../client/client-error.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { StopCause } from '../../protocol/mirrors/mirror-state.ts';
import type { RecordSink, RecordSource, SourceThrottle } from '../record-source.ts';
import { Sleeper } from '../sleeper.ts';
import { SourceFetcher } from './source-fetcher.ts';
import { SourcePosition } from './source-position.ts';
import { describeError, request } from './validation.ts';

/** A deposed leader that is cut off from its controller keeps responding without an error. */
const METADATA_MAX_AGE_MS = 30_000;
const MIN_LOOKUP_INTERVAL_MS = 100;
/** A broker's metadata may be stale, so it must contradict the copy for this long before that stops. */
const MISMATCH_CONFIRMATION_MS = 10_000;
/** Version 7 (Kafka 2.1) has leader epochs. */
const METADATA_WITH_EPOCHS = { ...METADATA, minVersion: 7 };

/** Finds the source leader of each sink, after checking that the cluster and the topic are still the same. */
export class ClusterSource implements RecordSource {
  readonly #cluster: Cluster;
  readonly #clusterId: string;
  readonly #throttle: SourceThrottle;
  readonly #sleeper: Sleeper;
  readonly #fetchers = new Map<number, SourceFetcher>();
  readonly #unassigned = new Set<RecordSink>();
  readonly #positions = new Map<RecordSink, SourcePosition>();
  /** When the current series of mismatches began, by topic ID, topic and partition. */
  readonly #mismatches = new Map<string, number>();
  #isIdle = false;

  constructor(cluster: Cluster, clusterId: string, throttle: SourceThrottle) {
    this.#cluster = cluster;
    this.#clusterId = clusterId;
    this.#throttle = throttle;
    this.#sleeper = new Sleeper(cluster.ports.clock);
    runSteps(cluster.ports.clock, this.#run(), (error) => {
      if (error !== null) throw error;
    });
  }

  add(sink: RecordSink): void {
    this.#unassigned.add(sink);
    if (this.#isIdle) this.#sleeper.wake();
  }

  remove(sink: RecordSink): void {
    const position = this.#positions.get(sink);
    this.#unassigned.delete(sink);
    this.#positions.delete(sink);
    if (position !== undefined) this.#fetcherOf(position).remove(position);
  }

  confirmedMs(sink: RecordSink): number {
    const position = this.#positions.get(sink);
    return position === undefined ? 0 : this.#fetcherOf(position).confirmedMs(position);
  }

  close(): void {
    this.#cluster.close();
    this.#sleeper.close();
    for (const fetcher of this.#fetchers.values()) fetcher.close();
  }

  #fetcherOf({ leaderId }: SourcePosition): SourceFetcher {
    let fetcher = this.#fetchers.get(leaderId);
    if (fetcher === undefined)
      this.#fetchers.set(leaderId, (fetcher = new SourceFetcher(this.#cluster, leaderId, this.#throttle)));
    return fetcher;
  }

  *#run(): Steps<void> {
    const { clock } = this.#cluster.ports;
    for (let refreshMs = 0; !this.#cluster.closed; ) {
      this.#isIdle = this.#unassigned.size === 0;
      if (this.#isIdle) yield* this.#sleeper.sleep(Math.max(0, refreshMs - clock.monotonicMs()));
      this.#isIdle = false;
      yield* this.#sleeper.sleep(MIN_LOOKUP_INTERVAL_MS);
      const isRefresh = clock.monotonicMs() >= refreshMs;
      if (isRefresh) refreshMs = clock.monotonicMs() + METADATA_MAX_AGE_MS;
      const sinks = [...this.#unassigned, ...(isRefresh ? this.#positions.keys() : [])];
      this.#unassigned.clear();
      try {
        if (sinks.length > 0) yield* this.#lookUp(sinks);
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        for (const sink of sinks)
          if (!this.#positions.has(sink)) sink.interrupt(`Cannot reach the source: ${error.message}`);
      }
    }
  }

  *#lookUp(sinks: readonly RecordSink[]): Steps<void> {
    const cluster = this.#cluster;
    const topics = [...new Set(sinks.map(({ topic }) => topic))].map((name) => ({ name }));
    const response = yield* request(cluster, 'any', METADATA_WITH_EPOCHS, {
      topics,
      allowAutoTopicCreation: false,
    });
    if (response.errorCode !== ErrorCode.NONE) throw responseError('Metadata', response.errorCode);
    const clusterId = response.clusterId ?? '';
    if (clusterId === this.#clusterId) {
      cluster.metadata.apply(response);
      this.#connectToRandomBroker();
    }
    for (const sink of sinks) {
      if (sink.isEnded) continue;
      if (clusterId === this.#clusterId) this.#assign(sink);
      else
        this.#onMismatch(
          sink,
          'source-cluster-changed',
          `The source's cluster ID is now ${clusterId} instead of ${this.#clusterId}.`,
        );
      yield;
    }
  }

  /** Lookups use open connections, which must not all lead to one broker with stale metadata. */
  #connectToRandomBroker(): void {
    const cluster = this.#cluster;
    const ids = [...cluster.metadata.brokers.keys()];
    const id = ids[cluster.ports.random.below(Math.max(1, ids.length))];
    if (id !== undefined && cluster.pendingRequestCount(id) === 0)
      cluster.send(
        id,
        METADATA,
        () => ({ topics: [], allowAutoTopicCreation: false }),
        {},
        () => undefined,
      );
  }

  #assign(sink: RecordSink): void {
    const { metadata } = this.#cluster;
    const { topic, partition, sourceTopicId } = sink;
    const { errorCode = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, topicId = ZERO_UUID } =
      metadata.topic(topic) ?? {};
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      return sink.interrupt('The source no longer has the topic; fail it over to keep it, or delete it here');
    if (errorCode !== ErrorCode.NONE) return sink.interrupt(describeError('Metadata', errorCode));
    const hasIds = topicId !== ZERO_UUID && sourceTopicId !== ZERO_UUID;
    if (hasIds && topicId !== sourceTopicId)
      return this.#onMismatch(
        sink,
        'source-recreated',
        `The source's topic was recreated: its ID is now ${topicId} instead of ${sourceTopicId}.`,
      );
    const leaderId = metadata.leader(topic, partition);
    const leaderEpoch = metadata.leaderEpoch(topic, partition);
    const current = this.#positions.get(sink);
    if (current !== undefined) {
      if (current.leaderEpoch !== leaderEpoch) sink.interrupt("The source partition's leader has changed");
      return;
    }
    if (leaderId < 0 || leaderEpoch < 0) return sink.interrupt('The source partition has no leader');
    if (leaderEpoch < (sink.lastCopied?.sourceEpoch ?? 0)) {
      const reason = `The source's leader epoch has gone back to ${leaderEpoch}`;
      if (hasIds) return sink.interrupt(`${reason}; its metadata is stale, or was restored from a backup`);
      return this.#onMismatch(sink, 'source-recreated', `${reason}, so its topic was recreated.`);
    }
    if (this.#mismatches.size > 0) this.#mismatches.delete(keyOf(sink));
    const position = new SourcePosition(sink, topicId, leaderId, leaderEpoch);
    this.#positions.set(sink, position);
    this.#fetcherOf(position).add(position);
  }

  #onMismatch(sink: RecordSink, cause: StopCause, reason: string): void {
    const nowMs = this.#cluster.ports.clock.monotonicMs();
    const sinceMs = this.#mismatches.get(keyOf(sink)) ?? nowMs;
    this.#mismatches.set(keyOf(sink), sinceMs);
    if (nowMs - sinceMs < MISMATCH_CONFIRMATION_MS) return sink.interrupt(reason);
    this.#mismatches.delete(keyOf(sink));
    sink.stop(cause, reason);
  }
}

function keyOf({ sourceTopicId, topic, partition }: RecordSink): string {
  return `${sourceTopicId}/${topic}/${partition}`;
}
