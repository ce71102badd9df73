import { VirtualClock } from '../../sim/virtual/clock.ts';
import { Random } from '../../src/base/random.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { PortableCompute } from '../../src/io/node/portable/compute.ts';
import { ModelBroker } from './model-broker.ts';
import { ScriptedNetwork } from './scripted-network.ts';

/** Port of the mock broker on the scripted network. */
export const MODEL_PORT = 9_092;

export const MODEL_BOOTSTRAP: readonly string[] = [`model:${MODEL_PORT}`];

/** Client ports that run in virtual time and connect to a mock broker. */
export interface ClientWorld {
  readonly clock: VirtualClock;
  readonly network: ScriptedNetwork;
  readonly broker: ModelBroker;
  readonly ports: ClientPorts;
}

/** @param maxVersions the highest version that the broker supports, by API key. */
export function clientWorld(maxVersions: Readonly<Record<number, number>> = {}): ClientWorld {
  const clock = new VirtualClock();
  const network = new ScriptedNetwork(clock);
  const compute = new PortableCompute();
  const broker = new ModelBroker({ port: MODEL_PORT, compute, maxVersions });
  network.setHost(MODEL_PORT, broker.host);
  return { clock, network, broker, ports: { clock, network, compute, random: new Random(7) } };
}
