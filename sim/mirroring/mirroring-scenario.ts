import type { Random } from '../../src/base/random.ts';
import { ELR_FEATURE } from '../../src/metadata/features/supported-features.ts';
import { FATAL_DISK_FAULTS, RECOVERABLE_DISK_FAULTS } from '../broker/scenario.ts';
import type { ClusterFaults } from '../cluster/cluster-scenario.ts';
import { withNodeFaults } from '../cluster/node-fault-plan.ts';
import {
  cleanerSettings,
  COMPACTED_TOPIC,
  compactedTopicConfigs,
  type CompactionPlan,
} from '../replication/compacted-topic.ts';
import type { ReplicatedClusterPlan } from '../replication/replicated-cluster.ts';
import {
  drawFaults,
  drawSettings,
  type LossModel,
  type ReplicatedTopicPlan,
} from '../replication/replication-scenario.ts';

/** Scenario in which one cluster mirrors another. */
export const MIRRORING_SCENARIO = 'mirroring' as const;

export const MIRROR = 'm';
export const OFFSETS_TOPIC = '__consumer_offsets';
/** Has transactions, retention and DeleteRecords. `injectDiskFault` selects files by the prefix. */
export const MAIN_TOPIC = 'topic-main';
/** Has no transactions, so that it may be truncated or recreated. */
export const PLAIN_TOPIC = 'topic-plain';

const HAZARDS = ['unclean-election', 'recreation', 'record-expiry', 'tombstone-expiry'] as const;
const DAY_MS = 86_400_000;
const COMPACTION_PAUSE_MS = 60;

/** Something that the source does, and that a mirror cannot follow. */
type Hazard = (typeof HAZARDS)[number];

export interface SidePlan extends ReplicatedClusterPlan {
  readonly clientPrefix: string;
  readonly minInsyncReplicas: number;
  readonly reassignEveryMs: number;
}

/** All parameters of a run, fixed before it starts. An interval is a mean, and 0 disables its action. */
export interface MirroringScenario {
  readonly source: SidePlan;
  readonly destination: SidePlan;
  /** Those that are not in `source.topics` are created later. */
  readonly topics: readonly ReplicatedTopicPlan[];
  readonly compaction: CompactionPlan | null;
  readonly hazard: Hazard | null;
  /** Without `bootstrap.servers`. */
  readonly mirrorSettings: Readonly<Record<string, string>>;
  readonly linkFaultEveryMs: number;
  readonly cutover: 'promote' | 'failover';
  /**
   * The state of the source at the cutover. With `settled`, the random faults stop first and the mirror must
   * catch up. With `lost`, the source fails permanently.
   */
  readonly ending: 'settled' | 'draining' | 'writing' | 'lost';
  /** Whether the faults last through the cutover and the first local writes. Otherwise they end early. */
  readonly hasLastingFaults: boolean;
  /** Whether the source finally mirrors its topics back in place. */
  readonly failsBack: boolean;
}

/** Generates a scenario deterministically from the state of `random`. */
export function drawMirroringScenario(random: Random): MirroringScenario {
  const hazard = random.chance(0.6) ? random.pick(HAZARDS) : null;
  const isUnclean = hazard === 'unclean-election';
  const source = drawSide('s', isUnclean ? 2 : random.pick([1, 2, 2, 3]), isUnclean, random);
  const destination = drawSide('d', random.pick([1, 2, 2, 3, 3]), false, random);
  const deleteRetentionMs = hazard === 'tombstone-expiry' ? random.pick([600, 1_500]) : DAY_MS;
  const compaction =
    hazard === 'tombstone-expiry' || random.chance(0.4)
      ? { pauseMs: COMPACTION_PAUSE_MS, deleteRetentionMs }
      : null;
  const topics = drawTopics(source, { hazard, compaction }, random);
  const hasLateTopic = !isUnclean && hazard !== 'recreation';
  const cutover = random.pick(['promote', 'failover'] as const);
  const usualEnding = cutover === 'promote' ? 'draining' : 'lost';
  const scenario: Omit<MirroringScenario, 'failsBack'> = {
    source: { ...source, topics: topics.filter(({ name }) => name !== PLAIN_TOPIC || !hasLateTopic) },
    destination,
    topics,
    compaction,
    hazard,
    mirrorSettings: {
      'sync.interval.ms': random.pick(['300', '1000']),
      'replication.factor': String(destination.replicationFactor),
      'topic.config.min.insync.replicas': String(destination.minInsyncReplicas),
      'topic.config.unclean.leader.election.enable': 'false',
      'topic.config.segment.ms': '500',
      retention: random.chance(0.2) ? 'local' : 'source',
      ...(random.chance(0.85) ? { 'request.timeout.ms': '2000' } : {}),
      ...(random.chance(0.25) ? { 'throttle.bytes.per.second': random.pick(['5000', '20000']) } : {}),
      ...(random.chance(0.4) ? { 'skip.expired.topics': MAIN_TOPIC } : {}),
    },
    linkFaultEveryMs: random.pick([0, 400, 1_200]),
    cutover,
    ending: random.pick(['settled', 'writing', usualEnding, usualEnding] as const),
    hasLastingFaults: random.chance(0.85),
  };
  const canFailBack = hazard === null && scenario.ending !== 'lost';
  return { ...scenario, failsBack: canFailBack && random.chance(0.4) };
}

/** Both sides use the same node IDs, as real clusters often do. */
function drawSide(
  prefix: string,
  replicationFactor: number,
  hasDedicatedController: boolean,
  random: Random,
): SidePlan {
  const losses = replicationFactor === 3 && random.chance(0.7) ? 'losses' : 'kills';
  const minInsyncReplicas = replicationFactor === 3 ? 2 : 1;
  const reassignEveryMs = random.chance(0.25) ? 700 : 0;
  const firstBroker = hasDedicatedController || random.chance(0.3) ? 1 : 0;
  const length = firstBroker + replicationFactor + Math.sign(reassignEveryMs);
  const controllers = length >= 3 && random.chance(0.3) ? 3 : 1;
  const faults = drawSideFaults(losses, controllers, random);
  const plan: SidePlan = {
    clientPrefix: `${prefix}-`,
    nodes: Array.from({ length }, (_, i) => ({
      id: i + 1,
      host: `${prefix}${i + 1}`,
      isController: i < controllers,
      isBroker: i >= firstBroker,
    })),
    replicationFactor,
    minInsyncReplicas,
    reassignEveryMs,
    losses,
    faults,
    topics: [],
    checkStride: 5,
    hasDynamicVoters: false,
    features: { [ELR_FEATURE]: 1 },
    requestTimeoutMs: 1_000,
    settings: {
      ...drawSettings({ replicationFactor, offsetsMinInsyncReplicas: minInsyncReplicas, faults }, random),
      ...cleanerSettings({ pauseMs: COMPACTION_PAUSE_MS, deleteRetentionMs: DAY_MS }),
      'num.replica.fetchers': '1',
      'replica.fetch.wait.max.ms': '400',
      'replica.fetch.backoff.ms': '200',
      'log.initial.task.delay.ms': '100',
      'log.retention.check.interval.ms': '500',
      'transaction.state.log.num.partitions': '1',
      'transaction.state.log.replication.factor': String(replicationFactor),
      'transaction.state.log.min.isr': String(minInsyncReplicas),
      'transaction.abort.timed.out.transaction.cleanup.interval.ms': '300',
    },
  };
  // Some node faults need a peer.
  return length === 1 ? plan : withNodeFaults(plan, random.uint32(), 2);
}

function drawSideFaults(losses: LossModel, controllers: number, random: Random): ClusterFaults {
  // A record is mirrored only while both clusters work, so each has fewer faults than in other scenarios.
  return {
    ...drawFaults(losses, random),
    stopEveryMs: random.pick([700, 1_500, 4_000]),
    downMs: random.pick([[50], [50, 1_000]]),
    partitionEveryMs: random.pick([0, 0, 3_000]),
    isolateEveryMs: random.pick([0, 0, 2_000]),
    deposeEveryMs: controllers > 1 ? random.pick([0, 2_000]) : 0,
    disk: random.chance(0.15) ? 'busy' : 'fast',
    // A disk fault can make a node exit without regard to `FaultBudget`.
    diskFaultEveryMs: losses === 'kills' && random.chance(0.3) ? 1_000 : 0,
    diskFaults: [...RECOVERABLE_DISK_FAULTS, ...FATAL_DISK_FAULTS],
  };
}

function drawTopics(
  { minInsyncReplicas }: SidePlan,
  { hazard, compaction }: Pick<MirroringScenario, 'hazard' | 'compaction'>,
  random: Random,
): ReplicatedTopicPlan[] {
  const common = { partitions: 1, minInsyncReplicas, hasUncleanElections: false };
  const configs = {
    'segment.ms': '500',
    'retention.bytes': random.pick(hazard === 'record-expiry' ? ['-1', '1500'] : ['-1', '-1', '6000']),
    'message.timestamp.type': random.pick(['CreateTime', 'CreateTime', 'LogAppendTime']),
  };
  const topics: ReplicatedTopicPlan[] = [
    { ...common, name: MAIN_TOPIC, partitions: random.pick([1, 1, 2]), configs },
    { ...common, name: PLAIN_TOPIC, hasUncleanElections: hazard === 'unclean-election' },
  ];
  if (compaction === null) return topics;
  const compacted = {
    ...compactedTopicConfigs(compaction),
    'min.insync.replicas': String(minInsyncReplicas),
  };
  return [...topics, { ...common, name: COMPACTED_TOPIC, configs: compacted }];
}
