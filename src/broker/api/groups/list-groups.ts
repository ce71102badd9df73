/**
 * ListGroups, versions 0–5: lists the groups that this broker coordinates, optionally filtered by state (v4)
 * and type (v5).
 */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { ListGroupsRequest, ListGroupsResponse } from '../../../protocol/messages/list-groups.ts';
import type { ListedGroup } from '../../../coordinator/group/group-administration.ts';
import { StepRunner } from '../../../base/step-runner.ts';
import type { Steps } from '../../../base/steps.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import type { Services } from '../services.ts';
import { MAX_CONCURRENT_RESPONSES, respondInSteps, SteppedEncoding } from '../../../server/large-response.ts';

type Response = InputOf<typeof ListGroupsResponse>;

const ENCODING = new SteppedEncoding(ListGroupsResponse, ['groups']);

export function listGroupsApi(services: Services, groups: GroupCoordinator): ApiHandler {
  const runner = new StepRunner(services.clock, MAX_CONCURRENT_RESPONSES);
  return api({
    apiKey: ApiKey.LIST_GROUPS,
    minVersion: 0,
    maxVersion: 5,
    request: ListGroupsRequest,
    response: ListGroupsResponse,
    handle(context, request) {
      const { authorizer } = services;
      const { DESCRIBE } = AclOperation;
      const canDescribeCluster = authorizer.permits(
        context,
        DESCRIBE,
        ResourceType.CLUSTER,
        CLUSTER_RESOURCE,
      );
      const isVisible = (groupId: string): boolean =>
        canDescribeCluster || authorizer.permits(context, DESCRIBE, ResourceType.GROUP, groupId);
      const { errorCode, results } = groups.readAll((shard) => shard.list(request));
      if (errorCode !== ErrorCode.NONE) context.respond({ errorCode, groups: [] });
      else
        respondInSteps(runner, context, {
          body: collectVisibleGroups(results, isVisible),
          encoding: ENCODING,
        });
    },
  });
}

function* collectVisibleGroups(
  shards: readonly Steps<ListedGroup[]>[],
  isVisible: (groupId: string) => boolean,
): Steps<Response> {
  const groups: ListedGroup[] = [];
  for (const shard of shards) {
    for (const group of yield* shard) if (isVisible(group.groupId)) groups.push(group);
  }
  return { errorCode: ErrorCode.NONE, groups };
}
