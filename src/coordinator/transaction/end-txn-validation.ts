/** Decides whether an EndTxn request ends the transaction, is a retry, or is rejected. */
import { ErrorCode } from '../../base/errors.ts';
import type { TransactionalProducer } from '../runtime/coordinator-result.ts';
import {
  isEnding,
  isExhausted,
  type Transaction,
  TransactionState,
  FIRST_VERSION_WITH_EPOCH_BUMP,
} from './transaction.ts';

/**
 * `end`: end the transaction now. `done`: the transaction has already ended with the requested outcome, so
 * the request succeeds as a retry.
 */
export type EndTxnDecision = 'end' | 'done' | ErrorCode;

/** Returns true for a commit state, false for an abort state, and null otherwise. */
function isCommitState(state: TransactionState): boolean | null {
  if (state === TransactionState.PREPARE_COMMIT || state === TransactionState.COMPLETE_COMMIT) return true;
  if (state === TransactionState.PREPARE_ABORT || state === TransactionState.COMPLETE_ABORT) return false;
  return null;
}

/** Validates EndTxn from a producer that keeps its epoch across transactions. */
export function validateEndTxn(
  transaction: Transaction,
  producer: TransactionalProducer,
  isCommitted: boolean,
): EndTxnDecision {
  if (transaction.producerId !== producer.producerId) return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  if (transaction.producerEpoch !== producer.producerEpoch) return ErrorCode.PRODUCER_FENCED;
  if (transaction.state === TransactionState.ONGOING) return 'end';
  if (isEnding(transaction)) return ErrorCode.CONCURRENT_TRANSACTIONS;
  return isCommitState(transaction.state) === isCommitted ? 'done' : ErrorCode.INVALID_TXN_STATE;
}

/**
 * Validates EndTxn from a producer whose epoch is bumped by every transaction (KIP-890). A retry is
 * recognized by its previous epoch.
 */
export function validateEndTxnWithEpochBump(
  transaction: Transaction,
  producer: TransactionalProducer,
  isCommitted: boolean,
): EndTxnDecision {
  if (isEnding(transaction)) return ErrorCode.CONCURRENT_TRANSACTIONS;
  const { state, producerEpoch } = transaction;
  const isCurrent = producer.producerEpoch === producerEpoch;
  // The first attempt exhausted the epochs, so the producer was given a new id with epoch 0.
  const isRetryAfterRotation =
    transaction.previousProducerId === producer.producerId &&
    transaction.producerId !== producer.producerId &&
    isExhausted(producer.producerEpoch) &&
    producerEpoch === 0;
  // Accept the previous epoch only if the last transaction used the epoch-bumping protocol. Otherwise that
  // epoch belongs to a fenced producer, which would learn the current epoch from the response and keep
  // writing.
  const isRetryAfterBump =
    transaction.version >= FIRST_VERSION_WITH_EPOCH_BUMP && producerEpoch === producer.producerEpoch + 1;
  const isRetry = isRetryAfterRotation || isRetryAfterBump;
  if (transaction.producerId !== producer.producerId && !isRetryAfterRotation)
    return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  if (state === TransactionState.ONGOING) return isCurrent ? 'end' : ErrorCode.PRODUCER_FENCED;
  if (state === TransactionState.EMPTY) {
    if (!isCurrent) return ErrorCode.PRODUCER_FENCED;
    return isCommitted ? ErrorCode.INVALID_TXN_STATE : 'end';
  }
  if (isRetry) return isCommitState(state) === isCommitted ? 'done' : ErrorCode.INVALID_TXN_STATE;
  if (!isCurrent) return ErrorCode.PRODUCER_FENCED;
  // There is nothing to commit, but an abort without an open transaction still bumps the epoch.
  return isCommitted ? ErrorCode.INVALID_TXN_STATE : 'end';
}
