import { TransactionAdmin } from '../../client/transaction-admin.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { CLIENT_ID, inSession, type Session } from '../session.ts';

/** A session with a transaction admin client. */
export interface TransactionSession extends Session {
  readonly transactions: TransactionAdmin;
}

/** Like `withSession`, but also provides a transaction admin client. */
export function inTransactionSession(
  flags: ConnectionFlags,
  work: (session: TransactionSession) => Promise<void>,
): Promise<void> {
  return inSession(flags, async (session) => {
    const { ports, bootstrap, security, timeoutMs } = session;
    const transactions = new TransactionAdmin(ports, {
      bootstrap,
      security,
      timeoutMs,
      requestTimeoutMs: timeoutMs,
      clientId: CLIENT_ID,
    });
    try {
      await work({ ...session, transactions });
    } finally {
      transactions.close();
    }
  });
}
