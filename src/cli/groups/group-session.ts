import { GroupAdmin } from '../../client/admin/group-admin.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { withSession, type Session } from '../session.ts';

/** A session with a group admin client. */
export interface GroupSession extends Session {
  readonly groups: GroupAdmin;
}

/** Like `withSession`, but also provides a group admin client. */
export function withGroupSession(
  flags: ConnectionFlags,
  action: (session: GroupSession) => Promise<void>,
): Promise<void> {
  return withSession(flags, async (session) => {
    const { ports, clientOptions } = session;
    const groups = new GroupAdmin(ports, clientOptions);
    try {
      await action({ ...session, groups });
    } finally {
      groups.close();
    }
  });
}
