/** The rules by which a batch may follow its producer's state. */
import { ErrorCode } from '../../base/errors.ts';
import { type BatchView, NONE } from '../../records/batch.ts';
import { isNextSequence, type ProducerBatch } from './producer-entry.ts';
import {
  type GuardedProducer,
  isMissingMarker,
  isVerified,
  type VerificationGuard,
} from './verification-guard.ts';

/** The state that a producer's next batch is validated against. */
export interface EffectiveState extends GuardedProducer {
  /** -1 if no sequence is known for this epoch. */
  readonly lastSequence: number;
  readonly coordinatorEpoch: number;
}

export type ProducerCheckResult<Ticket> =
  | { readonly kind: 'accepted' }
  /** The batch is already in the log. */
  | { readonly kind: 'duplicate'; readonly batch: ProducerBatch }
  /** The batch is a retry of a pending append, and must share its result. */
  | { readonly kind: 'pending'; readonly ticket: Ticket }
  | { readonly kind: 'rejected'; readonly errorCode: ErrorCode; readonly message: string };

export const ACCEPTED = { kind: 'accepted' } as const;

export function rejected(errorCode: ErrorCode, message: string): ProducerCheckResult<never> {
  return { kind: 'rejected', errorCode, message };
}

export function checkGuard(
  batch: BatchView,
  state: EffectiveState,
  guard: VerificationGuard,
): ProducerCheckResult<never> {
  if (!isVerified(guard, state, batch.producerEpoch))
    return rejected(
      ErrorCode.INVALID_TXN_STATE,
      `The batch of producer ${batch.producerId} is not part of an ongoing transaction`,
    );
  if (isMissingMarker(state, batch.producerEpoch))
    return rejected(
      ErrorCode.INVALID_TXN_STATE,
      `Producer ${batch.producerId} has a hanging transaction from epoch ${state.epoch} and must abort`,
    );
  // With transaction version 2, every transaction has a new epoch and so starts at sequence 0.
  if (guard.bumpsEpoch && state.epoch === NONE && batch.baseSequence !== 0)
    return outOfOrder(batch, 'a new producer must start at 0');
  return ACCEPTED;
}

export function checkNextSequence(
  batch: BatchView,
  knownEpoch: number,
  lastSequence: number,
): ProducerCheckResult<never> {
  const { producerId, producerEpoch, baseSequence } = batch;
  if (producerEpoch !== knownEpoch) {
    if (baseSequence === 0) return ACCEPTED;
    return rejected(
      ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
      `Invalid sequence number for new epoch ${producerEpoch} of producer ${producerId}: ` +
        `${baseSequence} instead of 0`,
    );
  }
  if (isNextSequence(lastSequence, baseSequence)) return ACCEPTED;
  return outOfOrder(batch, `the last sequence is ${lastSequence}`);
}

export function outOfOrder(batch: BatchView, reason: string): ProducerCheckResult<never> {
  return rejected(
    ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
    `Out of order sequence number for producer ${batch.producerId}: got ${batch.baseSequence}, but ${reason}`,
  );
}
