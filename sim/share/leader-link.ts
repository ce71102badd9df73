import { ErrorCode } from '../../src/base/errors.ts';
import { defineCall } from '../../src/client/apis.ts';
import type { Call } from '../../src/client/call.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { PeerAddress, PeerConnections } from '../../src/client/connection/peer-connections.ts';
import {
  ShareAcknowledgeRequest,
  ShareAcknowledgeResponse,
} from '../../src/protocol/messages/share-acknowledge.ts';
import { ShareFetchRequest, ShareFetchResponse } from '../../src/protocol/messages/share-fetch.ts';
import { BROKER_PORT, hostOf } from '../cluster/cluster-node.ts';
import type { ClientHost } from '../replication/client-host.ts';
import { decodeBatches } from './decode-batches.ts';
import { type ShareCall, toRanges, type Verdict } from './share-events.ts';
import { GROUP, QUEUE, type ShareMemberPlan } from './share-scenario.ts';

const SHARE_FETCH = defineCall(ShareFetchRequest, ShareFetchResponse, { retainsFrame: true });
const SHARE_ACKNOWLEDGE = defineCall(ShareAcknowledgeRequest, ShareAcknowledgeResponse);
const ACKNOWLEDGE_TYPES = { accept: 1, release: 2, reject: 3, renew: 4 } as const;
const FINAL_EPOCH = -1;

/** Verdicts by partition and offset, with the offsets in ascending order. */
export type Verdicts = ReadonlyMap<number, ReadonlyMap<number, Verdict>>;
export const NO_VERDICTS: Verdicts = new Map();

/** What the run shares with its members. */
export interface ShareContext {
  readonly topicId: string;
  readonly lockMs: number;
  /**
   * Returns the epoch in which a broker believes that it leads a partition, or null. Only for the checkers.
   */
  readonly leaderEpochOn: (broker: number, partition: number) => number | null;
}

export interface LinkOwner {
  readonly memberId: string;
  readonly host: ClientHost;
  readonly plan: ShareMemberPlan;
  readonly context: ShareContext;
  readonly connections: PeerConnections;
}

/** A member's share sessions with one broker. Sends one request at a time, and reports what it observes. */
export class LeaderLink {
  readonly address: PeerAddress;
  /** Whether the last request had an error after which the member refreshes its metadata. */
  hasFailed = false;
  readonly #owner: LinkOwner;
  readonly #broker: number;
  #session = 0;
  #epoch = 0;
  #partitions: readonly number[] = [];

  constructor(owner: LinkOwner, broker: number) {
    this.#owner = owner;
    this.#broker = broker;
    this.address = { host: hostOf(broker), port: BROKER_PORT };
  }

  /** Returns the acquired offsets by partition. */
  async fetch(partitions: readonly number[], verdicts: Verdicts): Promise<Map<number, number[]>> {
    const { host, plan, context } = this.#owner;
    const { world } = host;
    const { topicId } = context;
    if (this.#epoch === 0) {
      this.#session++;
      this.#partitions = [];
    }
    const added = partitions.filter((partition) => !this.#partitions.includes(partition));
    const named = new Set([...this.#partitions, ...verdicts.keys()]);
    const forgotten = [...named].filter((partition) => !partitions.includes(partition));
    this.#partitions = partitions;
    const epochs = new Map(partitions.map((index) => [index, context.leaderEpochOn(this.#broker, index)]));
    const call = this.#begin(verdicts);
    const outcome = await this.#send(SHARE_FETCH, {
      ...this.#commonFields(verdicts, added),
      maxWaitMs: plan.maxWaitMs,
      minBytes: 1,
      maxBytes: plan.maxBytes,
      maxRecords: plan.maxRecords,
      batchSize: plan.maxRecords,
      shareAcquireMode: plan.isRecordLimit ? 1 : 0,
      forgottenTopicsData: forgotten.length === 0 ? [] : [{ topicId, partitions: forgotten }],
    });
    const atMs = world.clock.monotonicMs();
    const isError = outcome instanceof ClientError;
    if (isError ? outcome.reason !== 'CONNECT_FAILED' : atMs - call.sentMs >= context.lockMs)
      for (const index of partitions)
        world.emit({ kind: 'share-fetch-lost', call, partition: `${QUEUE}-${index}` });
    const results = isError ? [] : outcome.responses.flatMap((topic) => topic.partitions);
    const errors = new Map(results.map((result) => [result.partitionIndex, result.acknowledgeErrorCode]));
    this.#complete(call, isError ? null : outcome.errorCode, verdicts, errors);
    const acquired = new Map<number, number[]>();
    for (const { partitionIndex: index, errorCode, acquiredRecords, records } of results) {
      this.#report('fetch', errorCode);
      const offsets = new Map<number, number>();
      for (const { firstOffset, lastOffset, deliveryCount } of acquiredRecords)
        for (let offset = firstOffset; offset <= lastOffset; offset++) offsets.set(offset, deliveryCount);
      if (offsets.size === 0) continue;
      const epoch = context.leaderEpochOn(this.#broker, index);
      const leaderEpoch = epoch === epochs.get(index) ? epoch : null;
      const batches = records === null ? [] : decodeBatches(records);
      const partition = `${QUEUE}-${index}`;
      world.emit({ kind: 'share-acquired', call, partition, atMs, leaderEpoch, offsets, batches });
      acquired.set(index, [...offsets.keys()]);
    }
    return acquired;
  }

  /** Does nothing without a session. */
  async acknowledge(verdicts: Verdicts, purpose: 'settle' | 'renew' | 'close'): Promise<void> {
    if (this.#epoch === 0) return;
    if (purpose === 'close') this.#epoch = FINAL_EPOCH;
    const call = this.#begin(verdicts);
    const request = { ...this.#commonFields(verdicts, []), isRenewAck: purpose === 'renew' };
    const outcome = await this.#send(SHARE_ACKNOWLEDGE, request);
    const isError = outcome instanceof ClientError;
    const results = isError ? [] : outcome.responses.flatMap((topic) => topic.partitions);
    const errors = new Map(results.map((result) => [result.partitionIndex, result.errorCode]));
    this.#complete(call, isError ? null : outcome.errorCode, verdicts, errors);
  }

  /** Whether the next request continues a session, and can therefore carry acknowledgements. */
  get hasSession(): boolean {
    return this.#epoch > 0;
  }

  #commonFields(verdicts: Verdicts, added: readonly number[]) {
    const { memberId, context } = this.#owner;
    const partitions = [...new Set([...verdicts.keys(), ...added])].map((partitionIndex) => ({
      partitionIndex,
      acknowledgementBatches: toBatches(verdicts.get(partitionIndex) ?? new Map()),
    }));
    const topics = partitions.length === 0 ? [] : [{ topicId: context.topicId, partitions }];
    return { groupId: GROUP, memberId, shareSessionEpoch: this.#epoch, topics };
  }

  #begin(verdicts: Verdicts): ShareCall {
    const { memberId, host } = this.#owner;
    const atMs = host.world.clock.monotonicMs();
    const call = { link: `${memberId}>${this.address.host}`, session: this.#session, sentMs: atMs };
    for (const [index, ofPartition] of verdicts) {
      const partition = `${QUEUE}-${index}`;
      host.world.emit({
        kind: 'share-acknowledgement',
        call,
        partition,
        atMs,
        outcome: 'sent',
        verdicts: ofPartition,
      });
    }
    return call;
  }

  /** @param errorCode the response's top-level error, or null if there was no response */
  #complete(
    call: ShareCall,
    errorCode: number | null,
    verdicts: Verdicts,
    errors: ReadonlyMap<number, number>,
  ): void {
    const { world } = this.#owner.host;
    const atMs = world.clock.monotonicMs();
    this.hasFailed = errorCode !== ErrorCode.NONE;
    this.#epoch = this.hasFailed ? 0 : this.#epoch + 1;
    if (errorCode === ErrorCode.NONE) world.emit({ kind: 'share-session-alive', call, atMs });
    else if (errorCode !== null) this.#report('session', errorCode);
    for (const [index, ofPartition] of verdicts) {
      // The Java consumer also treats a missing result as UNKNOWN_SERVER_ERROR.
      const code =
        errorCode === ErrorCode.NONE ? (errors.get(index) ?? ErrorCode.UNKNOWN_SERVER_ERROR) : null;
      if (code !== null) this.#report('acknowledgement', code);
      const isRefused = code === ErrorCode.INVALID_RECORD_STATE || (code === null && errorCode !== null);
      const outcome = code === ErrorCode.NONE ? 'confirmed' : isRefused ? 'refused' : 'unknown';
      const partition = `${QUEUE}-${index}`;
      world.emit({ kind: 'share-acknowledgement', call, partition, atMs, outcome, verdicts: ofPartition });
    }
  }

  #report(source: 'session' | 'fetch' | 'acknowledgement', errorCode: number): void {
    if (errorCode === ErrorCode.NONE) return;
    if (errorCode !== ErrorCode.COORDINATOR_NOT_AVAILABLE) this.hasFailed = true;
    this.#owner.host.world.emit({ kind: 'share-error', member: this.#owner.memberId, source, errorCode });
  }

  #send<Request, Response>(call: Call<Request, Response>, request: Request): Promise<Response | ClientError> {
    return new Promise((resolve) => {
      this.#owner.connections.send(this.address, call, request, {}, resolve);
    });
  }
}

/** Returns one batch for each range of consecutive offsets, with a single type if the verdicts are equal. */
function toBatches(verdicts: ReadonlyMap<number, Verdict>) {
  return toRanges(new Map([...verdicts.keys()].map((offset) => [offset, true]))).map(({ first, last }) => {
    const types = Array.from(
      { length: last - first + 1 },
      (_, i) => ACKNOWLEDGE_TYPES[verdicts.get(first + i) as Verdict],
    );
    const acknowledgeTypes = new Set(types).size === 1 ? types.slice(0, 1) : types;
    return { firstOffset: first, lastOffset: last, acknowledgeTypes };
  });
}
