import { BrokerError } from '../../base/broker-error.ts';
import { type AclBinding, type AclBindingFilter, deleteAcls } from '../../client/admin/acls.ts';
import type { Admin } from '../../client/admin/admin.ts';
import { AclOperation } from '../../security/authorizer.ts';
import type { ConfirmationFlags } from '../command-options.ts';
import { confirm, withSession } from '../session.ts';
import { pluralize } from '../../base/units.ts';
import { type AclFlags, toAclOutput, buildAclFilters, findAcls, formatAclTable } from './acl-helpers.ts';

/** Implements `odradek acls remove`. Removing a DENY grants access, so only `--deny` selects one. */
export async function removeAcls(
  kind: string,
  names: readonly string[],
  flags: AclFlags & ConfirmationFlags,
): Promise<void> {
  const filters = buildAclFilters(kind, names, flags);
  await withSession(flags, async (session) => {
    const { admin, json } = session;
    const matching = await findAcls(admin, filters);
    const acls = matching.filter(({ permission }) => permission === (flags.deny === true ? 'deny' : 'allow'));
    const keptCount = matching.length - acls.length;
    if (acls.length === 0 && keptCount > 0)
      throw new BrokerError(
        'NO_MATCH',
        'only DENY ACLs match, and nothing was removed; use --deny to remove them, or --allow to ignore them',
      );
    if (keptCount > 0)
      session.note(`Keeping ${pluralize(keptCount, 'DENY ACL')}, which only --deny removes.`);
    if (acls.length === 0) {
      await checkAllOperations(admin, filters);
      if (json) session.out('[]');
      else session.note('No matching ACLs found.');
      return;
    }
    // Show the matching ACLs before the confirmation prompt.
    if (flags.yes !== true && flags.dryRun !== true)
      for (const line of formatAclTable(acls)) session.note(line);
    if (flags.dryRun === true) {
      if (json) session.out(JSON.stringify(acls.map(toAclOutput), null, 2));
      else
        for (const line of [...formatAclTable(acls), `Would remove ${pluralize(acls.length, 'ACL')}.`])
          session.out(line);
      return;
    }
    if (!(await confirm(flags, `Remove ${pluralize(acls.length, 'ACL')}`))) return;
    const removed: AclBinding[] = [];
    // Delete by exact match so that ACLs created since the prompt are not removed.
    for (const acl of acls) for (const deleted of await deleteAcls(admin, acl)) removed.push(deleted);
    if (json) session.out(JSON.stringify(removed.map(toAclOutput), null, 2));
    else session.out(`Removed ${pluralize(removed.length, 'ACL')}.`);
  });
}

/**
 * `--operation all` selects only the ACLs that name All, so it may leave the access that it was meant to end.
 * @throws BrokerError `NO_MATCH` if the filters match nothing only for that reason
 */
async function checkAllOperations(admin: Admin, filters: readonly AclBindingFilter[]): Promise<void> {
  const widened = filters.flatMap(({ operation, ...rest }) => (operation === AclOperation.ALL ? rest : []));
  if ((await findAcls(admin, widened)).length === 0) return;
  throw new BrokerError(
    'NO_MATCH',
    'no matching ACL names the operation All, and nothing was removed; omit --operation to remove the ACLs ' +
      'of every operation',
  );
}
