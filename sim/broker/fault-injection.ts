import type { Random } from '../../src/base/random.ts';
import { BROKER_ADDRESS, DATA_DIRECTORY, type SimulatedNode } from '../core/simulated-node.ts';
import { FATAL_DISK_FAULTS, type DiskFaultKind } from './scenario.ts';
import type { DiskFault } from '../virtual/disk-faults.ts';
import type { VirtualInternet } from '../virtual/network.ts';
import type { World } from '../core/world.ts';

const DISK_FAULT_DURATIONS_MS = [10, 40, 300] as const;
const MAX_NETWORK_FAULT_MS = 1_500;
const NORMAL_LATENCY_MS = [0.05, 1.5] as const;
const SLOW_LATENCY_MS = [1, 400] as const;

const TOPIC_PATH_PREFIX = `${DATA_DIRECTORY}/topic-`;

/**
 * The operations that fail for each kind of fault. `full` is simulated through the disk's capacity instead.
 */
const FAULTS: Record<Exclude<DiskFaultKind, 'full'>, readonly DiskFault[]> = {
  'no-space': [{ operation: 'append', pathPrefix: TOPIC_PATH_PREFIX, code: 'ENOSPC' }],
  quota: [{ operation: 'append', pathPrefix: TOPIC_PATH_PREFIX, code: 'EDQUOT', probability: 0.3 }],
  append: [{ operation: 'append', pathPrefix: TOPIC_PATH_PREFIX, probability: 0.5 }],
  flush: [{ operation: 'flush', pathPrefix: TOPIC_PATH_PREFIX, probability: 0.5, times: 1 }],
  rollback: [
    { operation: 'append', pathPrefix: TOPIC_PATH_PREFIX, probability: 0.3 },
    { operation: 'rollback', pathPrefix: TOPIC_PATH_PREFIX },
  ],
  files: [
    {
      operation: ['open', 'rename', 'remove', 'truncate', 'write'],
      pathPrefix: TOPIC_PATH_PREFIX,
      probability: 0.3,
    },
  ],
  'file-replace': [{ operation: ['rename', 'flushDirectory'], pathPrefix: DATA_DIRECTORY, probability: 0.3 }],
  metadata: [
    {
      operation: ['append', 'flush'],
      pathPrefix: `${DATA_DIRECTORY}/__cluster_metadata`,
      probability: 0.5,
      times: 1,
    },
  ],
  reads: [{ operation: 'read', pathPrefix: TOPIC_PATH_PREFIX, probability: 0.3 }],
};

/**
 * Injects a temporary disk fault of one of the given kinds.
 * @returns whether the broker may stay partly offline after the fault ends
 */
export function injectDiskFault(
  world: World,
  node: SimulatedNode,
  kinds: readonly DiskFaultKind[],
  random: Random,
): boolean {
  const { disk } = node;
  const kind = random.pick(kinds);
  const isFatal = FATAL_DISK_FAULTS.some((fatal) => fatal === kind);
  world.note(`disk fault: ${kind}`);
  node.hadDiskFault = true;
  node.logCheck.recordFault('storage');
  if (kind === 'reads') node.logCheck.recordFault('corruption');
  const cleanups: (() => void)[] = [];
  if (kind === 'full') {
    disk.capacityBytes = 0;
    cleanups.push(() => {
      disk.capacityBytes = Number.MAX_SAFE_INTEGER;
    });
  } else {
    for (const fault of FAULTS[kind]) cleanups.push(disk.faults.add(fault));
  }
  const { clock } = world;
  clock.schedule(clock.monotonicMs() + random.below(random.pick(DISK_FAULT_DURATIONS_MS)), () => {
    for (const cleanup of cleanups) cleanup();
  });
  return isFatal;
}

/**
 * Temporarily partitions one client from the broker in one or both directions, resets its connections, or
 * slows down all links.
 */
export function injectNetworkFault(
  world: World,
  internet: VirtualInternet,
  hosts: readonly string[],
  random: Random,
): void {
  const { clock } = world;
  const endMs = clock.monotonicMs() + random.below(MAX_NETWORK_FAULT_MS);
  const kind = random.pick(['slow', 'block-requests', 'block-responses', 'partition', 'reset'] as const);
  const { host: broker } = BROKER_ADDRESS;
  const host = hosts.length === 0 ? null : random.pick(hosts);
  world.note(`network fault: ${kind} ${kind === 'slow' ? 'all' : host}`);
  if (kind === 'slow') {
    internet.latencyMs = SLOW_LATENCY_MS;
    clock.schedule(endMs, () => {
      internet.latencyMs = NORMAL_LATENCY_MS;
    });
    return;
  }
  if (host === null) return;
  if (kind === 'reset') {
    internet.dropConnections(host, broker);
    return;
  }
  if (kind === 'block-requests') internet.block(host, broker, 'one-way');
  else if (kind === 'block-responses') internet.block(broker, host, 'one-way');
  else internet.block(host, broker);
  clock.schedule(endMs, () => internet.heal(host, broker));
}

export function clearFaults(node: SimulatedNode, internet: VirtualInternet): void {
  node.disk.faults.clear();
  node.disk.faults.disarm();
  node.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  internet.heal();
  internet.latencyMs = NORMAL_LATENCY_MS;
}
