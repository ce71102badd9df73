/**
 * The object store port. Objects are immutable, and a key is written at most once, apart from retries with
 * the same content. Every callback is called exactly once, asynchronously, on the main thread.
 *
 * An operation retries transient failures a few times and fails if it stops making progress, so it always
 * completes. A write or deletion that has failed may still take effect, even after its callback.
 */

export interface DirectoryStoreConfig {
  readonly kind: 'directory';
  /** Absolute. It must exist, so that an unmounted volume is not mistaken for an empty store. */
  readonly root: string;
  /** Whether the first write closes the store to other users. Only a running broker sets it. */
  readonly restrictsAccess?: boolean;
}

export interface S3StoreConfig {
  readonly kind: 's3';
  readonly bucket: string;
  /** Null uses the SDK's configuration, and falls back to us-east-1. */
  readonly region: string | null;
  /** Null uses the SDK's configuration. */
  readonly endpoint: string | null;
  /** Null selects path-style requests if there is a custom endpoint. */
  readonly usesPathStyle: boolean | null;
  /** Null uses the SDK's credential chain. */
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string } | null;
  readonly storageClass: string | null;
  /** Parts are buffered in memory, so this is limited to between 5 and 16 MiB. */
  readonly partBytes: number;
}

export type ObjectStoreConfig = DirectoryStoreConfig | S3StoreConfig;

/**
 * - `not-found`: the store works, but has no such object
 * - `truncated`: the object ends before the requested range does
 * - `no-bucket`: the bucket or the root directory does not exist
 * - `denied`: the credentials are missing, invalid or insufficient
 * - `local`: the local file could not be read or written
 * - `canceled`: the caller canceled the operation or closed the store
 * - `unavailable`: anything else, such as a timeout or an unreachable endpoint
 */
export type ObjectStoreErrorCode =
  'not-found' | 'truncated' | 'no-bucket' | 'denied' | 'local' | 'canceled' | 'unavailable';

/** The message names the bucket, endpoint or key at fault, and contains no secrets. */
export class ObjectStoreError extends Error {
  override readonly name = 'ObjectStoreError';
  readonly code: ObjectStoreErrorCode;
  /** The size of a `truncated` object. It is known at least if the range starts within the object. */
  readonly objectBytes: number | null;

  constructor(code: ObjectStoreErrorCode, message: string, objectBytes: number | null = null) {
    super(message);
    this.code = code;
    this.objectBytes = objectBytes;
  }
}

export type StoreCallback<T = null> = (outcome: T | ObjectStoreError) => void;

export interface ByteRange {
  readonly position: number;
  readonly lengthBytes: number;
}

/** Bytes of a local file, which the store opens itself. */
export interface FileSlice extends ByteRange {
  readonly path: string;
}

export const MAX_LISTED_KEYS = 1000;
export const MAX_GET_BYTES = 256 << 20;

export interface ObjectStore {
  /** Stores an object atomically and durably. Returns a function that cancels the upload. */
  put(key: string, source: Buffer | FileSlice, done: StoreCallback): () => void;
  /** Reads a range, or the entire object, of at most `MAX_GET_BYTES` into memory. */
  get(key: string, range: ByteRange | null, done: StoreCallback<Buffer>): void;
  /**
   * Copies a range of the object to the same position of an existing file, without flushing it. The file is
   * not written after `done` has been called.
   */
  download(key: string, target: FileSlice, done: StoreCallback): void;
  /** Lists the first `MAX_LISTED_KEYS` keys that start with `prefix` and sort after `afterKey`. */
  list(prefix: string, afterKey: string, done: StoreCallback<string[]>): void;
  /** Succeeds if the object does not exist. */
  delete(key: string, done: StoreCallback): void;
  /** Discards the partial uploads, which `list` omits, of the keys that start with `prefix`. */
  abortUploads(prefix: string, done: StoreCallback): void;
  /** Cancels all operations. */
  close(): void;
}

/** Does not contact the store, and therefore neither blocks nor fails. */
export type OpenObjectStore = (config: ObjectStoreConfig) => ObjectStore;
