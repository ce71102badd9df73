import type { Random } from '../../src/base/random.ts';
import { ELR_FEATURE } from '../../src/metadata/features/supported-features.ts';
import type { ClusterFaults } from '../cluster/cluster-scenario.ts';
import { NODE_FAULTS } from '../cluster/node-fault-kinds.ts';
import { REPLICATION_FACTOR, type ReplicationScenario } from '../replication/replication-scenario.ts';

/** Scenario that checks availability with default timeouts and one fault at a time. */
export const AVAILABILITY_SCENARIO = 'availability' as const;

const CONTROLLERS = 3;
const TOPIC = 't0';

export const NO_RANDOM_FAULTS: ClusterFaults = {
  stopEveryMs: 0,
  powerShare: 0,
  killShare: 0,
  // How long a supervisor takes to restart a node that has exited.
  downMs: [10_000],
  partitionEveryMs: 0,
  freezeEveryMs: 0,
  dropConnectionEveryMs: 0,
  disk: 'fast',
  diskFaultEveryMs: 0,
  diskFaults: [],
  changeVotersEveryMs: 0,
};

/**
 * Generates a scenario with default timeouts. Clients are slow so that minutes of virtual time are cheap to
 * simulate.
 * @param brokers at least `REPLICATION_FACTOR`; chosen at random if undefined
 */
export function drawAvailabilityScenario(brokers: number | undefined, random: Random): ReplicationScenario {
  // Either all controllers are dedicated or all are also brokers.
  const dedicatedControllers = random.pick([0, 0, CONTROLLERS]);
  const nodeCount =
    dedicatedControllers + (brokers ?? random.between(REPLICATION_FACTOR, REPLICATION_FACTOR + 1));
  const hasElr = random.chance(0.7);
  const minInsyncReplicas = random.between(1, 2);
  const partitions = random.between(2, 4);
  return {
    nodes: Array.from({ length: nodeCount }, (_, i) => ({
      id: i + 1,
      isController: i < CONTROLLERS,
      isBroker: i >= dedicatedControllers,
    })),
    hasDynamicVoters: random.chance(0.5),
    features: { [ELR_FEATURE]: hasElr ? 1 : 0 },
    faults: NO_RANDOM_FAULTS,
    episodes: [...NODE_FAULTS, 'graceful-restart', 'freeze', 'kill', 'power'],
    settings: { 'metadata.max.idle.interval.ms': random.pick(['2000', '5000']) },
    replicationFactor: REPLICATION_FACTOR,
    // A node loses data only while all other replicas are in sync, so every acknowledged write must survive.
    losses: 'kills',
    hasElr,
    topics: [{ name: TOPIC, partitions, minInsyncReplicas, hasUncleanElections: false }],
    offsetsMinInsyncReplicas: minInsyncReplicas,
    requestTimeoutMs: 30_000,
    reassignEveryMs: 0,
    directoryMovesEveryMs: 0,
    corruptionEveryMs: 0,
    writers: [
      {
        id: 0,
        topic: TOPIC,
        partitions,
        acks: -1,
        idempotent: true,
        maxInFlight: 5,
        codec: 0,
        burst: 3,
        pauseMs: 2_000,
        lingerMs: 5,
        valueBytes: 100,
        largeShare: 0,
        deliveryTimeoutMs: 120_000,
      },
    ],
    readers: [
      { topic: TOPIC, partitions, maxWaitMs: 500, maxBytes: 1_048_576, pauseMs: 2_000, resetsOffset: false },
    ],
    epochReaders: [],
    groupReaders: [],
    offsetCommitters: [],
  };
}
