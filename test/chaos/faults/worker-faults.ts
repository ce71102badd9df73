import { signalAll } from '../../harness/brokers/worker-processes.ts';
import { type Fault, NO_REPAIR } from './fault.ts';

/** Faults of one worker of a machine. Worker 0 also runs the machine's controller. */
export function workerFaults(worker: number): Fault[] {
  const common = {
    worker,
    weight: 3,
    recovery: 'fencing',
    needsBroker: true,
    skipReason: () => null,
  } as const;
  return [
    {
      ...common,
      kind: 'kill-worker',
      title: `kill -9 of worker ${worker}`,
      inject: async (testbed, id) => {
        signalAll([await testbed.pidOf(id, worker)], 'SIGKILL');
        return NO_REPAIR;
      },
    },
    {
      ...common,
      kind: 'pause-worker',
      title: `SIGSTOP of worker ${worker}`,
      inject: async (testbed, id) => {
        const pids = [await testbed.pidOf(id, worker)];
        signalAll(pids, 'SIGSTOP');
        return () => signalAll(pids, 'SIGCONT');
      },
    },
  ];
}
