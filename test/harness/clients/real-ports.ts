import { randomBytes } from 'node:crypto';
import { Random } from '../../../src/base/random.ts';
import type { ClientPorts } from '../../../src/client/cluster.ts';
import { NodeClock } from '../../../src/io/node/clock.ts';
import { FastCompute } from '../../../sim/virtual/compute.ts';
import { PortableNetwork } from '../../../src/io/node/portable/network.ts';

/**
 * Returns real implementations of the built-in client's I/O interfaces and a function that releases them. The
 * network is the portable implementation, which needs no addon. It overwrites each frame after use, so that
 * code that keeps a view of a frame fails.
 */
export function realPorts(): { readonly ports: ClientPorts; readonly close: () => Promise<void> } {
  const clock = new NodeClock();
  const network = new PortableNetwork({ clock, debugPoison: true });
  const random = new Random(randomBytes(4).readUInt32BE(0));
  return {
    ports: { clock, network, compute: new FastCompute(), random },
    close: () =>
      new Promise((resolve) => {
        network.shutdown(resolve);
      }),
  };
}
