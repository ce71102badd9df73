import { ErrorCode } from '../../base/errors.ts';
import type {
  DeliveryState,
  SharePartitionKey,
  StateOperation,
  StateResult,
} from '../../coordinator/share/share-state.ts';
import type { StateBatch } from '../../coordinator/share/state-batches.ts';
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

/** An operation that takes longer than this suggests that the coordinator is unavailable. */
export const STALL_MS = 1000;
/** Less than a member's session timeout, which must pass before a frozen member's group can be reset. */
const IDLE_MS = 10_000;
const STATE_REPLACED: StateResult = { errorCode: ErrorCode.FENCED_STATE_EPOCH };

/**
 * A loaded share partition's reads and writes of its stored state, one at a time.
 *
 * State epochs start again when a group is deleted and recreated, so they do not always fence a leader that
 * still holds the old group's state. The state is therefore read back and compared when a new session arrives
 * and after an idle period, before anything else is written.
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
  load(onLoaded: (startOffset: number, stateBatches: readonly StateBatch[]) => void): void {
    this.#send({ kind: 'read', leaderEpoch: this.#options.leaderEpoch }, (result) => {
      const { stateEpoch = -1, startOffset = -1, stateBatches = [] } = result;
      this.#stateEpoch = stateEpoch;
      this.#stored = { startOffset, hasBatches: stateBatches.length > 0 };
      this.#isVerificationRequested = false;
      onLoaded(startOffset, stateBatches);
      return result;
    });
  }

  write(change: DeliveryState, onWritten: () => void): void {
    const { leaderEpoch } = this.#options;
    this.#send({ kind: 'write', leaderEpoch, stateEpoch: this.#stateEpoch, ...change }, (result) => {
      this.#stored = { startOffset: change.startOffset, hasBatches: change.deliveryCompleteCount > 0 };
      onWritten();
      return result;
    });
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
