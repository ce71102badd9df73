import { describeBrokers } from '../../client/admin/cluster-description.ts';
import {
  placementsOf,
  planReassignments,
  type PlanningState,
  warningsOf,
} from '../../client/admin/reassignment-plan.ts';
import { countMachines, formatMachineCount, machineNoun } from '../../client/machines.ts';
import { alterReassignments, type OngoingReassignment } from '../../client/admin/reassignments.ts';
import type { PartitionPlacement, PartitionState } from '../../placement/placement.ts';
import { INTERNAL_REPLICATION_FACTORS } from '../../protocol/internal-replication-factors.ts';
import {
  type ConnectionFlags,
  type ForceFlags,
  UsageError,
  parseBytes,
  parseInteger,
} from '../command-options.ts';
import { resolveTopicArguments } from '../groups/topic-argument.ts';
import { formatPartitions } from '../../client/format-partitions.ts';
import { formatTable } from '../output/table.ts';
import { pluralize } from '../../base/units.ts';
import { fetchAssignments, type Selection, selectedReassignments } from '../../client/admin/assignments.ts';
import { executePlan, findDeadDestinations, submitAndReport } from '../reassignment/execution.ts';
import { moveToLogDirs } from '../reassignment/log-dir-moves.ts';
import { fetchPlanningState, maxReplicationFactor, parseBrokerIds } from '../reassignment/planning.ts';
import { readReassignmentFile, type ReassignmentFile } from '../reassignment/reassignment-file.ts';
import { ThrottleJournal } from '../reassignment/throttle-journal.ts';
import { revertThrottleIfIdle, removeThrottle } from '../reassignment/throttle.ts';
import { withSession, type Session } from '../session.ts';
import { findUndersizedInternalTopics, stateTopicNames } from '../../client/admin/internal-replicas.ts';
import { checkRisks } from './risks.ts';

export interface ReassignFlags extends ConnectionFlags, ForceFlags {
  readonly all?: boolean;
  readonly internal?: boolean;
  readonly fromFile?: string;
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

/** Implements `odradek topics reassign`. */
export async function reassignTopics(args: readonly string[], flags: ReassignFlags): Promise<void> {
  const { all = false, internal = false, status = false, cancel = false, dryRun = false } = flags;
  if (flags.removeThrottle === true) {
    const values = [
      flags.throttle,
      flags.brokers,
      flags.awayFrom,
      flags.replicationFactor,
      flags.fromFile,
      ...args,
    ];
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
  const sourceCount = [all, internal, args.length > 0, flags.fromFile !== undefined].filter(Boolean).length;
  if ((flags.fromFile !== undefined || (!status && !cancel)) && sourceCount !== 1)
    throw new UsageError(
      'specify exactly one of: topics (use topic:0,1 to select partitions), --all, --internal or --from-file',
    );
  if (internal && flags.replicationFactor !== undefined)
    throw new UsageError(
      '--replication-factor cannot be combined with --internal, which uses the replication factors from ' +
        'the broker config',
    );
  const file = flags.fromFile === undefined ? null : readFile(flags.fromFile, flags);
  const topicArgs = file?.topicArguments ?? args;
  return await withSession(flags, async (session) => {
    const selected = topicArgs.length === 0 ? null : await resolveTopicArguments(session, topicArgs);
    if (status) await showStatus(session, selected);
    else if (cancel) await cancelReassignments(session, selected, dryRun);
    else await executeReassignment(session, selected, flags, file);
    if ((status || cancel) && !dryRun)
      await revertThrottleIfIdle(session, await ThrottleJournal.open(session));
  });
}

/** @throws UsageError if the file has explicit replicas and an option would change them */
function readFile(path: string, { brokers, awayFrom, replicationFactor }: ReassignFlags): ReassignmentFile {
  const file = readReassignmentFile(path);
  if (file.placements !== null && (brokers ?? awayFrom ?? replicationFactor) !== undefined)
    throw new UsageError(
      `${path} lists the replicas, so it cannot be combined with --brokers, --away-from or --replication-factor`,
    );
  return file;
}

async function showStatus(session: Session, selected: Selection): Promise<void> {
  const reassignments = await selectedReassignments(session.admin, selected);
  printReassignments(session, reassignments);
  for (const warning of (await findDeadDestinations(session, reassignments)).values()) session.note(warning);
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

async function cancelReassignments(session: Session, selected: Selection, isDryRun: boolean): Promise<void> {
  const reassignments = (await selectedReassignments(session.admin, selected)).map(
    ({ topic, partition }) => ({
      topic,
      partition,
    }),
  );
  const cancellations = reassignments.map((entry) => ({ ...entry, replicas: null }));
  const canceled = isDryRun
    ? reassignments
    : await submitAndReport(session, () => alterReassignments(session.admin, cancellations));
  if (session.json) session.out(JSON.stringify(canceled, null, 2));
  else if (canceled.length > 0)
    session.out(
      `${isDryRun ? 'Would cancel' : 'Canceled'} the reassignment of ${formatPartitions(canceled)}.`,
    );
  else if (reassignments.length === 0) session.note('No reassignments in progress.');
}

async function executeReassignment(
  session: Session,
  selected: Selection,
  flags: ReassignFlags,
  file: ReassignmentFile | null,
): Promise<void> {
  const bytesPerSecond = flags.throttle === undefined ? null : parseBytes('--throttle', flags.throttle, 1);
  const plan = file?.placements ?? (await buildPlan(session, selected, flags));
  await checkRisks(session, [{ kind: 'reassign', placements: plan }], flags);
  let moves: readonly PartitionPlacement[] = plan;
  if (flags.dryRun !== true) {
    const internal =
      flags.internal === true
        ? [...INTERNAL_REPLICATION_FACTORS.keys(), ...(await stateTopicNames(session.admin))]
        : null;
    const earlier = (await selectedReassignments(session.admin, selected)).filter(
      ({ topic }) => internal?.includes(topic) ?? true,
    );
    // Set the directories first, so that new replicas are created in them and need no second copy.
    await moveToLogDirs(session, file?.logDirs ?? []);
    const { outcome, accepted } = await executePlan(session, plan, {
      bytesPerSecond,
      wait: flags.wait !== false,
      earlier,
      allowReplicationFactorChange:
        flags.replicationFactor !== undefined || flags.internal === true || plan === file?.placements,
    });
    if (outcome === 'interrupted') return;
    moves = accepted;
  }
  if (session.json) return session.out(JSON.stringify(moves, null, 2));
  if (plan.length === 0) {
    const inProgress = (await selectedReassignments(session.admin, selected)).length;
    if (inProgress === 0) return session.note('No reassignment needed.');
    return session.note(
      `No new reassignment needed; still in progress: ${pluralize(inProgress, 'partition')}. Use --status ` +
        'for details.',
    );
  }
  if (moves.length === 0) return undefined;
  const rows = moves.map(({ topic, partition, replicas }) => [topic, String(partition), replicas.join()]);
  for (const line of formatTable(['TOPIC', 'PARTITION', 'REPLICAS'], rows)) session.out(line);
  return undefined;
}

async function buildPlan(
  session: Session,
  selected: Selection,
  flags: ReassignFlags,
): Promise<PartitionPlacement[]> {
  const { replicationFactor } = flags;
  const factor =
    replicationFactor === undefined ? null : parseInteger('--replication-factor', replicationFactor);
  if (factor === 0) throw new UsageError('--replication-factor must be at least 1');
  const state = await fetchPlanningState(session, await describeBrokers(session.admin));
  const leaving = leavingBrokers(state, flags);
  const targets = state.registered.filter(({ nodeId }) => !leaving.includes(nodeId));
  const plan = (partitions: readonly PartitionState[], count: number | null) => {
    const maxReplicas = count ?? maxReplicationFactor(partitions);
    if (maxReplicas > countMachines(targets))
      throw new UsageError(
        `cannot place ${pluralize(maxReplicas, 'replica')} per partition on ${formatMachineCount(targets)}; ` +
          `add target ${machineNoun(targets)}s or lower --replication-factor`,
      );
    const refillsDrained = flags.brokers !== undefined;
    return planReassignments(state, partitions, {
      scope: 'selection',
      leaving,
      refillsDrained,
      replicationFactor: count,
    });
  };
  const plans =
    flags.internal === true
      ? (await findUndersizedInternalTopics(session.admin)).map(({ partitions, needed }) =>
          plan(partitions, needed),
        )
      : [plan(await fetchAssignments(session.admin, selected), factor)];
  for (const warning of new Set(plans.flatMap(warningsOf))) session.note(warning);
  return plans.flatMap(placementsOf);
}

function leavingBrokers(
  { registered, balancer }: PlanningState,
  { brokers, awayFrom }: ReassignFlags,
): number[] {
  const included = brokers === undefined ? null : parseBrokerIds('--brokers', brokers, registered);
  const excluded = awayFrom === undefined ? [] : parseBrokerIds('--away-from', awayFrom, registered);
  return registered.flatMap(({ nodeId, isFenced }) => {
    // A fenced broker cannot replicate, but one in maintenance is expected back.
    const stays = included?.includes(nodeId) ?? (!isFenced || balancer?.maintenance.includes(nodeId));
    return stays && !excluded.includes(nodeId) ? [] : nodeId;
  });
}
