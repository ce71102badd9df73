import { runSteps, type StepClock, type Steps } from '../../base/steps.ts';
import { ObjectStoreError } from '../../io/object-store.ts';
import { CheckpointFormatError } from '../../log/directory/checkpoint-file.ts';
import { RemoteFormatError } from '../../tiering/layout/segment-objects.ts';
import { SourceError } from '../source-catalog.ts';

export function isNotFound(error: unknown): boolean {
  return error instanceof ObjectStoreError && error.code === 'not-found';
}

/** Whether the store works, but an object is missing, truncated or corrupt. */
export function isBadObject(error: unknown): error is Error {
  if (error instanceof ObjectStoreError) return error.code === 'not-found' || error.code === 'truncated';
  return error instanceof RemoteFormatError || error instanceof CheckpointFormatError;
}

export function isBucketFailure(error: unknown): error is Error {
  return error instanceof ObjectStoreError || error instanceof SourceError || isBadObject(error);
}

/** After a failure, starts no more work, and throws once the running work has ended. */
export function* forEachConcurrently<T>(
  clock: StepClock,
  items: readonly T[],
  maxConcurrency: number,
  work: (item: T) => Steps<void>,
): Steps<void> {
  if (items.length === 0) return;
  const errors: unknown[] = [];
  let next = 0;
  function* drain(): Steps<void> {
    while (next < items.length && errors.length === 0) {
      yield* work(items[next++] as T);
      yield;
    }
  }
  yield (resume) => {
    let runningCount = Math.min(maxConcurrency, items.length);
    for (let i = runningCount; i > 0; i--)
      runSteps(clock, drain(), (error) => {
        if (error !== null) errors.push(error);
        if (--runningCount === 0) resume();
      });
  };
  if (errors.length > 0) throw errors[0];
}
