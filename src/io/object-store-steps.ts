import { awaitResult, type Steps } from '../base/steps.ts';
import { MAX_LISTED_KEYS, type ObjectStore, ObjectStoreError, type StoreCallback } from './object-store.ts';

/**
 * Waits for an object store operation.
 * @throws ObjectStoreError
 */
export function* completeStore<T = null>(start: (done: StoreCallback<T>) => void): Steps<T> {
  const outcome = yield* awaitResult<T | ObjectStoreError>(start);
  if (outcome instanceof ObjectStoreError) throw outcome;
  return outcome;
}

/** @throws ObjectStoreError */
export function* listAll(store: ObjectStore, prefix: string): Steps<string[]> {
  const keys: string[] = [];
  for (;;) {
    const page = yield* completeStore<string[]>((done) => store.list(prefix, keys.at(-1) ?? '', done));
    keys.push(...page);
    if (page.length < MAX_LISTED_KEYS) return keys;
  }
}
