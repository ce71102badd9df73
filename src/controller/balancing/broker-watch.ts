import { isCordoned } from '../../metadata/cluster/broker-registration.ts';
import type { ClusterImage } from '../../metadata/cluster/cluster-image.ts';
import { isOnlineDirectory, LOST_DIRECTORY } from '../../metadata/cluster/directory-id.ts';
import { machineOf } from '../../metadata/cluster/machines.ts';
import { directoryOf, type PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import { type ControllerContext, isActive } from '../controller-context.ts';
import { brokersInMaintenance, drainingBrokers } from './broker-lists.ts';

/** The brokers at one time, as the balancer classifies them. */
export interface BrokerStates {
  /** May receive replicas. */
  readonly open: ReadonlySet<number>;
  readonly maintenance: readonly number[];
  readonly draining: readonly number[];
  /** Host replicas, and have been down for less than the heal delay. */
  readonly down: readonly number[];
  /** Host replicas, and have been down for longer. Like `down`, excludes the two lists. */
  readonly lost: readonly number[];
  /** Have been down for the heal delay, even if for maintenance. */
  readonly absent: readonly number[];
  /** The running brokers that have had the same log directories for the heal delay. */
  readonly withStableDirectories: ReadonlySet<number>;
  /** Whether over a third of the machines are down, which suggests an outage that copying would worsen. */
  readonly isOutage: boolean;
}

/** Tracks how long each broker has been in its state. A new controller starts the timers again. */
export class BrokerWatch {
  readonly #context: ControllerContext;
  readonly #states = new Map<number, { readonly state: string; readonly sinceMs: number }>();

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** Must be called after every change of the registrations or the lists. Returns whether a state changed. */
  observe(nowMs: number): boolean {
    let hasChanged = false;
    const { image, index } = this.#context.state;
    const maintenance = brokersInMaintenance(image);
    const ids = new Set([...image.cluster.brokers.keys(), ...index.hosts()]);
    for (const id of this.#states.keys()) if (!ids.has(id)) this.#states.delete(id);
    for (const id of ids) {
      const directories = image.cluster.broker(id)?.logDirs ?? [];
      let state = isActive(this.#context, id) ? `up ${directories.join()}` : 'down';
      if (maintenance.includes(id)) state = state === 'down' ? 'stopped' : 'maintenance';
      if (this.#states.get(id)?.state === state) continue;
      this.#states.set(id, { state, sinceMs: nowMs });
      hasChanged = true;
    }
    return hasChanged;
  }

  /** The first time after `afterMs` at which a broker has been down for the delay, or Infinity. */
  nextLossMs(afterMs: number, healDelayMs: number): number {
    let nextMs = Infinity;
    for (const { state, sinceMs } of this.#states.values())
      if (state === 'down' && sinceMs + healDelayMs > afterMs)
        nextMs = Math.min(nextMs, sinceMs + healDelayMs);
    return nextMs;
  }

  states(nowMs: number, healDelayMs: number): BrokerStates {
    const { image, index } = this.#context.state;
    const draining = drainingBrokers(image);
    const [open, withStableDirectories] = [new Set<number>(), new Set<number>()];
    const [down, lost, maintenance, members]: [number[], number[], number[], number[]] = [[], [], [], []];
    const stopped: number[] = [];
    for (const [id, { state, sinceMs }] of this.#states) {
      // An empty broker that is down has most likely been retired.
      if (draining.includes(id) || (state === 'down' && !index.hostsAny(id))) continue;
      members.push(id);
      const isOverdue = nowMs >= sinceMs + healDelayMs;
      const broker = image.cluster.broker(id);
      if (state === 'stopped' && isOverdue) stopped.push(id);
      if (state === 'maintenance' || state === 'stopped') maintenance.push(id);
      else if (state === 'down' || broker === undefined) (isOverdue ? lost : down).push(id);
      else {
        if (!isCordoned(broker)) open.add(id);
        if (isOverdue) withStableDirectories.add(id);
      }
    }
    const isOutage = downShare(image.cluster, members, [...down, ...lost]) > 1 / 3;
    const absent = [...lost, ...stopped];
    return { open, maintenance, draining, down, lost, absent, withStableDirectories, isOutage };
  }
}

/**
 * Whether the replica is in a log directory that failed at least the heal delay ago. A replica that is merely
 * corrupt or unwritable has no such directory, and recovers in place.
 */
export function isInLostDirectory(
  cluster: ClusterImage,
  brokers: BrokerStates,
  partition: PartitionRegistration,
  brokerId: number,
): boolean {
  const directory = directoryOf(partition, brokerId);
  return (
    brokers.withStableDirectories.has(brokerId) &&
    directory !== LOST_DIRECTORY &&
    !partition.isr.includes(brokerId) &&
    !isOnlineDirectory(directory, cluster.broker(brokerId)?.logDirs ?? [])
  );
}

/** Every machine has the same weight, which its workers share. */
function downShare(cluster: ClusterImage, members: readonly number[], down: readonly number[]): number {
  const machines = [...Map.groupBy(members, (id) => machineOf(cluster, id)).values()];
  const shares = machines.map((workers) => workers.filter((id) => down.includes(id)).length / workers.length);
  return shares.reduce((sum, share) => sum + share, 0) / machines.length;
}
