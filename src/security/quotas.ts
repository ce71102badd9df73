import type { Requester } from './authorizer.ts';

/** The longest time that an answer can tell. */
export const MAX_THROTTLE_MS = 2 ** 31 - 1;

/** A request as quotas see it: its context. */
export interface MeteredRequest extends Requester {
  readonly apiKey: number;
  readonly apiVersion: number;
  /** Of the whole request. */
  readonly requestBytes: number;
  /** For how long its connection is to be muted as far as that is known; see `Quotas.requestThrottleMs`. */
  readonly throttleMs: number;
  readonly connection: Requester['connection'] & {
    /** True for a follower, which no quota holds up. */
    readonly isReplica: boolean;
    /** Kept here for each connection by whoever finds its quotas. */
    quotaLimits?: unknown;
  };
}

/**
 * Accounts what clients use, and says for how long one that used too much is to be muted, after its answer.
 * 0: not at all.
 */
export interface Quotas {
  /** After a Produce, acks=0 too. All of its bytes count, also those of records that were refused. */
  produceThrottleMs(request: MeteredRequest): number;
  /** Maximum record bytes for a Fetch response: one quota window's worth. Infinity without a quota. */
  maxFetchBytes(request: MeteredRequest): number;
  /**
   * Before a Fetch answer of `recordBytes` leaves; above 0 an empty answer is sent instead and nothing was
   * used.
   */
  fetchThrottleMs(request: MeteredRequest, recordBytes: number): number;
  /**
   * Before a request of any kind is handled, for what its client has used so far. Null if no quota of
   * processor time is for it: then its time need not be measured.
   */
  requestThrottleMs(request: MeteredRequest): number | null;
  /** The handler of a request has returned after `processorMs`. */
  requestHandled(request: MeteredRequest, processorMs: number): void;
  /**
   * For CreateTopics, DeleteTopics and CreatePartitions, once the client is known to be allowed to. Null
   * where no quota holds.
   */
  topicChanges(request: MeteredRequest): TopicChanges | null;
}

/**
 * What one request may change of topics, counted in partitions. Versions that know THROTTLING_QUOTA_EXCEEDED
 * are refused what comes when the quota is used up; for older ones all is done, and they wait afterwards.
 */
export interface TopicChanges {
  /** False if the topic must be refused with THROTTLING_QUOTA_EXCEEDED; the same for the other two. */
  mayCreate(topic: {
    readonly name: string;
    readonly numPartitions: number;
    readonly assignments: readonly unknown[];
  }): boolean;
  mayDelete(topic: { readonly name: string | null; readonly topicId: string | undefined }): boolean;
  /** @param topic with the number of partitions that it is to have */
  mayExtend(topic: { readonly name: string; readonly count: number }): boolean;
  /** For how long the connection is to be muted after the answer, which tells it too. */
  readonly throttleMs: number;
}

/** Throttles no client: a broker without quotas. */
export const unlimited: Quotas = {
  produceThrottleMs: () => 0,
  maxFetchBytes: () => Number.POSITIVE_INFINITY,
  fetchThrottleMs: () => 0,
  requestThrottleMs: () => null,
  requestHandled: () => {},
  topicChanges: () => null,
};
