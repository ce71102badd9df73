import { type AccessRight, deleteAcls } from '../../client/acls.ts';
import type { ConfirmationFlags } from '../command-options.ts';
import { confirmed, inSession } from '../session.ts';
import { counted } from '../table.ts';
import { type AccessFlags, described, filtersOf, rightsFor, rightsTable } from './access.ts';

/** Implements `odradek acls remove`. */
export async function removeAcls(
  kind: string,
  names: readonly string[],
  flags: AccessFlags & ConfirmationFlags,
): Promise<void> {
  const filters = filtersOf(kind, names, flags);
  await inSession(flags, async (session) => {
    const { admin, json } = session;
    const rights = await rightsFor(admin, filters);
    if (rights.length === 0) {
      if (json) session.out('[]');
      else session.note('No matching ACLs found.');
      return;
    }
    if (flags.yes !== true && flags.dryRun !== true)
      for (const line of rightsTable(rights)) session.note(line);
    for (const right of rights) if (right.permission === 'deny') session.note(denyWarning(right));
    if (flags.dryRun === true) {
      if (json) session.out(JSON.stringify(rights.map(described), null, 2));
      else
        for (const line of [...rightsTable(rights), `Would remove ${counted(rights.length, 'ACL')}.`])
          session.out(line);
      return;
    }
    if (!(await confirmed(flags, `Remove ${counted(rights.length, 'ACL')}`))) return;
    const removed: AccessRight[] = [];
    // Delete by exact match so that ACLs created since the prompt are not removed.
    for (const right of rights) removed.push(...(await deleteAcls(admin, right)));
    if (json) session.out(JSON.stringify(removed.map(described), null, 2));
    else session.out(`Removed ${counted(removed.length, 'ACL')}.`);
  });
}

function denyWarning(right: AccessRight): string {
  const { principal, operation, kind, name, prefixed, host } = described(right);
  const rule = `DENY ${operation} on ${kind} ${prefixed ? 'prefix ' : ''}${name} for ${principal} from ${host}`;
  return `Warning: removing ${rule} may grant access; use --allow to remove only ALLOW ACLs.`;
}
