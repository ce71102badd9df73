import { type AclBinding, AclPattern, createAcls } from '../../client/admin/acls.ts';
import { aclProblems } from '../../security/unmatchable.ts';
import { type ForceFlags, refuseUnlessForced, UsageError } from '../command-options.ts';
import { withSession } from '../session.ts';
import { pluralize } from '../../base/units.ts';
import {
  type AclFlags,
  toAclOutput,
  parseOperations,
  toPrincipal,
  parseAclResources,
  formatAclTable,
} from './acl-helpers.ts';

/** Implements `odradek acls add`. */
export async function addAcls(
  kind: string,
  names: readonly string[],
  flags: AclFlags & ForceFlags,
): Promise<void> {
  const resources = parseAclResources(kind, names);
  if (resources.names.length === 0)
    throw new UsageError(`missing ${kind} name; specify one or more names, or "*" to match all`);
  const principals = [...new Set((flags.user ?? []).map(toPrincipal))];
  const hosts = [...new Set(flags.host ?? ['*'])];
  const entries = principals.flatMap((principal) =>
    hosts.flatMap((host) =>
      parseOperations(flags.operation ?? []).map((operation) => ({ principal, host, operation })),
    ),
  );
  const acls = resources.names.flatMap((resourceName) =>
    entries.map(
      (entry): AclBinding => ({
        ...entry,
        resourceType: resources.resourceType,
        resourceName,
        patternType: flags.prefixed === true ? AclPattern.PREFIXED : AclPattern.LITERAL,
        permission: flags.deny === true ? 'deny' : 'allow',
      }),
    ),
  );
  refuseUnlessForced(acls.flatMap(aclProblems), flags);
  await withSession(flags, async (session) => {
    const errors = flags.dryRun === true ? acls.map(() => null) : await createAcls(session.admin, acls);
    for (const error of errors) if (error !== null) session.fail(error);
    const added = acls.filter((_, i) => errors[i] === null);
    if (session.json) session.out(JSON.stringify(added.map(toAclOutput), null, 2));
    else if (flags.dryRun === true)
      for (const line of [...formatAclTable(added), `Would add ${pluralize(added.length, 'ACL')}.`])
        session.out(line);
    else if (added.length > 0) session.out(`Added ${pluralize(added.length, 'ACL')}.`);
  });
}
