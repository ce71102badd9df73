import type { Requester } from './authorizer.ts';

/** The largest throttle time that a response can carry. */
export const MAX_THROTTLE_MS = 2 ** 31 - 1;

/** The part of a request's context that quotas need. */
export interface MeteredRequest extends Requester {
  readonly apiKey: number;
  readonly apiVersion: number;
  /** The size of the entire request. */
  readonly requestBytes: number;
  /** The throttle time accumulated so far; see `Quotas.requestThrottleMs`. */
  readonly throttleMs: number;
  readonly connection: Requester['connection'] & {
    /** True for a follower's connection, which is exempt from client quotas. */
    readonly isReplica: boolean;
    /** Opaque per-connection cache of the resolved quotas, owned by the `Quotas` implementation. */
    quotaCache?: unknown;
  };
}

/**
 * Tracks client usage and computes throttle times. A throttled connection is muted for that long after the
 * response is sent. A time of 0 means no throttling.
 */
export interface Quotas {
  /**
   * Called after a Produce request, even with acks=0. All its bytes are charged, including rejected records.
   */
  produceThrottleMs(request: MeteredRequest): number;
  /**
   * The maximum record bytes in a Fetch response, which is one quota window's worth. Infinity if no quota
   * applies.
   */
  maxFetchBytes(request: MeteredRequest): number;
  /**
   * Called before sending a Fetch response with `recordBytes` of records. If the result is positive, nothing
   * is charged and the caller must send an empty response instead.
   */
  fetchThrottleMs(request: MeteredRequest, recordBytes: number): number;
  /**
   * Called before handling any request, to throttle by the CPU time used so far. Returns null if no request
   * quota applies, in which case the handler need not be timed.
   */
  requestThrottleMs(request: MeteredRequest): number | null;
  /** Charges the CPU time that a request's handler used. */
  recordRequestTime(request: MeteredRequest, cpuMs: number): void;
  /**
   * Returns the mutation quota for an authorized CreateTopics, DeleteTopics or CreatePartitions request, or
   * null if none applies.
   */
  mutationQuota(request: MeteredRequest): MutationQuota | null;
}

/**
 * The controller mutation quota for one request, measured in partitions (KIP-599). API versions that support
 * THROTTLING_QUOTA_EXCEEDED have their topics rejected once the quota is exhausted. Older versions always
 * succeed and are throttled afterwards.
 */
export interface MutationQuota {
  /**
   * Charges the topic's partitions to the quota. Like the other `admit` methods, returns false if the topic
   * must be rejected with THROTTLING_QUOTA_EXCEEDED.
   */
  admitCreate(topic: {
    readonly name: string;
    readonly numPartitions: number;
    readonly assignments: readonly unknown[];
  }): boolean;
  admitDelete(topic: { readonly name: string | null; readonly topicId: string | undefined }): boolean;
  /** `count` is the topic's new total partition count. */
  admitAddPartitions(topic: { readonly name: string; readonly count: number }): boolean;
  /** The throttle time to report in the response and to mute the connection for. */
  readonly throttleMs: number;
}

/** Never throttles. Used when quotas are disabled. */
export const unlimited: Quotas = {
  produceThrottleMs: () => 0,
  maxFetchBytes: () => Number.POSITIVE_INFINITY,
  fetchThrottleMs: () => 0,
  requestThrottleMs: () => null,
  recordRequestTime: () => {},
  mutationQuota: () => null,
};
