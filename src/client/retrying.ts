import { ErrorCode } from '../base/errors.ts';
import { ClientError, type Done, promised } from './client-error.ts';
import type { Cluster } from './cluster.ts';

/**
 * A shorter backoff for CONCURRENT_TRANSACTIONS, because writing the previous transaction's markers is quick.
 */
const TRANSACTION_PAUSE_MS = 20;

/**
 * Runs `attempt` until it succeeds, fails with a non-retriable error, or `timeoutMs` elapses, with the
 * cluster's retry backoff between attempts. An attempt may call `extendDeadline` to discount time spent
 * waiting for other clients.
 * @throws ClientError the error of the last attempt.
 */
export function retrying<T>(
  cluster: Cluster,
  timeoutMs: number,
  attempt: (done: Done<T>, prolong: (byMs: number) => void) => void,
): Promise<T> {
  const { clock } = cluster.ports;
  let deadlineMs = clock.monotonicMs() + timeoutMs;
  const prolong = (byMs: number): void => {
    deadlineMs += byMs;
  };
  return promised((done) => {
    const again = () =>
      attempt((outcome) => {
        const isBusy =
          outcome instanceof ClientError && outcome.errorCode === ErrorCode.CONCURRENT_TRANSACTIONS;
        const pauseMs = isBusy
          ? Math.min(TRANSACTION_PAUSE_MS, cluster.retryBackoffMs)
          : cluster.retryBackoffMs;
        const retryAtMs = clock.monotonicMs() + pauseMs;
        const retries = outcome instanceof ClientError && outcome.retriable && !cluster.closed;
        if (retries && retryAtMs < deadlineMs) clock.schedule(retryAtMs, again);
        else done(outcome);
      }, prolong);
    again();
  });
}
