import type { Random } from '../../../src/base/random.ts';
import { findTool } from '../../harness/environment.ts';
import type { Testbed } from '../testbed.ts';
import type { DropRules, NodeNetwork } from '../node-network.ts';
import type { Fault } from './fault.ts';

/** Longer than any heartbeat interval or fetch wait time used in a run. */
const IDLE_MS = 2_500;

/** Packet loss and slow name lookups. Packets are dropped silently, so peers never see a connection reset. */
export const NETWORK_FAULTS: readonly Fault[] = [
  {
    kind: 'cut',
    title: 'network partition',
    weight: 2,
    recovery: 'fencing',
    ...firewallFault((network, testbed, id) => network.trafficWith(peersOf(testbed, id))),
  },
  {
    kind: 'link',
    title: 'network partition from one peer',
    weight: 2,
    recovery: null,
    affectsPeer: true,
    ...firewallFault((network, testbed, id, random) =>
      network.trafficWith([random.pick(peersOf(testbed, id))]),
    ),
  },
  {
    kind: 'outbound',
    title: 'one-way partition, cannot reach its peers',
    weight: 2,
    // If the node is the active controller, it still receives its own broker's heartbeats and does not fence
    // it.
    recovery: 'isr-shrink',
    ...firewallFault((network, _, id) => network.connections(id, 'outbound')),
  },
  {
    kind: 'inbound',
    title: 'one-way partition, unreachable from its peers',
    weight: 2,
    // As in Apache Kafka, the node keeps its session and leadership while its ISRs shrink below the minimum.
    recovery: null,
    ...firewallFault((network, _, id) => network.connections(id, 'inbound')),
  },
  {
    kind: 'idle',
    title: 'idle connections dropped',
    weight: 2,
    recovery: 'uninterrupted',
    keepsSession: true,
    ...firewallFault((network, _, id) => network.idleConnections(id, IDLE_MS)),
  },
  {
    kind: 'lag',
    title: 'lagging metadata',
    weight: 2,
    recovery: 'isr-shrink',
    needsBroker: true,
    ...firewallFault((network, { cluster }) =>
      network.metadataFetches(cluster.nodes.flatMap(({ spec }) => spec.controllerPort ?? [])),
    ),
  },
  {
    kind: 'silent',
    title: 'host unreachable and killed',
    weight: 2,
    recovery: 'fencing',
    skipReason: requireFirewall,
    inject: async (testbed, id) => {
      const network = networkOf(testbed);
      const repair = network.drop(id, network.allTraffic());
      await testbed.cluster.node(id).process.kill();
      return repair;
    },
  },
  {
    kind: 'dns',
    title: 'kill -9 with slow DNS',
    weight: 1,
    recovery: 'fencing',
    skipReason: ({ network }) => (network === null ? 'root privileges are required' : null),
    inject: async (testbed, id) => {
      const network = networkOf(testbed);
      network.setResolvable(id, false);
      await testbed.cluster.node(id).process.kill();
      return () => network.setResolvable(id, true);
    },
  },
];

function firewallFault(
  rules: (network: NodeNetwork, testbed: Testbed, id: number, random: Random) => DropRules,
): Pick<Fault, 'skipReason' | 'inject'> {
  return {
    skipReason: requireFirewall,
    inject: (testbed, id, random) =>
      networkOf(testbed).drop(id, rules(networkOf(testbed), testbed, id, random)),
  };
}

function requireFirewall({ network, ids }: Testbed): string | null {
  if (network === null) return 'root privileges are required';
  if (ids.length === 1) return 'there is only one node';
  return findTool('nft') === null ? 'nft is not installed' : null;
}

function networkOf({ network }: Testbed): NodeNetwork {
  if (network === null) throw new Error('the nodes are not running in network namespaces');
  return network;
}

function peersOf({ ids }: Testbed, id: number): number[] {
  return ids.filter((other) => other !== id);
}
