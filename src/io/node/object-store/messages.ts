/** The messages between a `WorkerObjectStore` and its worker process. */
import type { ByteRange, FileSlice, ObjectStoreConfig, ObjectStoreErrorCode } from '../../object-store.ts';

export interface StoreTimeouts {
  /** After this long without progress, a file system counts as hung. */
  readonly hungMs: number;
  /** After this long without a message, a busy worker is replaced. */
  readonly silentMs: number;
  /** After this long without progress, a small S3 request is retried. Other S3 delays are proportional. */
  readonly stallMs: number;
}

export type Operation =
  | { readonly name: 'put'; readonly key: string; readonly source: Buffer | FileSlice }
  | { readonly name: 'get'; readonly key: string; readonly range: ByteRange | null }
  | { readonly name: 'download'; readonly key: string; readonly target: FileSlice }
  | { readonly name: 'list'; readonly prefix: string; readonly afterKey: string }
  | { readonly name: 'delete'; readonly key: string }
  | { readonly name: 'abortUploads'; readonly prefix: string };

export type ParentMessage =
  | { readonly kind: 'open'; readonly config: ObjectStoreConfig; readonly timeouts: StoreTimeouts }
  | { readonly kind: 'run'; readonly id: number; readonly operation: Operation }
  | { readonly kind: 'cancel'; readonly id: number }
  | { readonly kind: 'ping' };

export type WorkerMessage =
  | { readonly kind: 'result'; readonly id: number; readonly value: unknown }
  | {
      readonly kind: 'error';
      readonly id: number;
      readonly code: ObjectStoreErrorCode;
      readonly text: string;
      readonly objectBytes: number | null;
    }
  /** A system call does not return, so the worker must be killed. */
  | { readonly kind: 'hung'; readonly text: string }
  | { readonly kind: 'pong' };
