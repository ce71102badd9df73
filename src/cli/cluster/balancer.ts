/** Implements `odradek cluster balancer`. */
import { BrokerError } from '../../base/broker-error.ts';
import { formatBytes, pluralize } from '../../base/units.ts';
import { changeBrokerList, describeBalancer, NO_BALANCER } from '../../client/admin/balancer-admin.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../client/admin/configs.ts';
import { formatUnmetGoal } from '../../client/admin/reassignment-plan.ts';
import { listOngoingReassignments } from '../../client/admin/reassignments.ts';
import {
  BALANCER_MODE_CONFIG,
  type BalancerMode,
  type BalancerStatus,
  DRAIN_CONFIG,
  type MoveStatus,
} from '../../placement/balancer-status.ts';
import { type ConnectionFlags, parseInteger, UsageError } from '../command-options.ts';
import { formatTable } from '../output/table.ts';
import { pollDelay } from '../reassignment/poll-delay.ts';
import { type Session, withSession } from '../session.ts';
import { PreconditionError } from './precondition-error.ts';

export interface BalancerFlags extends ConnectionFlags {
  readonly mode?: BalancerMode;
  readonly endDrain?: string;
}

export async function showBalancer(flags: BalancerFlags): Promise<void> {
  await withSession(flags, async (session) => {
    if ((flags.mode ?? flags.endDrain) !== undefined) await applyChanges(session, flags);
    const status = await checkPlacement(session);
    if (session.json) session.out(JSON.stringify(status, null, 2));
    else {
      const ongoing = await listOngoingReassignments(session.admin);
      for (const line of formatStatus(status, ongoing.length)) session.out(line);
    }
    for (const id of status.unsupportedVoters)
      session.note(
        `Warning: Controller ${id} has no balancer. While it is active, balancing, drains and maintenance have no effect.`,
      );
  });
}

async function applyChanges(session: Session, { mode, endDrain }: BalancerFlags): Promise<void> {
  // A controller without a balancer would store the configs and ignore them.
  const { draining } = await requireStatus(session, false);
  if (endDrain !== undefined) {
    const ids = endDrain.split(',').map((text) => parseInteger('--end-drain', text.trim()));
    const unknown = ids.find((id) => !draining.some((drain) => drain.id === id));
    if (unknown !== undefined) throw new UsageError(`broker ${unknown} is not being drained`);
    await changeBrokerList(session.admin, DRAIN_CONFIG, 'remove', ids);
    session.note(
      'Ended the drain. Running moves complete, unless you run "odradek topics reassign --cancel".',
    );
  }
  if (mode === undefined) return;
  const change = { name: BALANCER_MODE_CONFIG, operation: ConfigOperation.SET, value: mode };
  for (const { error } of await alterConfigs(
    session.admin,
    [{ type: ResourceType.BROKER, name: '' }],
    [change],
  ))
    if (error !== null) throw error;
}

/** Requests a check and waits for it. After `--timeout`, fails the command and returns the older result. */
async function checkPlacement(session: Session): Promise<BalancerStatus> {
  const { clock } = session.ports;
  const requestedMs = clock.monotonicMs();
  let status = await requireStatus(session, true);
  for (let waitedMs = 0; status.isChecking && (status.checkedAgoMs ?? Infinity) >= waitedMs;) {
    if (waitedMs >= session.timeoutMs) {
      const message = 'the placement check is still running, so this status may be outdated; raise --timeout';
      session.fail(new BrokerError('TIMED_OUT', message));
      break;
    }
    await pollDelay(session);
    waitedMs = clock.monotonicMs() - requestedMs;
    status = await requireStatus(session, false);
  }
  return status;
}

async function requireStatus({ admin }: Session, startsCheck: boolean): Promise<BalancerStatus> {
  const status = await describeBalancer(admin, startsCheck);
  if (status === null) throw new PreconditionError(NO_BALANCER);
  return status;
}

function formatStatus(status: BalancerStatus, reassignmentCount: number): string[] {
  const { mode, pause, checkedAgoMs, running, proposed, proposedCount, draining, maintenance } = status;
  const loads = status.brokers.map(({ id, replicaCount, leaderCount, sizeBytes, diskPercent }) => [
    id,
    replicaCount,
    leaderCount,
    sizeBytes === null ? null : formatBytes(sizeBytes),
    diskPercent === null ? null : `${diskPercent}%`,
  ]);
  // The balancer counts each moving replica at its destination.
  const prefix = reassignmentCount + running.length > 0 ? 'PLANNED ' : '';
  const headers = ['REPLICAS', 'LEADERS', 'SIZE', 'DISK'].map((name) => prefix + name);
  const sections = [
    [
      `Mode: ${mode}`,
      ...(pause === null ? [] : [`Paused: ${pause}`]),
      `Checked: ${checkedAgoMs === null ? 'not yet' : `${Math.round(checkedAgoMs / 1000)} s ago`}`,
      ...maintenance.map(
        (id) =>
          `${status.brokers.some((load) => load.id === id) ? 'Broker' : 'Node'} ${id} is in maintenance.`,
      ),
      ...draining.map(({ id, replicaCount }) =>
        replicaCount === 0
          ? `Broker ${id} is drained.`
          : `Broker ${id} is being drained: ${pluralize(replicaCount, 'replica')} remaining.`,
      ),
    ],
    loads.length === 0 ? [] : formatTable(['BROKER', ...headers], loads),
    reassignmentCount === 0
      ? []
      : [
          `The loads assume that ${pluralize(reassignmentCount, 'reassignment')} will complete; see "odradek topics reassign --status".`,
        ],
    formatMoves('Running', running, running.length),
    formatMoves('Proposed', proposed, proposedCount),
    running.length + proposedCount === 0 ? ['The balancer has no running or proposed moves.'] : [],
    status.unmet.map(formatUnmetGoal),
  ];
  return sections.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])).slice(1);
}

function formatMoves(title: string, moves: readonly MoveStatus[], count: number): string[] {
  if (count === 0) return [];
  const rows = moves.map(({ topic, partition, sizeBytes, from, replicas, reason }) => [
    topic,
    partition,
    sizeBytes === null ? null : formatBytes(sizeBytes),
    from.join(),
    replicas.join(),
    reason,
  ]);
  return [
    `${title}: ${pluralize(count, 'move')}${count > moves.length ? ` (showing ${moves.length})` : ''}`,
    ...formatTable(['TOPIC', 'PARTITION', 'SIZE', 'FROM', 'TO', 'REASON'], rows),
  ];
}
