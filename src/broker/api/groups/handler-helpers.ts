import type { RequestContext } from '../../../server/request-context.ts';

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
