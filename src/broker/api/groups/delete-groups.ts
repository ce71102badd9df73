/** DeleteGroups, versions 0–3. Version 3 adds error messages. */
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
import type { ShareServices } from '../../share/share-services.ts';
import { changeState } from '../share/change-share-group-offsets.ts';

/** Number of groups to process before yielding. */
const GROUPS_PER_STEP = 256;

interface Coordinators {
  readonly groups: GroupCoordinator;
  readonly share: ShareServices;
}

export function deleteGroupsApi(services: Services, coordinators: Coordinators): ApiHandler {
  const { groups } = coordinators;
  const runner = new StepRunner(services.clock);
  return api({
    apiKey: ApiKey.DELETE_GROUPS,
    minVersion: 0,
    maxVersion: 3,
    request: DeleteGroupsRequest,
    response: DeleteGroupsResponse,
    handle(context, request) {
      const reply = replyOnce(context);
      const steps = prepareGroups(services, coordinators, context, request);
      runner.run(steps, (error, prepared) => {
        if (prepared === undefined) return context.fail(error);
        return context.guard(() =>
          deleteAll(services, groups, prepared.byPartition, (results) =>
            reply({ throttleTimeMs: 0, results: [...results, ...prepared.rejected] }),
          ),
        );
      });
    },
  });
}

interface PreparedGroups {
  readonly rejected: readonly DeletedGroup[];
  readonly byPartition: ReadonlyMap<number, readonly string[]>;
}

/** Authorizes the groups, deletes the state of share groups, and buckets them by offsets topic partition. */
function* prepareGroups(
  { authorizer }: Services,
  coordinators: Coordinators,
  context: RequestContext,
  request: DeleteGroupsRequest,
): Steps<PreparedGroups> {
  const rejected: DeletedGroup[] = [];
  const byPartition = new Map<number, string[]>();
  let count = 0;
  for (const groupId of new Set(request.groupsNames)) {
    if (++count % GROUPS_PER_STEP === 0) yield;
    if (!authorizer.authorize(context, AclOperation.DELETE, ResourceType.GROUP, groupId)) {
      rejected.push({ groupId, errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED });
      continue;
    }
    const errorCode = yield* deleteShareState(coordinators, groupId);
    if (errorCode !== ErrorCode.NONE) {
      rejected.push({ groupId, errorCode });
      continue;
    }
    const partition = coordinators.groups.partitionFor(groupId);
    const groupIds = byPartition.get(partition);
    if (groupIds === undefined) byPartition.set(partition, [groupId]);
    else groupIds.push(groupId);
  }
  return { rejected, byPartition };
}

/** Deletes a share group's state in the share coordinators. Returns `NONE` for any other group. */
function* deleteShareState(coordinators: Coordinators, groupId: string): Steps<ErrorCode> {
  let isShareGroup = false;
  coordinators.groups.read(
    groupId,
    ({ state }) => (isShareGroup = state.groups.get(groupId)?.type === 'share'),
    () => {},
  );
  if (!isShareGroup) return ErrorCode.NONE;
  let errorCode: ErrorCode = ErrorCode.NONE;
  yield (resume) =>
    changeState(
      coordinators,
      groupId,
      (shareGroups) => shareGroups.deleteOffsets(groupId, null),
      (outcome) => {
        errorCode =
          'errorCode' in outcome
            ? outcome.errorCode
            : ([...outcome.values()].find((code) => code !== ErrorCode.NONE) ?? ErrorCode.NONE);
        resume();
      },
    );
  return errorCode;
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
