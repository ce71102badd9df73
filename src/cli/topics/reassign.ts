import { BrokerError } from '../../base/broker-error.ts';
import { describeBrokers } from '../../client/admin/cluster-description.ts';
import { compareTopicPartitions, type TopicPartition } from '../../client/consumer-protocol.ts';
import {
  type PartitionPlacement,
  type EligibleBroker,
  planPlacement,
} from '../../client/admin/placement-plan.ts';
import {
  alterReassignments,
  listOngoingReassignments,
  type OngoingReassignment,
  type PartitionReassignment,
} from '../../client/admin/reassignments.ts';
import { isInternalTopic } from '../../metadata/topics/internal-topics.ts';
import { type ConnectionFlags, UsageError, parseInteger } from '../command-options.ts';
import { ShutdownSignal } from '../shutdown-signal.ts';
import { resolveTopicArguments, formatPartitions } from '../groups/topic-argument.ts';
import { showProgress } from '../output/progress.ts';
import { withSession, type Session } from '../session.ts';
import { pluralize, formatTable } from '../output/table.ts';
import { findUndersizedInternalTopics } from './internal-replicas.ts';
import { revertThrottleIfIdle, removeThrottle, startThrottle } from './reassignment-throttle.ts';

export interface ReassignFlags extends ConnectionFlags {
  readonly all?: boolean;
  readonly internal?: boolean;
  readonly brokers?: string;
  readonly awayFrom?: string;
  readonly replicationFactor?: string;
  readonly throttle?: string;
  readonly dryRun?: boolean;
  /** False with `--no-wait`. */
  readonly wait?: boolean;
  readonly status?: boolean;
  readonly cancel?: boolean;
  readonly removeThrottle?: boolean;
}

const POLL_INTERVAL_MS = 500;

/** Implements `odradek topics reassign`. */
export async function reassignTopics(args: readonly string[], flags: ReassignFlags): Promise<void> {
  const { all = false, internal = false, status = false, cancel = false, dryRun = false } = flags;
  if (flags.removeThrottle === true) {
    const values = [flags.throttle, flags.brokers, flags.awayFrom, flags.replicationFactor, ...args];
    if (all || internal || status || cancel || values.some((value) => value !== undefined))
      throw new UsageError(
        '--remove-throttle applies to the whole cluster and cannot be combined with topics or other ' +
          'reassignment options',
      );
    return await withSession(flags, (session) => removeThrottle(session, dryRun));
  }
  if (status && cancel)
    throw new UsageError('--status and --cancel are mutually exclusive; specify only one');
  if ((status || cancel) && flags.throttle !== undefined)
    throw new UsageError(
      '--throttle cannot be combined with --status or --cancel; to change the throttle of a running ' +
        'reassignment, repeat the original command with the new value',
    );
  if (!status && !cancel && [all, internal, args.length > 0].filter(Boolean).length !== 1)
    throw new UsageError(
      'specify exactly one of: topics (use topic:0,1 to select partitions), --all or --internal',
    );
  if (internal && flags.replicationFactor !== undefined)
    throw new UsageError(
      '--replication-factor cannot be combined with --internal, which uses the replication factors from ' +
        'the broker config',
    );
  return await withSession(flags, async (session) => {
    const selected = args.length === 0 ? null : await resolveTopicArguments(session, args);
    if (status) printReassignments(session, await selectedReassignments(session, selected));
    else if (cancel) await cancelReassignments(session, selected, dryRun);
    else await executeReassignment(session, selected, flags);
    if ((status || cancel) && !dryRun) await revertThrottleIfIdle(session);
  });
}

/**
 * Lists the reassignments in progress for the selected partitions, or for all partitions if `selected` is
 * null.
 */
async function selectedReassignments(
  session: Session,
  selected: readonly TopicPartition[] | null,
): Promise<readonly OngoingReassignment[]> {
  const keys = selected && new Set(selected.map(partitionKey));
  const reassignments = await listOngoingReassignments(session.admin);
  return reassignments
    .filter((entry) => keys === null || keys.has(partitionKey(entry)))
    .sort(compareTopicPartitions);
}

function partitionKey({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

function printReassignments(session: Session, reassignments: readonly OngoingReassignment[]): void {
  if (session.json) return session.out(JSON.stringify(reassignments, null, 2));
  if (reassignments.length === 0) return session.note('No reassignments in progress.');
  const rows = reassignments.map(({ topic, partition, replicas, adding, removing }) => [
    topic,
    String(partition),
    replicas.join(),
    adding.join(),
    removing.join(),
  ]);
  for (const line of formatTable(['TOPIC', 'PARTITION', 'REPLICAS', 'ADDING', 'REMOVING'], rows))
    session.out(line);
}

async function cancelReassignments(
  session: Session,
  selected: readonly TopicPartition[] | null,
  isDryRun: boolean,
): Promise<void> {
  const reassignments = (await selectedReassignments(session, selected)).map(({ topic, partition }) => ({
    topic,
    partition,
  }));
  const canceled = isDryRun
    ? reassignments
    : await submitReassignments(
        session,
        // A null replica list cancels the reassignment.
        reassignments.map((entry) => ({ ...entry, replicas: null })),
      );
  if (session.json) session.out(JSON.stringify(canceled, null, 2));
  else if (canceled.length > 0)
    session.out(
      `${isDryRun ? 'Would cancel' : 'Canceled'} the reassignment of ${formatPartitions(canceled)}.`,
    );
  else if (reassignments.length === 0) session.note('No reassignments in progress.');
}

async function executeReassignment(
  session: Session,
  selected: readonly TopicPartition[] | null,
  flags: ReassignFlags,
): Promise<void> {
  const rate =
    flags.throttle === undefined
      ? null
      : parseInteger('--throttle', flags.throttle, 1, Number.MAX_SAFE_INTEGER);
  const plan = await buildPlan(session, selected, flags);
  if (flags.dryRun !== true) {
    const journal = rate === null ? undefined : await startThrottle(session, plan, rate);
    // The plan assumes that earlier reassignments will complete, so wait for them too.
    const earlier = (await selectedReassignments(session, selected)).filter(
      ({ topic }) => flags.internal !== true || isInternalTopic(topic),
    );
    const accepted = new Set((await submitReassignments(session, plan)).map(partitionKey));
    const inProgress = [
      ...earlier.filter((entry) => !accepted.has(partitionKey(entry))),
      ...plan.filter((entry) => accepted.has(partitionKey(entry))),
    ];
    const isComplete = flags.wait !== false && (await waitForReassignments(session, inProgress));
    if (journal !== undefined) await revertThrottleIfIdle(session, journal);
    // A signal interrupted the wait.
    if (flags.wait !== false && !isComplete) return;
    if (isComplete) await verifyReassignments(session, inProgress);
  }
  if (session.json) return session.out(JSON.stringify(plan, null, 2));
  if (plan.length === 0) {
    const inProgress = (await selectedReassignments(session, selected)).length;
    if (inProgress === 0) return session.note('No reassignment needed.');
    return session.note(
      `No new reassignment needed; still in progress: ${pluralize(inProgress, 'partition')}. Use --status ` +
        'for details.',
    );
  }
  const rows = plan.map(({ topic, partition, replicas }) => [topic, String(partition), replicas.join()]);
  for (const line of formatTable(['TOPIC', 'PARTITION', 'REPLICAS'], rows)) session.out(line);
  return undefined;
}

/**
 * Submits reassignments or cancellations and reports the rejected ones.
 * @returns the accepted partitions
 */
async function submitReassignments(
  session: Session,
  reassignments: readonly PartitionReassignment[],
): Promise<TopicPartition[]> {
  const results = await alterReassignments(session.admin, reassignments);
  for (const { error } of results) if (error !== null) session.fail(error);
  return results.filter(({ error }) => error === null).map(({ topic, partition }) => ({ topic, partition }));
}

async function buildPlan(
  session: Session,
  selected: readonly TopicPartition[] | null,
  flags: ReassignFlags,
): Promise<PartitionPlacement[]> {
  const { replicationFactor } = flags;
  const brokers = await targetBrokers(session, flags);
  if (flags.internal === true)
    return (await findUndersizedInternalTopics(session.admin)).flatMap(({ partitions, configured }) =>
      planForBrokers(partitions, brokers, configured),
    );
  const factor =
    replicationFactor === undefined ? null : parseInteger('--replication-factor', replicationFactor);
  if (factor === 0) throw new UsageError('--replication-factor must be at least 1');
  return planForBrokers(await fetchAssignments(session, selected), brokers, factor);
}

function planForBrokers(
  current: readonly PartitionPlacement[],
  brokers: readonly EligibleBroker[],
  replicationFactor: number | null,
): PartitionPlacement[] {
  const maxReplicas =
    replicationFactor ?? current.reduce((count, { replicas }) => Math.max(count, replicas.length), 0);
  if (maxReplicas > brokers.length)
    throw new UsageError(
      `cannot place ${pluralize(maxReplicas, 'replica')} per partition on ${pluralize(brokers.length, 'broker')}; ` +
        'add target brokers or lower --replication-factor',
    );
  return planPlacement(current, { brokers, replicationFactor });
}

/** Returns the brokers that may host replicas after the reassignment. */
async function targetBrokers(
  session: Session,
  { brokers: brokerList, awayFrom }: ReassignFlags,
): Promise<EligibleBroker[]> {
  const registered = await describeBrokers(session.admin);
  const parseBrokerIds = (option: string, text: string): Set<number> =>
    new Set(
      text.split(',').map((value) => {
        const id = parseInteger(option, value.trim());
        if (registered.some(({ nodeId }) => nodeId === id)) return id;
        throw new UsageError(
          `broker ${id} not found; registered brokers: ${registered.map((entry) => entry.nodeId).join(', ')}`,
        );
      }),
    );
  const included = brokerList === undefined ? null : parseBrokerIds('--brokers', brokerList);
  const excluded = awayFrom === undefined ? new Set<number>() : parseBrokerIds('--away-from', awayFrom);
  // A fenced broker cannot replicate, so exclude it unless --brokers lists it explicitly.
  return registered
    .filter(
      ({ nodeId, isFenced }) =>
        !excluded.has(nodeId) && (included === null ? !isFenced : included.has(nodeId)),
    )
    .map(({ nodeId: id, rack }) => ({ id, rack }));
}

/** Returns each partition's replicas, using the target replicas if a reassignment is in progress. */
async function fetchAssignments(
  session: Session,
  selected: readonly TopicPartition[] | null,
): Promise<PartitionPlacement[]> {
  const keys = selected && new Set(selected.map(partitionKey));
  const inProgress = new Map(
    (await listOngoingReassignments(session.admin)).map((entry) => [partitionKey(entry), entry.replicas]),
  );
  const topics = await session.admin.describeTopics(
    selected && [...new Set(selected.map(({ topic }) => topic))],
  );
  return topics
    .flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partition, replicas }) => ({
        topic,
        partition,
        replicas: inProgress.get(partitionKey({ topic, partition })) ?? replicas,
      })),
    )
    .filter((entry) => keys === null || keys.has(partitionKey(entry)))
    .sort(compareTopicPartitions);
}

/**
 * Polls until none of the partitions is being reassigned.
 * @returns false if a signal interrupted the wait
 */
async function waitForReassignments(
  session: Session,
  inProgress: readonly TopicPartition[],
): Promise<boolean> {
  const shutdown = new ShutdownSignal();
  for (;;) {
    const remaining = (await selectedReassignments(session, inProgress)).length;
    if (remaining === 0) return true;
    showProgress(
      `${inProgress.length - remaining} of ${pluralize(inProgress.length, 'partition')} reassigned`,
    );
    if (shutdown.isRequested) {
      session.note(
        `Stopped waiting with ${pluralize(remaining, 'partition')} remaining. The reassignment continues on the ` +
          'brokers.',
      );
      return false;
    }
    await sleep(session);
  }
}

/**
 * Checks that the partitions reached their targets, since a canceled reassignment also stops being listed.
 * Polls because the broker's metadata may lag behind the controller's.
 * @throws BrokerError `REASSIGNMENT_CANCELLED` if they have not done so within `--timeout`
 */
async function verifyReassignments(
  session: Session,
  reassignments: readonly PartitionPlacement[],
): Promise<void> {
  if (reassignments.length === 0) return;
  const replicaSetKey = ({ replicas }: PartitionPlacement): string =>
    replicas.toSorted((a, b) => a - b).join();
  const targets = new Map(reassignments.map((entry) => [partitionKey(entry), replicaSetKey(entry)]));
  const { clock } = session.ports;
  const deadlineMs = clock.monotonicMs() + session.timeoutMs;
  for (;;) {
    const mismatched = (await fetchAssignments(session, reassignments)).filter(
      (entry) => targets.get(partitionKey(entry)) !== replicaSetKey(entry),
    );
    if (mismatched.length === 0) return;
    if (clock.monotonicMs() >= deadlineMs)
      throw new BrokerError(
        'REASSIGNMENT_CANCELLED',
        `the reassignment of ${formatPartitions(mismatched)} was canceled or replaced by another reassignment`,
      );
    await sleep(session);
  }
}

function sleep({ ports: { clock } }: Session): Promise<void> {
  return new Promise((resolve) => {
    clock.schedule(clock.monotonicMs() + POLL_INTERVAL_MS, resolve);
  });
}
