import { TransactionLogKey, TransactionLogValue } from '../../protocol/records/transaction-log.ts';
import {
  type CoordinatorRecord,
  coordinatorRecord,
  RecordTypes,
  recordType,
} from '../runtime/coordinator-record.ts';
import { type Transaction, toValue } from './transaction.ts';

/** Type 0: the state of a transactional id. */
export const TRANSACTION_LOG = recordType(TransactionLogKey, TransactionLogValue, 0);

export const TRANSACTION_RECORD_TYPES = new RecordTypes([TRANSACTION_LOG]);

/**
 * Builds the record for a transactional id; a null `transaction` creates a tombstone.
 * @param version the value version, which is 1 if `transaction.version` is at least 1
 */
export function transactionRecord(
  transactionalId: string,
  transaction: Transaction | null,
  version: number,
): CoordinatorRecord {
  const value = transaction === null ? null : toValue(transaction, version);
  return coordinatorRecord(TRANSACTION_LOG, { transactionalId }, value, version);
}
