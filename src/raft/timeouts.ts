import type { Random } from '../base/random.ts';

/** The `controller.quorum.*` timeouts. All values are positive. */
export interface RaftTimeouts {
  readonly electionTimeoutMs: number;
  readonly electionBackoffMaxMs: number;
  readonly fetchTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly retryBackoffMs: number;
}

/** Maximum time that the leader delays a fetch while waiting for new data. */
export const FETCH_MAX_WAIT_MS = 500;
/** Maximum bytes of records or snapshot data in one response. */
export const MAX_FETCH_BYTES = 8 * 1024 * 1024;
/** An observer that has not fetched for this long is evicted when the leader next handles DescribeQuorum. */
export const OBSERVER_SESSION_MS = 300_000;

/**
 * Returns one to two times the configured election timeout, so that voters do not start elections
 * simultaneously.
 */
export function randomElectionTimeoutMs(timeouts: RaftTimeouts, random: Random): number {
  return timeouts.electionTimeoutMs + random.below(timeouts.electionTimeoutMs);
}

/** Backoff before refetching records that could not be written. Well below the fetch timeout. */
export function refetchBackoffMs(timeouts: RaftTimeouts): number {
  return Math.ceil(timeouts.fetchTimeoutMs / 10);
}

/** A leader resigns if it has had no contact with a majority for this long. */
export function checkQuorumTimeoutMs(timeouts: RaftTimeouts): number {
  return Math.ceil(timeouts.fetchTimeoutMs * 1.5);
}

/**
 * Returns how long a voter waits before starting an election after the leader resigns. The first preferred
 * successor does not wait, the backoff doubles for each later one, and a voter that is not listed waits the
 * maximum.
 */
export function successionBackoffMs(position: number, total: number, timeouts: RaftTimeouts): number {
  const maxMs = timeouts.electionBackoffMaxMs;
  if (position === 0) return 0;
  if (position < 0 || position >= total) return maxMs;
  return Math.min(maxMs, Math.floor(maxMs / 2 ** (total - 1)) * 2 ** (position - 1));
}
