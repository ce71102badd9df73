/**
 * Aborts one particular transaction. Neither request can name it, so each is sent once, right after a check
 * that this transaction is still the open one. A blind retry could abort the producer's next transaction.
 */
import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../client-error.ts';
import type { TopicPartition } from '../consumer-protocol.ts';
import type { Admin } from './admin.ts';
import { filterUntracked } from './hanging-transactions.ts';
import { StalePreviewError } from './previewed.ts';
import type { PartitionProducer, TransactionAdmin, TransactionStatus } from './transaction-admin.ts';

/** Without a preview, only the transactional ID is known. */
export interface PreviewedTransaction {
  readonly transactionalId: string;
  readonly producerId?: number | undefined;
  readonly producerEpoch?: number | undefined;
  readonly startTimeMs?: number | undefined;
}

export interface HangingTransaction extends TopicPartition {
  readonly startOffset: number;
  readonly producerId?: number | undefined;
}

/** A coordinator tracks the transaction, or an ACL or an outage may be hiding that one does. */
export class NotKnownToHangError extends ClientError {
  constructor(error: ClientError) {
    super(error.reason, error.message, error);
  }
}

/** With the client's backoff between them, these outlast the election of a leader or coordinator. */
const MAX_ATTEMPTS = 50;

/**
 * Fences the producer, which makes its coordinator abort the transaction.
 * @throws StalePreviewError if the previewed transaction has ended
 * @throws BrokerError `ABORT_UNCONFIRMED` if the outcome is unknown
 * @throws ClientError, with INVALID_TXN_STATE if no transaction is open or it was committed first
 */
export async function abortTransaction(
  transactions: TransactionAdmin,
  { transactionalId, ...previewed }: PreviewedTransaction,
): Promise<void> {
  const open = await transactions.status(transactionalId);
  const identity = (['producerId', 'producerEpoch', 'startTimeMs'] as const).filter(
    (field) => previewed[field] !== undefined,
  );
  if (identity.some((field) => open.state !== 'Ongoing' || previewed[field] !== open[field]))
    throw new StalePreviewError(`The transaction of ${transactionalId} has ended`);
  if (open.state !== 'Ongoing')
    throw invalidState(`${transactionalId} has no ongoing transaction; its state is ${open.state}`);
  let isAborting = false;
  let status: TransactionStatus | null = open;
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
    if (status.state === 'Ongoing') await transactions.fence(open).catch(ignoreRetriable);
    await transactions.backOff();
    status = await transactions.status(transactionalId).catch(ignoreRetriable);
    if (status?.startTimeMs !== open.startTimeMs) break;
    if (status.state === 'CompleteAbort') {
      // After a single epoch bump, the producer could continue as it does after a timeout.
      await transactions.fence(status).catch(ignoreRetriable);
      return;
    }
    if (status.state.endsWith('Commit'))
      throw invalidState(`The transaction of ${transactionalId} was committed before it could be aborted`);
    // The decision is durable, and the loop only waits for the markers.
    isAborting ||= status.state === 'PrepareAbort';
  }
  if (isAborting) return;
  throw new BrokerError(
    'ABORT_UNCONFIRMED',
    `The coordinator did not confirm the abort of ${transactionalId}, whose producer may have been fenced. ` +
      'Check whether the transaction is still open.',
  );
}

/**
 * Writes an abort marker to one partition, for a transaction that no coordinator tracks.
 * @param options with `force`, the coordinators are not consulted
 * @throws BrokerError `TRANSACTION_NOT_FOUND`
 * @throws NotKnownToHangError, or another ClientError
 */
export async function abortHangingTransaction(
  admin: Admin,
  transactions: TransactionAdmin,
  { topic, partition, startOffset, producerId }: HangingTransaction,
  { force = false }: { readonly force?: boolean | undefined } = {},
): Promise<PartitionProducer> {
  const describeProducers = (): Promise<PartitionProducer[]> =>
    transactions.producers([{ topic, partition }]);
  const isTarget = (producer: PartitionProducer): boolean =>
    producer.transactionStart === startOffset && producer.producerId === (producerId ?? producer.producerId);
  const requireOpen = async (): Promise<PartitionProducer> => {
    const producers = await describeProducers();
    const open = producers.find(isTarget);
    if (open !== undefined) return open;
    const starts = producers.flatMap(({ transactionStart }) => transactionStart ?? []);
    const owner = producerId === undefined ? '' : ` of producer ${producerId}`;
    throw new BrokerError(
      'TRANSACTION_NOT_FOUND',
      `no open transaction${owner} starts at offset ${startOffset} of ${topic}:${partition}; ` +
        (starts.length === 0
          ? 'the partition has no open transactions'
          : `open transactions start at ${starts.join(', ')}`),
    );
  };
  if (!force) await requireUntracked(admin, transactions, await requireOpen());
  // Look again, because the transaction may instead have completed and the producer may be in its next one.
  const open = await requireOpen();
  for (let attempt = 1; ; attempt++) {
    try {
      await transactions.abort(open);
      return open;
    } catch (error) {
      if (attempt === MAX_ATTEMPTS) throw error;
      ignoreRetriable(error);
    }
    await transactions.backOff();
    if (!(await describeProducers()).some(isTarget)) return open;
  }
}

/** Aborting one partition of a transaction that its coordinator later commits would break atomicity. */
async function requireUntracked(
  admin: Admin,
  transactions: TransactionAdmin,
  open: PartitionProducer,
): Promise<void> {
  const untracked = await filterUntracked(admin, transactions, [open]).catch((error: unknown) => {
    throw error instanceof ClientError ? new NotKnownToHangError(error) : error;
  });
  if (untracked.length > 0) return;
  throw new NotKnownToHangError(
    invalidState('The transaction is not hanging: its coordinator will commit or abort it'),
  );
}

function ignoreRetriable(error: unknown): null {
  if (error instanceof ClientError && error.retriable) return null;
  throw error;
}

function invalidState(message: string): ClientError {
  return new ClientError('BROKER_ANSWER', message, { errorCode: ErrorCode.INVALID_TXN_STATE });
}
