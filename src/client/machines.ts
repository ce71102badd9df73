/** Groups brokers by the machine that they run on (ADR 64). */
import { pluralize } from '../base/units.ts';

export interface BrokerLocation {
  readonly nodeId: number;
  /** The node ID of the machine's worker 0. Absent unless some node of the cluster runs several workers. */
  readonly machineId?: number | undefined;
  /** Present together with `machineId`. */
  readonly workerIndex?: number | undefined;
}

export function machineOf({ nodeId, machineId }: BrokerLocation): number {
  return machineId ?? nodeId;
}

/** Maps broker IDs to machine IDs. */
export function machinesById(brokers: readonly BrokerLocation[]): Map<number, number> {
  return new Map(brokers.map((broker) => [broker.nodeId, machineOf(broker)]));
}

/** The highest replication factor that the brokers allow. */
export function countMachines(brokers: readonly BrokerLocation[]): number {
  return new Set(brokers.map(machineOf)).size;
}

export function hasWorkers(brokers: readonly BrokerLocation[]): boolean {
  return brokers.some(({ machineId }) => machineId !== undefined);
}

/** What messages call the thing that each replica needs for itself. */
export function machineNoun(brokers: readonly BrokerLocation[]): 'machine' | 'broker' {
  return hasWorkers(brokers) ? 'machine' : 'broker';
}

/** Such as `2 machines`, or `2 brokers` in a cluster without workers. */
export function formatMachineCount(brokers: readonly BrokerLocation[]): string {
  return pluralize(countMachines(brokers), machineNoun(brokers));
}

/** Sorts by node ID, but keeps the workers of a machine together. */
export function sortByMachine<T extends BrokerLocation>(brokers: readonly T[]): T[] {
  return brokers.toSorted((a, b) => machineOf(a) - machineOf(b) || a.nodeId - b.nodeId);
}
