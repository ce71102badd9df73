import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import type { ConfirmationFlags, ConnectionFlags } from '../command-options.ts';
import { confirm } from '../session.ts';
import { withGroupSession } from './group-session.ts';

export interface DeleteGroupsFlags extends ConnectionFlags, ConfirmationFlags {}

/** Implements `odradek groups delete`. */
export async function deleteGroups(names: readonly string[], flags: DeleteGroupsFlags): Promise<void> {
  const question = `Delete ${names.length === 1 ? 'group' : 'groups'} ${names.join(', ')} and all committed offsets`;
  if (!(await confirm(flags, question))) return;
  await withGroupSession(flags, async (session) => {
    const results = [];
    for (const groupId of new Set(names)) {
      const error = await session.groups.deleteGroup(groupId).then(
        () => null,
        (failure: unknown) => {
          if (failure instanceof ClientError && failure.reason === 'BROKER_ANSWER') return failure;
          throw failure;
        },
      );
      if (error !== null) session.fail(withHint(error));
      results.push({ groupId, deleted: error === null, error: error?.message ?? null });
    }
    if (session.json) session.out(JSON.stringify(results, null, 2));
    else for (const { groupId, deleted } of results) if (deleted) session.out(`Deleted group ${groupId}.`);
  });
}

function withHint(error: ClientError): ClientError {
  if (error.errorCode !== ErrorCode.NON_EMPTY_GROUP) return error;
  return new ClientError('BROKER_ANSWER', `${error.message}; stop the group's consumers first`, {
    errorCode: error.errorCode,
  });
}
