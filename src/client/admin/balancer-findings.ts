import type { BalancerStatus, MoveStatus } from '../../placement/balancer-status.ts';
import type { Goal } from '../../placement/placement.ts';
import type { Finding } from '../../protocol/extensions/node-findings.ts';
import { ClientError } from '../client-error.ts';
import type { Admin } from './admin.ts';
import { describeBalancer } from './balancer-admin.ts';
import type { BrokerDescription } from './cluster-description.ts';

/** An uneven cluster is not unhealthy. */
const SAFETY_GOALS: readonly Goal[] = ['replication', 'machines', 'racks', 'disk-space'];

/** Reports maintenance and the result of the balancer's last check, without starting one. */
export async function checkBalancer(admin: Admin, brokers: readonly BrokerDescription[]): Promise<Finding[]> {
  const status = await describeBalancer(admin).catch((error: unknown) => {
    // The quorum check needs the same controller and permission, and reports their absence.
    if (error instanceof ClientError) return null;
    throw error;
  });
  if (status === null) return [];
  return [
    ...status.maintenance.map((id) => maintenanceFinding(id, brokers)),
    ...status.unmet
      .filter(({ goal }) => SAFETY_GOALS.includes(goal))
      .map(
        ({ message }): Finding => ({
          severity: 'warning',
          code: 'placement_goal_unmet',
          message,
          action: 'Run "odradek cluster balancer" to check again and see the details.',
        }),
      ),
    ...advisedRepairs(status),
  ];
}

function maintenanceFinding(id: number, brokers: readonly BrokerDescription[]): Finding {
  const broker = brokers.find(({ nodeId }) => nodeId === id);
  return {
    severity: 'warning',
    code: 'broker_in_maintenance',
    message:
      broker === undefined
        ? `Node ${id} is in maintenance.`
        : `Broker ${id} is in maintenance, so its replicas are not replaced and balancing is paused.`,
    action: `When the work is done, run "odradek cluster maintenance leave ${broker?.machineId ?? id}".`,
    ...(broker && { brokers: [id] }),
  };
}

function advisedRepairs({ mode, proposed, draining }: BalancerStatus): Finding[] {
  if (mode === 'auto') return [];
  // A drain runs in every mode.
  const isDrain = ({ from, replicas }: MoveStatus): boolean =>
    draining.some(({ id }) => from.includes(id) && !replicas.includes(id));
  return SAFETY_GOALS.flatMap(
    (goal) => proposed.find((move) => move.goal === goal && !isDrain(move)) ?? [],
  ).map(({ goal, topic, partition, reason }) => ({
    severity: 'warning',
    code: 'placement_repair_advised',
    message: `The balancer advises moves for the ${goal} goal, starting with ${topic}:${partition}: ${reason}.`,
    action: 'Review them with "odradek cluster balancer", and add "--mode auto" to perform them.',
  }));
}
