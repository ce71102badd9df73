/**
 * Finds out what the client's own principal may do, from the authorized operations that brokers report
 * (KIP-430). Unlike listing ACLs, this needs no permission and works with any authorizer. Each function
 * returns null if the cluster does not reveal the result, and throws `ClientError` if it does not respond.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { AclOperation } from '../../../security/authorizer.ts';
import { DESCRIBE_CLUSTER, METADATA } from '../../apis.ts';
import { ClientError, responseError } from '../../client-error.ts';
import { ADD_OFFSETS_TO_TXN } from '../../transaction-apis.ts';
import type { Admin } from '../admin.ts';
import { alterConfigs, ResourceType } from '../configs.ts';
import type { GroupAdmin } from '../group-admin.ts';
import { ALTER_REASSIGNMENTS } from '../reassignments.ts';

export type Operation = keyof typeof AclOperation;

/** The value of an authorized operations field that the broker did not fill in. */
const NOT_REPORTED = -0x8000_0000;
/** Without Describe, a client cannot find a leader or coordinator for these, or delete a topic. */
const NEED_DESCRIBE: readonly Operation[] = ['DESCRIBE', 'READ', 'WRITE', 'DELETE'];

/** The topic need not exist. */
export async function isAllowedOnTopic(
  admin: Admin,
  operation: Operation,
  name: string,
): Promise<boolean | null> {
  const {
    topics: [topic],
  } = await admin.request(METADATA, () => ({
    topics: [{ name }],
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: true,
  }));
  const isHidden = topic?.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  if (isHidden && operation === 'ALTER') return await mayAlterTopic(admin, name);
  const isAllowed = isHidden
    ? withoutDescribe(operation)
    : includes(topic?.topicAuthorizedOperations, operation);
  if (operation !== 'CREATE' || isAllowed === true) return isAllowed;
  // Create on the cluster also suffices, and neither permission implies Describe.
  const [result] = await admin.createTopics([{ name, numPartitions: 1 }], { validateOnly: true });
  return result?.error?.errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED;
}

export async function isAllowedOnGroup(
  groups: GroupAdmin,
  operation: Operation,
  groupId: string,
): Promise<boolean | null> {
  try {
    const { error, authorizedOperations } = await groups.describeWithOperations(groupId);
    return error === null ? includes(authorizedOperations, operation) : afterGroupError(error, operation);
  } catch (error) {
    if (!(error instanceof ClientError) || error.retriable) throw error;
    return afterGroupError(error, operation);
  }
}

export async function isAllowedOnCluster(admin: Admin, operation: Operation): Promise<boolean | null> {
  const { errorCode, clusterAuthorizedOperations } = await admin.request(DESCRIBE_CLUSTER, () => ({
    includeClusterAuthorizedOperations: true,
  }));
  if (errorCode !== ErrorCode.NONE) throw responseError('describe the cluster', errorCode);
  if (clusterAuthorizedOperations !== 0) return includes(clusterAuthorizedOperations, operation);
  if (operation === 'ALTER') return await mayAlterCluster(admin);
  if (operation !== 'ALTER_CONFIGS') return withoutDescribe(operation);
  const [result] = await alterConfigs(admin, [{ type: ResourceType.BROKER, name: '' }], [], {
    validateOnly: true,
  });
  return result?.error?.errorCode !== ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
}

/** An ACL can deny Describe and leave Alter allowed. This request needs Alter and changes nothing. */
async function mayAlterCluster(admin: Admin): Promise<boolean> {
  const { errorCode } = await admin.request(ALTER_REASSIGNMENTS, () => ({ topics: [] }));
  return errorCode !== ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
}

async function mayAlterTopic(admin: Admin, name: string): Promise<boolean> {
  const [result] = await admin.createPartitions([name], 1, { validateOnly: true });
  return result?.error?.errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED;
}

/**
 * No response reports the operations on a transactional ID. Any broker authorizes this request first, and
 * then rejects it because no producer has the ID -1.
 */
export async function mayWriteTransactionalId(admin: Admin, transactionalId: string): Promise<boolean> {
  const request = { transactionalId, producerId: -1, producerEpoch: -1, groupId: '' };
  const { errorCode } = await admin.request(ADD_OFFSETS_TO_TXN, () => request);
  return errorCode !== ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
}

function afterGroupError({ errorCode }: ClientError, operation: Operation): false | null {
  return errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED ? withoutDescribe(operation) : null;
}

function withoutDescribe(operation: Operation): false | null {
  return NEED_DESCRIBE.includes(operation) ? false : null;
}

function includes(operations: number | undefined, operation: Operation): boolean | null {
  if (operations === undefined || operations === NOT_REPORTED) return null;
  return (operations & (1 << AclOperation[operation])) !== 0;
}
