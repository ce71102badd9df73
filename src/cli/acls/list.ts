import { describeAcls, describeEffectiveAcls } from '../../client/admin/acls.ts';
import { withSession } from '../session.ts';
import { type AclFlags, toAclOutput, buildAclFilters, findAcls, formatAclTable } from './acl-helpers.ts';

/** Implements `odradek acls list`. */
export async function listAcls(
  kind: string | undefined,
  names: readonly string[],
  flags: AclFlags & { readonly exact?: boolean },
): Promise<void> {
  const filters = buildAclFilters(kind, names, flags);
  await withSession(flags, async (session) => {
    const { admin, json } = session;
    const acls = await findAcls(admin, filters, flags.exact === true ? describeAcls : describeEffectiveAcls);
    if (json) session.out(JSON.stringify(acls.map(toAclOutput), null, 2));
    else if (acls.length === 0) session.note('No matching ACLs found.');
    else for (const line of formatAclTable(acls)) session.out(line);
  });
}
