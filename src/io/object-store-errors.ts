/** The errors that all implementations of `ObjectStore` share. */
import { type ByteRange, MAX_GET_BYTES, ObjectStoreError } from './object-store.ts';

export function canceledError(): ObjectStoreError {
  return new ObjectStoreError('canceled', 'The remote storage operation was canceled');
}

export function notFoundError(object: string): ObjectStoreError {
  return new ObjectStoreError('not-found', `Object ${object} does not exist`);
}

export function truncatedError(
  object: string,
  { position, lengthBytes }: ByteRange,
  objectBytes: number | null = null,
): ObjectStoreError {
  return new ObjectStoreError(
    'truncated',
    `Object ${object} is shorter than ${position + lengthBytes} bytes`,
    objectBytes,
  );
}

export function isTruncation(error: unknown): boolean {
  return error instanceof ObjectStoreError && error.code === 'truncated';
}

export function tooLargeError(object: string): ObjectStoreError {
  return new ObjectStoreError(
    'unavailable',
    `Cannot read more than ${MAX_GET_BYTES} bytes of ${object} into memory`,
  );
}
