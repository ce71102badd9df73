import { Random } from '../../../src/base/random.ts';
import { SSD_LATENCY, VirtualDisk } from '../../../sim/virtual/disk.ts';
import type { DiskFactory } from './disk-helpers.ts';
import { createVirtualEnv } from './virtual-env.ts';
import { awaitCallback } from './conformance-env.ts';

/** Creates virtual disks that either complete operations inline or simulate SSD latency. */
export function virtualDiskFactory(latency: 'inline' | 'ssd'): DiskFactory {
  return (options = {}) => {
    const env = createVirtualEnv();
    const { shortWrites, maxDescriptors: _, ...rest } = options;
    const disk = new VirtualDisk({
      clock: env.clock,
      random: new Random(7),
      latency: latency === 'ssd' ? SSD_LATENCY : 'inline',
      shortWrites: shortWrites === true ? 0.75 : 0,
      ...rest,
    });
    disk.makeDirectory('/data');
    return {
      ...env,
      disk,
      otherDisk: disk,
      root: '/data',
      fail: (operation, code, times) => void disk.faults.add({ operation, code, times }),
      evict: () => {
        disk.evict();
        return true;
      },
      openDescriptors: () => null,
      end: async () => {
        await awaitCallback<null>(env, (done) => disk.close(() => done(null)));
      },
    };
  };
}
