import { ErrorCode } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import type { Steps } from '../../base/steps.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import { NO_LEADER } from '../../metadata/topics/partition-registration.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import {
  allPartitions,
  type ControllerContext,
  acceptableLeaderPredicate,
  topicRules,
} from '../controller-context.ts';
import { type ApiError, apiError, type ControllerResult } from '../controller-request.ts';
import { changePartition, type Election } from './partition-change.ts';

type Request = ControllerApis[typeof ApiKey.ELECT_LEADERS]['request'];
type TopicResult = ControllerApis[typeof ApiKey.ELECT_LEADERS]['response']['replicaElectionResults'][number];
type PartitionResult = TopicResult['partitionResult'][number];

/** Election types, indexed by their protocol code (KIP-460). */
const ELECTION_TYPES: readonly Election[] = ['preferred', 'unclean'];
/** Number of partitions to process before yielding to the event loop. */
const PARTITIONS_PER_STEP = 64;

/**
 * Handles ElectLeaders (KIP-183, KIP-460) for preferred and unclean elections. If the request covers all
 * partitions, the response omits those that need no election.
 */
export function* electLeaders(
  context: ControllerContext,
  request: Request,
): Steps<ControllerResult<ControllerApis[typeof ApiKey.ELECT_LEADERS]['response']>> {
  const election = ELECTION_TYPES[request.electionType];
  if (election === undefined) {
    const errorCode = ErrorCode.INVALID_REQUEST;
    return { records: [], response: { throttleTimeMs: 0, errorCode, replicaElectionResults: [] } };
  }
  const elections = new ElectionBatch(context, election);
  const results: TopicResult[] = [];
  let count = 0;
  for (const { topic, partitions } of request.topicPartitions ?? allPartitions(context)) {
    const partitionResult: PartitionResult[] = [];
    for (const partitionId of partitions) {
      const outcome = elections.elect(topic, partitionId);
      const isNeeded = outcome.errorCode !== ErrorCode.ELECTION_NOT_NEEDED;
      if (isNeeded || request.topicPartitions !== null) partitionResult.push({ partitionId, ...outcome });
      if (++count % PARTITIONS_PER_STEP === 0) yield;
    }
    results.push({ topic, partitionResult });
  }
  const response = { throttleTimeMs: 0, errorCode: ErrorCode.NONE, replicaElectionResults: results };
  return { records: elections.records, response };
}

/** Runs the elections for one request and collects their records. */
class ElectionBatch {
  readonly records: MetadataRecord[] = [];
  readonly #context: ControllerContext;
  readonly #election: Election;
  /** Outcomes by partition, so that a partition listed twice is changed only once. */
  readonly #outcomes = new Map<string, ApiError>();
  #cachedRules: { readonly topic: string; readonly value: ReturnType<typeof topicRules> } | null = null;

  constructor(context: ControllerContext, election: Election) {
    this.#context = context;
    this.#election = election;
  }

  elect(name: string, partitionId: number): ApiError {
    const key = partitionKey(name, partitionId);
    let outcome = this.#outcomes.get(key);
    if (outcome === undefined) {
      const topic = this.#context.state.image.topics.byName(name);
      outcome =
        topic === undefined
          ? apiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `No such topic as ${name}`)
          : this.#electLeader(topic, partitionId);
      this.#outcomes.set(key, outcome);
    }
    return outcome;
  }

  #electLeader(topic: TopicImage, partitionId: number): ApiError {
    const partition = topic.partition(partitionId);
    if (partition === undefined) {
      const message = `No such partition as ${topic.name}-${partitionId}`;
      return apiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message);
    }
    const isPreferred = this.#election === 'preferred';
    const isNeeded = isPreferred
      ? partition.leader !== partition.replicas[0]
      : partition.leader === NO_LEADER;
    if (!isNeeded) return apiError(ErrorCode.ELECTION_NOT_NEEDED);
    const record = changePartition(
      topic.id,
      partitionId,
      partition,
      {},
      {
        ...this.#rulesOf(topic.name),
        election: this.#election,
        isAcceptableLeader: acceptableLeaderPredicate(this.#context, partition),
      },
    );
    if (record === null) {
      if (isPreferred) return apiError(ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE);
      const { recovery, isActive } = this.#rulesOf(topic.name);
      const [pending] = recovery.pendingReports({ topicId: topic.id, partitionId, partition, isActive });
      return apiError(
        ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE,
        pending === undefined
          ? null
          : `Broker ${pending} has not reported its log yet. Retry, or stop that broker.`,
      );
    }
    this.records.push(record);
    return apiError(ErrorCode.NONE);
  }

  /** Caches the rules of the most recent topic, since partitions are grouped by topic. */
  #rulesOf(topic: string): ReturnType<typeof topicRules> {
    if (this.#cachedRules?.topic !== topic)
      this.#cachedRules = { topic, value: topicRules(this.#context, topic) };
    return this.#cachedRules.value;
  }
}
