import { type Fault, NO_REPAIR } from './fault.ts';

/**
 * Without a controller, controlled shutdown would block for minutes, so the node is killed after this time.
 */
const STOP_TIMEOUT_MS = 4_000;

/** Faults injected by sending a signal to the node's process. */
export const PROCESS_FAULTS: readonly Fault[] = [
  {
    kind: 'kill',
    title: 'kill -9',
    weight: 4,
    recovery: 'fencing',
    obstacle: () => null,
    inject: async (arena, id) => {
      await arena.cluster.node(id).process.kill();
      return NO_REPAIR;
    },
  },
  {
    kind: 'pause',
    title: 'SIGSTOP',
    weight: 3,
    recovery: 'fencing',
    obstacle: () => null,
    inject: (arena, id) => {
      const { process } = arena.cluster.node(id);
      process.signal('SIGSTOP');
      return () => process.signal('SIGCONT');
    },
  },
  {
    kind: 'stop',
    title: 'graceful restart',
    weight: 4,
    recovery: 'handover',
    obstacle: () => null,
    inject: async (arena, id) => {
      const { process } = arena.cluster.node(id);
      await process.stop(STOP_TIMEOUT_MS).catch(() => undefined);
      return NO_REPAIR;
    },
  },
];
