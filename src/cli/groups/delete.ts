import { ErrorCode } from '../../base/errors.ts';
import { ClientError } from '../../client/client-error.ts';
import type { ConfirmationFlags, ConnectionFlags } from '../command-options.ts';
import { confirmed } from '../session.ts';
import { inGroupSession } from './group-session.ts';

export interface DeleteFlags extends ConnectionFlags, ConfirmationFlags {}

/** Implements `odradek groups delete`. */
export async function deleteGroups(names: readonly string[], flags: DeleteFlags): Promise<void> {
  const what = `Delete ${names.length === 1 ? 'group' : 'groups'} ${names.join(', ')} and all committed offsets`;
  if (!(await confirmed(flags, what))) return;
  await inGroupSession(flags, async (session) => {
    const results = [];
    for (const groupId of new Set(names)) {
      const error = await session.groups.deleteGroup(groupId).then(
        () => null,
        (failure: unknown) => {
          if (failure instanceof ClientError && failure.reason === 'BROKER_ANSWER') return failure;
          throw failure;
        },
      );
      if (error !== null) session.fail(explained(error));
      results.push({ groupId, deleted: error === null, error: error?.message ?? null });
    }
    if (session.json) session.out(JSON.stringify(results, null, 2));
    else for (const { groupId, deleted } of results) if (deleted) session.out(`Deleted group ${groupId}.`);
  });
}

function explained(error: ClientError): ClientError {
  if (error.errorCode !== ErrorCode.NON_EMPTY_GROUP) return error;
  return new ClientError('BROKER_ANSWER', `${error.message}; stop the group's consumers first`, {
    errorCode: error.errorCode,
  });
}
