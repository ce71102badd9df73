/**
 * TxnOffsetCommit, versions 0–5: commits group offsets that take effect when the transaction commits. From
 * version 5 the broker adds the offsets partition to the transaction; earlier clients send AddOffsetsToTxn
 * first (KIP-890).
 */
import { ErrorCode } from '../../../base/errors.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import type { OffsetCommitAnswer } from '../../../coordinator/group/offsets/offset-commit.ts';
import { appendErrorToAnswer } from '../../../coordinator/runtime/append-error.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from '../../../protocol/messages/txn-offset-commit.ts';
import { GROUP_METADATA_TOPIC } from '../../../metadata/internal-topics.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { type ApiHandler, api } from '../../../server/dispatch.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { PartitionVerification } from '../../coordinators/partition-verification.ts';
import type { ProduceVerification } from '../records/produce-verification.ts';
import type { Services } from '../services.ts';

const FIRST_VERSION_THAT_ADDS = 5;
/** The first version that supports TRANSACTION_ABORTABLE. */
const FIRST_VERSION_WITH_ABORTABLE = 4;
/** Older clients treat COORDINATOR_LOAD_IN_PROGRESS as fatal. */
const FIRST_VERSION_WITH_LOADING = 2;
const NO_RETENTION_OF_ITS_OWN = -1;
/** An OffsetCommit version that, like this API, returns ILLEGAL_GENERATION for an unknown group. */
const COMMIT_VERSION = 8;

type Topics = TxnOffsetCommitRequest['topics'];
type CodeOf = (topic: string, partition: number) => ErrorCode;

interface Parts {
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
    maxVersion: 5,
    request: TxnOffsetCommitRequest,
    response: TxnOffsetCommitResponse,
    handle(context, request) {
      const { groupId, topics } = request;
      const { apiVersion } = context;
      const respond = (codeOf: CodeOf): void => {
        if (!context.cancelled) context.respond({ throttleTimeMs: 0, topics: resultsOf(topics, codeOf) });
      };
      const refusal = refusalOf(services, context, request);
      if (refusal !== ErrorCode.NONE) return respond(() => refusal);
      const problems = problemsOf(services, context, topics);
      const problemOf: CodeOf = (topic, partition) => problems.get(`${topic}-${partition}`) ?? ErrorCode.NONE;
      const commit = toCommit(request, problemOf);
      if (commit.topics.every(({ partitions }) => partitions.length === 0)) return respond(problemOf);
      const finish = (errorCode: ErrorCode, committed: OffsetCommitAnswer | null): void => {
        const codes = new Map(problems);
        for (const { name, partitions } of committed?.topics ?? [])
          for (const { partitionIndex, errorCode: code } of partitions)
            codes.set(`${name}-${partitionIndex}`, code as ErrorCode);
        respond(
          (topic, partition) => codes.get(`${topic}-${partition}`) ?? clientCode(errorCode, apiVersion),
        );
      };
      return verify({ services, groups, verification }, context, request, (errorCode) => {
        if (errorCode !== ErrorCode.NONE) return finish(errorCode, null);
        return groups.write(groupId, (shard) => shard.commitOffsets(commit, COMMIT_VERSION, request), finish);
      });
    },
  });
}

/**
 * Calls `done` with `NONE` if the offsets belong to an open transaction. The callback must then write
 * synchronously.
 */
function verify(
  { services, groups, verification }: Parts,
  context: RequestContext,
  { transactionalId, groupId, producerId, producerEpoch }: TxnOffsetCommitRequest,
  done: (errorCode: ErrorCode) => void,
): void {
  if (groupId === '') return done(ErrorCode.INVALID_GROUP_ID);
  if (producerId < 0) return done(ErrorCode.INVALID_PRODUCER_ID_MAPPING);
  const index = groups.partitionFor(groupId);
  const partition = services.partitions.find(GROUP_METADATA_TOPIC, index);
  if (partition === null || !partition.isLeader) return done(ErrorCode.NOT_COORDINATOR);
  const adds = context.apiVersion >= FIRST_VERSION_THAT_ADDS;
  // As in Kafka, an error from the transaction coordinator takes precedence over this one.
  const epochCode = producerEpoch < 0 ? ErrorCode.INVALID_PRODUCER_EPOCH : ErrorCode.NONE;
  if (!adds && !verification.isEnabled()) return done(epochCode);
  const producer = { producerId, producerEpoch };
  const started = new PartitionVerification(partition, producer, adds);
  // A batch that the log rejects would roll back the writes of other clients that are queued behind it.
  const admit = (): void => {
    if (epochCode !== ErrorCode.NONE) done(epochCode);
    else if (groups.hasUnwrittenMarker(index, producerId)) done(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    else done(started.check());
  };
  if (!started.needsCoordinator) return admit();
  const topics = new Map([[GROUP_METADATA_TOPIC, [index]]]);
  return verification.verifier.verify({ transactionalId, producer, topics, adds }, (codes) =>
    context.guard(() => {
      const code = codes(GROUP_METADATA_TOPIC, index);
      if (code === ErrorCode.NONE) admit();
      // It is the transaction coordinator that is unavailable, so the client should retry on this broker.
      else done(code === ErrorCode.COORDINATOR_NOT_AVAILABLE ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : code);
    }),
  );
}

function clientCode(code: ErrorCode, apiVersion: number): ErrorCode {
  if (code === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS && apiVersion < FIRST_VERSION_WITH_LOADING)
    return ErrorCode.COORDINATOR_NOT_AVAILABLE;
  if (code === ErrorCode.TRANSACTION_ABORTABLE && apiVersion < FIRST_VERSION_WITH_ABORTABLE)
    return ErrorCode.INVALID_TXN_STATE;
  return appendErrorToAnswer(code);
}

function refusalOf(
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

/**
 * Returns the errors of partitions that cannot be committed, keyed by `topic-partition`. This is evaluated
 * once because metadata and ACLs may change while the request waits, and the response must match what was
 * written.
 */
function problemsOf(
  { authorizer, view }: Services,
  context: RequestContext,
  topics: Topics,
): Map<string, ErrorCode> {
  const problems = new Map<string, ErrorCode>();
  for (const { name, partitions } of topics) {
    const isAuthorized = authorizer.authorize(context, AclOperation.READ, ResourceType.TOPIC, name);
    const problem = isAuthorized
      ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      : ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    for (const { partitionIndex } of partitions)
      if (!isAuthorized || !view.hasPartition(name, partitionIndex))
        problems.set(`${name}-${partitionIndex}`, problem);
  }
  return problems;
}

/** Converts the request to an OffsetCommit request, omitting the rejected partitions. */
function toCommit(request: TxnOffsetCommitRequest, problemOf: CodeOf) {
  return {
    groupId: request.groupId,
    generationIdOrMemberEpoch: request.generationId,
    memberId: request.memberId,
    groupInstanceId: request.groupInstanceId,
    retentionTimeMs: NO_RETENTION_OF_ITS_OWN,
    topics: request.topics.map(({ name, partitions }) => ({
      name,
      topicId: ZERO_UUID,
      partitions: partitions.filter(
        ({ partitionIndex }) => problemOf(name, partitionIndex) === ErrorCode.NONE,
      ),
    })),
  };
}

function resultsOf(topics: Topics, codeOf: CodeOf): InputOf<typeof TxnOffsetCommitResponse>['topics'] {
  return topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      errorCode: codeOf(name, partitionIndex),
    })),
  }));
}
