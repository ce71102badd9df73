/** Decides whether an EndTxn request ends the transaction, repeats an earlier request, or is rejected. */
import { ErrorCode } from '../../base/errors.ts';
import type { TransactionalProducer } from '../runtime/coordinator-result.ts';
import {
  isEnding,
  isExhausted,
  type Transaction,
  TransactionState,
  VERSION_WITH_NEW_EPOCHS,
} from './transaction.ts';

/** `end`: it ends now. `done`: this is a retry of what has been done. */
export type Verdict = 'end' | 'done' | ErrorCode;

/** What an end is that `state` speaks of, null for a state without one. */
function decisionOf(state: TransactionState): boolean | null {
  if (state === TransactionState.PREPARE_COMMIT || state === TransactionState.COMPLETE_COMMIT) return true;
  if (state === TransactionState.PREPARE_ABORT || state === TransactionState.COMPLETE_ABORT) return false;
  return null;
}

/** The verdict for a client that keeps its epoch from one transaction to the next. */
export function verdictOnEnd(
  known: Transaction,
  producer: TransactionalProducer,
  isCommitted: boolean,
): Verdict {
  if (known.producerId !== producer.producerId) return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  if (known.producerEpoch !== producer.producerEpoch) return ErrorCode.PRODUCER_FENCED;
  if (known.state === TransactionState.ONGOING) return 'end';
  if (isEnding(known)) return ErrorCode.CONCURRENT_TRANSACTIONS;
  return decisionOf(known.state) === isCommitted ? 'done' : ErrorCode.INVALID_TXN_STATE;
}

/** With a new epoch for every transaction a retry is known by the epoch before (formats §28). */
export function verdictOnEndWithNewEpoch(
  known: Transaction,
  producer: TransactionalProducer,
  isCommitted: boolean,
): Verdict {
  if (isEnding(known)) return ErrorCode.CONCURRENT_TRANSACTIONS;
  const { state, producerEpoch } = known;
  const isCurrent = producer.producerEpoch === producerEpoch;
  const isRetryAfterRotation =
    known.previousProducerId === producer.producerId &&
    known.producerId !== producer.producerId &&
    isExhausted(producer.producerEpoch) &&
    producerEpoch === 0;
  // The end of a client that keeps its epoch answers nobody else: a producer that it had fenced would become
  // its double.
  const isBumped = known.version >= VERSION_WITH_NEW_EPOCHS && producerEpoch === producer.producerEpoch + 1;
  const isRetry = isRetryAfterRotation || isBumped;
  if (known.producerId !== producer.producerId && !isRetryAfterRotation)
    return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  if (state === TransactionState.ONGOING) return isCurrent ? 'end' : ErrorCode.PRODUCER_FENCED;
  if (state === TransactionState.EMPTY) {
    if (!isCurrent) return ErrorCode.PRODUCER_FENCED;
    return isCommitted ? ErrorCode.INVALID_TXN_STATE : 'end';
  }
  if (isRetry) return decisionOf(state) === isCommitted ? 'done' : ErrorCode.INVALID_TXN_STATE;
  if (!isCurrent) return ErrorCode.PRODUCER_FENCED;
  // There is nothing to commit; an abort without a transaction begins a new epoch all the same.
  return isCommitted ? ErrorCode.INVALID_TXN_STATE : 'end';
}
