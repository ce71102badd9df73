/** DescribeGroups, versions 0–6: describes classic groups. */
import { ErrorCode } from '../../../base/errors.ts';
import type { DescribedGroup } from '../../../coordinator/group/group-administration.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { DescribeGroupsRequest, DescribeGroupsResponse } from '../../../protocol/messages/describe-groups.ts';
import { StepRunner } from '../../../base/step-runner.ts';
import type { Steps } from '../../../base/steps.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { MAX_CONCURRENT_RESPONSES, respondInSteps, SteppedEncoding } from '../../../server/large-response.ts';

type Response = InputOf<typeof DescribeGroupsResponse>;

/** Number of groups to describe before yielding. */
const GROUPS_PER_STEP = 256;
const ENCODING = new SteppedEncoding(DescribeGroupsResponse, ['groups']);

export function describeGroupsApi(services: Services, groups: GroupCoordinator): ApiHandler {
  const runner = new StepRunner(services.clock, MAX_CONCURRENT_RESPONSES);
  return api({
    apiKey: ApiKey.DESCRIBE_GROUPS,
    minVersion: 0,
    maxVersion: 6,
    request: DescribeGroupsRequest,
    response: DescribeGroupsResponse,
    handle(context, request) {
      const body = describe(services, groups, context, request);
      respondInSteps(runner, context, { body, encoding: ENCODING });
    },
  });
}

function* describe(
  { authorizer }: Services,
  groups: GroupCoordinator,
  context: RequestContext,
  request: DescribeGroupsRequest,
): Steps<Response> {
  const rejected: DescribedGroup[] = [];
  const described: DescribedGroup[] = [];
  for (const [i, groupId] of request.groups.entries()) {
    if (i % GROUPS_PER_STEP === GROUPS_PER_STEP - 1) yield;
    if (!authorizer.authorize(context, AclOperation.DESCRIBE, ResourceType.GROUP, groupId)) {
      rejected.push(errorDescription(groupId, ErrorCode.GROUP_AUTHORIZATION_FAILED));
      continue;
    }
    // Reads complete synchronously.
    groups.read(
      groupId,
      (shard) => shard.describe(groupId, context.apiVersion),
      (errorCode, group) => {
        if (group === null) described.push(errorDescription(groupId, appendErrorToResponseError(errorCode)));
        else if (!request.includeAuthorizedOperations || group.errorCode !== ErrorCode.NONE)
          described.push(group);
        else {
          const authorizedOperations = authorizer.authorizedOperations(context, ResourceType.GROUP, groupId);
          described.push({ ...group, authorizedOperations });
        }
      },
    );
  }
  return { groups: [...rejected, ...described] };
}

function errorDescription(groupId: string, errorCode: ErrorCode): DescribedGroup {
  return { errorCode, groupId, groupState: '', protocolType: '', protocolData: '', members: [] };
}
