import { type AccessRight, AclPattern, createAcls } from '../../client/acls.ts';
import { UsageError } from '../command-options.ts';
import { inSession } from '../session.ts';
import { counted } from '../table.ts';
import {
  type AccessFlags,
  described,
  operationsOf,
  principalOf,
  resourcesOf,
  rightsTable,
} from './access.ts';
import { unmatchableReasons } from './unmatchable.ts';

/** Implements `odradek acls add`. */
export async function addAcls(kind: string, names: readonly string[], flags: AccessFlags): Promise<void> {
  const about = resourcesOf(kind, names);
  if (about.names.length === 0)
    throw new UsageError(`missing ${kind} name; specify one or more names, or "*" to match all`);
  const principals = [...new Set((flags.user ?? []).map(principalOf))];
  const hosts = [...new Set(flags.host ?? ['*'])];
  const entries = principals.flatMap((principal) =>
    hosts.flatMap((host) =>
      operationsOf(flags.operation ?? []).map((operation) => ({ principal, host, operation })),
    ),
  );
  const rights = about.names.flatMap((resourceName) =>
    entries.map(
      (entry): AccessRight => ({
        ...entry,
        resourceType: about.resourceType,
        resourceName,
        patternType: flags.prefixed === true ? AclPattern.PREFIXED : AclPattern.LITERAL,
        permission: flags.deny === true ? 'deny' : 'allow',
      }),
    ),
  );
  await inSession(flags, async (session) => {
    for (const warning of new Set(rights.flatMap(unmatchableReasons))) session.note(`Warning: ${warning}`);
    const errors = flags.dryRun === true ? rights.map(() => null) : await createAcls(session.admin, rights);
    for (const error of errors) if (error !== null) session.fail(error);
    const added = rights.filter((_, i) => errors[i] === null);
    if (session.json) session.out(JSON.stringify(added.map(described), null, 2));
    else if (flags.dryRun === true)
      for (const line of [...rightsTable(added), `Would add ${counted(added.length, 'ACL')}.`])
        session.out(line);
    else if (added.length > 0) session.out(`Added ${counted(added.length, 'ACL')}.`);
  });
}
