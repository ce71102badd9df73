import type { ByteRange, FileSlice } from '../../object-store.ts';
import type { ConcurrencyLimiter } from '../../../base/concurrency-limiter.ts';

/** The worker's side of `ObjectStore`. Methods reject with an `ObjectStoreError`. */
export interface Backend {
  put(key: string, source: Buffer | FileSlice, signal: AbortSignal): Promise<void>;
  get(key: string, range: ByteRange | null): Promise<Buffer>;
  download(key: string, target: FileSlice): Promise<void>;
  list(prefix: string, afterKey: string): Promise<string[]>;
  delete(key: string): Promise<void>;
  abortUploads(prefix: string): Promise<void>;
}

export async function runLimited<T>(limiter: ConcurrencyLimiter, work: () => Promise<T>): Promise<T> {
  const release = await new Promise<() => void>((resolve) => {
    limiter.run(resolve);
  });
  try {
    return await work();
  } finally {
    release();
  }
}
