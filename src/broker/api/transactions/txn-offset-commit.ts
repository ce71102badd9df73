/**
 * TxnOffsetCommit, versions 0–6: commits group offsets that take effect when the transaction commits. From
 * version 5 the broker adds the offsets partition to the transaction; earlier clients send AddOffsetsToTxn
 * first (KIP-890). Version 6 identifies topics by id (KIP-1319).
 */
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKey } from '../../../base/partition-key.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import type { OffsetCommitResponseData } from '../../../coordinator/group/offsets/offset-commit.ts';
import { appendErrorToResponseError } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from '../../../protocol/messages/txn-offset-commit.ts';
import { GROUP_METADATA_TOPIC } from '../../../metadata/topics/internal-topics.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { PartitionVerification } from '../../coordinators/partition-verification.ts';
import type { ProduceVerification } from '../records/produce-verification.ts';
import type { Services } from '../services.ts';

const FIRST_VERSION_WITH_IMPLICIT_ADD = 5;
/** The first version that supports TRANSACTION_ABORTABLE. */
const FIRST_VERSION_WITH_ABORTABLE = 4;
/** Older clients treat COORDINATOR_LOAD_IN_PROGRESS as fatal. */
const FIRST_VERSION_WITH_LOAD_IN_PROGRESS = 2;
const DEFAULT_RETENTION_TIME = -1;
const FIRST_VERSION_WITH_TOPIC_IDS = 6;
/** The OffsetCommit versions that have the same group errors as this API before and from version 6. */
const EQUIVALENT_OFFSET_COMMIT_VERSIONS = { byName: 8, byId: 10 } as const;

type Topics = TxnOffsetCommitRequest['topics'];
type PartitionErrorLookup = (topic: string, partition: number) => ErrorCode;

interface Dependencies {
  readonly services: Services;
  readonly groups: GroupCoordinator;
  readonly verification: ProduceVerification;
}

export function txnOffsetCommitApi(
  services: Services,
  groups: GroupCoordinator,
  verification: ProduceVerification,
): ApiHandler {
  return api({
    apiKey: ApiKey.TXN_OFFSET_COMMIT,
    minVersion: 0,
    maxVersion: 6,
    request: TxnOffsetCommitRequest,
    response: TxnOffsetCommitResponse,
    handle(context, received) {
      const { apiVersion } = context;
      const addressing = apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS ? 'byId' : 'byName';
      const request = { ...received, topics: resolveTopics(services, received.topics, addressing) };
      const { groupId, topics } = request;
      const respond = (errorFor: PartitionErrorLookup): void => {
        if (!context.cancelled)
          context.respond({ throttleTimeMs: 0, topics: buildTopicResults(topics, errorFor) });
      };
      const requestError = checkRequest(services, context, request);
      if (requestError !== ErrorCode.NONE) return respond(() => requestError);
      const partitionErrors = validatePartitions(services, context, topics);
      const partitionErrorFor: PartitionErrorLookup = (topic, partition) =>
        partitionErrors.get(partitionKey(topic, partition)) ?? ErrorCode.NONE;
      const commit = toOffsetCommitRequest(request, partitionErrorFor);
      if (commit.topics.every(({ partitions }) => partitions.length === 0)) return respond(partitionErrorFor);
      const finish = (errorCode: ErrorCode, committed: OffsetCommitResponseData | null): void => {
        const codes = new Map(partitionErrors);
        for (const { name, partitions } of committed?.topics ?? [])
          for (const { partitionIndex, errorCode: code } of partitions)
            codes.set(partitionKey(name ?? '', partitionIndex), code as ErrorCode);
        respond(
          (topic, partition) =>
            codes.get(partitionKey(topic, partition)) ?? errorForVersion(errorCode, apiVersion),
        );
      };
      return verify({ services, groups, verification }, context, request, (errorCode) => {
        if (errorCode !== ErrorCode.NONE) return finish(errorCode, null);
        return groups.write(
          groupId,
          (shard) => shard.commitOffsets(commit, EQUIVALENT_OFFSET_COMMIT_VERSIONS[addressing], request),
          finish,
        );
      });
    },
  });
}

/**
 * Verifies that the offsets partition is part of the producer's transaction, or adds it from version 5.
 * Earlier versions skip the check if verification is disabled. On `NONE`, `done` must write synchronously,
 * before a marker can end the transaction.
 */
function verify(
  { services, groups, verification }: Dependencies,
  context: RequestContext,
  { transactionalId, groupId, producerId, producerEpoch }: TxnOffsetCommitRequest,
  done: (errorCode: ErrorCode) => void,
): void {
  if (groupId === '') return done(ErrorCode.INVALID_GROUP_ID);
  if (producerId < 0) return done(ErrorCode.INVALID_PRODUCER_ID_MAPPING);
  const index = groups.partitionFor(groupId);
  const partition = services.partitions.find(GROUP_METADATA_TOPIC, index);
  if (partition === null || !partition.isLeader) return done(ErrorCode.NOT_COORDINATOR);
  const addsPartitions = context.apiVersion >= FIRST_VERSION_WITH_IMPLICIT_ADD;
  // As in Kafka, an error from the transaction coordinator takes precedence over an invalid epoch.
  const epochError = producerEpoch < 0 ? ErrorCode.INVALID_PRODUCER_EPOCH : ErrorCode.NONE;
  if (!addsPartitions && !verification.isEnabled()) return done(epochError);
  const producer = { producerId, producerEpoch };
  const partitionVerification = new PartitionVerification(partition, producer, addsPartitions);
  // Check before writing, because a batch that the log rejects would roll back the writes of other clients
  // that are queued behind it.
  const checkBeforeWrite = (): void => {
    if (epochError !== ErrorCode.NONE) done(epochError);
    // A marker for this producer is still queued, so the log's producer state is out of date. Return a
    // retriable error that makes the client retry on this broker.
    else if (groups.hasUnwrittenMarker(index, producerId)) done(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    else done(partitionVerification.check());
  };
  if (!partitionVerification.needsCoordinator) return checkBeforeWrite();
  const topics = new Map([[GROUP_METADATA_TOPIC, [index]]]);
  return verification.verifier.verify({ transactionalId, producer, topics, addsPartitions }, (codes) =>
    context.guard(() => {
      const code = codes(GROUP_METADATA_TOPIC, index);
      if (code === ErrorCode.NONE) checkBeforeWrite();
      // The transaction coordinator is unavailable, not the group coordinator, so avoid a needless
      // FindCoordinator.
      else done(code === ErrorCode.COORDINATOR_NOT_AVAILABLE ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : code);
    }),
  );
}

function errorForVersion(code: ErrorCode, apiVersion: number): ErrorCode {
  if (code === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS && apiVersion < FIRST_VERSION_WITH_LOAD_IN_PROGRESS)
    return ErrorCode.COORDINATOR_NOT_AVAILABLE;
  if (code === ErrorCode.TRANSACTION_ABORTABLE && apiVersion < FIRST_VERSION_WITH_ABORTABLE)
    return ErrorCode.INVALID_TXN_STATE;
  return appendErrorToResponseError(code);
}

function checkRequest(
  { authorizer }: Services,
  context: RequestContext,
  { transactionalId, groupId }: TxnOffsetCommitRequest,
): ErrorCode {
  if (!authorizer.authorize(context, AclOperation.WRITE, ResourceType.TRANSACTIONAL_ID, transactionalId))
    return ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
  if (!authorizer.authorize(context, AclOperation.READ, ResourceType.GROUP, groupId))
    return ErrorCode.GROUP_AUTHORIZATION_FAILED;
  return ErrorCode.NONE;
}

/** Fills in the name or the id of each topic. An unknown topic keeps its empty name or zero id. */
function resolveTopics({ metadataCache }: Services, topics: Topics, addressing: 'byId' | 'byName'): Topics {
  const image = metadataCache.image.topics;
  return topics.map((topic) =>
    addressing === 'byId'
      ? { ...topic, name: image.byId(topic.topicId)?.name ?? '' }
      : { ...topic, topicId: image.byName(topic.name)?.id ?? ZERO_UUID },
  );
}

/**
 * Returns the errors of partitions that cannot be committed, keyed by `topic-partition`. This is evaluated
 * once because metadata and ACLs may change while the request waits, and the response must match what was
 * written.
 */
function validatePartitions(
  { authorizer, metadataCache }: Services,
  context: RequestContext,
  topics: Topics,
): Map<string, ErrorCode> {
  const partitionErrors = new Map<string, ErrorCode>();
  for (const { name, partitions } of topics) {
    let topicError: ErrorCode | null = null;
    if (name === '' && context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS)
      topicError = ErrorCode.UNKNOWN_TOPIC_ID;
    else if (!authorizer.authorize(context, AclOperation.READ, ResourceType.TOPIC, name))
      topicError = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    for (const { partitionIndex } of partitions)
      if (topicError !== null || !metadataCache.hasPartition(name, partitionIndex))
        partitionErrors.set(
          partitionKey(name, partitionIndex),
          topicError ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        );
  }
  return partitionErrors;
}

/** Converts the request to an OffsetCommit request, omitting the rejected partitions. */
function toOffsetCommitRequest(request: TxnOffsetCommitRequest, partitionErrorFor: PartitionErrorLookup) {
  return {
    groupId: request.groupId,
    generationIdOrMemberEpoch: request.generationIdOrMemberEpoch,
    memberId: request.memberId,
    groupInstanceId: request.groupInstanceId,
    retentionTimeMs: DEFAULT_RETENTION_TIME,
    topics: request.topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.filter(
        ({ partitionIndex }) => partitionErrorFor(name, partitionIndex) === ErrorCode.NONE,
      ),
    })),
  };
}

function buildTopicResults(
  topics: Topics,
  errorFor: PartitionErrorLookup,
): InputOf<typeof TxnOffsetCommitResponse>['topics'] {
  return topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      errorCode: errorFor(name, partitionIndex),
    })),
  }));
}
