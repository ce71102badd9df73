import { Random } from '../../../src/base/random.ts';
import { VirtualDisk } from '../../../sim/virtual/disk.ts';
import { VirtualInternet } from '../../../sim/virtual/network.ts';
import type { NetworkFactory } from './network-helpers.ts';
import { createVirtualEnv } from './virtual-env.ts';

/** Creates two hosts on a virtual network. */
export function virtualNetworkFactory(seed: number): NetworkFactory {
  return () => {
    const env = createVirtualEnv();
    const random = new Random(seed);
    const internet = new VirtualInternet({ clock: env.clock, random, latencyMs: [0.01, 0.4] });
    const disk = new VirtualDisk({ clock: env.clock, random: random.fork() });
    disk.makeDirectory('/data');
    return {
      ...env,
      server: internet.host('broker-1'),
      client: internet.host('client-1'),
      host: 'broker-1',
      disk,
      root: '/data',
      end: async () => {},
    };
  };
}
