import { z } from 'zod';
import { Int64 } from '../common.ts';

/** The Kafka protocol limits a string to 32,767 bytes. */
const TransactionalId = z.string().min(1).max(32_767);
const Topic = z.string().min(1).max(249);
const NonNegativeInt64 = z
  .string()
  .regex(/^\d{1,19}$/, 'expected a non-negative integer as a decimal string');
const DurationMs = z.coerce.number().int().min(0);

export const MAX_LISTED_TRANSACTIONS = 10_000;
/** The default of the brokers' `transaction.max.timeout.ms`. */
const DEFAULT_HANGING_AGE_MS = 15 * 60_000;

export const TransactionState = z.enum([
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
  'PrepareEpochFence',
  'Dead',
]);
export type TransactionState = z.infer<typeof TransactionState>;

export const TransactionsQuery = z.object({
  search: z.string().max(1_000).optional().describe('Part of the transactional ID, in any case'),
  state: z.array(TransactionState).max(100).optional(),
  producerId: z.array(NonNegativeInt64).max(100).optional(),
  olderThanMs: DurationMs.optional().describe('Selects transactions that started longer ago than this'),
  limit: z.coerce.number().int().min(1).max(MAX_LISTED_TRANSACTIONS).default(MAX_LISTED_TRANSACTIONS),
});

export const TransactionSummary = z.object({
  transactionalId: z.string(),
  producerId: Int64,
  state: z.string(),
  coordinator: z.number().describe('The broker ID of the transaction coordinator'),
});
export type TransactionSummary = z.infer<typeof TransactionSummary>;

export const TransactionList = z.object({
  transactions: z.array(TransactionSummary).describe('Sorted by transactional ID'),
  total: z.number().describe('The number of matches, including those beyond the limit'),
});
export type TransactionList = z.infer<typeof TransactionList>;

export const TransactionQuery = z.object({ transactionalId: TransactionalId });

const TopicPartition = z.object({ topic: z.string(), partition: z.number() });

export const Transaction = TransactionSummary.extend({
  producerEpoch: z.number(),
  timeoutMs: z.number(),
  startTimeMs: z.number().nullable().describe('Null if no transaction is open'),
  partitions: z.array(TopicPartition).describe('The partitions of the open transaction'),
});
export type Transaction = z.infer<typeof Transaction>;

export const HangingQuery = z.object({
  topic: z.array(Topic).max(1_000).optional().describe('Defaults to all topics'),
  olderThanMs: DurationMs.default(DEFAULT_HANGING_AGE_MS).describe(
    "The minimum age of the last record's timestamp, unless that is in the future",
  ),
});

export const HangingTransaction = TopicPartition.extend({
  producerId: Int64,
  producerEpoch: z.number(),
  startOffset: Int64.describe('read_committed consumers cannot read past this offset'),
  lastWriteTimeMs: z
    .number()
    .describe("The timestamp of the producer's last record, which the producer may choose"),
});
export type HangingTransaction = z.infer<typeof HangingTransaction>;

export const HangingTransactions = z.object({
  transactions: z.array(HangingTransaction),
  searchedPartitions: z.number(),
  offlinePartitions: z.number().describe('Partitions that were not searched because they have no leader'),
  warning: z.string().nullable().describe('Names a missing ACL that prevented verifying the result'),
});
export type HangingTransactions = z.infer<typeof HangingTransactions>;

export const AbortHangingRequest = z.strictObject({
  topic: Topic,
  partition: z.number().int().min(0),
  producerId: NonNegativeInt64,
  startOffset: NonNegativeInt64,
});
export type AbortHangingRequest = z.infer<typeof AbortHangingRequest>;

export const AbortRequest = z.strictObject({
  transactionalId: TransactionalId,
  producerId: NonNegativeInt64.optional().describe('As described'),
  producerEpoch: z.int().min(0).optional().describe('As described'),
  startTimeMs: z.int().min(0).optional().describe('As described'),
});
export type AbortRequest = z.infer<typeof AbortRequest>;

export const OpenTransaction = HangingTransaction.extend({
  transactionalId: z
    .string()
    .nullable()
    .describe('Null if the transaction is hanging, or if its ID is hidden or unavailable'),
});
export type OpenTransaction = z.infer<typeof OpenTransaction>;

export const OpenTransactions = HangingTransactions.pick({ offlinePartitions: true }).extend({
  transactions: z.array(OpenTransaction),
});
export type OpenTransactions = z.infer<typeof OpenTransactions>;
