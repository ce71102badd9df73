import { signalAll } from '../../harness/brokers/worker-processes.ts';
import { processTree } from '../../harness/gateway/processes.ts';
import { type Fault, NO_REPAIR } from './fault.ts';

/**
 * Without a controller, controlled shutdown would block for minutes, so the node is killed after this time.
 */
const STOP_TIMEOUT_MS = 4_000;

/** Faults injected by sending a signal to the node's processes. Workers exit with their supervisor. */
export const PROCESS_FAULTS: readonly Fault[] = [
  {
    kind: 'kill',
    title: 'kill -9',
    weight: 4,
    recovery: 'fencing',
    skipReason: () => null,
    inject: async (testbed, id) => {
      await testbed.cluster.node(id).process.kill();
      return NO_REPAIR;
    },
  },
  {
    kind: 'pause',
    title: 'SIGSTOP',
    weight: 3,
    recovery: 'fencing',
    skipReason: () => null,
    inject: (testbed, id) => {
      const pids = processTree(testbed.cluster.node(id).process.pid);
      signalAll(pids, 'SIGSTOP');
      return () => signalAll(pids, 'SIGCONT');
    },
  },
  {
    kind: 'stop',
    title: 'graceful restart',
    weight: 4,
    recovery: 'handover',
    skipReason: () => null,
    inject: async (testbed, id) => {
      const { process } = testbed.cluster.node(id);
      await process.stop(STOP_TIMEOUT_MS).catch(() => undefined);
      return NO_REPAIR;
    },
  },
];
