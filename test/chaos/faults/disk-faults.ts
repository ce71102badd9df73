import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { findTool } from '../../harness/environment.ts';
import { FaultInjection } from '../../harness/fault-injection.ts';
import type { Arena } from '../arena.ts';
import type { Fault } from './fault.ts';

const SYNCS = 'fdatasync,fsync';
const WRITES = 'write,writev,pwrite64,pwritev,fallocate';
/** Delay in microseconds; longer than the quorum fetch timeout. */
const SLOW = 'delay_enter=3000000';
const BROKEN = { recovery: 'isr-shrink', breaksStorage: true } as const;

/** Full, slow and failing disks, and data loss. */
export const DISK_FAULTS: readonly Fault[] = [
  {
    kind: 'full',
    title: 'full data disk',
    weight: 2,
    ...BROKEN,
    needsBroker: true,
    obstacle: ({ network }) => (network === null ? 'root privileges are required' : null),
    inject: (arena, id) => {
      const disk = arena.diskOf(id);
      disk?.fill();
      return async () => {
        disk?.free();
        // Apache Kafka keeps the log directory offline until it is restarted.
        if (arena.plan.target === 'kafka') await arena.cluster.node(id).process.kill();
      };
    },
  },
  { kind: 'eio', title: 'EIO on data writes', weight: 1, ...BROKEN, ...traced('data', WRITES, 'error=EIO') },
  {
    kind: 'fdatasync',
    title: 'EIO on data fsync',
    weight: 1,
    ...BROKEN,
    ...traced('data', SYNCS, 'error=EIO'),
  },
  {
    kind: 'slow-fsync',
    title: 'slow data fsync',
    weight: 2,
    recovery: 'isr-shrink',
    keepsSession: true,
    ...traced('data', SYNCS, SLOW),
  },
  {
    kind: 'metadata-full',
    title: 'ENOSPC on metadata writes',
    weight: 1,
    ...BROKEN,
    ...traced('metadata', WRITES, 'error=ENOSPC'),
  },
  {
    kind: 'metadata-eio',
    title: 'EIO on metadata fsync',
    weight: 1,
    ...BROKEN,
    ...traced('metadata', SYNCS, 'error=EIO'),
  },
  {
    kind: 'metadata-slow',
    title: 'slow metadata fsync',
    weight: 1,
    recovery: 'isr-shrink',
    ...traced('metadata', SYNCS, SLOW),
  },
  {
    kind: 'lost-partition',
    title: 'partition directories removed',
    weight: 2,
    ...BROKEN,
    losesData: true,
    needsBroker: true,
    obstacle: replicationObstacle,
    inject: (arena, id, random) => {
      const names = globSync('{records,flushed,transactions,probes}*-*', { cwd: arena.dataDirectoryOf(id) });
      for (const name of names.sort().filter(() => random.chance(0.5)))
        rmSync(join(arena.dataDirectoryOf(id), name), { recursive: true, maxRetries: 5 });
      return () => arena.cluster.node(id).process.kill();
    },
  },
  {
    kind: 'wipe',
    title: 'data disk replaced',
    weight: 1,
    recovery: 'fencing',
    losesData: true,
    needsBroker: true,
    obstacle: replicationObstacle,
    inject: async (arena, id) => {
      await arena.cluster.node(id).process.kill();
      rmSync(arena.dataDirectoryOf(id), { recursive: true });
      return () => arena.cluster.format([id]);
    },
  },
];

function replicationObstacle({ plan }: Arena): string | null {
  return plan.replicationFactor === 1 ? 'partitions have only one replica' : null;
}

/** Uses strace to inject a fault into system calls on a disk's existing segment files. */
function traced(
  disk: 'data' | 'metadata',
  calls: string,
  action: string,
): Pick<Fault, 'obstacle' | 'inject' | 'needsBroker'> {
  return {
    ...(disk === 'data' ? { needsBroker: true } : {}),
    obstacle: () => (findTool('strace') === null ? 'strace is not installed' : null),
    inject: async (arena, id) => {
      const { process } = arena.cluster.node(id);
      const directory = disk === 'data' ? arena.dataDirectoryOf(id) : arena.metadataDirectoryOf(id);
      const paths = globSync('*/*.log', { cwd: directory }).map((name) => join(directory, name));
      // Without a path filter, strace would inject the fault into every file and socket.
      if (paths.length === 0) return () => undefined;
      const fault = { calls, what: action, paths };
      const injection = await FaultInjection.attach(findTool('strace') ?? '', process.pid, fault);
      return async () => {
        await injection.lift();
        // After EIO the on-disk state is unknown until the node restarts and recovers.
        if (action === 'error=EIO') await process.kill();
      };
    },
  };
}
