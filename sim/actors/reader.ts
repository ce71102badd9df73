import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { FETCH, LIST_OFFSETS } from '../../src/client/apis.ts';
import type { FetchResponse } from '../../src/protocol/messages/fetch.ts';
import type { ReaderPlan } from '../broker/scenario.ts';
import type { World } from '../core/world.ts';
import { parseBatches } from './parse-batches.ts';
import { ActorClient, type ActorPorts } from './actor-client.ts';
import type { TopicInfo } from './topic-info.ts';

const RETRY_MS = 25;
const EARLIEST_TIMESTAMP = -2;

/**
 * Consumes one partition from offset 0, with or without a fetch session, and reports every record it
 * receives.
 */
export class ReaderActor {
  readonly plan: ReaderPlan;
  readonly #world: World;
  readonly #client: ActorClient;
  readonly #topic: TopicInfo;
  #offset = 0;
  /** ID 0 with epoch 0 requests a new fetch session (KIP-227). */
  #session = { id: 0, epoch: 0 };
  #isRequestInFlight = false;

  constructor(plan: ReaderPlan, world: World, ports: ActorPorts, topic: TopicInfo) {
    this.plan = plan;
    this.#world = world;
    this.#topic = topic;
    this.#client = new ActorClient(`reader-${plan.id}`, ports, () => this.#fetch());
  }

  /** The next offset to fetch. */
  get offset(): number {
    return this.#offset;
  }

  start(): void {
    this.#client.start();
  }

  stop(): void {
    this.#client.stop();
  }

  get host(): string {
    return this.#client.ports.host;
  }

  dropConnection(): void {
    this.#client.drop();
  }

  /** Moves the position back after the log was truncated to `endOffset`. */
  rewind(endOffset: number): void {
    this.#offset = Math.min(this.#offset, endOffset);
  }

  #fetch(): void {
    if (this.#isRequestInFlight) return;
    const offset = this.#offset;
    const { plan } = this;
    const requestedMs = this.#client.ports.clock.monotonicMs();
    const inSession = plan.session && this.#session.id !== 0;
    const sent = this.#client.send(
      FETCH,
      () => ({
        maxWaitMs: plan.maxWaitMs,
        minBytes: 1,
        maxBytes: plan.maxBytes,
        sessionId: plan.session ? this.#session.id : 0,
        // Epoch -1 selects a sessionless fetch.
        sessionEpoch: plan.session ? this.#session.epoch : -1,
        topics: [
          {
            topic: plan.topic,
            topicId: this.#topic.topicId,
            partitions: [
              { partition: plan.partition, fetchOffset: offset, partitionMaxBytes: plan.maxBytes },
            ],
          },
        ],
      }),
      { maxVersion: plan.fetchVersion },
      (response) => {
        this.#isRequestInFlight = false;
        if (response !== null) this.#reportLogStart(response, requestedMs);
        const succeeded = response !== null && this.#handleResponse(response, offset, inSession);
        if (!succeeded) this.#session = { id: 0, epoch: 0 };
        if (response !== null && isOutOfRange(response)) return this.#resetOffset();
        this.#client.schedule(succeeded ? 1 : RETRY_MS, () => this.#fetch());
      },
    );
    this.#isRequestInFlight = sent;
    if (!sent && !this.#client.stopped) this.#client.schedule(RETRY_MS, () => this.#fetch());
  }

  #reportLogStart(response: FetchResponse, requestedMs: number): void {
    const result = response.responses[0]?.partitions[0];
    if (result === undefined || result.errorCode !== ErrorCode.NONE || result.logStartOffset < 0) return;
    this.#world.emit({
      kind: 'log-start',
      partition: this.#partitionName,
      start: result.logStartOffset,
      highWatermark: result.highWatermark,
      requestedMs,
    });
  }

  /** Handles OFFSET_OUT_OF_RANGE by skipping to the log start offset if that is ahead of the position. */
  #resetOffset(): void {
    const retry = (): void => this.#client.schedule(RETRY_MS, () => this.#fetch());
    const { topic, partition } = this.plan;
    const request = {
      replicaId: -1,
      topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: EARLIEST_TIMESTAMP }] }],
    };
    const requestedMs = this.#client.ports.clock.monotonicMs();
    this.#isRequestInFlight = this.#client.send(
      LIST_OFFSETS,
      () => request,
      {},
      (response) => {
        this.#isRequestInFlight = false;
        const result = response?.topics[0]?.partitions[0];
        if (result?.errorCode === ErrorCode.NONE) {
          this.#world.emit({
            kind: 'log-start',
            partition: this.#partitionName,
            start: result.offset,
            highWatermark: null,
            requestedMs,
          });
          this.#offset = Math.max(this.#offset, result.offset);
        }
        retry();
      },
    );
    if (!this.#isRequestInFlight) retry();
  }

  get #partitionName(): string {
    return `${this.#topic.label}-${this.plan.partition}`;
  }

  /**
   * Updates the fetch session, reports the fetched records and advances the position.
   * @returns false if the response has an error code, in which case the fetch session must be reset
   */
  #handleResponse(response: FetchResponse, fetchOffset: number, inSession: boolean): boolean {
    const name = this.#partitionName;
    if (response.errorCode !== ErrorCode.NONE) {
      this.#world.note(`reader-${this.plan.id}: ${errorName(response.errorCode)}`);
      return false;
    }
    this.#session = { id: response.sessionId, epoch: inSession ? this.#session.epoch + 1 : 1 };
    const partition = response.responses[0]?.partitions[0];
    // An incremental fetch response omits a partition that has not changed.
    if (partition === undefined) return true;
    if (partition.errorCode !== ErrorCode.NONE) {
      this.#world.note(`reader-${this.plan.id} at offset ${fetchOffset}: ${errorName(partition.errorCode)}`);
      return false;
    }
    if (this.#offset !== fetchOffset) return true; // Rewound while the fetch was in flight.
    const parsed = parseBatches(
      partition.records ?? Buffer.alloc(0),
      fetchOffset,
      this.#client.ports.compute,
    );
    for (const { offset, record } of parsed.records) {
      this.#world.emit({ kind: 'observed', partition: name, offset, record, durable: this.#topic.durable });
    }
    if (parsed.problem !== null)
      this.#world.emit({
        kind: 'invalid-read',
        partition: name,
        detail: `reader-${this.plan.id}: ${parsed.problem}`,
      });
    this.#offset = parsed.nextOffset;
    return true;
  }
}

function isOutOfRange(response: FetchResponse): boolean {
  return response.responses[0]?.partitions[0]?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE;
}
