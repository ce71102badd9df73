import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { callOf, FETCH } from '../../src/client/apis.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { Cluster } from '../../src/client/cluster.ts';
import {
  OffsetForLeaderEpochRequest,
  OffsetForLeaderEpochResponse,
} from '../../src/protocol/messages/offset-for-leader-epoch.ts';
import { parseBatches } from '../actors/batches.ts';
import { InlineCompute } from '../virtual/compute.ts';
import { type ClientHost, later } from './client-host.ts';
import { showRead } from './reader.ts';

const END_OF_EPOCH = callOf(OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse);
const COMPUTE = new InlineCompute();
const RETRY_MS = 50;
const MAX_BYTES = 1_048_576;
/** The last version that addresses topics by name. */
const FETCH_BY_NAME = 12;

export interface EpochReaderPlan {
  readonly topic: string;
  readonly partition: number;
  /**
   * If true, every fetch carries the last fetched epoch, as replicas do (KIP-595). Otherwise the reader sends
   * OffsetForLeaderEpoch after each leader change, as Java consumers do (KIP-320).
   */
  readonly namesLastEpoch: boolean;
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
  /** The leader epoch in which the position was last validated. */
  #comparedIn = -1;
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

  #later(step: () => void, meanMs = RETRY_MS): void {
    later(this.#host, meanMs, () => {
      if (!this.#isStopped) step();
    });
  }

  #refresh(): void {
    this.#cluster.refresh([this.#plan.topic], false, (error) =>
      this.#later(() => (error === null ? this.#next() : this.#refresh())),
    );
  }

  #next(): void {
    const { topic, partition, namesLastEpoch } = this.#plan;
    const leader = this.#cluster.metadata.leader(topic, partition);
    const currentLeaderEpoch = this.#cluster.metadata.leaderEpoch(topic, partition);
    if (leader < 0) this.#refresh();
    else if (namesLastEpoch || this.#lastEpoch < 0 || this.#comparedIn === currentLeaderEpoch)
      this.#fetch(leader, currentLeaderEpoch);
    else this.#compare(leader, currentLeaderEpoch);
  }

  #fetch(leader: number, currentLeaderEpoch: number): void {
    const { topic, partition, namesLastEpoch, pauseMs } = this.#plan;
    const asked = {
      partition,
      currentLeaderEpoch,
      fetchOffset: this.#offset,
      partitionMaxBytes: MAX_BYTES,
      ...(namesLastEpoch ? { lastFetchedEpoch: this.#lastEpoch } : {}),
    };
    const request = {
      maxWaitMs: 100,
      minBytes: 1,
      maxBytes: MAX_BYTES,
      topics: [{ topic, partitions: [asked] }],
    };
    const options = { maxVersion: FETCH_BY_NAME };
    this.#cluster.send(
      leader,
      FETCH,
      () => request,
      options,
      (outcome) => {
        const answer = outcome instanceof ClientError ? null : outcome.responses[0]?.partitions[0];
        if (answer?.errorCode !== ErrorCode.NONE) return this.#refused(answer?.errorCode ?? null);
        const { epoch, endOffset } = answer.divergingEpoch;
        if (endOffset >= 0) this.#lost(epoch, endOffset);
        else this.#take(answer.records ?? Buffer.alloc(0), answer.highWatermark);
        return this.#later(() => this.#next(), pauseMs);
      },
    );
  }

  #take(bytes: Buffer, highWatermark: number): void {
    const { nextOffset, records, leaderEpoch, problem } = parseBatches(bytes, this.#offset, COMPUTE);
    const isExpected = this.#host.meetsDamage && problem?.startsWith('invalid CRC') === true;
    if (problem !== null && !isExpected)
      this.#host.world.emit({ kind: 'unsound', partition: this.#name, detail: problem });
    if (records.length === 0) return;
    showRead(this.#host, this.#name, this.#offset, { records, highWatermark });
    this.#offset = nextOffset;
    this.#lastEpoch = leaderEpoch;
  }

  /** Validates the position by requesting the end offset of the last record's epoch. */
  #compare(leader: number, currentLeaderEpoch: number): void {
    const { topic, partition } = this.#plan;
    const partitions = [{ partition, currentLeaderEpoch, leaderEpoch: this.#lastEpoch }];
    this.#cluster.send(
      leader,
      END_OF_EPOCH,
      () => ({ replicaId: -1, topics: [{ topic, partitions }] }),
      {},
      (outcome) => {
        const answer = outcome instanceof ClientError ? null : outcome.topics[0]?.partitions[0];
        if (answer?.errorCode !== ErrorCode.NONE) return this.#refused(answer?.errorCode ?? null);
        this.#comparedIn = currentLeaderEpoch;
        const { leaderEpoch, endOffset } = answer;
        if (leaderEpoch !== this.#lastEpoch || endOffset < this.#offset) this.#lost(leaderEpoch, endOffset);
        return this.#next();
      },
    );
  }

  #refused(errorCode: ErrorCode | null): void {
    const why = errorCode === null ? 'no response' : errorName(errorCode);
    this.#host.world.note(`${this.#host.name} at ${this.#name}@${this.#offset}: ${why}`);
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) this.#lost(-1, -1);
    this.#refresh();
  }

  #lost(epoch: number, endOffset: number): void {
    const detail =
      `${this.#host.name} read epoch ${this.#lastEpoch} up to offset ${this.#offset}, but the leader ` +
      `reports that epoch ${epoch} ends at ${endOffset}`;
    this.#host.world.emit({ kind: 'unsound', partition: this.#name, detail });
  }

  get #name(): string {
    return `${this.#plan.topic}-${this.#plan.partition}`;
  }
}
