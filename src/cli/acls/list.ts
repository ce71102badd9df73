import { inSession } from '../session.ts';
import { type AccessFlags, described, filtersOf, rightsFor, rightsTable } from './access.ts';

/** Implements `odradek acls list`. */
export async function listAcls(
  kind: string | undefined,
  names: readonly string[],
  flags: AccessFlags,
): Promise<void> {
  const filters = filtersOf(kind, names, flags);
  await inSession(flags, async (session) => {
    const { admin, json } = session;
    const rights = await rightsFor(admin, filters);
    if (json) session.out(JSON.stringify(rights.map(described), null, 2));
    else if (rights.length === 0) session.note('No matching ACLs found.');
    else for (const line of rightsTable(rights)) session.out(line);
  });
}
