import { BrokerError } from '../../base/broker-error.ts';
import { abortHangingTransaction, NotKnownToHangError } from '../../client/admin/abort-transaction.ts';
import {
  type ConfirmationFlags,
  type ConnectionFlags,
  UsageError,
  parseInteger,
} from '../command-options.ts';
import { resolveTopicArguments } from '../groups/topic-argument.ts';
import { confirm } from '../session.ts';
import { withTransactionSession } from './transaction-session.ts';

export interface AbortFlags extends ConnectionFlags, ConfirmationFlags {
  readonly force?: boolean;
}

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
    const [target, ...others] = await resolveTopicArguments(session, [partitionArg]);
    if (target === undefined || others.length > 0)
      throw new UsageError(`"${partitionArg}" does not identify a single partition; use topic:partition`);
    const { admin, transactions } = session;
    const { topic, partition, producerId } = await abortHangingTransaction(
      admin,
      transactions,
      { ...target, startOffset },
      flags,
    ).catch((error: unknown) => {
      if (error instanceof BrokerError && error.code === 'TRANSACTION_NOT_FOUND')
        throw new UsageError(error.message);
      if (!(error instanceof NotKnownToHangError)) throw error;
      const advice = 'Add --force to abort it in this partition even if the rest of it may be committed.';
      throw new BrokerError('UNSAFE_CHANGE', `${error.message}. ${advice}`);
    });
    if (session.json) session.out(JSON.stringify({ topic, partition, producerId, aborted: true }, null, 2));
    else session.out(`Aborted the transaction of producer ${producerId} in ${topic}:${partition}.`);
  });
}
