import { ErrorCode } from '../../../base/errors.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';

const REJECTED_JOIN_DELAY_MS = 500;

/**
 * Returns a function that sends a possibly delayed response at most once, and only if the request has not
 * been cancelled. An exception while responding affects only this connection.
 */
export function replyOnce<R extends object>(context: RequestContext<R>): (response: R) => void {
  let replied = false;
  return (response) => {
    if (replied || context.cancelled) return;
    replied = true;
    context.guard(() => context.respond(response));
  };
}

/**
 * Like `replyOnce`, but delays the rejection of a joining member while the memory for groups is full. The
 * Java client repeats that heartbeat without a backoff and ignores its throttle time.
 */
export function replyToHeartbeat<R extends { readonly errorCode: number }>(
  { clock, timerWheel, memory }: Services,
  context: RequestContext<R>,
  memberEpoch: number,
): (response: R) => void {
  const reply = replyOnce(context);
  if (memberEpoch !== 0) return reply;
  return (response) => {
    if (response.errorCode !== ErrorCode.COORDINATOR_LOAD_IN_PROGRESS || !memory.groups.isFull)
      return reply(response);
    const timer = new CallbackTimer(() => reply(response));
    context.onCancelled = () => timerWheel.cancel(timer);
    return timerWheel.schedule(timer, clock.monotonicMs() + REJECTED_JOIN_DELAY_MS);
  };
}

/**
 * Returns a countdown function that invokes `done` on its `count`-th call. If `count` is 0, `done` runs
 * immediately.
 */
export function countdown(count: number, done: () => void): () => void {
  let remaining = count;
  if (remaining === 0) done();
  return () => {
    if (--remaining === 0) done();
  };
}

/** Splits a request's partitions into existing and missing ones, preserving their order. */
export function splitByExistence<P>(
  partitions: readonly P[],
  partitionExists: (partition: P) => boolean,
): { readonly existing: P[]; readonly missing: P[] } {
  const existing: P[] = [];
  const missing: P[] = [];
  for (const partition of partitions) (partitionExists(partition) ? existing : missing).push(partition);
  return { existing, missing };
}
