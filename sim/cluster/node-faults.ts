import type { Random } from '../../src/base/random.ts';
import { DATA_DIRECTORY, SECOND_DIRECTORY } from '../core/simulated-node.ts';
import type { DiskOperation } from '../virtual/disk-faults.ts';
import type { VirtualInternet } from '../virtual/network.ts';
import type { World } from '../core/world.ts';
import type { ClusterNode } from './cluster-node.ts';
import type { NodeFaultKind } from './node-fault-kinds.ts';

/** The part of `ClusterMachines` that fault injectors use. */
interface FaultyCluster {
  readonly nodes: readonly ClusterNode[];
  readonly internet: VirtualInternet;
  takeDown(node: ClusterNode, kind: 'clean' | 'kill'): () => void;
  removeDirectory(node: ClusterNode, path: string): void;
}

export interface FaultTarget {
  readonly world: World;
  readonly cluster: FaultyCluster;
  /** Must be up. */
  readonly node: ClusterNode;
  readonly random: Random;
}

/** An active fault. */
export interface NodeFault {
  /** The node at the other end of a broken link, which is also considered unhealthy. */
  readonly peer?: ClusterNode;
  /** Lifts the fault. Must be called only once. */
  end(): void;
}

const METADATA_LOG = `${DATA_DIRECTORY}/__cluster_metadata`;
/** Idle timeouts of the simulated NAT, which drops connections that have carried no traffic for this long. */
const NAT_IDLE_MS = [1_000, 3_000] as const;
const LOOKUP_MS = [200, 1_000, 5_000] as const;
const FSYNC_MS = [100, 500, 3_000] as const;
const FAILING_OPERATIONS: readonly (readonly DiskOperation[])[] = [
  ['append'],
  ['flush', 'flushDirectory'],
  ['read'],
  ['open', 'append', 'rollback', 'write', 'read', 'truncate', 'flush', 'flushDirectory', 'rename', 'remove'],
];

const isMetadata = (path: string): boolean => path.startsWith(METADATA_LOG);
const isData = (path: string): boolean => !isMetadata(path);

const INJECTORS: Readonly<Record<NodeFaultKind, (target: FaultTarget) => NodeFault>> = {
  // Only the Raft connections stall, so the broker keeps heartbeating and serves requests from stale
  // metadata.
  'metadata-lag': ({ cluster, node }) => ({ end: cluster.internet.stallResponses(`raft-${node.id}`) }),
  freeze,
  'one-way-partition': partitionOneWay,
  'idle-connections-dropped': dropIdleConnections,
  'slow-dns': slowDownLookups,
  'slow-fsync': slowDownFsync,
  'data-disk-full': (target) => fillDisk(target, isData),
  'metadata-disk-full': (target) => fillDisk(target, target.random.pick([isMetadata, () => true])),
  'data-disk-eio': (target) => failDisk(target, isData),
  'metadata-disk-eio': (target) => failDisk(target, isMetadata),
  'partition-directory-lost': losePartitionDirectory,
  'graceful-restart': ({ cluster, node }) => ({ end: cluster.takeDown(node, 'clean') }),
};

export function injectNodeFault(kind: NodeFaultKind, target: FaultTarget): NodeFault {
  const { world, node } = target;
  world.note(`fault on ${node.host}: ${kind}`);
  const fault = INJECTORS[kind](target);
  for (const { machine } of [node, fault.peer ?? node]) machine.logCheck.recordFault('no-quorum');
  const end = (): void => {
    world.note(`fault on ${node.host} ends: ${kind}`);
    fault.end();
  };
  return { ...fault, end };
}

function freeze({ node: { machine } }: FaultTarget): NodeFault {
  machine.freeze();
  return { end: () => machine.thaw() };
}

function partitionOneWay({ world, cluster: { nodes, internet }, node, random }: FaultTarget): NodeFault {
  const others = nodes.filter((other) => other !== node);
  const peer = random.chance(0.4) ? random.pick(others) : null;
  const hosts = (peer === null ? others : [peer]).map(({ host }) => host);
  const isOutbound = random.chance(0.5);
  world.note(`${node.host} loses all packets ${isOutbound ? 'to' : 'from'} ${hosts.join(' ')}`);
  for (const host of hosts) {
    if (isOutbound) internet.block(node.host, host, 'one-way');
    else internet.block(host, node.host, 'one-way');
  }
  const end = (): void => {
    for (const host of hosts) internet.heal(node.host, host);
  };
  return peer === null ? { end } : { peer, end };
}

function dropIdleConnections({ cluster, node, random }: FaultTarget): NodeFault {
  const hosts = cluster.nodes.filter((other) => other !== node).map(({ host }) => host);
  const reset = cluster.internet.find(node.host)?.dropIdleConnections(hosts, random.pick(NAT_IDLE_MS));
  return { end: () => reset?.() };
}

/** DNS lookups affect only new connections, so the connections to one peer are also reset. */
function slowDownLookups({ cluster: { nodes, internet }, node, random }: FaultTarget): NodeFault {
  internet.lookupDelaysMs.set(node.host, random.pick(LOOKUP_MS));
  const peer = random.pick(nodes.filter((other) => other !== node));
  internet.dropConnections(node.host, peer.host);
  return { end: () => void internet.lookupDelaysMs.delete(node.host) };
}

function slowDownFsync({ world, node, random }: FaultTarget): NodeFault {
  const { disk } = node.machine;
  const isSlow = random.pick([isData, isMetadata]);
  const delayMs = random.pick(FSYNC_MS);
  world.note(`${node.host} takes ${delayMs} ms to fsync ${isSlow === isData ? 'data' : 'metadata'}`);
  disk.flushDelayMs = (path) => (isSlow(path) ? delayMs : 0);
  return { end: () => void (disk.flushDelayMs = null) };
}

/**
 * Makes the disk full for the matching paths. No operator restarts the node afterward, so it must either
 * recover or exit by itself.
 */
function fillDisk({ node: { machine } }: FaultTarget, isFull: (path: string) => boolean): NodeFault {
  machine.logCheck.recordFault('storage');
  machine.disk.isFull = isFull;
  return { end: () => void (machine.disk.isFull = null) };
}

function failDisk(target: FaultTarget, matches: (path: string) => boolean): NodeFault {
  const { world, node, random } = target;
  const operation = random.pick(FAILING_OPERATIONS);
  world.note(`${node.host} gets EIO from ${operation.join(' ')}`);
  node.machine.logCheck.recordFault('storage');
  // The broker treats a batch that it cannot read as corrupt.
  if (operation.includes('read')) node.machine.logCheck.recordFault('corruption');
  const lift = node.machine.disk.faults.add({ operation, matches });
  const end = (): void => {
    lift();
    // Data logs stay offline until a restart. A node whose metadata log is offline must exit without
    // intervention.
    if (matches === isData) restart(target);
  };
  return { end };
}

function losePartitionDirectory(target: FaultTarget): NodeFault {
  const { world, cluster, node, random } = target;
  const paths = [...(node.image?.topics.all() ?? [])]
    .flatMap(({ name, partitions }) => [...partitions.keys()].map((index) => `${name}-${index}`))
    .flatMap((name) => [`${DATA_DIRECTORY}/${name}`, `${SECOND_DIRECTORY}/${name}`])
    .filter((path) => node.machine.disk.exists(path));
  if (paths.length > 0) {
    const path = random.pick(paths);
    world.note(`${node.host} loses ${path}`);
    node.machine.logCheck.recordFault('storage');
    node.machine.logCheck.recordFault('lost-writes');
    cluster.removeDirectory(node, path);
  }
  return { end: () => restart(target) };
}

/** Simulates an operator restarting the node after a disk repair. */
function restart({ cluster, node }: FaultTarget): void {
  // `takeDown` returns the callback that restarts the node.
  if (node.machine.state !== 'down') cluster.takeDown(node, 'kill')();
}
