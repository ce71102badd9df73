import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { defineCall, FETCH } from '../../src/client/apis.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { Cluster } from '../../src/client/cluster.ts';
import {
  OffsetForLeaderEpochRequest,
  OffsetForLeaderEpochResponse,
} from '../../src/protocol/messages/offset-for-leader-epoch.ts';
import { parseBatches } from '../actors/parse-batches.ts';
import { InlineCompute } from '../virtual/compute.ts';
import { type ClientHost, scheduleRandomly } from './client-host.ts';
import { reportRead } from './reader.ts';

const OFFSET_FOR_LEADER_EPOCH = defineCall(OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse);
const COMPUTE = new InlineCompute();
const RETRY_MS = 50;
const MAX_BYTES = 1_048_576;
/** The last version that addresses topics by name. */
const MAX_FETCH_VERSION_BY_NAME = 12;

export interface EpochReaderPlan {
  readonly topic: string;
  readonly partition: number;
  /**
   * If true, every fetch carries the last fetched epoch, as replicas do (KIP-595). Otherwise the reader sends
   * OffsetForLeaderEpoch after each leader change, as Java consumers do (KIP-320).
   */
  readonly sendsLastFetchedEpoch: boolean;
  readonly pauseMs: number;
}

/**
 * Reads one partition using leader epochs, so that a stale leader rejects its fetches and a new leader
 * reports any divergence from the records already read. A partition that loses no data must never diverge.
 */
export class EpochReader {
  readonly #plan: EpochReaderPlan;
  readonly #host: ClientHost;
  readonly #cluster: Cluster;
  #offset = 0;
  /** Epoch of the last record read, or -1. */
  #lastEpoch = -1;
  /** The leader epoch in which the fetch position was last validated, or -1. */
  #validatedEpoch = -1;
  #isStopped = false;

  constructor(plan: EpochReaderPlan, host: ClientHost) {
    this.#plan = plan;
    this.#host = host;
    this.#cluster = new Cluster(host.ports, host.options);
  }

  start(): void {
    this.#refresh();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cluster.close();
  }

  #schedule(step: () => void, meanMs = RETRY_MS): void {
    scheduleRandomly(this.#host, meanMs, () => {
      if (!this.#isStopped) step();
    });
  }

  #refresh(): void {
    this.#cluster.refresh([this.#plan.topic], false, (error) =>
      this.#schedule(() => (error === null ? this.#next() : this.#refresh())),
    );
  }

  #next(): void {
    const { topic, partition, sendsLastFetchedEpoch } = this.#plan;
    const leader = this.#cluster.metadata.leader(topic, partition);
    const currentLeaderEpoch = this.#cluster.metadata.leaderEpoch(topic, partition);
    if (leader < 0) this.#refresh();
    else if (sendsLastFetchedEpoch || this.#lastEpoch < 0 || this.#validatedEpoch === currentLeaderEpoch)
      this.#fetch(leader, currentLeaderEpoch);
    else this.#validatePosition(leader, currentLeaderEpoch);
  }

  #fetch(leader: number, currentLeaderEpoch: number): void {
    const { topic, partition, sendsLastFetchedEpoch, pauseMs } = this.#plan;
    const fetchPartition = {
      partition,
      currentLeaderEpoch,
      fetchOffset: this.#offset,
      partitionMaxBytes: MAX_BYTES,
      ...(sendsLastFetchedEpoch ? { lastFetchedEpoch: this.#lastEpoch } : {}),
    };
    const request = {
      maxWaitMs: 100,
      minBytes: 1,
      maxBytes: MAX_BYTES,
      topics: [{ topic, partitions: [fetchPartition] }],
    };
    const options = { maxVersion: MAX_FETCH_VERSION_BY_NAME };
    this.#cluster.send(
      leader,
      FETCH,
      () => request,
      options,
      (outcome) => {
        const result = outcome instanceof ClientError ? null : outcome.responses[0]?.partitions[0];
        if (result?.errorCode !== ErrorCode.NONE) return this.#onError(result?.errorCode ?? null);
        const { epoch, endOffset } = result.divergingEpoch;
        // The end offset of `divergingEpoch` is -1 unless the logs diverge.
        if (endOffset >= 0) this.#reportDivergence(epoch, endOffset);
        else this.#onRecords(result.records ?? Buffer.alloc(0), result.highWatermark);
        return this.#schedule(() => this.#next(), pauseMs);
      },
    );
  }

  #onRecords(bytes: Buffer, highWatermark: number): void {
    const { nextOffset, records, leaderEpoch, problem } = parseBatches(bytes, this.#offset, COMPUTE);
    const isExpected = this.#host.expectsCorruption && problem?.startsWith('invalid CRC') === true;
    if (problem !== null && !isExpected)
      this.#host.world.emit({ kind: 'invalid-read', partition: this.#partitionName, detail: problem });
    if (records.length === 0) return;
    reportRead(this.#host, this.#partitionName, this.#offset, { records, highWatermark });
    this.#offset = nextOffset;
    this.#lastEpoch = leaderEpoch;
  }

  /** Validates the position by requesting the end offset of the last record's epoch. */
  #validatePosition(leader: number, currentLeaderEpoch: number): void {
    const { topic, partition } = this.#plan;
    const partitions = [{ partition, currentLeaderEpoch, leaderEpoch: this.#lastEpoch }];
    this.#cluster.send(
      leader,
      OFFSET_FOR_LEADER_EPOCH,
      () => ({ replicaId: -1, topics: [{ topic, partitions }] }),
      {},
      (outcome) => {
        const result = outcome instanceof ClientError ? null : outcome.topics[0]?.partitions[0];
        if (result?.errorCode !== ErrorCode.NONE) return this.#onError(result?.errorCode ?? null);
        this.#validatedEpoch = currentLeaderEpoch;
        const { leaderEpoch, endOffset } = result;
        if (leaderEpoch !== this.#lastEpoch || endOffset < this.#offset)
          this.#reportDivergence(leaderEpoch, endOffset);
        return this.#next();
      },
    );
  }

  #onError(errorCode: ErrorCode | null): void {
    const reason = errorCode === null ? 'no response' : errorName(errorCode);
    this.#host.world.note(`${this.#host.name} at ${this.#partitionName}@${this.#offset}: ${reason}`);
    // The position is outside the leader's log. The response has no epoch or end offset, so report -1.
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) this.#reportDivergence(-1, -1);
    this.#refresh();
  }

  #reportDivergence(epoch: number, endOffset: number): void {
    const detail =
      `${this.#host.name} read epoch ${this.#lastEpoch} up to offset ${this.#offset}, but the leader ` +
      `reports that epoch ${epoch} ends at ${endOffset}`;
    this.#host.world.emit({ kind: 'invalid-read', partition: this.#partitionName, detail });
  }

  get #partitionName(): string {
    return `${this.#plan.topic}-${this.#plan.partition}`;
  }
}
