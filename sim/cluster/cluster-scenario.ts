import type { Random } from '../../src/base/random.ts';
import type { MetadataRecord } from '../../src/metadata/metadata-record.ts';
import type { NodeFaultPlan } from './node-fault-kinds.ts';
import {
  FATAL_DISK_FAULTS,
  type DiskSpeed,
  type DiskFaultKind,
  RECOVERABLE_DISK_FAULTS,
} from '../broker/scenario.ts';

/**
 * Multi-node scenarios. `cluster-disks` adds full and failing disks, and `cluster-voters` adds controllers
 * that leave and join the quorum.
 */
export const CLUSTER_SCENARIOS = ['cluster', 'cluster-disks', 'cluster-voters'] as const;

export type ClusterScenarioName = (typeof CLUSTER_SCENARIOS)[number];

/** Default cluster size. */
export const DEFAULT_NODE_COUNT = 5;
const CONTROLLERS = 3;

export interface ClusterNodePlan {
  readonly id: number;
  readonly isController: boolean;
  readonly isBroker: boolean;
  /** Defaults to `hostOf(id)`. */
  readonly host?: string;
  readonly rack?: string;
}

/** The faults injected into a cluster. Mean intervals are in virtual milliseconds; 0 disables the fault. */
export interface ClusterFaults {
  /** Mean time between node stops. */
  readonly stopEveryMs: number;
  /** Fractions of stops that are power failures and process kills. The rest are clean shutdowns. */
  readonly powerShare: number;
  readonly killShare: number;
  /** Fraction of power failures after which a broker-only node restarts with an empty disk. */
  readonly diskLossShare?: number;
  /**
   * Mean time between failures of a broker's second log directory. Requires brokers with two log directories.
   */
  readonly directoryFailsEveryMs?: number;
  /** Upper bounds on a stopped node's downtime; one is picked for each stop. */
  readonly downMs: readonly number[];
  /** Mean time between network partitions or periods of high latency. */
  readonly partitionEveryMs: number;
  /** Mean time between partitions that isolate a node from the other nodes but not from clients. */
  readonly isolateEveryMs?: number;
  /** Mean time between partitions that isolate the active controller until another has replaced it. */
  readonly deposeEveryMs?: number;
  /** Mean time between outages that kill all controllers simultaneously. */
  readonly controllerOutageEveryMs?: number;
  readonly freezeEveryMs: number;
  readonly dropConnectionEveryMs: number;
  readonly disk: DiskSpeed;
  /** Mean time between disk faults. */
  readonly diskFaultEveryMs: number;
  readonly diskFaults: readonly DiskFaultKind[];
  /** Mean time between voter set changes. */
  readonly changeVotersEveryMs: number;
  /**
   * Additional faults that affect one node for a limited time, such as a slow or full disk. None by default.
   */
  readonly nodeFaults?: NodeFaultPlan;
}

/** The nodes of a run and the faults injected into them. */
export interface ClusterPlan {
  readonly nodes: readonly ClusterNodePlan[];
  /** Whether the voter set is stored in the metadata log rather than in each node's config. */
  readonly hasDynamicVoters: boolean;
  /** Initial feature levels. Features that are not listed start at their latest level. */
  readonly features?: Readonly<Record<string, number>>;
  /** Additional records written when the cluster is formatted. */
  readonly bootstrapRecords?: readonly MetadataRecord[];
  readonly faults: ClusterFaults;
  /** Settings applied to every node. */
  readonly settings: Readonly<Record<string, string>>;
  /**
   * Multiplies the number of events between checks that visit every node; 1 by default. A large cluster has
   * proportionally more events, so checking as often as in a small one would take quadratic time.
   */
  readonly checkStride?: number;
}

/** All parameters of a run, fixed before it starts. */
export interface ClusterScenario extends ClusterPlan {
  readonly name: ClusterScenarioName;
  readonly clients: number;
  /** Mean pause between a client's requests. */
  readonly pauseMs: number;
  /** How long a quorum leader that has lost its followers may keep acting as leader. */
  readonly staleLeaderMs: number;
}

export function isClusterScenario(name: string): name is ClusterScenarioName {
  return CLUSTER_SCENARIOS.some((scenario) => scenario === name);
}

/** Generates a scenario deterministically from the state of `random`. */
export function drawClusterScenario(
  name: ClusterScenarioName,
  nodeCount: number,
  random: Random,
): ClusterScenario {
  const fetchTimeoutMs = random.pick([800, 2_000]);
  const disk = random.pick(['fast', 'fast', 'busy', 'slow'] as const);
  // An election never completes if a flush takes longer than the election timeout.
  const electionTimeoutMs = disk === 'fast' ? random.pick([200, 1_000]) : 1_000;
  const scenario: ClusterScenario = {
    name,
    nodes: drawNodes(nodeCount, random),
    hasDynamicVoters: random.chance(0.5) || name === 'cluster-voters',
    clients: random.between(1, 4),
    pauseMs: random.pick([10, 50, 200]),
    faults: {
      stopEveryMs: random.pick([0, 2_000, 4_000, 10_000]),
      powerShare: random.pick([0, 0.4]),
      killShare: random.pick([0.3, 0.6]),
      downMs: random.pick([[200], [200, 3_000], [12_000]]),
      partitionEveryMs: random.pick([0, 1_500, 5_000]),
      freezeEveryMs: random.pick([0, 0, 3_000]),
      dropConnectionEveryMs: random.pick([0, 500, 3_000]),
      disk,
      ...drawDiskFaults(name, random),
      changeVotersEveryMs: name === 'cluster-voters' ? random.pick([100, 500, 2_000]) : 0,
    },
    settings: {
      'controller.quorum.election.timeout.ms': String(electionTimeoutMs),
      'controller.quorum.election.backoff.max.ms': String(electionTimeoutMs),
      'controller.quorum.fetch.timeout.ms': String(fetchTimeoutMs),
      'controller.quorum.request.timeout.ms': random.pick(['700', '2000']),
      'broker.heartbeat.interval.ms': '400',
      'broker.session.timeout.ms': random.pick(['1500', '3000']),
      'metadata.log.max.record.bytes.between.snapshots': random.pick(['1500', '6000', '20971520']),
      'metadata.max.retention.bytes': random.pick(['1', '10000', '104857600']),
      'metadata.max.idle.interval.ms': '1000',
      'internal.metadata.delete.delay.millis': random.pick(['0', '60000']),
      'request.timeout.ms': '10000',
      ...(name === 'cluster-voters'
        ? { 'controller.quorum.auto.join.enable': random.pick(['true', 'false']) }
        : {}),
    },
    staleLeaderMs: 2 * fetchTimeoutMs + 1_000,
  };
  const deposeEveryMs = random.pick([0, 0, 2_000]);
  const controllerOutageEveryMs = random.pick([0, 0, 0, 0, 5_000]);
  return { ...scenario, faults: { ...scenario.faults, deposeEveryMs, controllerOutageEveryMs } };
}

function drawDiskFaults(
  name: ClusterScenarioName,
  random: Random,
): Pick<ClusterFaults, 'diskFaultEveryMs' | 'diskFaults'> {
  if (name !== 'cluster-disks') return { diskFaultEveryMs: 0, diskFaults: [] };
  const diskFaults = random.chance(0.5)
    ? RECOVERABLE_DISK_FAULTS
    : [...RECOVERABLE_DISK_FAULTS, ...FATAL_DISK_FAULTS];
  return { diskFaultEveryMs: random.pick([300, 1_500]), diskFaults };
}

/** The first nodes are controllers. At least one node is a broker. */
function drawNodes(count: number, random: Random): ClusterNodePlan[] {
  const controllers = Math.min(CONTROLLERS, count);
  return Array.from({ length: count }, (_, i) => {
    const isController = i < controllers;
    return {
      id: i + 1,
      isController,
      isBroker: !isController || count === controllers || random.chance(0.5),
    };
  });
}
