/** Verifies that an object store supports every operation that tiered storage needs. */
import type { Clock } from '../../io/clock.ts';
import { type ObjectStore, ObjectStoreError, type StoreCallback } from '../../io/object-store.ts';

const PROBE_OPERATION_TIMEOUT_MS = 15_000;
const CONTENT = Buffer.from('Written by odradek start --check; safe to delete.\n');
const RANGE = { position: 11, lengthBytes: 7 };

export interface ProbeFailure {
  readonly operation: 'write' | 'read' | 'list' | 'delete';
  readonly error: ObjectStoreError;
}

/** Writes, reads, lists and deletes the object `key`. Deletes it even if reading or listing fails. */
export async function probeStore(
  store: ObjectStore,
  clock: Clock,
  key: string,
  location: string,
): Promise<ProbeFailure[]> {
  const failures: ProbeFailure[] = [];
  const attempt = async <T = null>(
    operation: ProbeFailure['operation'],
    start: (done: StoreCallback<T>) => void,
    isExpected: (result: T) => boolean = () => true,
  ): Promise<boolean> => {
    const outcome = await withTimeout(clock, location, start);
    if (outcome instanceof ObjectStoreError) failures.push({ operation, error: outcome });
    else if (isExpected(outcome)) return true;
    else {
      const error = new ObjectStoreError(
        'unavailable',
        `The response from ${location} does not match what was written`,
      );
      failures.push({ operation, error });
    }
    return false;
  };
  // Some servers create a mistyped bucket on the first write.
  if (!(await attempt<string[]>('list', (done) => store.list(key, '', done)))) return failures;
  if (!(await attempt('write', (done) => store.put(key, CONTENT, done)))) return failures;
  const expected = CONTENT.subarray(RANGE.position, RANGE.position + RANGE.lengthBytes);
  await Promise.all([
    attempt<Buffer>(
      'read',
      (done) => store.get(key, RANGE, done),
      (bytes) => bytes.equals(expected),
    ),
    attempt<string[]>(
      'list',
      (done) => store.list(key, '', done),
      (keys) => keys.includes(key),
    ),
  ]);
  await attempt('delete', (done) => store.delete(key, done));
  return failures;
}

function withTimeout<T>(
  clock: Clock,
  location: string,
  start: (done: StoreCallback<T>) => void,
): Promise<T | ObjectStoreError> {
  return new Promise((resolve) => {
    const timer = clock.schedule(clock.monotonicMs() + PROBE_OPERATION_TIMEOUT_MS, () =>
      resolve(
        new ObjectStoreError(
          'unavailable',
          `No response from ${location} within ${PROBE_OPERATION_TIMEOUT_MS} ms`,
        ),
      ),
    );
    start((outcome) => {
      clock.cancel(timer);
      resolve(outcome);
    });
  });
}
