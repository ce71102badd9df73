import type { Random } from '../../src/base/random.ts';
import { DATA_DIRECTORY, type SimulatedNode } from '../core/simulated-node.ts';
import type { DiskFault } from '../virtual/disk-faults.ts';
import type { World } from '../core/world.ts';

const OFFSETS_LOG_PREFIX = `${DATA_DIRECTORY}/__consumer_offsets-`;
const FAULT_DURATIONS_MS = [10, 40, 300] as const;

/**
 * Disk faults on the `__consumer_offsets` logs. A flush failure can take part of the broker's storage
 * offline.
 */
const FAULTS: Readonly<Record<'no-space' | 'append' | 'flush', DiskFault>> = {
  'no-space': { operation: 'append', pathPrefix: OFFSETS_LOG_PREFIX, code: 'ENOSPC' },
  append: { operation: 'append', pathPrefix: OFFSETS_LOG_PREFIX, probability: 0.5 },
  flush: { operation: 'flush', pathPrefix: OFFSETS_LOG_PREFIX, probability: 0.5, times: 1 },
};

/**
 * Injects a temporary disk fault: either the whole disk is full, or writes to the offsets logs fail.
 * @returns whether the broker must be restarted afterward
 */
export function injectGroupDiskFault(
  world: World,
  node: SimulatedNode,
  allowsFlushFailure: boolean,
  random: Random,
): boolean {
  const { disk } = node;
  const { clock } = world;
  const kind = random.pick(
    allowsFlushFailure
      ? (['full', 'no-space', 'append', 'flush'] as const)
      : (['full', 'no-space', 'append'] as const),
  );
  world.note(`disk fault: ${kind}`);
  node.hadDiskFault = true;
  node.logCheck.recordFault('storage');
  let lift = (): void => {
    disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  };
  if (kind === 'full') disk.capacityBytes = 0;
  else lift = disk.faults.add(FAULTS[kind]);
  clock.schedule(clock.monotonicMs() + random.below(random.pick(FAULT_DURATIONS_MS)), () => lift());
  return kind === 'flush';
}
