import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { findTool } from '../../harness/environment.ts';
import { FaultInjection } from '../../harness/faults/fault-injection.ts';
import type { Testbed } from '../testbed.ts';
import type { Fault } from './fault.ts';

const SYNCS = 'fdatasync,fsync';
const WRITES = 'write,writev,pwrite64,pwritev,fallocate';
/** Delay in microseconds; longer than the quorum fetch timeout. */
const SLOW_ACTION = 'delay_enter=3000000';
const STORAGE_FAILURE = { recovery: 'isr-shrink', breaksStorage: true } as const;

/** Full, slow and failing disks, and data loss. */
export const DISK_FAULTS: readonly Fault[] = [
  {
    kind: 'full',
    title: 'full data disk',
    weight: 2,
    ...STORAGE_FAILURE,
    needsBroker: true,
    skipReason: ({ network }) => (network === null ? 'root privileges are required' : null),
    inject: (testbed, id) => {
      const disk = testbed.diskOf(id);
      disk?.fill();
      return async () => {
        disk?.free();
        // Apache Kafka keeps the log directory offline until it is restarted.
        if (testbed.plan.target === 'kafka') await testbed.cluster.node(id).process.kill();
      };
    },
  },
  {
    kind: 'eio',
    title: 'EIO on data writes',
    weight: 1,
    ...STORAGE_FAILURE,
    ...straceFault('data', WRITES, 'error=EIO'),
  },
  {
    kind: 'fdatasync',
    title: 'EIO on data fsync',
    weight: 1,
    ...STORAGE_FAILURE,
    ...straceFault('data', SYNCS, 'error=EIO'),
  },
  {
    kind: 'slow-fsync',
    title: 'slow data fsync',
    weight: 2,
    recovery: 'isr-shrink',
    keepsSession: true,
    ...straceFault('data', SYNCS, SLOW_ACTION),
  },
  {
    kind: 'metadata-full',
    title: 'ENOSPC on metadata writes',
    weight: 1,
    ...STORAGE_FAILURE,
    ...straceFault('metadata', WRITES, 'error=ENOSPC'),
  },
  {
    kind: 'metadata-eio',
    title: 'EIO on metadata fsync',
    weight: 1,
    ...STORAGE_FAILURE,
    ...straceFault('metadata', SYNCS, 'error=EIO'),
  },
  {
    kind: 'metadata-slow',
    title: 'slow metadata fsync',
    weight: 1,
    recovery: 'isr-shrink',
    ...straceFault('metadata', SYNCS, SLOW_ACTION),
  },
  {
    kind: 'lost-partition',
    title: 'partition directories removed',
    weight: 2,
    ...STORAGE_FAILURE,
    losesData: true,
    needsBroker: true,
    skipReason: requireReplication,
    inject: (testbed, id, random) => {
      // While the broker is running, remove each partition of these topics with a probability of 50%.
      const names = globSync('{records,flushed,transactions,probes}*-*', {
        cwd: testbed.dataDirectoryOf(id),
      });
      for (const name of names.sort().filter(() => random.chance(0.5)))
        rmSync(join(testbed.dataDirectoryOf(id), name), { recursive: true, maxRetries: 5 });
      return () => testbed.cluster.node(id).process.kill();
    },
  },
  {
    kind: 'wipe',
    title: 'data disk replaced',
    weight: 1,
    recovery: 'fencing',
    losesData: true,
    needsBroker: true,
    skipReason: requireReplication,
    inject: async (testbed, id) => {
      await testbed.cluster.node(id).process.kill();
      rmSync(testbed.dataDirectoryOf(id), { recursive: true });
      return () => testbed.cluster.format([id]);
    },
  },
];

function requireReplication({ plan }: Testbed): string | null {
  return plan.replicationFactor === 1 ? 'partitions have only one replica' : null;
}

/**
 * Uses strace to inject a fault into system calls on a disk's existing segment files. Segments created later
 * are not affected.
 */
function straceFault(
  disk: 'data' | 'metadata',
  calls: string,
  action: string,
): Pick<Fault, 'skipReason' | 'inject' | 'needsBroker'> {
  return {
    ...(disk === 'data' ? { needsBroker: true } : {}),
    skipReason: () => (findTool('strace') === null ? 'strace is not installed' : null),
    inject: async (testbed, id) => {
      const { process } = testbed.cluster.node(id);
      const directory = disk === 'data' ? testbed.dataDirectoryOf(id) : testbed.metadataDirectoryOf(id);
      const paths = globSync('*/*.log', { cwd: directory }).map((name) => join(directory, name));
      // Without a path filter, strace would inject the fault into every file and socket.
      if (paths.length === 0) return () => undefined;
      const fault = { calls, action, paths };
      const injection = await FaultInjection.attach(findTool('strace') ?? '', await testbed.pidOf(id), fault);
      return async () => {
        await injection.detach();
        // After EIO the on-disk state is unknown until the node restarts and recovers.
        if (action === 'error=EIO') await process.kill();
      };
    },
  };
}
