/**
 * Collects the state of a node's partitions and of the quorum, using only Kafka's APIs. One broker's metadata
 * can be stale, and lists a crashed broker as in sync until it is fenced. So a node counts only if it fetches
 * the latest metadata during the check, and a replica only if every such broker reports it in the ISR.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKeyOf } from '../../../base/partition-key.ts';
import { sameList } from '../../../base/same-list.ts';
import type { Clock } from '../../../io/clock.ts';
import { DESCRIBE_CONFIGS, METADATA } from '../../apis.ts';
import { ClientError, responseError } from '../../client-error.ts';
import type { TopicPartition } from '../../consumer-protocol.ts';
import type { Admin } from '../admin.ts';
import { type BrokerDescription, describeLogDirs } from '../cluster-description.ts';
import { ResourceType } from '../configs.ts';
import { describeQuorum, isSilent, leaderTimeMs, type QuorumReplica } from '../quorum-admin.ts';
import { listAssignments, listOngoingReassignments, type OngoingReassignment } from '../reassignments.ts';
import { sleep } from '../../../io/sleep.ts';

/** Running nodes fetch metadata at least every 500 ms. */
const QUORUM_POLL_MS = 200;
const MAX_QUORUM_POLLS = 10;
/** A partition's move may start during one observation and complete during the next. */
const MAX_OBSERVATIONS = 3;
const MAX_TOPICS_PER_REQUEST = 1000;
const ONE_ATTEMPT = { retryForMs: 0, readyWithinMs: 5_000 };

export interface MaintenanceClient {
  readonly admin: Admin;
  /** Controllers serve no topic metadata, so only dedicated controllers can be checked through them. */
  readonly bootstrapsFromControllers: boolean;
  readonly clock: Clock;
}

/** The least favorable combination of what the brokers report. */
interface ReportedPartition {
  readonly topic: string;
  readonly partition: number;
  /** Empty if the partition is offline, and several while the brokers disagree. */
  readonly leaders: readonly number[];
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  /** Not capped at the replication factor. */
  readonly minIsr: number;
}

export interface HostedPartition extends ReportedPartition {
  /** The replicas once a running reassignment completes. */
  readonly target: readonly number[];
  /** Excludes unresponsive brokers, which may complete the move and then drop out of the ISR. */
  readonly adding: readonly number[];
}

export interface NodeSnapshot {
  readonly voters: readonly number[];
  /** The voters and brokers that have the latest metadata. */
  readonly caughtUp: ReadonlySet<number>;
  /** The unfenced brokers that have stale metadata or did not respond. */
  readonly unresponsive: readonly number[];
  /** A partition appears more than once if its replicas changed while the brokers were read. */
  readonly partitions: readonly HostedPartition[];
  /** The node's other partitions, whose assignments changed whenever they were read. */
  readonly changing: readonly HostedPartition[];
}

interface Observation extends Omit<NodeSnapshot, 'unresponsive'> {
  readonly responded: readonly number[];
}

/**
 * @param brokerIds the node's workers; empty for a dedicated controller
 * @throws ClientError also if the principal may not describe one of the node's topics
 */
export async function takeSnapshot(
  client: MaintenanceClient,
  brokers: readonly BrokerDescription[],
  brokerIds: readonly number[],
): Promise<NodeSnapshot> {
  if (brokerIds.length === 0)
    return { ...(await observeQuorum(client)), unresponsive: [], partitions: [], changing: [] };
  const unfenced = brokers.filter(({ isFenced }) => !isFenced).map(({ nodeId }) => nodeId);
  let observation = await observe(client, unfenced, brokerIds);
  for (let count = 1; count < MAX_OBSERVATIONS && observation.changing.length > 0; count++)
    observation = combine(observation, await observe(client, unfenced, brokerIds));
  const { responded, ...snapshot } = observation;
  const unresponsive = unfenced.filter((id) => !responded.includes(id));
  const partitions = snapshot.partitions.map((partition) => ({
    ...partition,
    isr: partition.isr.filter((id) => responded.includes(id)),
    adding: partition.adding.filter((id) => !unresponsive.includes(id)),
  }));
  return { ...snapshot, unresponsive, partitions };
}

/**
 * In a large reassignment some partition is always changing, so one stable observation of each suffices. It
 * only tells which replicas are new: the leaders, the ISR and the target are the latest ones.
 */
function combine(earlier: Observation, later: Observation): Observation {
  const stable = byPartition(earlier.partitions);
  const changed = later.changing.flatMap((partition) => {
    const known = stable.get(partitionKeyOf(partition));
    if (known === undefined) return [];
    // The move may have completed before the brokers were read, and then its new replicas must be in sync.
    if (sameList(partition.replicas, partition.target)) return partition;
    const added = partition.target.filter((id) => !known.replicas.includes(id));
    return { ...partition, adding: [...known.adding, ...added] };
  });
  return {
    ...later,
    responded: later.responded.filter((id) => earlier.responded.includes(id)),
    partitions: [...later.partitions, ...changed],
    changing: later.changing.filter((partition) => !stable.has(partitionKeyOf(partition))),
  };
}

async function observe(
  client: MaintenanceClient,
  unfenced: readonly number[],
  brokerIds: readonly number[],
): Promise<Observation> {
  const { admin } = client;
  // Listed first, so that the brokers' metadata shows the result of every earlier reassignment.
  const before = byPartition(await listOngoingReassignments(admin));
  const quorum = await observeQuorum(client);
  const views = new Map<string, ReportedPartition[]>();
  const responded: number[] = [];
  let failure = responseError('find a broker with current metadata', ErrorCode.LEADER_NOT_AVAILABLE);
  for (const id of unfenced.filter((each) => quorum.caughtUp.has(each))) {
    try {
      for (const partition of await partitionsSeenBy(admin, id, brokerIds)) addView(views, partition);
      responded.push(id);
    } catch (error) {
      if (!(error instanceof ClientError) || !error.retriable) throw error;
      failure = error;
    }
  }
  if (responded.length === 0) throw failure;
  const reported = Array.from(views.values(), (each) => each.reduce(merge));
  // A stopped broker cannot list its logs, but the other replicas can.
  const isRunning = brokerIds.every((id) => responded.includes(id));
  await rejectHiddenTopics(admin, isRunning ? brokerIds : responded, reported);
  const after = byPartition(await listAssignments(admin, reported));
  const partitions: HostedPartition[] = [];
  const changing: HostedPartition[] = [];
  for (const partition of reported) {
    const key = partitionKeyOf(partition);
    const settled = { ...partition, adding: [], removing: [] };
    const assignment = before.get(key) ?? settled;
    if (isSameAssignment(assignment, after.get(key) ?? settled))
      partitions.push({ ...partition, target: assignment.replicas, adding: assignment.adding });
    else changing.push(...changingViews(views.get(key) ?? [], assignment, after.get(key)));
  }
  return { ...quorum, responded, partitions, changing };
}

/** Keeps the views apart: the merged ISR of a move that has just completed lacks its old and new replicas. */
function changingViews(
  reported: readonly ReportedPartition[],
  before: OngoingReassignment,
  after: OngoingReassignment | undefined,
): HostedPartition[] {
  const { minIsr } = reported.reduce(merge);
  const views = reported.map((view) => ({ ...view, minIsr }));
  if (after !== undefined)
    return views.map((view) => ({ ...view, target: after.replicas, adding: after.adding }));
  // Kafka does not list how a move ended, so both outcomes must be safe unless a broker shows which it was.
  const moved = [...before.adding, ...before.removing];
  const ended = views.find(({ replicas }) => moved.some((id) => !replicas.includes(id)));
  return views.map((view) => ({
    ...view,
    isr: view.isr.filter((id) => ended !== undefined || !before.adding.includes(id)),
    target: (ended ?? before).replicas,
    adding: [],
  }));
}

export function byPartition<T extends TopicPartition>(entries: readonly T[]): Map<string, T> {
  return new Map(entries.map((entry) => [partitionKeyOf(entry), entry]));
}

function isSameAssignment(a: OngoingReassignment, b: OngoingReassignment): boolean {
  return (['replicas', 'adding', 'removing'] as const).every((list) => sameList(a[list], b[list]));
}

async function observeQuorum({
  admin,
  clock,
}: MaintenanceClient): Promise<Pick<NodeSnapshot, 'voters' | 'caughtUp'>> {
  const start = await describeQuorum(admin);
  const startMs = leaderTimeMs(start) ?? Infinity;
  const isCaughtUp = ({ role, lastFetchMs, logEndOffset }: QuorumReplica): boolean =>
    role === 'leader' || ((lastFetchMs ?? -1) > startMs && logEndOffset >= start.highWatermark);
  for (let polls = 1; ; polls++) {
    await sleep(clock, QUORUM_POLL_MS);
    const quorum = await describeQuorum(admin);
    if (quorum.leaderEpoch !== start.leaderEpoch || start.highWatermark < 0)
      throw responseError('describe the quorum', ErrorCode.NOT_CONTROLLER, 'the active controller changed');
    const isSettled = quorum.replicas.every((replica) => isCaughtUp(replica) || isSilent(replica, quorum));
    if (!isSettled && polls < MAX_QUORUM_POLLS) continue;
    const voters = quorum.replicas.filter(({ role }) => role !== 'observer').map(({ nodeId }) => nodeId);
    // A voter with a replaced disk is an observer with the same node ID, and has no vote.
    const members = quorum.replicas.filter(
      ({ role, nodeId }) => role !== 'observer' || !voters.includes(nodeId),
    );
    return { voters, caughtUp: new Set(members.filter(isCaughtUp).map(({ nodeId }) => nodeId)) };
  }
}

async function partitionsSeenBy(
  admin: Admin,
  source: number,
  brokerIds: readonly number[],
): Promise<ReportedPartition[]> {
  const request = { topics: null, allowAutoTopicCreation: false };
  const { topics } = await admin.contact(source, METADATA, request, ONE_ATTEMPT);
  const hosted = topics.flatMap(({ name, errorCode, partitions }) => {
    if (errorCode !== ErrorCode.NONE) throw responseError(`describe topic ${name}`, errorCode);
    const own = partitions.filter(({ replicaNodes }) => replicaNodes.some((id) => brokerIds.includes(id)));
    // Such a partition would pass for an offline one.
    if (own.some((partition) => partition.errorCode === ErrorCode.LISTENER_NOT_FOUND))
      throw responseError(
        `describe topic ${name}`,
        ErrorCode.LISTENER_NOT_FOUND,
        'a leader lacks this listener',
      );
    return own.map(({ partitionIndex, leaderId, replicaNodes, isrNodes }) => ({
      topic: name ?? '',
      partition: partitionIndex,
      leaders: leaderId < 0 ? [] : [leaderId],
      replicas: [...replicaNodes],
      isr: leaderId < 0 ? [] : [...isrNodes],
    }));
  });
  // Each broker can have its own default, and any replica may become the leader.
  const minIsrs = await fetchMinIsrs(admin, source, [...new Set(hosted.map(({ topic }) => topic))]);
  return hosted.flatMap((partition) => {
    const minIsr = minIsrs.get(partition.topic);
    if (minIsr === undefined) return [];
    return { ...partition, minIsr: partition.replicas.includes(source) ? minIsr : 1 };
  });
}

/** Omits the topics that have been deleted. */
async function fetchMinIsrs(
  admin: Admin,
  source: number,
  topics: readonly string[],
): Promise<Map<string, number>> {
  const minIsrs = new Map<string, number>();
  for (let start = 0; start < topics.length; start += MAX_TOPICS_PER_REQUEST) {
    const resources = topics.slice(start, start + MAX_TOPICS_PER_REQUEST).map((resourceName) => ({
      resourceType: ResourceType.TOPIC,
      resourceName,
      configurationKeys: ['min.insync.replicas'],
    }));
    const { results } = await admin.contact(source, DESCRIBE_CONFIGS, { resources }, ONE_ATTEMPT);
    for (const { resourceName, errorCode, errorMessage, configs } of results) {
      if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue;
      if (errorCode !== ErrorCode.NONE)
        throw responseError(`describe configs of topic ${resourceName}`, errorCode, errorMessage);
      minIsrs.set(resourceName, Number(configs[0]?.value ?? Infinity));
    }
  }
  return minIsrs;
}

/** Keeps one view of a partition for each replica list that a broker has reported. */
function addView(views: Map<string, ReportedPartition[]>, seen: ReportedPartition): void {
  const key = partitionKeyOf(seen);
  const known = views.get(key) ?? [];
  const same = known.find(({ replicas }) => sameList(replicas, seen.replicas));
  views.set(key, [...known.filter((view) => view !== same), merge(same ?? seen, seen)]);
}

function merge(a: ReportedPartition, b: ReportedPartition): ReportedPartition {
  return {
    ...a,
    leaders: [...new Set([...a.leaders, ...b.leaders])],
    replicas: [...new Set([...a.replicas, ...b.replicas])],
    isr: a.isr.filter((id) => b.isr.includes(id)),
    minIsr: Math.max(a.minIsr, b.minIsr),
  };
}

/** Metadata omits the topics that the principal may not describe, but DescribeLogDirs lists them. */
async function rejectHiddenTopics(
  admin: Admin,
  sources: readonly number[],
  visible: readonly ReportedPartition[],
): Promise<void> {
  const others = new Set<string>();
  for (const id of sources)
    for (const { replicas } of await describeLogDirs(admin, id))
      for (const { topic } of replicas) others.add(topic);
  for (const { topic } of visible) others.delete(topic);
  if (others.size === 0) return;
  for (const { name, errorCode } of await admin.describeTopics([...others]))
    if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      throw responseError(`describe topic ${name}`, errorCode, 'the check requires Describe on all topics');
}
