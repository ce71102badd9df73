import { DISK_FAULTS } from './disk-faults.ts';
import type { Fault } from './fault.ts';
import { NETWORK_FAULTS } from './network-faults.ts';
import { PROCESS_FAULTS } from './process-faults.ts';
import { workerFaults } from './worker-faults.ts';

/** All faults that `--faults` can select. */
export function allFaults(workers: number): Fault[] {
  const ofWorkers = workers === 1 ? [] : Array.from({ length: workers }, (_, index) => workerFaults(index));
  return [...PROCESS_FAULTS, ...NETWORK_FAULTS, ...DISK_FAULTS, ...ofWorkers.flat()];
}
