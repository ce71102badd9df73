import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type {
  SharePartitionKey,
  StateOperation,
  StateResult,
  StateWrite,
  StoredState,
} from '../../coordinator/share/share-state.ts';
import type { Clock } from '../../io/clock.ts';
import type { ShareStateClient } from '../coordinators/share-state-client.ts';

export interface CoordinatorLinkOptions {
  readonly clock: Clock;
  readonly stateClient: ShareStateClient;
  readonly key: SharePartitionKey;
  readonly leaderEpoch: number;
  /** Operations are retried while this is true. */
  readonly isOpen: () => boolean;
  /** Called after each operation. After an error, the loaded state must be discarded. */
  readonly onCompleted: (result: StateResult) => void;
}

export type LoadedState = Pick<StoredState, 'startOffset' | 'stateBatches' | 'writerEpoch' | 'epochHistory'>;

/** An operation that takes longer than this suggests that the coordinator is unavailable. */
export const STALL_MS = 1000;
/** Less than a member's session timeout, which must pass before a frozen member's group can be reset. */
const IDLE_MS = 10_000;
/** How long a session that has nothing to acknowledge can miss an offset reset. */
const FETCH_IDLE_MS = 1000;
const STATE_REPLACED: StateResult = { errorCode: ErrorCode.FENCED_STATE_EPOCH };

/**
 * A loaded share partition's reads and writes of its stored state, one at a time.
 *
 * The leader is not told when a group is reset or recreated. Its next write is normally fenced, but it may
 * have nothing to write, and Kafka's group coordinator restarts the state epochs of a recreated group. The
 * state is therefore read back and compared when a new session arrives and after an idle period.
 */
export class CoordinatorLink {
  readonly #options: CoordinatorLinkOptions;
  #stateEpoch = -1;
  /** What this leader last read or wrote. */
  #stored = { startOffset: -1, hasBatches: false };
  #isBusy = false;
  /** When the operation in flight began, or else when the last one ended. */
  #sinceMs = 0;
  #isVerificationRequested = false;

  constructor(options: CoordinatorLinkOptions) {
    this.#options = options;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  get isStalled(): boolean {
    return this.#isBusy && this.#elapsedMs >= STALL_MS;
  }

  get needsVerification(): boolean {
    return !this.#isBusy && (this.#isVerificationRequested || this.#elapsedMs >= IDLE_MS);
  }

  get #elapsedMs(): number {
    return this.#options.clock.monotonicMs() - this.#sinceMs;
  }

  /** The start offset is -1 if the group has not used the partition yet. */
  load(onLoaded: (state: LoadedState) => void): void {
    this.#send({ kind: 'read', leaderEpoch: this.#options.leaderEpoch }, (result) => {
      const { stateEpoch = -1, startOffset = -1, stateBatches = [], writerEpoch = -1 } = result;
      this.#stateEpoch = stateEpoch;
      this.#stored = { startOffset, hasBatches: stateBatches.length > 0 };
      this.#isVerificationRequested = false;
      onLoaded({ startOffset, stateBatches, writerEpoch, epochHistory: result.epochHistory ?? [] });
      return result;
    });
  }

  write(change: Omit<StateWrite, 'leaderEpoch' | 'stateEpoch'>, onWritten: () => void): void {
    const { leaderEpoch } = this.#options;
    assert(
      change.truncates || change.startOffset >= this.#stored.startOffset,
      'only a truncation may lower the start offset',
    );
    this.#send({ kind: 'write', leaderEpoch, stateEpoch: this.#stateEpoch, ...change }, (result) => {
      this.#stored = { startOffset: change.startOffset, hasBatches: change.deliveryCompleteCount > 0 };
      onWritten();
      return result;
    });
  }

  onFetch(): void {
    if (!this.#isBusy && this.#elapsedMs >= FETCH_IDLE_MS) this.requestVerification();
  }

  requestVerification(): void {
    this.#isVerificationRequested = true;
  }

  /** Fails unless the coordinator still has the state that this leader last read or wrote. */
  verify(): void {
    this.#isVerificationRequested = false;
    this.#send({ kind: 'read', leaderEpoch: this.#options.leaderEpoch }, (result) => {
      const { startOffset, hasBatches } = this.#stored;
      const hasLostBatches = hasBatches && result.stateBatches?.length === 0;
      const isSame = result.stateEpoch === this.#stateEpoch && result.startOffset === startOffset;
      return isSame && !hasLostBatches ? result : STATE_REPLACED;
    });
  }

  #send(operation: StateOperation, onSuccess: (result: StateResult) => StateResult): void {
    const { clock, stateClient, key, isOpen, onCompleted } = this.#options;
    assert(!this.#isBusy, 'a share partition must have one operation in flight at a time');
    this.#isBusy = true;
    this.#sinceMs = clock.monotonicMs();
    const done = (result: StateResult): void => {
      this.#isBusy = false;
      this.#sinceMs = clock.monotonicMs();
      if (isOpen()) onCompleted(result.errorCode === ErrorCode.NONE ? onSuccess(result) : result);
    };
    stateClient.send({ key, operation, shouldRetry: isOpen, done });
  }
}
