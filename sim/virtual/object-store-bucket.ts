import type { Random } from '../../src/base/random.ts';
import type { Clock } from '../../src/io/clock.ts';
import type { LatencyRange } from './disk.ts';

export type StoreOperation = 'put' | 'get' | 'download' | 'list' | 'delete' | 'abortUploads';

export interface StoreRequest {
  readonly client: string;
  readonly operation: StoreOperation;
  /** The prefix, for `list` and `abortUploads`. */
  readonly key: string;
}

/** May be changed at any time. Rates are probabilities per request. */
export class StoreFaults {
  /** Of a round trip. */
  latencyMs: LatencyRange = [1, 5];
  /** Requests fail without effect. */
  isDown = false;
  /** Requests wait until this is cleared, or fail without effect after `timeoutMs`. */
  isFrozen = false;
  timeoutMs = 30_000;
  /** The request fails without effect. */
  errorRate = 0;
  /** The request takes effect, and then fails. */
  lostResponseRate = 0;
  /** A put or a deletion fails, and takes effect `lateWriteMs` later. */
  lateWriteRate = 0;
  lateWriteMs: LatencyRange = [100, 20_000];
  /** A bit is flipped in the response to a get or a download. */
  corruptionRate = 0;
  /** Selects the requests that suffer the faults other than latency. */
  affects: (request: StoreRequest) => boolean = () => true;

  clear(): void {
    Object.assign(this, new StoreFaults());
  }
}

/** The state of a `VirtualObjectStore`. */
export class VirtualBucket {
  readonly clock: Clock;
  readonly random: Random;
  readonly faults = new StoreFaults();
  /** Tests may change it directly, which bypasses the hooks. */
  readonly objects = new Map<string, Buffer>();
  /** Uploads of files that are in flight, or that a crash or a fault has left behind. */
  readonly partialUploads = new Set<StoreRequest>();
  readonly requestCounts = { put: 0, get: 0, download: 0, list: 0, delete: 0, abortUploads: 0 };
  readonly faultCounts = { errors: 0, timeouts: 0, lostResponses: 0, lateWrites: 0, corruptions: 0 };
  /** Called just before an object is stored. */
  onPut: ((key: string, content: Buffer, client: string) => void) | null = null;
  /** Called just before an existing object is deleted. */
  onDelete: ((key: string, client: string) => void) | null = null;

  constructor(clock: Clock, random: Random) {
    this.clock = clock;
    this.random = random;
  }

  /** Sorted. */
  keys(prefix = ''): string[] {
    return [...this.objects.keys()].filter((key) => key.startsWith(prefix)).sort();
  }
}
