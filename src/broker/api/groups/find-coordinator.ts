/**
 * FindCoordinator, versions 0–6. Version 4 adds batched keys.
 *
 * The coordinator's internal topic is created on first use, and the response waits for that. While there are
 * fewer brokers than the topic's replication factor, the controller rejects the creation and clients retry.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { limitRepeats } from '../../../base/repeat-limiter.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from '../../../protocol/messages/find-coordinator.ts';
import type { BrokerConfig } from '../../../config/broker-config.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import {
  offsetsTopicSettings,
  transactionTopicSettings,
  shareStateTopicSettings,
} from '../../coordinators/state-topics.ts';
import type { TransactionCoordinator } from '../../coordinators/transaction-coordinator.ts';
import { type NewTopicSettings, createInternalTopic } from '../../cluster/topic-creation.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import type { ShareServices } from '../../share/share-services.ts';
import { isValidUuid } from '../../../base/uuid.ts';

const KeyType = { GROUP: 0, TRANSACTION: 1, SHARE: 2 } as const;
const FIRST_VERSION_WITH_BATCHED_KEYS = 4;
const FIRST_VERSION_WITH_SHARE_GROUPS = 6;
/** Minimum interval between log messages saying that the internal topic cannot be created yet. */
const CREATION_FAILURE_LOG_INTERVAL_MS = 60_000;
const NO_NODE = { nodeId: -1, host: '', port: -1 } as const;

/** Kafka's default error messages, which are sent only in responses to unbatched requests. */
const ERROR_MESSAGES: ReadonlyMap<ErrorCode, string> = new Map([
  [ErrorCode.COORDINATOR_NOT_AVAILABLE, 'The coordinator is not available.'],
  [ErrorCode.GROUP_AUTHORIZATION_FAILED, 'Group authorization failed.'],
  [ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, 'Transactional Id authorization failed.'],
  [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, 'Cluster authorization failed.'],
  [
    ErrorCode.INVALID_REQUEST,
    'This most likely occurs because of a request being malformed by the client library or the message was sent to an incompatible broker. See the broker logs for more details.',
  ],
]);

interface CoordinatorResult {
  readonly errorCode: ErrorCode;
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly errorMessage?: string;
}

interface Coordinators {
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly share: ShareServices;
}

interface CoordinatorType {
  readonly topic: NewTopicSettings;
  readonly coordinator: { partitionFor(key: string): number };
}

export function findCoordinatorApi(
  services: Services,
  coordinators: Coordinators,
  config: BrokerConfig,
): ApiHandler {
  const { metadataCache } = services;
  const types = coordinatorTypes(coordinators, config);
  const find = (context: RequestContext, keyType: number, key: string): CoordinatorResult => {
    const { topic, coordinator } = types.get(keyType) as CoordinatorType;
    const { leaderId } = metadataCache.leader(topic.name, coordinator.partitionFor(key));
    return coordinatorEndpoint(services, context, leaderId);
  };
  // Rate-limit the warning about failed topic creation, because clients retry several times a second until
  // enough brokers have registered.
  const { logger } = limitRepeats(services.logger, {
    maxPerInterval: 1,
    intervalMs: CREATION_FAILURE_LOG_INTERVAL_MS,
    monotonicMs: () => services.clock.monotonicMs(),
  });
  const creationServices = { ...services, logger };
  return api({
    apiKey: ApiKey.FIND_COORDINATOR,
    minVersion: 0,
    maxVersion: 6,
    request: FindCoordinatorRequest,
    response: FindCoordinatorResponse,
    handle(context, request) {
      const { keyType, coordinatorKeys, key: singleKey } = request;
      const isBatched = context.apiVersion >= FIRST_VERSION_WITH_BATCHED_KEYS;
      const keyErrors = (isBatched ? coordinatorKeys : [singleKey]).map((key) =>
        checkKey(services, context, keyType, key),
      );
      const resultFor = (key: string, i: number): CoordinatorResult => {
        const keyError = keyErrors[i] ?? ErrorCode.NONE;
        return keyError === ErrorCode.NONE ? find(context, keyType, key) : errorResult(keyError);
      };
      const respond = (): void => {
        if (isBatched) {
          const coordinators = coordinatorKeys.map((key, i) => ({
            key,
            errorMessage: '',
            ...resultFor(key, i),
          }));
          context.respond({ coordinators });
          return;
        }
        const result = resultFor(singleKey, 0);
        context.respond({ errorMessage: ERROR_MESSAGES.get(result.errorCode) ?? null, ...result });
      };
      const topic = types.get(keyType)?.topic;
      const topicExists = topic === undefined || metadataCache.image.topics.byName(topic.name) !== undefined;
      // Only a request with a valid, authorized key may trigger the creation of the internal topic.
      if (topicExists || !keyErrors.includes(ErrorCode.NONE)) return respond();
      return createInternalTopic(creationServices, topic, () => {
        if (!context.cancelled) context.guard(respond);
      });
    },
  });
}

function coordinatorTypes(
  { groups, transactions, share }: Coordinators,
  config: BrokerConfig,
): ReadonlyMap<number, CoordinatorType> {
  return new Map<number, CoordinatorType>([
    [KeyType.GROUP, { topic: offsetsTopicSettings(config), coordinator: groups }],
    [KeyType.TRANSACTION, { topic: transactionTopicSettings(config), coordinator: transactions }],
    [KeyType.SHARE, { topic: shareStateTopicSettings(config), coordinator: share.coordinator }],
  ]);
}

/** Validates and authorizes a key. Returns `NONE` if the client may look up its coordinator. */
function checkKey(
  { authorizer }: Services,
  context: RequestContext,
  keyType: number,
  key: string,
): ErrorCode {
  const { GROUP, TRANSACTIONAL_ID, CLUSTER } = ResourceType;
  if (keyType === KeyType.GROUP)
    return authorizer.authorize(context, AclOperation.DESCRIBE, GROUP, key)
      ? ErrorCode.NONE
      : ErrorCode.GROUP_AUTHORIZATION_FAILED;
  if (keyType === KeyType.TRANSACTION)
    return authorizer.authorize(context, AclOperation.DESCRIBE, TRANSACTIONAL_ID, key)
      ? ErrorCode.NONE
      : ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
  if (keyType !== KeyType.SHARE || context.apiVersion < FIRST_VERSION_WITH_SHARE_GROUPS)
    return ErrorCode.INVALID_REQUEST;
  if (!authorizer.authorize(context, AclOperation.CLUSTER_ACTION, CLUSTER, CLUSTER_RESOURCE))
    return ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
  return isShareKey(key) ? ErrorCode.NONE : ErrorCode.INVALID_REQUEST;
}

/** Whether the key has the form `groupId:topicId:partition`. The group id may contain colons. */
function isShareKey(key: string): boolean {
  const parts = key.split(':');
  const [topicId = '', partition = ''] = parts.splice(-2);
  return parts.join(':').trim() !== '' && isValidUuid(topicId) && /^-?\d{1,10}$/.test(partition);
}

/**
 * Returns the broker's endpoint on the client's listener, or COORDINATOR_NOT_AVAILABLE if the broker is
 * unknown, is fenced or lacks that listener.
 */
function coordinatorEndpoint(
  { metadataCache }: Services,
  context: RequestContext,
  brokerId: number,
): CoordinatorResult {
  const node = brokerId < 0 ? null : metadataCache.node(brokerId, context.connection.listener);
  if (node === null) return errorResult(ErrorCode.COORDINATOR_NOT_AVAILABLE);
  return { errorCode: ErrorCode.NONE, nodeId: node.nodeId, host: node.host, port: node.port };
}

function errorResult(errorCode: ErrorCode): CoordinatorResult {
  return { errorCode, ...NO_NODE };
}
