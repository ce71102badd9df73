import { Random } from '../../src/base/random.ts';
import { BalancerRun } from '../balancer/balancer-run.ts';
import { BALANCER_SCENARIO, drawBalancerScenario } from '../balancer/balancer-scenario.ts';
import { BrokerRun, type CrashPoint } from '../broker/broker-run.ts';
import { CompactionRun } from '../broker/compaction-run.ts';
import { clusterCheckers } from '../checkers/cluster/cluster-checkers.ts';
import { ClusterRun } from '../cluster/cluster-run.ts';
import {
  type ClusterScenarioName,
  DEFAULT_NODE_COUNT,
  drawClusterScenario,
  isClusterScenario,
} from '../cluster/cluster-scenario.ts';
import { withNodeFaults } from '../cluster/node-fault-plan.ts';
import { availabilityCheckers } from '../checkers/availability/availability-checkers.ts';
import { replicationCheckers } from '../checkers/replication/replication-checkers.ts';
import { transactionCheckers } from '../checkers/transactions/transaction-checkers.ts';
import { FollowerRun } from '../broker/follower-run.ts';
import { GroupRun } from '../groups/group-run.ts';
import { drawGroupScenario, type GroupScenarioName, isGroupScenario } from '../groups/group-scenario.ts';
import { ImageConsistencyChecker } from '../checkers/cluster/image-consistency.ts';
import { SingleControllerChecker } from '../checkers/cluster/single-controller.ts';
import { LimitsRun } from '../limits/limits-run.ts';
import { drawLimitsScenario, LIMITS_SCENARIO } from '../limits/limits-scenario.ts';
import { localWriteCheckers } from '../checkers/mirroring/local-writes.ts';
import { MirroringRun } from '../mirroring/mirroring-run.ts';
import { drawMirroringScenario, MIRRORING_SCENARIO } from '../mirroring/mirroring-scenario.ts';
import { guaranteesDurability, durableTopicsOf, topicOf } from '../replication/replication-scenario.ts';
import { withVariants } from '../replication/cluster-variants.ts';
import {
  drawReplicatedScenario,
  isReplicatedScenario,
  LONG_SCENARIOS,
  type ReplicatedScenarioName,
} from '../replication/scenario-catalog.ts';
import { ReplicationRun } from '../replication/replication-run.ts';
import {
  drawScenario,
  OPT_IN_SCENARIOS,
  CRASH_POINT_OVERRIDES,
  type Scenario,
  SCENARIOS,
  type ScenarioName,
} from '../broker/scenario.ts';
import { shareCheckers } from '../checkers/share/share-checkers.ts';
import { ShareRun } from '../share/share-run.ts';
import { drawShareScenario, SHARE_SCENARIO } from '../share/share-scenario.ts';
import { tieringCheckers } from '../checkers/tiering/tiering-checkers.ts';
import { TieringRun } from '../tiering/tiering-run.ts';
import { drawTieringScenario, TIERING_SCENARIO } from '../tiering/tiering-scenario.ts';
import { TransactionRun } from '../transactions/transaction-run.ts';
import { drawTransactionScenario, TRANSACTION_SCENARIO } from '../transactions/transaction-scenario.ts';
import { PRODUCERS_PER_INCARNATION } from '../broker/simulated-topic.ts';
import { World } from '../core/world.ts';

export type AnyScenarioName =
  | ScenarioName
  | GroupScenarioName
  | ClusterScenarioName
  | ReplicatedScenarioName
  | typeof BALANCER_SCENARIO
  | typeof LIMITS_SCENARIO
  | typeof MIRRORING_SCENARIO
  | typeof SHARE_SCENARIO
  | typeof TIERING_SCENARIO
  | typeof TRANSACTION_SCENARIO;

export interface SimulationOptions {
  /** Fully determines the run; 0 to 2^32-1. */
  readonly seed: number;
  /** If omitted, the seed selects a scenario. */
  readonly scenario?: AnyScenarioName | undefined;
  /**
   * Number of nodes in cluster scenarios (5 by default), or of brokers in scenarios with replicated
   * partitions (random by default).
   */
  readonly nodes?: number | undefined;
  /**
   * Number of events with fault injection, excluding healing and the audit. The default depends on the
   * scenario.
   */
  readonly events?: number | undefined;
  /**
   * Whether to check the broker's internal invariants, caught assertions and error log; true by default. If
   * false, only externally observable violations are detected.
   */
  readonly checkInternals?: boolean | undefined;
  /**
   * Crashes the machine at this disk operation and injects no other faults. Runs of the same seed are
   * identical up to their crash points. Null disables the crash as well. If omitted, the scenario's own
   * faults apply. Only scenarios that use `BrokerRun` support this.
   */
  readonly crashAt?: CrashPoint | null | undefined;
  /** Receives each trace line as it is produced. */
  readonly print?: ((line: string) => void) | undefined;
}

export interface SimulationResult {
  readonly seed: number;
  readonly scenario: AnyScenarioName;
  /** Null if every invariant held. */
  readonly failure: Error | null;
  /** Hash of the entire trace, which is identical for two runs of the same seed. */
  readonly hash: string;
  readonly events: number;
  readonly virtualMs: number;
  readonly acknowledged: number;
  readonly observed: number;
  /** The operations that modified the disk, in order; empty if the scenario does not track them. */
  readonly operations: readonly string[];
  /** See `World.coverage`. */
  readonly coverage: Readonly<Record<string, number>>;
  /** The end of the trace, oldest line first. */
  readonly lastLines: readonly string[];
}

const DEFAULT_EVENTS = 2_000;
const DEFAULT_CLUSTER_EVENTS = 12_000;
const DEFAULT_REPLICATION_EVENTS = 8_000;
const DEFAULT_SHARE_EVENTS = 6_500;
const DEFAULT_MIRRORING_EVENTS = 6_000;
const DEFAULT_LONG_EVENTS = 25_000;
/** Leaves most events of a run to the share group. */
const SHARE_VARIANT_PAUSE_MS = 300;
const REPORTED_TRACE_LINES = 60;

/** Runs one seed to completion. Failures of the simulated system are returned in `failure`, never thrown. */
export async function simulate(options: SimulationOptions): Promise<SimulationResult> {
  const random = new Random(options.seed);
  // Always draw a scenario, so that a seed behaves the same when its scenario is named explicitly.
  const drawn = random.pick(SCENARIOS.filter((candidate) => !OPT_IN_SCENARIOS.includes(candidate)));
  const name = options.scenario ?? drawn;
  if (isGroupScenario(name)) return simulateGroups(options, name, random);
  if (isClusterScenario(name)) return simulateCluster(options, name, random);
  if (isReplicatedScenario(name)) return simulateReplication(options, name, random);
  if (name === TRANSACTION_SCENARIO) return simulateTransactions(options, random);
  if (name === SHARE_SCENARIO) return simulateShareGroup(options, random);
  if (name === TIERING_SCENARIO) return simulateTiering(options, random);
  if (name === MIRRORING_SCENARIO) return simulateMirroring(options, random);
  if (name === BALANCER_SCENARIO) return simulateBalancer(options, random);
  if (name === LIMITS_SCENARIO) return simulateLimits(options, random);
  const scenario = scenarioOf(options, name, random.fork());
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent: (producer) => scenario.producers[producer % PRODUCERS_PER_INCARNATION]?.idempotent ?? false,
    hasRetention: (partition) => hasRetention(scenario, partition),
    checkInternals: options.checkInternals ?? true,
  });
  const events = options.events ?? DEFAULT_EVENTS;
  let operations: readonly string[] = [];
  await world.run(async () => {
    if (name === 'follower') await new FollowerRun(world).run(events);
    else if (name === 'compaction') {
      const run = new CompactionRun(world);
      operations = run.operations;
      await run.run(events);
    } else {
      const run = new BrokerRun(world, scenario, options.crashAt);
      operations = run.operations;
      await run.run(events);
    }
  });
  return {
    ...commonResult(world, options.seed, name),
    acknowledged: world.counts.get('acknowledged') ?? 0,
    observed: world.counts.get('observed') ?? 0,
    operations,
  };
}

function commonResult(world: World, seed: number, scenario: SimulationResult['scenario']) {
  return {
    seed,
    scenario,
    failure: world.failure,
    hash: world.trace.hash,
    events: world.clock.eventsRun,
    virtualMs: world.clock.monotonicMs(),
    coverage: world.coverage,
    lastLines: world.trace.last(REPORTED_TRACE_LINES),
  };
}

/** In the result, `observed` counts offset fetches and `acknowledged` counts all other accepted requests. */
async function simulateGroups(
  options: SimulationOptions,
  name: GroupScenarioName,
  random: Random,
): Promise<SimulationResult> {
  const scenario = drawGroupScenario(name, random.fork());
  let acknowledged = 0;
  let observed = 0;
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent: () => false,
    hasRetention: () => false,
    checkInternals: options.checkInternals ?? true,
    groups: {
      retentionMs: scenario.retentionMs,
      onAccepted: (api) => {
        if (api === 'fetch') observed++;
        else acknowledged++;
      },
    },
  });
  await world.run(() => new GroupRun(world, scenario).run(options.events ?? DEFAULT_EVENTS));
  return { ...commonResult(world, options.seed, scenario.name), acknowledged, observed, operations: [] };
}

/** In the result, `acknowledged` counts metadata changes and `observed` counts images. */
async function simulateCluster(
  options: SimulationOptions,
  name: ClusterScenarioName,
  random: Random,
): Promise<SimulationResult> {
  const scenario = drawClusterScenario(name, options.nodes ?? DEFAULT_NODE_COUNT, random.fork());
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent: () => false,
    hasRetention: () => false,
    checkInternals: options.checkInternals ?? true,
    checkers: clusterCheckers(scenario),
  });
  await world.run(() => new ClusterRun(world, scenario).run(options.events ?? DEFAULT_CLUSTER_EVENTS));
  return {
    ...commonResult(world, options.seed, scenario.name),
    acknowledged: world.counts.get('change-acknowledged') ?? 0,
    observed: world.counts.get('image') ?? 0,
    operations: [],
  };
}

async function simulateReplication(
  options: SimulationOptions,
  name: ReplicatedScenarioName,
  random: Random,
): Promise<SimulationResult> {
  const scenario = drawReplicatedScenario(name, options, random.fork());
  const losslessTopicNames = durableTopicsOf(scenario);
  const isIdempotent = (producer: number): boolean => scenario.writers[producer]?.idempotent ?? false;
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent,
    hasRetention: () => false,
    checkInternals: options.checkInternals ?? true,
    checkers: [
      ...replicationCheckers({
        isIdempotent,
        isLossless: (partition) => losslessTopicNames.has(topicOf(partition)),
        areOffsetsLossless: guaranteesDurability(scenario, { hasUncleanElections: false }),
        hasElr: scenario.hasElr,
      }),
      ...availabilityCheckers(scenario),
    ],
  });
  await world.run(async () => {
    const events = LONG_SCENARIOS.some((long) => long === name)
      ? DEFAULT_LONG_EVENTS
      : DEFAULT_REPLICATION_EVENTS;
    await new ReplicationRun(world, scenario).run(options.events ?? events);
  });
  return {
    ...commonResult(world, options.seed, name),
    acknowledged: world.counts.get('acknowledged') ?? 0,
    observed: world.counts.get('observed') ?? 0,
    operations: [],
  };
}

/** In the result, `acknowledged` counts the records of committed transactions. */
async function simulateTransactions(options: SimulationOptions, random: Random): Promise<SimulationResult> {
  const drawn = withNodeFaults(drawTransactionScenario(options.nodes, random.fork()), options.seed);
  const scenario = withVariants(drawn, options.seed);
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent: () => true,
    hasRetention: () => false,
    checkInternals: options.checkInternals ?? true,
    checkers: transactionCheckers(),
  });
  await world.run(() =>
    new TransactionRun(world, scenario).run(options.events ?? DEFAULT_REPLICATION_EVENTS),
  );
  return {
    ...commonResult(world, options.seed, TRANSACTION_SCENARIO),
    acknowledged: world.counts.get('acknowledged') ?? 0,
    observed: world.counts.get('observed') ?? 0,
    operations: [],
  };
}

/** In the result, `observed` counts the deliveries of one or more records. */
async function simulateShareGroup(options: SimulationOptions, random: Random): Promise<SimulationResult> {
  const drawn = withNodeFaults(drawShareScenario(options.nodes, random.fork()), options.seed);
  const scenario = withVariants(drawn, options.seed, SHARE_VARIANT_PAUSE_MS);
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent: () => false,
    hasRetention: () => false,
    checkInternals: options.checkInternals ?? true,
    checkers: shareCheckers(scenario.group),
  });
  await world.run(() => new ShareRun(world, scenario).run(options.events ?? DEFAULT_SHARE_EVENTS));
  return {
    ...commonResult(world, options.seed, SHARE_SCENARIO),
    acknowledged: world.counts.get('acknowledged') ?? 0,
    observed: world.counts.get('share-acquired') ?? 0,
    operations: [],
  };
}

async function simulateTiering(options: SimulationOptions, random: Random): Promise<SimulationResult> {
  const scenario = withNodeFaults(drawTieringScenario(options.nodes, random.fork()), options.seed);
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent: () => true,
    hasRetention: () => true,
    checkInternals: options.checkInternals ?? true,
    checkers: tieringCheckers(scenario),
  });
  world.note(`scenario ${JSON.stringify(scenario)}`);
  await world.run(() => new TieringRun(world, scenario).run(options.events ?? DEFAULT_REPLICATION_EVENTS));
  return {
    ...commonResult(world, options.seed, TIERING_SCENARIO),
    acknowledged: world.counts.get('acknowledged') ?? 0,
    observed: world.counts.get('observed') ?? 0,
    operations: [],
  };
}

/** In the result, `observed` counts the mirrored records. */
async function simulateMirroring(options: SimulationOptions, random: Random): Promise<SimulationResult> {
  const scenario = drawMirroringScenario(random.fork());
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent: () => true,
    hasRetention: () => true,
    checkInternals: options.checkInternals ?? true,
    checkers: localWriteCheckers(),
  });
  world.note(`scenario ${JSON.stringify(scenario)}`);
  await world.run(() => new MirroringRun(world, scenario).run(options.events ?? DEFAULT_MIRRORING_EVENTS));
  return {
    ...commonResult(world, options.seed, MIRRORING_SCENARIO),
    acknowledged: world.counts.get('acknowledged') ?? 0,
    observed: world.coverage['copied record'] ?? 0,
    operations: [],
  };
}

async function simulateBalancer(options: SimulationOptions, random: Random): Promise<SimulationResult> {
  const scenario = drawBalancerScenario(random.fork());
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent: () => true,
    hasRetention: () => false,
    checkInternals: options.checkInternals ?? true,
    checkers: replicationCheckers({
      isIdempotent: () => true,
      isLossless: () => true,
      areOffsetsLossless: true,
      hasElr: scenario.hasElr,
    }),
  });
  world.note(`scenario ${JSON.stringify(scenario)}`);
  await world.run(() => new BalancerRun(world, scenario).run());
  return {
    ...commonResult(world, options.seed, BALANCER_SCENARIO),
    acknowledged: world.counts.get('acknowledged') ?? 0,
    observed: world.counts.get('observed') ?? 0,
    operations: [],
  };
}

async function simulateLimits(options: SimulationOptions, random: Random): Promise<SimulationResult> {
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent: () => false,
    hasRetention: () => false,
    checkInternals: options.checkInternals ?? true,
    checkers: [new ImageConsistencyChecker(), new SingleControllerChecker()],
  });
  const run = new LimitsRun(world, drawLimitsScenario(random.fork()));
  await world.run(() => run.run(options.events ?? DEFAULT_CLUSTER_EVENTS));
  return {
    ...commonResult(world, options.seed, LIMITS_SCENARIO),
    acknowledged: run.loads.reduce((sum, load) => sum + load.acknowledged, 0),
    observed: run.loads.reduce((sum, load) => sum + load.observed, 0),
    operations: [],
  };
}

function scenarioOf(options: SimulationOptions, name: ScenarioName, random: Random): Scenario {
  const scenario = drawScenario(name, random);
  if (options.crashAt === undefined) return scenario;
  return { ...scenario, faults: { ...scenario.faults, ...CRASH_POINT_OVERRIDES } };
}

/**
 * Whether time or size retention applies to a partition. Events name partitions `topic-partition`, or
 * `topic#incarnation-partition` for a recreated topic.
 */
function hasRetention({ topics }: Scenario, partition: string): boolean {
  const name = partition.replace(/(#\d+)?-\d+$/, '');
  const plan = topics.find((topic) => topic.name === name);
  return plan !== undefined && (plan.retentionBytes >= 0 || plan.retentionMs >= 0);
}
