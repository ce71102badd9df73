import { TransactionAdmin } from '../../client/admin/transaction-admin.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { withSession, type Session } from '../session.ts';

/** A session with a transaction admin client. */
export interface TransactionSession extends Session {
  readonly transactions: TransactionAdmin;
}

/** Like `withSession`, but also provides a transaction admin client. */
export function withTransactionSession(
  flags: ConnectionFlags,
  action: (session: TransactionSession) => Promise<void>,
): Promise<void> {
  return withSession(flags, async (session) => {
    const { ports, clientOptions } = session;
    const transactions = new TransactionAdmin(ports, clientOptions);
    try {
      await action({ ...session, transactions });
    } finally {
      transactions.close();
    }
  });
}
