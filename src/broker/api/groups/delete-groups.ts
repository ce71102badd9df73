/** DeleteGroups, versions 0–2. */
import { ErrorCode } from '../../../base/errors.ts';
import type { DeletedGroup } from '../../../coordinator/group/group-deletion.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { StepRunner } from '../../../base/step-runner.ts';
import type { Steps } from '../../../base/steps.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { DeleteGroupsRequest, DeleteGroupsResponse } from '../../../protocol/messages/delete-groups.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { replyOnce } from './handler-helpers.ts';

/** Number of groups to process before yielding. */
const GROUPS_PER_STEP = 256;

export function deleteGroupsApi(services: Services, groups: GroupCoordinator): ApiHandler {
  const runner = new StepRunner(services.clock);
  return api({
    apiKey: ApiKey.DELETE_GROUPS,
    minVersion: 0,
    maxVersion: 2,
    request: DeleteGroupsRequest,
    response: DeleteGroupsResponse,
    handle(context, request) {
      const reply = replyOnce(context);
      const steps = authorizeGroups(services, groups, context, request);
      runner.run(steps, (error, authorized) => {
        if (authorized === undefined) return context.fail(error);
        return context.guard(() =>
          deleteAll(services, groups, authorized.byPartition, (results) =>
            reply({ throttleTimeMs: 0, results: [...results, ...authorized.rejected] }),
          ),
        );
      });
    },
  });
}

interface AuthorizedGroups {
  readonly rejected: readonly DeletedGroup[];
  readonly byPartition: ReadonlyMap<number, readonly string[]>;
}

/** Authorizes the groups and buckets the permitted ones by offsets topic partition. */
function* authorizeGroups(
  { authorizer }: Services,
  groups: GroupCoordinator,
  context: RequestContext,
  request: DeleteGroupsRequest,
): Steps<AuthorizedGroups> {
  const rejected: DeletedGroup[] = [];
  const byPartition = new Map<number, string[]>();
  let count = 0;
  for (const groupId of new Set(request.groupsNames)) {
    if (++count % GROUPS_PER_STEP === 0) yield;
    if (!authorizer.authorize(context, AclOperation.DELETE, ResourceType.GROUP, groupId)) {
      rejected.push({ groupId, errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED });
      continue;
    }
    const partition = groups.partitionFor(groupId);
    const groupIds = byPartition.get(partition);
    if (groupIds === undefined) byPartition.set(partition, [groupId]);
    else groupIds.push(groupId);
  }
  return { rejected, byPartition };
}

/**
 * Deletes the groups partition by partition. Each write starts in a later event loop iteration, after the
 * previous write has completed.
 */
function deleteAll(
  { clock }: Services,
  groups: GroupCoordinator,
  byPartition: ReadonlyMap<number, readonly string[]>,
  done: (results: readonly DeletedGroup[]) => void,
): void {
  const results: DeletedGroup[] = [];
  const partitions = byPartition.entries();
  const nextPartition = (): void => {
    const { value } = partitions.next();
    if (value === undefined) done(results);
    else deleteInPartition(...value);
  };
  const deleteInPartition = (partition: number, groupIds: readonly string[]): void =>
    groups.writeToPartition(
      partition,
      (shard) => shard.delete(groupIds),
      (errorCode, progress) => {
        const responseError = appendErrorToResponseError(errorCode);
        for (const result of progress?.results ??
          groupIds.map((groupId) => ({ groupId, errorCode: responseError })))
          results.push(result);
        // The shard may delete only some of the groups in one write.
        const remaining = progress?.remaining ?? [];
        clock.defer(() =>
          remaining.length === 0 ? nextPartition() : deleteInPartition(partition, remaining),
        );
      },
    );
  nextPartition();
}
