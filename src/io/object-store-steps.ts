import { awaitResult, type Steps } from '../base/steps.ts';
import {
  MAX_LISTED_KEYS,
  type FileSlice,
  type ObjectStore,
  ObjectStoreError,
  type StoreCallback,
} from './object-store.ts';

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

/**
 * Downloads as much of the range as the object has, and returns where that ends. A `truncated` error may
 * lack the object's size, so the rest is requested in pieces of halving size.
 * @throws ObjectStoreError
 */
export function* downloadAvailable(store: ObjectStore, key: string, target: FileSlice): Steps<number> {
  let { position, lengthBytes } = target;
  for (let endPosition = position + lengthBytes; position < endPosition;) {
    const piece = { ...target, position, lengthBytes };
    const error = yield* awaitResult<ObjectStoreError | null>((done) => store.download(key, piece, done));
    if (error === null) position += lengthBytes;
    else if (error.code === 'truncated') endPosition = position + lengthBytes - 1;
    else throw error;
    lengthBytes = Math.ceil((endPosition - position) / 2);
  }
  return position;
}
