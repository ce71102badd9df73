/**
 * Implements `odradek cluster rebalance` and `odradek cluster decommission`. Neither saves its plan: a second
 * run plans from the targets of the reassignments in progress, and so continues where the first one stopped.
 */
import { BrokerError } from '../../base/broker-error.ts';
import { partitionKeyOf } from '../../base/partition-key.ts';
import { type BrokerDescription, describeBrokers } from '../../client/admin/cluster-description.ts';
import { describeQuorum, unregisterBroker } from '../../client/admin/quorum-admin.ts';
import type { DiskUsage } from '../../client/admin/disk-usage.ts';
import { changeBrokerList } from '../../client/admin/balancer-admin.ts';
import {
  placementsOf,
  type PlanningState,
  planReassignments,
  warningsOf,
} from '../../client/admin/reassignment-plan.ts';
import { DRAIN_CONFIG } from '../../placement/balancer-status.ts';
import type { PartitionPlacement } from '../../placement/placement.ts';
import { type ConfirmationFlags, type ConnectionFlags, parseBytes } from '../command-options.ts';
import { formatPartitions, formatSomePartitions } from '../../client/format-partitions.ts';
import { pluralize } from '../../base/units.ts';
import { type Assignment, fetchAssignments, selectedReassignments } from '../../client/admin/assignments.ts';
import { electPreferredLeaders, executePlan } from '../reassignment/execution.ts';
import { PlanReport } from '../reassignment/plan-report.ts';
import { fetchPlanningState, maxReplicationFactor, parseBrokerIds } from '../reassignment/planning.ts';
import { formatReassignmentFile } from '../reassignment/reassignment-file.ts';
import { confirm, type Session, withSession } from '../session.ts';
import { checkLeavingWorkers, remainingWorkerCount, waitUntilEmpty } from './leaving-workers.ts';
import { PreconditionError } from './precondition-error.ts';
import { isFetching } from './unregister.ts';
import { countMachines, formatMachineCount, machineNoun, machineOf } from '../../client/machines.ts';
import { ClientError } from '../../client/client-error.ts';
import { ErrorCode } from '../../base/errors.ts';

export interface BalancingFlags extends ConnectionFlags, ConfirmationFlags {
  readonly throttle?: string;
  readonly dryRun?: boolean;
  /** False with `--no-wait`. */
  readonly wait?: boolean;
}

export async function rebalance(flags: BalancingFlags): Promise<void> {
  await withSession(flags, async (session) => {
    const moved = await balance(session, flags, await describeBrokers(session.admin), []);
    if (moved !== null) session.note('The rebalance is complete.');
  });
}

export async function decommission(args: readonly string[], flags: BalancingFlags): Promise<void> {
  await withSession(flags, async (session) => {
    const registered = await describeBrokers(session.admin);
    const leaving = parseBrokerIds('broker', args.join(), registered);
    checkLeavingWorkers(registered, leaving);
    const moved = await balance(session, flags, registered, leaving);
    if (moved === null) return;
    // The moved partitions have been verified, and a lagging broker may still report their old replicas.
    const movedKeys = new Set(moved.map(partitionKeyOf));
    const others = (await fetchAssignments(session.admin, null)).filter(
      (entry) => !movedKeys.has(partitionKeyOf(entry)),
    );
    const ongoing = await selectedReassignments(session.admin, null);
    for (const id of leaving) {
      const count =
        others.filter(({ replicas }) => replicas.includes(id)).length +
        ongoing.filter(({ removing }) => removing.includes(id)).length;
      if (count > 0)
        throw new PreconditionError(
          `broker ${id} still has ${pluralize(count, 'replica')} that the plan did not cover; run this command again`,
        );
    }
    const drained = registered.filter(({ nodeId }) => leaving.includes(nodeId));
    for (const [nodeId, workers] of Map.groupBy(drained, machineOf))
      await finishDecommission(session, nodeId, workers);
  });
}

/**
 * Plans, confirms and executes a placement on all brokers except `leaving`.
 * @returns the reassigned partitions once all are complete, otherwise null
 */
async function balance(
  session: Session,
  flags: BalancingFlags,
  registered: readonly BrokerDescription[],
  leaving: readonly number[],
): Promise<readonly PartitionPlacement[] | null> {
  const bytesPerSecond = flags.throttle === undefined ? null : parseBytes('--throttle', flags.throttle, 1);
  const state = await fetchPlanningState(session, registered);
  const current = await fetchAssignments(session.admin, null);
  // Listed last, to include every move of the balancer that the plan relies on.
  const earlier = await selectedReassignments(session.admin, null);
  checkTargets(state, leaving, current);
  if (leaving.length > 0) checkAllVisible(current, state.usage);
  const explained = planReassignments(state, current, {
    scope: 'cluster',
    leaving,
    refillsDrained: leaving.length === 0,
  });
  const plan = placementsOf(explained);
  checkLeaders(current, [
    ...plan,
    ...earlier.filter(({ removing }) => removing.some((id) => leaving.includes(id))),
  ]);
  const report = new PlanReport(current, explained, state.usage);
  if (session.json) session.out(formatReassignmentFile(plan));
  else if (plan.length > 0) {
    const details = flags.dryRun === true ? [...report.formatPartitions(), ''] : [];
    for (const line of [...details, ...report.formatBrokers(registered)]) session.out(line);
  }
  for (const warning of warningsOf(explained)) session.note(warning);
  if (earlier.length > 0) session.note(`Already in progress: ${pluralize(earlier.length, 'partition')}.`);
  else if (plan.length === 0) session.note('No reassignment needed.');
  if (flags.dryRun === true) return null;
  const question = `Reassign ${pluralize(plan.length, 'partition')} and copy ${report.formatCopies()}`;
  if (plan.length > 0 && !(await confirm(flags, question))) return null;
  const { outcome, accepted } = await executePlan(session, plan, {
    bytesPerSecond,
    wait: flags.wait !== false,
    earlier,
    allowReplicationFactorChange: false,
    // Any earlier, the controller would start moves of its own, at its own rate.
    onAccepted: () => recordDrain(session, state, leaving),
    onPoll: (remaining) => report.reportProgress(session, remaining),
  });
  if (outcome === 'interrupted')
    session.fail(new BrokerError('INTERRUPTED', 'interrupted; run this command again to resume'));
  if (outcome === 'started') session.note('Run this command again to wait for the reassignment and finish.');
  if (outcome === 'rejected')
    session.note(
      `The controller confirmed ${accepted.length} of ${pluralize(plan.length, 'reassignment')}. Run this ` +
        `command again to retry the others${leaving.length > 0 ? '; until then, new topics may use the leaving brokers' : ''}.`,
    );
  if (outcome !== 'complete') return null;
  const moved = [...earlier, ...plan];
  await electRemainingLeaders(session, moved);
  return moved;
}

/** Makes new topics avoid the brokers, and lets the controller move any replica that the plan missed. */
async function recordDrain(
  session: Session,
  { balancer }: PlanningState,
  leaving: readonly number[],
): Promise<void> {
  const ids = leaving.filter((id) => !balancer?.draining.some((drain) => drain.id === id));
  if (balancer === null || ids.length === 0) return;
  await changeBrokerList(session.admin, DRAIN_CONFIG, 'add', ids).catch((error: unknown) => {
    if (!(error instanceof ClientError && error.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED))
      throw error;
    session.note(
      'Warning: Cannot record the drain without AlterConfigs on the cluster, so new topics and the balancer may ' +
        'still use the leaving brokers.',
    );
  });
}

/** @throws PreconditionError if too few brokers remain, or one that is meant to stay is unexpectedly down */
function checkTargets(
  { registered, balancer }: PlanningState,
  leaving: readonly number[],
  partitions: readonly PartitionPlacement[],
): void {
  const staying = registered.filter(({ nodeId }) => !leaving.includes(nodeId));
  const mayBeDown =
    balancer === null ? [] : [...balancer.maintenance, ...balancer.draining.map(({ id }) => id)];
  const targets = staying.filter(({ nodeId, isFenced }) => !isFenced || mayBeDown.includes(nodeId));
  // Planning without such a broker would copy all its replicas, although it may only be restarting.
  const down = staying.find(
    (broker) =>
      !targets.includes(broker) && partitions.some(({ replicas }) => replicas.includes(broker.nodeId)),
  );
  if (down !== undefined)
    throw new PreconditionError(
      `broker ${down.nodeId} hosts replicas but is not running; start it, or remove it with "odradek cluster ` +
        `decommission ${[...leaving, ...downWorkers(staying, down)].join(' ')}"`,
    );
  const factor = maxReplicationFactor(partitions);
  if (factor <= countMachines(targets)) return;
  const topic = partitions.find(({ replicas }) => replicas.length === factor)?.topic;
  throw new PreconditionError(
    `topic ${topic} has ${pluralize(factor, 'replica')} per partition, but only ` +
      `${formatMachineCount(targets)} would remain; add a ${machineNoun(targets)}, or lower the ` +
      'replication factor with "odradek topics reassign"',
  );
}

/** @throws PreconditionError if a replica might be overlooked */
function checkAllVisible(current: readonly Assignment[], usage: DiskUsage): void {
  const [failure] = usage.failures;
  if (failure !== undefined)
    throw new PreconditionError(`cannot list the replicas of broker ${failure[0]}: ${failure[1]}`);
  const hiddenCount = usage.countOtherTopics(current);
  if (hiddenCount > 0)
    throw new PreconditionError(
      `the brokers host ${pluralize(hiddenCount, 'topic')} that cannot be described; use a principal with ` +
        'Describe on all topics, or retry if a topic was just deleted',
    );
}

/** @throws PreconditionError if a partition that has to move has no leader to copy from */
function checkLeaders(current: readonly Assignment[], plan: readonly PartitionPlacement[]): void {
  const planned = new Set(plan.map(partitionKeyOf));
  const offline = current.filter((entry) => !entry.hasLeader && planned.has(partitionKeyOf(entry)));
  if (offline.length > 0)
    throw new PreconditionError(
      `cannot copy ${formatSomePartitions(offline)} without a leader; start a broker that was in sync, or give up ` +
        `the missing records with "odradek topics elect-leaders --unclean ${formatPartitions(offline.slice(0, 1))}" or by deleting the topic`,
    );
}

/** Covers the partitions whose reassignment completed while no command was waiting for it. */
async function electRemainingLeaders(session: Session, moved: readonly PartitionPlacement[]): Promise<void> {
  const movedKeys = new Set(moved.map(partitionKeyOf));
  const partitions = (await session.admin.describeTopics(null)).flatMap(({ name: topic, partitions: all }) =>
    all
      .filter(({ leader, replicas }) => leader !== replicas[0])
      .map(({ partition, replicas }) => ({ topic, partition, replicas })),
  );
  await electPreferredLeaders(
    session,
    partitions.filter((entry) => !movedKeys.has(partitionKeyOf(entry))),
  );
}

/** Unregisters the drained brokers of one node, or says what has to happen first. */
async function finishDecommission(
  session: Session,
  nodeId: number,
  drained: readonly BrokerDescription[],
): Promise<void> {
  const { admin } = session;
  const ids = drained.map((broker) => broker.nodeId);
  const workerCount = remainingWorkerCount(drained, ids);
  const { replicas } = await describeQuorum(admin);
  const registered = await describeBrokers(admin);
  let isRunning = false;
  for (const id of ids) {
    const isActive = registered.some((broker) => broker.nodeId === id && !broker.isFenced);
    if (isActive && workerCount > 0) await waitUntilEmpty(session, session.ports.clock, id);
    if (isActive || (await isFetching(session, id))) isRunning = true;
    else await unregisterDrained(session, id);
  }
  const status =
    ids.length === 1 ? `Broker ${ids[0]} has no replicas.` : `Brokers ${ids.join(', ')} have no replicas.`;
  if (workerCount > 0) {
    if (isRunning) session.note(`${status} Restart node ${nodeId} with --workers ${workerCount}.`);
    return;
  }
  if (isRunning)
    session.note(
      `${status} Stop ${ids.length === 1 ? 'it' : `node ${nodeId}`}, then run this command again to unregister it.`,
    );
  if (replicas.some((replica) => replica.nodeId === nodeId && replica.role !== 'observer'))
    session.note(
      `Node ${nodeId} is also a voter. If the node is leaving, run "odradek cluster remove-controller ${nodeId}".`,
    );
}

async function unregisterDrained(session: Session, id: number): Promise<void> {
  await unregisterBroker(session.admin, id).catch((error: unknown) => {
    // The controller itself unregisters a removed worker as soon as it is empty.
    if (!(error instanceof ClientError && error.errorCode === ErrorCode.BROKER_ID_NOT_REGISTERED))
      throw error;
  });
  session.note(`Unregistered broker ${id}.`);
}

/** Returns the IDs of the fenced brokers on the machine of `broker`. */
function downWorkers(brokers: readonly BrokerDescription[], broker: BrokerDescription): number[] {
  return brokers
    .filter((other) => other.isFenced && machineOf(other) === machineOf(broker))
    .map(({ nodeId }) => nodeId);
}
