import { Random } from '../src/base/random.ts';
import { BrokerRun, type CrashPoint } from './broker-run.ts';
import { CompactionRun } from './compaction-run.ts';
import { clusterCheckers } from './checkers/cluster-checkers.ts';
import { ClusterRun } from './cluster/cluster-run.ts';
import {
  type ClusterScenarioName,
  DEFAULT_NODES,
  drawClusterScenario,
  isClusterScenario,
} from './cluster/cluster-scenario.ts';
import { withNodeFaults } from './cluster/node-fault-plan.ts';
import { HealthyBrokersStayUnfenced } from './checkers/healthy-brokers-stay-unfenced.ts';
import { replicationCheckers } from './checkers/replication-checkers.ts';
import { transactionCheckers } from './checkers/transaction-checkers.ts';
import { WritesStayAvailable } from './checkers/writes-stay-available.ts';
import { FollowerRun } from './follower-run.ts';
import { GroupRun } from './groups/group-run.ts';
import { drawGroupScenario, type GroupScenarioName, isGroupScenario } from './groups/group-scenario.ts';
import { isPromised, promisedTopics, topicOf } from './replication/replication-scenario.ts';
import { withVariants } from './replication/cluster-variants.ts';
import {
  drawReplicatedScenario,
  isReplicatedScenario,
  LONG_SCENARIOS,
  type ReplicatedScenarioName,
} from './replication/replicated-scenarios.ts';
import { ReplicationRun } from './replication/replication-run.ts';
import {
  drawScenario,
  NAMED_SCENARIOS,
  NO_TROUBLE,
  type Scenario,
  SCENARIOS,
  type ScenarioName,
} from './scenario.ts';
import { TransactionRun } from './transactions/transaction-run.ts';
import { drawTransactionScenario, TRANSACTION_SCENARIO } from './transactions/transaction-scenario.ts';
import { PRODUCERS_BETWEEN_INCARNATIONS } from './topic-run.ts';
import { World } from './world.ts';

/** Name of any scenario. */
export type AnyScenarioName =
  | ScenarioName
  | GroupScenarioName
  | ClusterScenarioName
  | ReplicatedScenarioName
  | typeof TRANSACTION_SCENARIO;

/** What to run. */
export interface SimulationOptions {
  /** Decides everything; 0..2^32-1. */
  readonly seed: number;
  /** Left out: the seed picks one. */
  readonly scenario?: AnyScenarioName | undefined;
  /** Nodes of a cluster, 5 by default. */
  readonly nodes?: number | undefined;
  /** Events of the troubled part; healing and the audit come on top. Default 2,000; 12,000 of a cluster. */
  readonly events?: number | undefined;
  /**
   * Checks the broker's own invariants, its caught assertions and its error log; true by default. What is
   * found without it was found from outside.
   */
  readonly looksInside?: boolean | undefined;
  /**
   * The machine goes down at this operation of its disk, and nothing else goes wrong; the same seed with
   * another operation does the same up to there. `null`: it does not go down at all. Left out: the scenario
   * has its own troubles.
   */
  readonly crashAt?: CrashPoint | null | undefined;
  /** Gets each line of the trace at once. */
  readonly print?: ((line: string) => void) | undefined;
}

/** What came of a run. */
export interface SimulationResult {
  readonly seed: number;
  readonly scenario: AnyScenarioName;
  /** Null when every invariant held. */
  readonly failure: Error | null;
  /** Hash over the whole trace: equal for two runs of a seed. */
  readonly hash: string;
  readonly events: number;
  readonly virtualMs: number;
  readonly acknowledged: number;
  readonly observed: number;
  /** Operations that changed the broker's disk, in order; empty for runs without a broker. */
  readonly operations: readonly string[];
  /** The end of the trace, oldest line first. */
  readonly lastLines: readonly string[];
}

const DEFAULT_EVENTS = 2_000;
const DEFAULT_CLUSTER_EVENTS = 12_000;
const DEFAULT_REPLICATION_EVENTS = 8_000;
const DEFAULT_LONG_EVENTS = 25_000;
const KEPT_LINES = 60;

/** Runs one seed to its end. Never throws for what the simulated system did: see `failure`. */
export async function simulate(options: SimulationOptions): Promise<SimulationResult> {
  const random = new Random(options.seed);
  const drawn = random.pick(SCENARIOS.filter((one) => !NAMED_SCENARIOS.includes(one)));
  const name = options.scenario ?? drawn;
  if (isGroupScenario(name)) return simulateGroups(options, name, random);
  if (isClusterScenario(name)) return simulateCluster(options, name, random);
  if (isReplicatedScenario(name)) return simulateReplication(options, name, random);
  if (name === TRANSACTION_SCENARIO) return simulateTransactions(options, random);
  const scenario = scenarioOf(options, name, random.fork());
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent: (producer) =>
      scenario.producers[producer % PRODUCERS_BETWEEN_INCARNATIONS]?.idempotent ?? false,
    isRetained: (partition) => isRetained(scenario, partition),
    looksInside: options.looksInside ?? true,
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
    ...outcomeOf(world, options.seed, name),
    acknowledged: world.counts.get('acknowledged') ?? 0,
    observed: world.counts.get('observed') ?? 0,
    operations,
  };
}

function outcomeOf(world: World, seed: number, scenario: SimulationResult['scenario']) {
  return {
    seed,
    scenario,
    failure: world.failure,
    hash: world.trace.hash,
    events: world.clock.eventsRun,
    virtualMs: world.clock.monotonicMs(),
    lastLines: world.trace.last(KEPT_LINES),
  };
}

/** A run of groups: what was accepted counts as acknowledged, offsets that were read as observed. */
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
    isRetained: () => false,
    looksInside: options.looksInside ?? true,
    groups: {
      retentionMs: scenario.retentionMs,
      onAccepted: (api) => {
        if (api === 'fetch') observed++;
        else acknowledged++;
      },
    },
  });
  await world.run(() => new GroupRun(world, scenario).run(options.events ?? DEFAULT_EVENTS));
  return { ...outcomeOf(world, options.seed, scenario.name), acknowledged, observed, operations: [] };
}

/** A run of a cluster: changes of metadata count as acknowledged, images as observed. */
async function simulateCluster(
  options: SimulationOptions,
  name: ClusterScenarioName,
  random: Random,
): Promise<SimulationResult> {
  const scenario = drawClusterScenario(name, options.nodes ?? DEFAULT_NODES, random.fork());
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent: () => false,
    isRetained: () => false,
    looksInside: options.looksInside ?? true,
    checkers: clusterCheckers(scenario),
  });
  await world.run(() => new ClusterRun(world, scenario).run(options.events ?? DEFAULT_CLUSTER_EVENTS));
  return {
    ...outcomeOf(world, options.seed, scenario.name),
    acknowledged: world.counts.get('change-acknowledged') ?? 0,
    observed: world.counts.get('image') ?? 0,
    operations: [],
  };
}

/** A run of replicated partitions. */
async function simulateReplication(
  options: SimulationOptions,
  name: ReplicatedScenarioName,
  random: Random,
): Promise<SimulationResult> {
  const scenario = drawReplicatedScenario(name, options, random.fork());
  const brokers = scenario.nodes.filter(({ isBroker }) => isBroker).map(({ id }) => id);
  const promised = promisedTopics(scenario);
  const isIdempotent = (producer: number): boolean => scenario.writers[producer]?.idempotent ?? false;
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent,
    isRetained: () => false,
    looksInside: options.looksInside ?? true,
    checkers: [
      ...replicationCheckers({
        isIdempotent,
        isPromised: (partition) => promised.has(topicOf(partition)),
        areOffsetsPromised: isPromised(scenario, { hasUncleanElections: false }),
        hasElr: scenario.hasElr,
      }),
      ...(scenario.episodes !== undefined
        ? [new HealthyBrokersStayUnfenced(brokers), new WritesStayAvailable()]
        : []),
    ],
  });
  await world.run(async () => {
    const events = LONG_SCENARIOS.some((long) => long === name)
      ? DEFAULT_LONG_EVENTS
      : DEFAULT_REPLICATION_EVENTS;
    await new ReplicationRun(world, scenario).run(options.events ?? events);
  });
  return {
    ...outcomeOf(world, options.seed, name),
    acknowledged: world.counts.get('acknowledged') ?? 0,
    observed: world.counts.get('observed') ?? 0,
    operations: [],
  };
}

/** A run of transactions: records count as acknowledged once they are committed. */
async function simulateTransactions(options: SimulationOptions, random: Random): Promise<SimulationResult> {
  const drawn = withNodeFaults(drawTransactionScenario(options.nodes, random.fork()), options.seed);
  const scenario = withVariants(drawn, options.seed);
  const world = new World(random, {
    print: options.print ?? null,
    isIdempotent: () => true,
    isRetained: () => false,
    looksInside: options.looksInside ?? true,
    checkers: transactionCheckers(),
  });
  await world.run(() =>
    new TransactionRun(world, scenario).run(options.events ?? DEFAULT_REPLICATION_EVENTS),
  );
  return {
    ...outcomeOf(world, options.seed, TRANSACTION_SCENARIO),
    acknowledged: world.counts.get('acknowledged') ?? 0,
    observed: world.counts.get('observed') ?? 0,
    operations: [],
  };
}

function scenarioOf(options: SimulationOptions, name: ScenarioName, random: Random): Scenario {
  const scenario = drawScenario(name, random);
  if (options.crashAt === undefined) return scenario;
  return { ...scenario, faults: { ...scenario.faults, ...NO_TROUBLE } };
}

/**
 * True if the broker deletes of a partition by itself. Events call partitions `topic-partition` or, of a
 * topic made anew, `topic#incarnation-partition`.
 */
function isRetained({ topics }: Scenario, partition: string): boolean {
  const name = partition.replace(/(#\d+)?-\d+$/, '');
  const plan = topics.find((topic) => topic.name === name);
  return plan !== undefined && (plan.retentionBytes >= 0 || plan.retentionMs >= 0);
}
