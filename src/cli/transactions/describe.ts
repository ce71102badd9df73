import { ClientError } from '../../client/client-error.ts';
import type { TransactionDescription } from '../../client/admin/transaction-admin.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { formatTable } from '../output/table.ts';
import { pluralize } from '../../base/units.ts';
import { formatPartitions } from '../../client/format-partitions.ts';
import { formatDuration, formatTimestamp } from './time-format.ts';
import { withTransactionSession } from './transaction-session.ts';

/** Implements `odradek transactions describe`. */
export async function describeTransactions(ids: readonly string[], flags: ConnectionFlags): Promise<void> {
  await withTransactionSession(flags, async (session) => {
    const described: TransactionDescription[] = [];
    for (const id of new Set(ids)) {
      try {
        described.push(await session.transactions.describe(id));
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        session.fail(error);
      }
    }
    if (session.json) {
      session.out(JSON.stringify(described, null, 2));
      return;
    }
    const nowMs = session.ports.clock.wallMs();
    for (const [i, transaction] of described.entries()) {
      if (i > 0) session.out('');
      session.out(`${transaction.transactionalId}  ${transaction.state}`);
      const { startTimeMs, partitions } = transaction;
      const rows = [
        ['producer', `${transaction.producerId}, epoch ${transaction.producerEpoch}`],
        ['coordinator', `broker ${transaction.coordinator}`],
        ['timeout', formatDuration(transaction.timeoutMs)],
      ];
      if (startTimeMs !== null)
        rows.push(['open since', `${formatTimestamp(startTimeMs)} (${formatDuration(nowMs - startTimeMs)})`]);
      if (partitions.length > 0)
        rows.push([pluralize(partitions.length, 'partition'), formatPartitions(partitions)]);
      // The table is used only for alignment, so drop its empty header.
      for (const line of formatTable(['', ''], rows).slice(1)) session.out(`  ${line}`);
    }
  });
}
