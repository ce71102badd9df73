import { ErrorCode } from '../../../base/errors.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { Partition } from '../../../replication/partition.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { ShareError } from '../../share/hosted-share-partition.ts';
import type { ShareServices } from '../../share/share-services.ts';
import type { Services } from '../services.ts';

/** The dependencies of the share group handlers. */
export interface ShareApiServices extends Services {
  readonly share: ShareServices;
}

const MAX_MEMBER_ID_LENGTH = 36;

export function shareError(errorCode: ErrorCode, errorMessage: string | null = null): ShareError {
  return { errorCode, errorMessage };
}

/** Checks that share groups are enabled and that the client may perform the operation on the group. */
export function checkGroup(
  { share, authorizer }: ShareApiServices,
  context: RequestContext,
  operation: number,
  groupId: string,
): ShareError | null {
  if (!share.settings.isEnabled) return shareError(ErrorCode.UNSUPPORTED_VERSION);
  return authorizer.authorize(context, operation, ResourceType.GROUP, groupId)
    ? null
    : shareError(ErrorCode.GROUP_AUTHORIZATION_FAILED);
}

/** Checks the sender of a heartbeat, a fetch or an acknowledgement. */
export function checkMember(
  services: ShareApiServices,
  context: RequestContext,
  { groupId, memberId }: { readonly groupId: string | null; readonly memberId: string | null },
): ShareError | null {
  if (groupId === null) return shareError(ErrorCode.INVALID_REQUEST, 'Invalid group id in the request.');
  const isValid = memberId !== null && memberId !== '' && memberId.length <= MAX_MEMBER_ID_LENGTH;
  return (
    checkGroup(services, context, AclOperation.READ, groupId) ??
    (isValid ? null : shareError(ErrorCode.INVALID_REQUEST, 'Invalid member id in the request.'))
  );
}

/** Returns the local replica if it is the leader and the client may read its topic. */
export function findLeader(
  { metadataCache, authorizer, partitions }: Services,
  context: RequestContext,
  topicId: Uuid,
  partition: number,
): Partition | ErrorCode {
  const topic = metadataCache.image.topics.byId(topicId);
  if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID;
  if (!authorizer.authorize(context, AclOperation.READ, ResourceType.TOPIC, topic.name))
    return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  const replica = partitions.findById(topicId, partition);
  if (replica === null) return partitions.missingPartitionError(topic.name, partition);
  const errorCode = replica.checkLeader(-1);
  return errorCode === ErrorCode.NONE ? replica : errorCode;
}
