import type { Random } from '../../src/base/random.ts';
import { ELR_FEATURE } from '../../src/metadata/features/supported-features.ts';
import type { ClusterFaults } from '../cluster/cluster-scenario.ts';
import type { ReplicatedClusterPlan } from '../replication/replicated-cluster.ts';
import { drawNodes, drawSettings, REPLICATION_FACTOR } from '../replication/replication-scenario.ts';
import type { WriterPlan } from '../replication/writer.ts';

export const BALANCER_SCENARIO = 'balancer' as const;

export const HEAL_DELAY_MS = 1_500;
export const SETTLE_DELAY_MS = 400;
export const CHECK_INTERVAL_MS = 200;
/** The topic that may be deleted. */
export const SCRATCH_TOPIC = 'scratch';

/** Leaves enough for the replication factor after one is destroyed and another drained. */
const BROKERS = REPLICATION_FACTOR + 2;

/** Each of these gives the balancer work. */
const CAUSES = ['add-broker', 'destroy-broker', 'drain', 'fill-disk', 'long-outage'] as const;
const DISTURBANCES = [
  'reassign',
  'throttle',
  'maintenance',
  'change-mode',
  'delete-topic',
  'restart',
] as const;
export type Step = (typeof CAUSES | typeof DISTURBANCES)[number] | 'failover';

export interface BalancerScenario extends ReplicatedClusterPlan {
  readonly hasElr: boolean;
  readonly maxMovesPerBroker: number;
  /** Null if the bytes are ignored, so that only the counts are balanced. */
  readonly toleranceBytes: number | null;
  readonly steps: readonly Step[];
  /** These fill the partitions unevenly before the first step. */
  readonly loaders: readonly WriterPlan[];
  readonly writer: WriterPlan;
}

export function drawBalancerScenario(random: Random): BalancerScenario {
  const hasElr = random.chance(0.7);
  const rackCount = random.pick([0, 0, 2, 3, 4]);
  const nodes = drawNodes(BROKERS, random, 3).map((node) =>
    rackCount === 0 ? node : { ...node, rack: `r${random.below(rackCount)}` },
  );
  const replicationFactor = random.between(2, REPLICATION_FACTOR);
  const topic = { minInsyncReplicas: replicationFactor - 1, hasUncleanElections: false };
  const partitions = random.between(4, 6);
  const maxMovesPerBroker = random.between(1, 2);
  const toleranceBytes = random.pick([null, 20_000, 20_000]);
  const faults = drawFaults(random);
  return {
    nodes,
    hasElr,
    replicationFactor,
    maxMovesPerBroker,
    toleranceBytes,
    faults,
    hasDynamicVoters: random.chance(0.5),
    features: { [ELR_FEATURE]: Number(hasElr) },
    losses: 'kills',
    requestTimeoutMs: 2_000,
    checkStride: 3,
    topics: [
      { ...topic, name: 't', partitions },
      { ...topic, name: SCRATCH_TOPIC, partitions: 2 },
    ],
    steps: drawSteps(random),
    loaders: [loader(0, 't', partitions), loader(1, 't', random.between(1, 3)), loader(2, SCRATCH_TOPIC, 2)],
    writer: { ...loader(3, 't', partitions), pauseMs: 250, valueBytes: 10 },
    settings: {
      ...drawSettings({ replicationFactor, offsetsMinInsyncReplicas: 1, faults }, random),
      'controller.quorum.election.timeout.ms': '300',
      'controller.quorum.election.backoff.max.ms': '300',
      'controller.quorum.fetch.timeout.ms': '1000',
      'broker.heartbeat.interval.ms': '300',
      'broker.session.timeout.ms': '1000',
      'metadata.max.idle.interval.ms': '5000',
      'replica.lag.time.max.ms': '1500',
      'replica.fetch.wait.max.ms': '700',
      'replica.fetch.backoff.ms': '200',
      'replica.fetch.max.bytes': '50000',
      'num.replica.fetchers': '1',
      'replication.quota.window.num': '2',
      'log.segment.delete.delay.ms': '0',
      'odradek.disk.headroom.bytes': '0',
      'odradek.balancer.mode': 'auto',
      'odradek.balancer.interval.ms': String(CHECK_INTERVAL_MS),
      'odradek.balancer.heal.delay.ms': String(HEAL_DELAY_MS),
      'odradek.balancer.settle.delay.ms': String(SETTLE_DELAY_MS),
      'odradek.balancer.max.moves.per.broker': String(maxMovesPerBroker),
      'odradek.balancer.throttle.bytes.per.second': random.pick(['100000', '1000000']),
      'odradek.balancer.tolerance.bytes': String(toleranceBytes ?? 2 ** 40),
    },
  };
}

/** Starts with a cause, so that there are moves to disturb. */
function drawSteps(random: Random): Step[] {
  const steps: Step[] = [...new Set([random.pick(CAUSES), random.pick(CAUSES)])];
  for (const step of ['failover', 'reassign', random.pick(DISTURBANCES), random.pick(DISTURBANCES)] as const)
    steps.splice(random.between(1, steps.length), 0, step);
  return steps;
}

/** Only the steps stop nodes. */
function drawFaults(random: Random): ClusterFaults {
  return {
    stopEveryMs: 0,
    powerShare: 0,
    killShare: 0,
    downMs: [50],
    partitionEveryMs: 0,
    freezeEveryMs: 0,
    dropConnectionEveryMs: random.pick([0, 500]),
    disk: random.pick(['fast', 'fast', 'busy'] as const),
    diskFaultEveryMs: 0,
    diskFaults: [],
    changeVotersEveryMs: 0,
  };
}

function loader(id: number, topic: string, partitions: number): WriterPlan {
  return {
    id,
    topic,
    partitions,
    acks: -1,
    idempotent: true,
    maxInFlight: 5,
    codec: 0,
    burst: 1,
    pauseMs: 10,
    lingerMs: 0,
    valueBytes: 40_000,
    largeShare: 0,
    deliveryTimeoutMs: 20_000,
  };
}
