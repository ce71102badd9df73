import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { Random } from '../../../src/base/random.ts';
import type { ClientPorts } from '../../../src/client/cluster.ts';
import { PortableCompute } from '../../../src/io/node/portable/compute.ts';
import { MockBroker } from './mock-broker.ts';
import { ScriptedNetwork } from './scripted-network.ts';

/** Port of the mock broker on the scripted network. */
export const MOCK_PORT = 9_092;

export const MOCK_BOOTSTRAP: readonly string[] = [`model:${MOCK_PORT}`];

/** Client ports that run in virtual time and connect to a mock broker. */
export interface ClientFixture {
  readonly clock: VirtualClock;
  readonly network: ScriptedNetwork;
  readonly broker: MockBroker;
  readonly ports: ClientPorts;
}

/** @param maxVersions the highest version that the broker supports, by API key. */
export function createClientFixture(maxVersions: Readonly<Record<number, number>> = {}): ClientFixture {
  const clock = new VirtualClock();
  const network = new ScriptedNetwork(clock);
  const compute = new PortableCompute();
  const broker = new MockBroker({ port: MOCK_PORT, compute, maxVersions });
  network.setHost(MOCK_PORT, broker.host);
  return { clock, network, broker, ports: { clock, network, compute, random: new Random(7) } };
}
