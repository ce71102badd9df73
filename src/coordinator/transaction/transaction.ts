import type { TransactionLogValue } from '../../protocol/records/transaction-log.ts';

/**
 * Where a transaction stands (formats §28), by the number in its record:
 *
 *     Empty ──▶ Ongoing ──▶ PrepareCommit ──▶ CompleteCommit
 *                  │                               │
 *                  └──────▶ PrepareAbort ────▶ CompleteAbort       both Complete ──▶ Ongoing, Empty
 */
export const TransactionState = {
  EMPTY: 0,
  ONGOING: 1,
  PREPARE_COMMIT: 2,
  PREPARE_ABORT: 3,
  COMPLETE_COMMIT: 4,
  COMPLETE_ABORT: 5,
} as const;
/** One of these numbers. */
export type TransactionState = (typeof TransactionState)[keyof typeof TransactionState];

/** Names of the states as operators read them. */
export const STATE_NAMES: Readonly<Record<TransactionState, string>> = {
  0: 'Empty',
  1: 'Ongoing',
  2: 'PrepareCommit',
  3: 'PrepareAbort',
  4: 'CompleteCommit',
  5: 'CompleteAbort',
};

/** No producer id, epoch or time. */
export const NONE = -1;
/** The last epoch that a producer may have: the one behind it is kept to fence that producer. */
const LAST_EPOCH = 0x7ffe;

/** `transaction.version` from which every end begins a new epoch. */
export const VERSION_WITH_NEW_EPOCHS = 2;

/** Partitions by topic. */
export type TransactionPartitions = ReadonlyMap<string, ReadonlySet<number>>;

/** What is known of a transactional id: its producer, and its last transaction. Immutable. */
export interface Transaction {
  readonly producerId: number;
  /** The id before this one, after its epochs were used up. */
  readonly previousProducerId: number;
  /** The id that takes over when the transaction is complete, -1 in general. */
  readonly nextProducerId: number;
  /** -1 before the first InitProducerId is done. */
  readonly producerEpoch: number;
  /** The epoch before this one, if a retry with it is to get the same answer; not in the log. */
  readonly lastProducerEpoch: number;
  readonly timeoutMs: number;
  readonly state: TransactionState;
  readonly partitions: TransactionPartitions;
  /** When the first partition was added, wall clock; -1 without a transaction. */
  readonly startMs: number;
  readonly updatedMs: number;
  /** `transaction.version` by which the client works, from 2 on with a new epoch for each transaction. */
  readonly version: number;
}

/** No partitions. */
export const NO_PARTITIONS: TransactionPartitions = new Map();

/** True if a producer with that epoch needs another producer id. */
export function isExhausted(producerEpoch: number): boolean {
  return producerEpoch >= LAST_EPOCH;
}

/** True while the markers of its end are being written. */
export function isEnding({ state }: Transaction): boolean {
  return state === TransactionState.PREPARE_COMMIT || state === TransactionState.PREPARE_ABORT;
}

/** True if all partitions of `some` are among `all`. */
export function hasAll(all: TransactionPartitions, some: TransactionPartitions): boolean {
  for (const [topic, partitions] of some) {
    const known = all.get(topic);
    if (known === undefined) return false;
    for (const partition of partitions) if (!known.has(partition)) return false;
  }
  return true;
}

/** The partitions of both. */
export function union(a: TransactionPartitions, b: TransactionPartitions): TransactionPartitions {
  const all = new Map(a);
  for (const [topic, partitions] of b) all.set(topic, new Set([...(a.get(topic) ?? []), ...partitions]));
  return all;
}

/** The transaction as it stands in the log. @param recordVersion 0 has no former and next producer ids */
export function toValue(transaction: Transaction, recordVersion: number): TransactionLogValue {
  const isOld = recordVersion === 0;
  return {
    producerId: transaction.producerId,
    previousProducerId: isOld ? NONE : transaction.previousProducerId,
    nextProducerId: isOld ? NONE : transaction.nextProducerId,
    producerEpoch: transaction.producerEpoch,
    nextProducerEpoch: NONE,
    transactionTimeoutMs: transaction.timeoutMs,
    transactionStatus: transaction.state,
    transactionPartitions:
      transaction.state === TransactionState.EMPTY
        ? null
        : [...transaction.partitions].map(([topic, partitions]) => ({
            topic,
            partitionIds: [...partitions],
          })),
    transactionLastUpdateTimestampMs: transaction.updatedMs,
    transactionStartTimestampMs: transaction.startMs,
    clientTransactionVersion: isOld ? 0 : transaction.version,
  };
}

/** The transaction in a record. */
export function fromValue(value: TransactionLogValue): Transaction {
  return {
    producerId: value.producerId,
    previousProducerId: value.previousProducerId,
    nextProducerId: value.nextProducerId,
    producerEpoch: value.producerEpoch,
    lastProducerEpoch: NONE,
    timeoutMs: value.transactionTimeoutMs,
    state: value.transactionStatus as TransactionState,
    partitions: new Map(
      (value.transactionPartitions ?? []).map(({ topic, partitionIds }) => [topic, new Set(partitionIds)]),
    ),
    startMs: value.transactionStartTimestampMs,
    updatedMs: value.transactionLastUpdateTimestampMs,
    version: value.clientTransactionVersion,
  };
}
