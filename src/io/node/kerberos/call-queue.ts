import { KerberosError } from '../../kerberos.ts';
import { monotonicMs } from '../monotonic.ts';

/** Bounds the memory of waiting calls, whose connections may already be closed. */
const MAX_QUEUED_BYTES = 16 << 20;
const CALL_OVERHEAD_BYTES = 2048;
/** After a call has waited this long for the KDC, new ones fail instead of waiting behind it. */
const KDC_STALL_MS = 5000;
/** Reconnecting clients must not flood the KDC, so a failure is reused for this long. */
const KDC_BACKOFF_MS = 1000;

/** Runs calls one at a time, so that a queue occupies at most one thread. */
export class CallQueue {
  readonly #maxWaitMs: number;
  #last: Promise<unknown> = Promise.resolve();
  #queuedBytes = 0;

  constructor(maxWaitMs = Number.POSITIVE_INFINITY) {
    this.#maxWaitMs = maxWaitMs;
  }

  async run<Result>(call: () => Promise<Result>, inputBytes = 0): Promise<Result> {
    const sizeBytes = CALL_OVERHEAD_BYTES + inputBytes;
    if (this.#queuedBytes + sizeBytes > MAX_QUEUED_BYTES) throw overloadError();
    this.#queuedBytes += sizeBytes;
    const deadlineMs = monotonicMs() + this.#maxWaitMs;
    const result = this.#last.then(() => {
      if (monotonicMs() > deadlineMs) throw overloadError();
      return call();
    });
    const release = (): void => {
      this.#queuedBytes -= sizeBytes;
    };
    this.#last = result.then(release, release);
    return await result;
  }
}

/** A queue of calls that need the same ticket, and would therefore all fail or stall alike. */
export class KdcQueue {
  readonly #calls = new CallQueue();
  #startedMs: number | null = null;
  #failure: { readonly error: unknown; readonly untilMs: number } | null = null;

  get isBusy(): boolean {
    return this.#startedMs !== null;
  }

  async run<Result>(call: () => Promise<Result>): Promise<Result> {
    if (this.#startedMs !== null && monotonicMs() - this.#startedMs > KDC_STALL_MS)
      throw new KerberosError('transient', `the Kerberos KDC has not responded for ${KDC_STALL_MS} ms`);
    return await this.#calls.run(async () => {
      if (this.#failure !== null && monotonicMs() < this.#failure.untilMs) throw this.#failure.error;
      this.#startedMs = monotonicMs();
      try {
        return await call();
      } catch (error) {
        this.#failure = { error, untilMs: monotonicMs() + KDC_BACKOFF_MS };
        throw error;
      } finally {
        this.#startedMs = null;
      }
    });
  }
}

function overloadError(): KerberosError {
  return new KerberosError('transient', 'too many Kerberos authentications are in progress');
}
