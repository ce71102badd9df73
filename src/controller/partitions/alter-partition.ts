import { ErrorCode } from '../../base/errors.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import {
  type PartitionRegistration,
  RECOVERED,
  RECOVERING,
  mergePartition,
} from '../../metadata/topics/partition-registration.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import {
  type ControllerContext,
  isActive,
  acceptableLeaderPredicate,
  topicRules,
} from '../controller-context.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import type { ControllerResult } from '../controller-request.ts';
import { minIsrOfRaisedTopics } from '../topics/raised-replication.ts';
import { changePartition } from './partition-change.ts';

type Request = ControllerApis[typeof ApiKey.ALTER_PARTITION]['request'];
type PartitionRequest = Request['topics'][number]['partitions'][number];
type PartitionResponse =
  ControllerApis[typeof ApiKey.ALTER_PARTITION]['response']['topics'][number]['partitions'][number];

/** Handles AlterPartition (KIP-497), with which a leader proposes new ISRs for its partitions. */
export function alterPartition(
  context: ControllerContext,
  request: Request,
  apiVersion: number,
): ControllerResult<ControllerApis[typeof ApiKey.ALTER_PARTITION]['response']> {
  const { cluster, topics } = context.state.image;
  if (cluster.broker(request.brokerId)?.epoch !== request.brokerEpoch) {
    return {
      records: [],
      response: { throttleTimeMs: 0, errorCode: ErrorCode.STALE_BROKER_EPOCH, topics: [] },
    };
  }
  const records: MetadataRecord[] = [];
  const topicResponses = request.topics.map(({ topicId, partitions }) => {
    const topic = topics.byId(topicId);
    return {
      topicId,
      partitions: partitions.map((proposal) => {
        if (topic === undefined) return errorResponse(proposal, ErrorCode.UNKNOWN_TOPIC_ID);
        return alterSinglePartition(context, request.brokerId, topic, proposal, apiVersion, records);
      }),
    };
  });
  const configRecords = minIsrOfRaisedTopics(context, records);
  return {
    records: [...records, ...configRecords],
    isAtomic: configRecords.length > 0,
    response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, topics: topicResponses },
  };
}

/** Validates one proposal and appends its change record, if any, to `records`. */
function alterSinglePartition(
  context: ControllerContext,
  brokerId: number,
  topic: TopicImage,
  proposal: PartitionRequest,
  apiVersion: number,
  records: MetadataRecord[],
): PartitionResponse {
  const partition = topic.partition(proposal.partitionIndex);
  if (partition === undefined) return errorResponse(proposal, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  // v3 replaced the list of broker ids with a list of ids and broker epochs (KIP-903).
  const isr = apiVersion >= 3 ? proposal.newIsrWithEpochs.map((state) => state.brokerId) : proposal.newIsr;
  const errorCode =
    validateEpochs(brokerId, partition, proposal) ??
    validateIsr(brokerId, partition, proposal, isr) ??
    validateEligibility(context, proposal, isr, apiVersion);
  if (errorCode !== null) return errorResponse(proposal, errorCode);

  const record = changePartition(
    topic.id,
    proposal.partitionIndex,
    partition,
    { isr, leaderRecoveryState: proposal.leaderRecoveryState },
    {
      ...topicRules(context, topic.name),
      isAcceptableLeader: acceptableLeaderPredicate(context, partition),
    },
  );
  // A no-op proposal succeeds without bumping the epochs.
  const after = record === null ? partition : mergePartition(partition, record.value);
  if (record !== null) records.push(record);
  // The change can move leadership, for example by completing a reassignment. The record is still written;
  // the error tells the former leader to wait for new metadata.
  if (after.leader !== partition.leader) return errorResponse(proposal, ErrorCode.NEW_LEADER_ELECTED);
  return {
    partitionIndex: proposal.partitionIndex,
    errorCode: ErrorCode.NONE,
    leaderId: after.leader,
    leaderEpoch: after.leaderEpoch,
    isr: [...after.isr],
    leaderRecoveryState: after.leaderRecoveryState,
    partitionEpoch: after.partitionEpoch,
  };
}

function validateEpochs(
  brokerId: number,
  partition: PartitionRegistration,
  proposal: PartitionRequest,
): ErrorCode | null {
  // A higher epoch means that the broker has seen metadata from a newer controller.
  if (proposal.leaderEpoch > partition.leaderEpoch || proposal.partitionEpoch > partition.partitionEpoch) {
    return ErrorCode.NOT_CONTROLLER;
  }
  if (proposal.leaderEpoch < partition.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH;
  if (brokerId !== partition.leader) return ErrorCode.INVALID_REQUEST;
  if (proposal.partitionEpoch < partition.partitionEpoch) return ErrorCode.INVALID_UPDATE_VERSION;
  return null;
}

function validateIsr(
  brokerId: number,
  partition: PartitionRegistration,
  proposal: PartitionRequest,
  isr: readonly number[],
): ErrorCode | null {
  const areDistinctReplicas = isr.every(
    (replica, i) => partition.replicas.includes(replica) && isr.indexOf(replica) === i,
  );
  if (isr.length === 0 || !areDistinctReplicas || !isr.includes(brokerId)) return ErrorCode.INVALID_REQUEST;
  const state = proposal.leaderRecoveryState;
  if (state !== RECOVERED && state !== RECOVERING) return ErrorCode.INVALID_REQUEST;
  // A recovering leader must be alone in the ISR, and a recovered leader cannot go back to recovering.
  if (state === RECOVERING && (isr.length > 1 || partition.leaderRecoveryState === RECOVERED)) {
    return ErrorCode.INVALID_REQUEST;
  }
  return null;
}

/**
 * A replica cannot be in the ISR if it is fenced or shutting down, or if the leader has a stale broker epoch
 * for it.
 */
function validateEligibility(
  context: ControllerContext,
  proposal: PartitionRequest,
  isr: readonly number[],
  apiVersion: number,
): ErrorCode | null {
  const { cluster } = context.state.image;
  for (const [i, replica] of isr.entries()) {
    const proposedEpoch = apiVersion >= 3 ? (proposal.newIsrWithEpochs[i]?.brokerEpoch ?? -1) : -1;
    // An epoch of -1 is unknown and is not checked.
    const isStale = proposedEpoch !== -1 && proposedEpoch !== cluster.broker(replica)?.epoch;
    if (!isActive(context, replica) || isStale) return ErrorCode.INELIGIBLE_REPLICA;
  }
  return null;
}

function errorResponse(proposal: PartitionRequest, errorCode: ErrorCode): PartitionResponse {
  return {
    partitionIndex: proposal.partitionIndex,
    errorCode,
    leaderId: 0,
    leaderEpoch: 0,
    isr: [],
    partitionEpoch: 0,
  };
}
