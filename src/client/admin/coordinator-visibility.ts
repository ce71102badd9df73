/**
 * ListTransactions silently omits the IDs that the caller may not describe and those whose coordinator is
 * offline. Either makes a healthy transaction appear to hang, so both must be ruled out before reporting one.
 */
import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import { AclPattern, describeAcls } from './acls.ts';
import { DESCRIBE_TRANSACTIONS } from './transaction-admin.ts';
import { ClientError } from '../client-error.ts';
import { resourceTypeByName } from '../../security/acl/acl-names.ts';
import type { Admin } from './admin.ts';

const STATE_TOPIC = '__transaction_state';
/** Stands for the transactional IDs, or their remainders after a prefix, that no ACL names. */
const UNNAMED_ID = 'odradek-authorization-probe';
const CANNOT_VERIFY = 'Cannot verify that the transaction is hanging';

/** Called when an ACL prevents a check or hides transactional IDs. The checks continue unless it throws. */
export type OnDenied = (error: ClientError) => void;

/**
 * Runs `list`, and returns its result only if ListTransactions was complete during that time.
 * @throws ClientError
 */
export async function withAllTransactionsVisible<T>(
  admin: Admin,
  list: () => Promise<T>,
  onDenied: OnDenied,
): Promise<T> {
  await checkAllIdsAuthorized(admin, onDenied);
  const before = await coordinatorEpochs(admin, onDenied);
  const result = await list();
  // The brokers are queried in turn, so a coordinator that moves can be missed by all of them.
  if ((await coordinatorEpochs(admin, onDenied)) === before) return result;
  throw unverifiable(ErrorCode.COORDINATOR_NOT_AVAILABLE, `${CANNOT_VERIFY}: a coordinator has moved; retry`);
}

/** IDs that match the same ACLs are authorized alike, so one probe for each resource pattern covers all. */
async function checkAllIdsAuthorized(admin: Admin, onDenied: OnDenied): Promise<void> {
  const resourceType = resourceTypeByName('TRANSACTIONAL_ID');
  assert(resourceType !== null, 'TRANSACTIONAL_ID is a resource type');
  const acls = await describeAcls(admin, { resourceType }).catch((error: unknown) => {
    if (error instanceof ClientError && error.errorCode === ErrorCode.SECURITY_DISABLED) return [];
    if (!(error instanceof ClientError) || error.errorCode !== ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
      throw error;
    onDenied(unverifiable(error.errorCode, `${CANNOT_VERIFY} without Describe on the cluster`));
    return [];
  });
  const probes = acls.map(({ resourceName, patternType }) =>
    patternType === AclPattern.PREFIXED ? resourceName + UNNAMED_ID : resourceName,
  );
  const transactionalIds = [...new Set([UNNAMED_ID, ...probes])];
  // Any broker will do, because authorization precedes the check that it is the coordinator.
  const { transactionStates } = await admin.request(DESCRIBE_TRANSACTIONS, () => ({ transactionalIds }));
  const denied = ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
  if (transactionStates.some(({ errorCode }) => errorCode === denied))
    onDenied(unverifiable(denied, `${CANNOT_VERIFY} without Describe on all transactional IDs`));
}

async function coordinatorEpochs(admin: Admin, onDenied: OnDenied): Promise<string> {
  const [topic] = await admin.describeTopics([STATE_TOPIC]);
  if (topic === undefined || topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return '';
  if (topic.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    onDenied(unverifiable(topic.errorCode, `${CANNOT_VERIFY} without Describe on topic ${STATE_TOPIC}`));
  else if (topic.errorCode !== ErrorCode.NONE || topic.partitions.some(({ leader }) => leader < 0))
    throw unverifiable(
      ErrorCode.COORDINATOR_NOT_AVAILABLE,
      `${CANNOT_VERIFY} while ${STATE_TOPIC} has offline partitions`,
    );
  return topic.partitions.map(({ leaderEpoch }) => leaderEpoch).join();
}

function unverifiable(errorCode: number, message: string): ClientError {
  return new ClientError('BROKER_ANSWER', message, { errorCode });
}
