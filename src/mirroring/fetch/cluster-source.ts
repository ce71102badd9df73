import { ErrorCode } from '../../base/errors.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { METADATA } from '../../client/apis.ts';
import { ClientError, responseError } from '../../client/client-error.ts';
import type { Cluster, Target } from '../../client/cluster.ts';
import type { StopCause } from '../../protocol/mirrors/mirror-state.ts';
import type { RecordSink, RecordSource, SourceThrottle } from '../record-source.ts';
import { Sleeper } from '../sleeper.ts';
import { SourceFetcher } from './source-fetcher.ts';
import { SourceMembership } from './source-membership.ts';
import { SourcePosition } from './source-position.ts';
import { describeError, request } from './validation.ts';

/** A leader with stale metadata does not know that it has been replaced. */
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
  readonly #membership: SourceMembership;
  /** A broker that has reported a change of the source's brokers. */
  #refreshFrom: number | null = null;
  #isIdle = false;

  constructor(cluster: Cluster, clusterId: string, throttle: SourceThrottle) {
    this.#cluster = cluster;
    this.#clusterId = clusterId;
    this.#throttle = throttle;
    this.#sleeper = new Sleeper(cluster.ports.clock);
    this.#membership = new SourceMembership(cluster, (brokerId, listed) =>
      this.#onBrokersListed(brokerId, listed),
    );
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
    if (position === undefined) return 0;
    const leaseEndMs =
      this.#cluster.ports.clock.wallMs() + this.#membership.remainingLeaseMs(position.leaderId);
    return Math.max(0, Math.min(this.#fetcherOf(position).confirmedMs(position), leaseEndMs));
  }

  close(): void {
    this.#cluster.close();
    this.#sleeper.close();
    this.#membership.close();
    for (const fetcher of this.#fetchers.values()) fetcher.close();
  }

  #fetcherOf({ leaderId }: SourcePosition): SourceFetcher {
    let fetcher = this.#fetchers.get(leaderId);
    if (fetcher === undefined)
      this.#fetchers.set(leaderId, (fetcher = new SourceFetcher(this.#cluster, leaderId, this.#throttle)));
    return fetcher;
  }

  #onBrokersListed(brokerId: number, listed: ReadonlySet<number>): void {
    const lacksLeader = [...this.#fetchers].some(([id, { isEmpty }]) => !isEmpty && !listed.has(id));
    if (!lacksLeader && [...listed].every((id) => this.#cluster.metadata.brokers.has(id))) return;
    this.#refreshFrom = brokerId;
    if (this.#isIdle) this.#sleeper.wake();
  }

  *#run(): Steps<void> {
    const { clock } = this.#cluster.ports;
    for (let refreshMs = 0; !this.#cluster.closed;) {
      this.#isIdle = this.#unassigned.size === 0;
      if (this.#isIdle) yield* this.#sleeper.sleep(Math.max(0, refreshMs - clock.monotonicMs()));
      this.#isIdle = false;
      yield* this.#sleeper.sleep(MIN_LOOKUP_INTERVAL_MS);
      const target = this.#refreshFrom ?? 'any';
      this.#refreshFrom = null;
      const isRefresh = target !== 'any' || clock.monotonicMs() >= refreshMs;
      if (isRefresh) refreshMs = clock.monotonicMs() + METADATA_MAX_AGE_MS;
      const sinks = [...this.#unassigned, ...(isRefresh ? this.#positions.keys() : [])];
      this.#unassigned.clear();
      try {
        if (sinks.length > 0) yield* this.#lookUp(target, sinks);
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        for (const sink of sinks)
          if (!this.#positions.has(sink)) sink.interrupt(`Cannot reach the source: ${error.message}`);
      }
    }
  }

  *#lookUp(target: Target, sinks: readonly RecordSink[]): Steps<void> {
    const cluster = this.#cluster;
    const topics = [...new Set(sinks.map(({ topic }) => topic))].map((name) => ({ name }));
    const response = yield* request(cluster, target, METADATA_WITH_EPOCHS, {
      topics,
      allowAutoTopicCreation: false,
    });
    if (response.errorCode !== ErrorCode.NONE) throw responseError('Metadata', response.errorCode);
    const clusterId = response.clusterId ?? '';
    if (clusterId === this.#clusterId) {
      cluster.metadata.apply(response);
      this.#membership.start();
    }
    for (const sink of sinks) {
      yield;
      if ((clusterId === this.#clusterId && this.#isUnchanged(sink)) || sink.isEnded) continue;
      if (clusterId === this.#clusterId) this.#assign(sink);
      else
        this.#onMismatch(
          sink,
          'source-cluster-changed',
          `The source's cluster ID is now ${clusterId} instead of ${this.#clusterId}.`,
        );
    }
  }

  #isUnchanged(sink: RecordSink): boolean {
    const position = this.#positions.get(sink);
    if (position === undefined) return false;
    const topic = this.#cluster.metadata.topic(position.topic);
    return (
      topic?.errorCode === ErrorCode.NONE &&
      topic.topicId === position.topicId &&
      topic.partitions[position.partition]?.leaderEpoch === position.leaderEpoch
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
    if (this.#positions.has(sink))
      return sink.interrupt("The source partition's leader or topic ID has changed");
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
