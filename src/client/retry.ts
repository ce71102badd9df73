import { ErrorCode } from '../base/errors.ts';
import { ClientError, type Done, toPromise } from './client-error.ts';
import type { Cluster } from './cluster.ts';

/**
 * A shorter backoff for CONCURRENT_TRANSACTIONS, because writing the previous transaction's markers is quick.
 */
const CONCURRENT_TRANSACTIONS_BACKOFF_MS = 20;

/**
 * Runs `attempt` until it succeeds, fails with a non-retriable error, or `timeoutMs` elapses, with the
 * cluster's retry backoff between attempts. An attempt may call `extendDeadline` to discount time spent
 * waiting for other clients.
 * @throws ClientError the error of the last attempt.
 */
export function withRetries<T>(
  cluster: Cluster,
  timeoutMs: number,
  attempt: (done: Done<T>, extendDeadline: (byMs: number) => void) => void,
): Promise<T> {
  const { clock } = cluster.ports;
  let deadlineMs = clock.monotonicMs() + timeoutMs;
  const extendDeadline = (byMs: number): void => {
    deadlineMs += byMs;
  };
  return toPromise((done) => {
    const runAttempt = () =>
      attempt((result) => {
        const isConcurrentTransaction =
          result instanceof ClientError && result.errorCode === ErrorCode.CONCURRENT_TRANSACTIONS;
        const backoffMs = isConcurrentTransaction
          ? Math.min(CONCURRENT_TRANSACTIONS_BACKOFF_MS, cluster.retryBackoffMs)
          : cluster.retryBackoffMs;
        const retryAtMs = clock.monotonicMs() + backoffMs;
        const isRetriable = result instanceof ClientError && result.retriable && !cluster.closed;
        if (isRetriable && retryAtMs < deadlineMs) clock.schedule(retryAtMs, runAttempt);
        else done(result);
      }, extendDeadline);
    runAttempt();
  });
}
