/**
 * A member of a share group (KIP-932) with explicit acknowledgement. A record that is not acknowledged stays
 * acquired until its lock expires or the consumer closes. Calls to `poll`, `commit` and `close` must not
 * overlap.
 */
import { assert } from '../../../base/assert.ts';
import { ClientError } from '../../client-error.ts';
import { type ClientPorts, Cluster } from '../../cluster.ts';
import type { AcknowledgeType } from './acknowledgements.ts';
import { ShareMember, type ShareMemberOptions } from './share-member.ts';
import {
  type AcknowledgeFailure,
  type FetchLimits,
  type SharePartition,
  type ShareRecord,
  ShareSession,
} from './share-session.ts';

export interface ShareConsumerOptions extends ShareMemberOptions {
  /** How long a broker waits for records. Defaults to 500 ms. */
  readonly maxWaitMs?: number;
  /** Kafka's `share.acquire.mode`. Defaults to `batch_optimized`. */
  readonly acquireMode?: 'batch_optimized' | 'record_limit';
}

interface BrokerState {
  readonly session: ShareSession;
  /** Acquired records that `poll` has not returned. The next fetch waits until there are none. */
  buffered: readonly ShareRecord[];
  /** The record limit of the fetch in flight, or 0 if there is none. */
  requestedRecords: number;
  /** Whether the last fetch succeeded and acquired no records. */
  isDrained: boolean;
  retryAtMs: number;
}

const DEFAULT_MAX_RECORDS = 500;
const DEFAULT_MAX_WAIT_MS = 500;
/** Further failures are not listed until `commit` has returned these. */
const MAX_FAILURES = 1000;
const NO_LEADER = -1;

export class ShareConsumer {
  readonly #options: ShareConsumerOptions;
  readonly #cluster: Cluster;
  readonly #member: ShareMember;
  /** Least recently fetched first. */
  readonly #brokers = new Map<number, BrokerState>();
  /** The session through which each unacknowledged record was acquired. */
  readonly #origins = new WeakMap<ShareRecord, ShareSession>();
  #failures: AcknowledgeFailure[] = [];
  #error: ClientError | null = null;
  #isMetadataStale = false;
  /** Infinity while a refresh is in flight. */
  #nextRefreshMs = 0;
  /** Ends the current wait of `poll`. */
  #wake: () => void = () => undefined;

  constructor(ports: ClientPorts, options: ShareConsumerOptions) {
    this.#options = options;
    this.#cluster = new Cluster(ports, options);
    this.#member = new ShareMember(ports, options, {
      onAssignment: () => this.#wake(),
      onError: (error) => this.#raise(error),
    });
  }

  get memberId(): string {
    return this.#member.memberId;
  }

  /** The assigned partitions, except those of topics whose metadata has not arrived yet. */
  get assignment(): SharePartition[] {
    return this.#member.assignment.flatMap(({ topicId, partition }) => {
      const topic = this.#cluster.metadata.topicName(topicId);
      return topic === undefined ? [] : [{ topic, topicId, partition }];
    });
  }

  /** Whether the consumer has partitions, and the last fetch of each succeeded without acquiring records. */
  get isDrained(): boolean {
    const { assignment } = this;
    if (assignment.length === 0 || assignment.length < this.#member.assignment.length) return false;
    return assignment.every((partition) => {
      const broker = this.#brokers.get(this.#leaderOf(partition));
      return broker !== undefined && broker.isDrained && broker.session.has(partition);
    });
  }

  /**
   * Joins the group if necessary, and returns up to `maxRecords` acquired records, or none after `timeoutMs`.
   * Its fetches carry the acknowledgements made so far.
   * @param remaining how many more records the caller will take before it closes the consumer. In
   * `record_limit` mode, all brokers together acquire no more, because an unread record loses a delivery
   * attempt.
   * @throws ClientError for a non-retriable error, or if the coordinator stays unreachable.
   */
  async poll(
    timeoutMs: number,
    maxRecords: number = DEFAULT_MAX_RECORDS,
    remaining: number = Number.POSITIVE_INFINITY,
  ): Promise<ShareRecord[]> {
    const { clock } = this.#cluster.ports;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    for (let hasFetched = false; ; hasFetched = true) {
      if (this.#cluster.closed) throw new ClientError('CLOSED', 'the share consumer is closed');
      const records = this.#takeBuffered(maxRecords);
      if (records.length > 0) return records;
      const error = this.#error;
      this.#error = null;
      if (error !== null) throw error;
      if (hasFetched && clock.monotonicMs() >= deadlineMs) return [];
      this.#member.start();
      this.#startFetches(maxRecords, remaining);
      await this.#waitUntil(Math.min(deadlineMs, clock.monotonicMs() + this.#cluster.retryBackoffMs));
    }
  }

  /** Takes effect with the next `poll`, `commit` or `close`. A renewed record must be acknowledged again. */
  acknowledge(record: ShareRecord, type: AcknowledgeType = 'accept'): void {
    const session = this.#origins.get(record);
    assert(session !== undefined, 'the record must come from this consumer and be unacknowledged');
    if (type !== 'renew') this.#origins.delete(record);
    const { offset } = record.record;
    session.pendingFor(record).add({ firstOffset: offset, lastOffset: offset }, type);
  }

  /**
   * Sends the pending acknowledgements.
   * @returns the failures since the previous commit. If there are none, the brokers have confirmed every
   * acknowledgement since then.
   */
  async commit(): Promise<AcknowledgeFailure[]> {
    await Promise.all([...this.#brokers.values()].map(({ session }) => session.commit()));
    return this.#failures.splice(0);
  }

  /**
   * Commits, releases the remaining records by closing the sessions, and leaves the group. If the coordinator
   * is unreachable, the membership is left to expire.
   */
  async close(): Promise<AcknowledgeFailure[]> {
    try {
      await Promise.all([...this.#brokers.values()].map(({ session }) => session.close()));
      await this.#member.leave();
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
    } finally {
      this.abort();
    }
    return this.#failures.splice(0);
  }

  /** Closes the connections immediately, without committing or leaving the group. */
  abort(): void {
    this.#member.close();
    this.#cluster.close();
    this.#wake();
  }

  #takeBuffered(maxRecords: number): ShareRecord[] {
    const records: ShareRecord[] = [];
    for (const broker of this.#brokers.values()) {
      const count = maxRecords - records.length;
      for (const record of broker.buffered.slice(0, count)) {
        this.#origins.set(record, broker.session);
        records.push(record);
      }
      broker.buffered = broker.buffered.slice(count);
    }
    return records;
  }

  #startFetches(maxRecords: number, remaining: number): void {
    const { assignment } = this;
    const byLeader = Map.groupBy(assignment, (partition) => this.#leaderOf(partition));
    const isIncomplete = byLeader.delete(NO_LEADER) || assignment.length < this.#member.assignment.length;
    if (isIncomplete || this.#isMetadataStale) this.#refreshMetadata();
    for (const nodeId of byLeader.keys()) if (!this.#brokers.has(nodeId)) this.#addBroker(nodeId);
    const nowMs = this.#cluster.ports.clock.monotonicMs();
    const brokers = [...this.#brokers];
    const { maxWaitMs: totalWaitMs = DEFAULT_MAX_WAIT_MS, acquireMode } = this.#options;
    const isRecordLimit = acquireMode === 'record_limit';
    // Brokers take turns if the limit does not cover a fetch from each, so they share the wait as well.
    const maxWaitMs =
      remaining < maxRecords * brokers.length ? Math.ceil(totalWaitMs / brokers.length) : totalWaitMs;
    let unreserved = brokers.reduce((rest, [, broker]) => rest - broker.requestedRecords, remaining);
    for (const [nodeId, broker] of brokers) {
      const partitions = byLeader.get(nodeId) ?? [];
      const hasWork = partitions.length > 0 || !broker.session.isEmpty;
      if (!hasWork || unreserved <= 0 || broker.requestedRecords > 0 || nowMs < broker.retryAtMs) continue;
      const limits = { maxWaitMs, maxRecords: Math.min(maxRecords, unreserved), isRecordLimit };
      unreserved -= limits.maxRecords;
      this.#brokers.delete(nodeId);
      this.#brokers.set(nodeId, broker);
      void this.#fetch(broker, partitions, limits);
    }
  }

  async #fetch(
    broker: BrokerState,
    partitions: readonly SharePartition[],
    limits: FetchLimits,
  ): Promise<void> {
    broker.requestedRecords = limits.maxRecords;
    const { records, errors } = await broker.session.fetch(partitions, limits);
    broker.requestedRecords = 0;
    broker.buffered = records;
    broker.isDrained = records.length === 0 && errors.length === 0;
    if (errors.length > 0) this.#isMetadataStale = true;
    if (errors.length > 0 && records.length === 0)
      broker.retryAtMs = this.#cluster.ports.clock.monotonicMs() + this.#cluster.retryBackoffMs;
    for (const error of errors) if (!error.retriable) this.#raise(error);
    this.#wake();
  }

  #addBroker(nodeId: number): void {
    const session = new ShareSession({
      cluster: this.#cluster,
      nodeId,
      groupId: this.#options.groupId,
      memberId: this.memberId,
      onFailure: (failure) => {
        if (this.#failures.length < MAX_FAILURES) this.#failures.push(failure);
      },
    });
    this.#brokers.set(nodeId, { session, buffered: [], requestedRecords: 0, isDrained: false, retryAtMs: 0 });
  }

  #leaderOf({ topic, topicId, partition }: SharePartition): number {
    const { metadata } = this.#cluster;
    // After a topic is recreated, the assignment refers to its old ID until the next heartbeat.
    return metadata.topicId(topic) === topicId ? metadata.leader(topic, partition) : NO_LEADER;
  }

  #refreshMetadata(): void {
    const { clock } = this.#cluster.ports;
    if (clock.monotonicMs() < this.#nextRefreshMs) return;
    this.#nextRefreshMs = Number.POSITIVE_INFINITY;
    this.#isMetadataStale = false;
    this.#cluster.refresh(this.#options.topics, false, (error) => {
      this.#nextRefreshMs = clock.monotonicMs() + this.#cluster.retryBackoffMs;
      if (error?.retriable === false) this.#raise(error);
      this.#wake();
    });
  }

  #raise(error: ClientError): void {
    this.#error ??= error;
    this.#wake();
  }

  #waitUntil(deadlineMs: number): Promise<void> {
    const { clock } = this.#cluster.ports;
    return new Promise((resolve) => {
      const timer = clock.schedule(deadlineMs, () => this.#wake());
      this.#wake = () => {
        this.#wake = () => undefined;
        clock.cancel(timer);
        resolve();
      };
    });
  }
}
