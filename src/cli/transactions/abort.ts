import {
  type ConfirmationFlags,
  type ConnectionFlags,
  UsageError,
  parseInteger,
} from '../command-options.ts';
import { resolveTopicArguments } from '../groups/topic-argument.ts';
import { confirm } from '../session.ts';
import { withTransactionSession } from './transaction-session.ts';

export interface AbortFlags extends ConnectionFlags, ConfirmationFlags {}

/**
 * Implements `odradek transactions abort`.
 * @throws UsageError if no open transaction starts at the offset
 */
export async function abortTransaction(
  partitionArg: string,
  offset: string,
  flags: AbortFlags,
): Promise<void> {
  const startOffset = parseInteger('start offset', offset, 0, Number.MAX_SAFE_INTEGER);
  const question = `Forcibly abort the transaction that starts at offset ${startOffset} of ${partitionArg}`;
  if (!(await confirm(flags, question))) return;
  await withTransactionSession(flags, async (session) => {
    const partitions = await resolveTopicArguments(session, [partitionArg]);
    if (partitions.length !== 1)
      throw new UsageError(`"${partitionArg}" does not identify a single partition; use topic:partition`);
    const producers = await session.transactions.producers(partitions);
    const producer = producers.find(({ transactionStart }) => transactionStart === startOffset);
    if (producer === undefined) {
      const openOffsets = producers.flatMap(({ transactionStart }) => transactionStart ?? []);
      const hint =
        openOffsets.length === 0
          ? 'the partition has no open transactions'
          : `open transactions start at ${openOffsets.join(', ')}`;
      throw new UsageError(`no open transaction starts at offset ${startOffset} of ${partitionArg}; ${hint}`);
    }
    await session.transactions.abort(producer);
    const { topic, partition, producerId } = producer;
    if (session.json) session.out(JSON.stringify({ topic, partition, producerId, aborted: true }, null, 2));
    else session.out(`Aborted the transaction of producer ${producerId} in ${topic}:${partition}.`);
  });
}
