import { awaitResult, type Steps } from '../base/steps.ts';
import { ObjectStoreError, type StoreCallback } from './object-store.ts';

/**
 * Waits for an object store operation.
 * @throws ObjectStoreError
 */
export function* completeStore<T = null>(start: (done: StoreCallback<T>) => void): Steps<T> {
  const outcome = yield* awaitResult<T | ObjectStoreError>(start);
  if (outcome instanceof ObjectStoreError) throw outcome;
  return outcome;
}
