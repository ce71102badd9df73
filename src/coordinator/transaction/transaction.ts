import type { TransactionLogValue } from '../../protocol/records/transaction-log.ts';

/**
 * Transaction states, with their values in the transaction log (formats.md §13):
 *
 *     Empty ──▶ Ongoing ──▶ PrepareCommit ──▶ CompleteCommit
 *                  │
 *                  └──────▶ PrepareAbort ────▶ CompleteAbort
 *
 * From either Complete state, a new transaction leads to Ongoing and InitProducerId leads to Empty. From
 * transaction version 2 on, an abort without an open transaction also leads to PrepareAbort.
 */
export const TransactionState = {
  EMPTY: 0,
  ONGOING: 1,
  PREPARE_COMMIT: 2,
  PREPARE_ABORT: 3,
  COMPLETE_COMMIT: 4,
  COMPLETE_ABORT: 5,
} as const;
export type TransactionState = (typeof TransactionState)[keyof typeof TransactionState];

/** State names as reported by the admin APIs. */
export const STATE_NAMES: Readonly<Record<TransactionState, string>> = {
  0: 'Empty',
  1: 'Ongoing',
  2: 'PrepareCommit',
  3: 'PrepareAbort',
  4: 'CompleteCommit',
  5: 'CompleteAbort',
};

/** Sentinel for a missing producer id, epoch or timestamp. */
export const NONE = -1;
/** The highest epoch that a producer may have. The next one is reserved for fencing it. */
const LAST_EPOCH = 0x7ffe;

/** First `transaction.version` in which every commit or abort bumps the producer epoch. */
export const FIRST_VERSION_WITH_EPOCH_BUMP = 2;

/** Partitions by topic. */
export type TransactionPartitions = ReadonlyMap<string, ReadonlySet<number>>;

/** Estimates the memory of a transactional id, which is 0 if it has no state. */
export function transactionBytes(transactionalId: string, transaction: Transaction | undefined): number {
  if (transaction === undefined) return 0;
  let bytes = 480 + transactionalId.length;
  for (const partitions of transaction.partitions.values()) bytes += 240 + 24 * partitions.size;
  return bytes;
}

/** The immutable state of a transactional id: its producer and its latest transaction. */
export interface Transaction {
  readonly producerId: number;
  /** The producer id before the last state change. It differs from `producerId` right after a rotation. */
  readonly previousProducerId: number;
  /** The producer id that takes over when the transaction completes; -1 unless the epochs are exhausted. */
  readonly nextProducerId: number;
  readonly producerEpoch: number;
  /** The previous epoch, kept so that a retry using it gets the same response. Not stored in the log. */
  readonly lastProducerEpoch: number;
  readonly timeoutMs: number;
  readonly state: TransactionState;
  readonly partitions: TransactionPartitions;
  /** Wall-clock time at which the latest transaction started; -1 in the Empty state. */
  readonly startMs: number;
  readonly updatedMs: number;
  /**
   * The transaction version of the latest transaction: the client's, or the cluster's if the coordinator
   * aborted it. From 2 on, each transaction gets a new epoch.
   */
  readonly version: number;
}

export const NO_PARTITIONS: TransactionPartitions = new Map();

/** True if the epoch cannot be bumped again, so the producer needs a new producer id. */
export function isExhausted(producerEpoch: number): boolean {
  return producerEpoch >= LAST_EPOCH;
}

/** True from the decision to commit or abort until all markers are written. */
export function isEnding({ state }: Transaction): boolean {
  return state === TransactionState.PREPARE_COMMIT || state === TransactionState.PREPARE_ABORT;
}

export function containsAll(superset: TransactionPartitions, subset: TransactionPartitions): boolean {
  for (const [topic, partitions] of subset) {
    const contained = superset.get(topic);
    if (contained === undefined) return false;
    for (const partition of partitions) if (!contained.has(partition)) return false;
  }
  return true;
}

export function union(a: TransactionPartitions, b: TransactionPartitions): TransactionPartitions {
  const merged = new Map(a);
  for (const [topic, partitions] of b) merged.set(topic, new Set([...(a.get(topic) ?? []), ...partitions]));
  return merged;
}

/**
 * Converts a transaction to a record value.
 * @param recordVersion version 0 omits the previous and next producer ids
 */
export function toValue(transaction: Transaction, recordVersion: number): TransactionLogValue {
  const isVersion0 = recordVersion === 0;
  return {
    producerId: transaction.producerId,
    previousProducerId: isVersion0 ? NONE : transaction.previousProducerId,
    nextProducerId: isVersion0 ? NONE : transaction.nextProducerId,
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
    clientTransactionVersion: isVersion0 ? 0 : transaction.version,
  };
}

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
