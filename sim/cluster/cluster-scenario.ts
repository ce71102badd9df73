import type { Random } from '../../src/base/random.ts';
import type { MetadataRecord } from '../../src/metadata/metadata-record.ts';
import type { NodeFaultPlan } from './node-fault-kinds.ts';
import { BREAKING, type DiskPace, type DiskTrouble, SHORTAGES } from '../scenario.ts';

/**
 * Names of the scenarios in which several nodes form a cluster; in `cluster-disks` their disks are full now
 * and then, or fail; in `cluster-voters` controllers leave the quorum and join it.
 */
export const CLUSTER_SCENARIOS = ['cluster', 'cluster-disks', 'cluster-voters'] as const;

/** Name of such a scenario. */
export type ClusterScenarioName = (typeof CLUSTER_SCENARIOS)[number];

/** Nodes of a cluster where nothing else is asked for. */
export const DEFAULT_NODES = 5;
const CONTROLLERS = 3;

/** A node of the cluster. */
export interface ClusterNodePlan {
  readonly id: number;
  readonly isController: boolean;
  readonly isBroker: boolean;
  readonly rack?: string;
}

/** What goes wrong in a cluster. Means are in virtual ms; 0 means never. */
export interface ClusterFaults {
  /** Mean time between stops of a node. */
  readonly stopEveryMs: number;
  /** Of the stops: shares of a loss of power and of a killed process; the rest are in good order. */
  readonly powerShare: number;
  readonly killShare: number;
  /** Of the losses of power: share of those after which a node that is no controller has an empty disk. */
  readonly diskLossShare?: number;
  /** Mean time between failures of the second log directory of a broker; only where brokers have one. */
  readonly directoryFailsEveryMs?: number;
  /** A stopped node is down for up to one of these times. */
  readonly downMs: readonly number[];
  /** Mean time between periods in which a way between nodes is cut, or all is slow. */
  readonly cutEveryMs: number;
  /** Mean time between periods in which a node reaches no other and clients reach it. */
  readonly isolateEveryMs?: number;
  /** Mean time between partitions that isolate the active controller until another has replaced it. */
  readonly deposeEveryMs?: number;
  /** Mean time between outages that kill all controllers together. */
  readonly controllerOutageEveryMs?: number;
  readonly freezeEveryMs: number;
  readonly dropConnectionEveryMs: number;
  readonly disk: DiskPace;
  /** Mean time between periods in which the disk of a node fails. */
  readonly diskTroubleEveryMs: number;
  readonly diskTroubles: readonly DiskTrouble[];
  /** Mean time between changes of the voters. */
  readonly changeVotersEveryMs: number;
  /** Faults that a node has to ride out while it keeps running; none if left out. */
  readonly nodeFaults?: NodeFaultPlan;
}

/** The nodes of a run and what happens to them. */
export interface ClusterPlan {
  readonly nodes: readonly ClusterNodePlan[];
  /** True if the voters are in the metadata log, and not in the settings of each node. */
  readonly hasDynamicVoters: boolean;
  /** Levels of features that the cluster begins with; the newest where none is named. */
  readonly features?: Readonly<Record<string, number>>;
  /** What the cluster is formatted with, besides its features. */
  readonly bootstrapRecords?: readonly MetadataRecord[];
  readonly faults: ClusterFaults;
  /** Of every node. */
  readonly settings: Readonly<Record<string, string>>;
}

/** Everything about a run that is decided before it starts. */
export interface ClusterScenario extends ClusterPlan {
  readonly name: ClusterScenarioName;
  readonly clients: number;
  /** Mean pause of a client between two requests, ms. */
  readonly pauseMs: number;
  /** For so long a leader that lost its followers may take itself for one, ms. */
  readonly staleLeaderMs: number;
}

/** True for the name of such a scenario. */
export function isClusterScenario(name: string): name is ClusterScenarioName {
  return CLUSTER_SCENARIOS.some((scenario) => scenario === name);
}

/** Draws a scenario's details; the same generator state gives the same. */
export function drawClusterScenario(
  name: ClusterScenarioName,
  nodeCount: number,
  random: Random,
): ClusterScenario {
  const fetchTimeoutMs = random.pick([800, 2_000]);
  const disk = random.pick(['fast', 'fast', 'busy', 'slow'] as const);
  // An election on a disk that flushes for longer than its timeout has no end.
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
      cutEveryMs: random.pick([0, 1_500, 5_000]),
      freezeEveryMs: random.pick([0, 0, 3_000]),
      dropConnectionEveryMs: random.pick([0, 500, 3_000]),
      disk,
      ...drawDiskTrouble(name, random),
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

function drawDiskTrouble(
  name: ClusterScenarioName,
  random: Random,
): Pick<ClusterFaults, 'diskTroubleEveryMs' | 'diskTroubles'> {
  if (name !== 'cluster-disks') return { diskTroubleEveryMs: 0, diskTroubles: [] };
  const diskTroubles = random.chance(0.5) ? SHORTAGES : [...SHORTAGES, ...BREAKING];
  return { diskTroubleEveryMs: random.pick([300, 1_500]), diskTroubles };
}

/** The first nodes are controllers; there is always a broker. */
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
