// Command line for the simulator. `npm run sim -- --seed 7` replays a seed, `--seeds 200` runs 200
// consecutive seeds, `--fresh` picks a random first seed, and `--exhaustive` crashes a short run at every
// disk operation.
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { disableFastApiCalls } from '../src/io/process/v8-flags.ts';
import { AVAILABILITY_SCENARIO } from './availability/availability-scenario.ts';
import { DEFAULT_TIMEOUTS_SCENARIO } from './availability/default-timeouts-scenario.ts';
import { RACK_LOSS_BROKERS, RACK_LOSS_SCENARIO } from './availability/rack-loss-scenario.ts';
import { BALANCER_SCENARIO } from './balancer/balancer-scenario.ts';
import { LIMITS_SCENARIO } from './limits/limits-scenario.ts';
import { MIRRORING_SCENARIO } from './mirroring/mirroring-scenario.ts';
import { crashTasks, countOperations, type Shard } from './runner/exhaustive.ts';
import { CLUSTER_SCENARIOS } from './cluster/cluster-scenario.ts';
import { ignoreCrashRejections } from './cli/crash-rejections.ts';
import { runTasks } from './cli/jobs.ts';
import { formatReport, type RunReport, toReport, type Task } from './runner/report.ts';
import { type AnyScenarioName, simulate } from './runner/simulate.ts';
import { GROUP_SCENARIOS } from './groups/group-scenario.ts';
import {
  CORRUPTION_SCENARIO,
  DIRECTORY_SCENARIO,
  REASSIGNMENT_SCENARIO,
  REPLICATION_FACTOR,
  REPLICATION_SCENARIO,
} from './replication/replication-scenario.ts';
import { REPLICATED_SCENARIOS } from './replication/scenario-catalog.ts';
import { SCENARIOS, type ScenarioName } from './broker/scenario.ts';
import { SHARE_SCENARIO } from './share/share-scenario.ts';
import { TIERING_SCENARIO } from './tiering/tiering-scenario.ts';
import { TRANSACTION_SCENARIO } from './transactions/transaction-scenario.ts';

disableFastApiCalls();

const HELP = `npm run sim -- [options]        (for the Raft simulator, see npm run sim:raft -- --help)

  --seed N        seed to run, or the first seed with --seeds (default 1)
  --seeds K       run K consecutive seeds (default 1)
  --fresh         pick the first seed at random
  --scenario S    ${SCENARIOS.join(', ')}: a single broker (default: chosen by the seed);
                  ${GROUP_SCENARIOS.join(', ')}: consumer groups ("groups" picks one of the others);
                  ${CLUSTER_SCENARIOS.join(', ')}: cluster metadata;
                  ${LIMITS_SCENARIO}: three brokers with corrupt, lost and hung storage, and total outages;
                  ${BALANCER_SCENARIO}: healing, balancing and maintenance across controller failovers (ignores --nodes and --events);
                  ${MIRRORING_SCENARIO}: one cluster mirrors another, until a promotion or failover (ignores --nodes);
                  ${REPLICATION_SCENARIO}: producers and consumers on replicated partitions;
                  ${REASSIGNMENT_SCENARIO}: replication with partition reassignments;
                  ${DIRECTORY_SCENARIO}: replication with two log directories per broker, one of which may fail;
                  ${CORRUPTION_SCENARIO}: replication with on-disk record corruption (alias: damage);
                  ${TRANSACTION_SCENARIO}: transactions on replicated partitions;
                  ${SHARE_SCENARIO}: a share group on replicated partitions;
                  ${TIERING_SCENARIO}: tiered storage with a faulty object store;
                  ${AVAILABILITY_SCENARIO}: long runs with default timeouts, one fault at a time and bounded outages;
                  ${DEFAULT_TIMEOUTS_SCENARIO}: long runs with default timeouts and overlapping faults;
                  ${RACK_LOSS_SCENARIO}: ${RACK_LOSS_BROKERS} brokers with default timeouts lose a rack and recover (ignores --events);
                  a comma-separated list runs the same seeds of each scenario
  --nodes N       cluster size (default 5); in the last ten scenarios, the number of brokers (at least ${REPLICATION_FACTOR}; default: chosen by the seed, ${RACK_LOSS_BROKERS} for ${RACK_LOSS_SCENARIO})
  --events N      events to run before healing all faults (default 2000; 12000 for clusters; 8000 with replicated partitions; 6000 for mirroring; 25000 with default timeouts; 400 with --exhaustive)
  --jobs N        spread the seeds over N processes (default 1)
  --exhaustive    rerun each seed with a crash at every disk operation (default scenarios: segments and topics)
  --part I/N      with --exhaustive, crash only at every N-th operation, starting with the I-th (default 1/1)
  --crash-at N    crash at the N-th disk operation and inject no other faults
  --crash-kind K  kill (default) or power
  --outside       ignore the broker's internal invariants, caught assertions and error log
  --trace         print the full trace (single seed and scenario only)
  --quiet         print only failures and the summary
  --bail          stop at the first failing seed
  --until TEXT    stop at the first seed whose failure message contains TEXT
`;

/** Scenarios whose nodes are brokers with replicated partitions. */
const SCENARIOS_WITH_REPLICATION = [
  ...REPLICATED_SCENARIOS,
  TRANSACTION_SCENARIO,
  SHARE_SCENARIO,
  TIERING_SCENARIO,
] as const;
const MAX_NODES = 300;
const EXHAUSTIVE_EVENTS = 400;
/**
 * Together these cover segment rolls, flushes, index, snapshot and checkpoint writes, record and segment
 * deletion, and topic recreation.
 */
const EXHAUSTIVE_SCENARIOS: readonly ScenarioName[] = ['segments', 'topics'];

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '1' },
    fresh: { type: 'boolean', default: false },
    scenario: { type: 'string' },
    nodes: { type: 'string' },
    events: { type: 'string' },
    jobs: { type: 'string', default: '1' },
    exhaustive: { type: 'boolean', default: false },
    part: { type: 'string', default: '1/1' },
    'crash-at': { type: 'string' },
    'crash-kind': { type: 'string', default: 'kill' },
    outside: { type: 'boolean', default: false },
    trace: { type: 'boolean', default: false },
    quiet: { type: 'boolean', default: false },
    bail: { type: 'boolean', default: false },
    until: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});

function parseNonNegativeInt(name: string, text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 0)
    fail(`--${name} must be a non-negative integer, not "${text}"`);
  return value;
}

function parseNodeCount(text: string): number {
  const count = parseNonNegativeInt('nodes', text);
  if (count < 1 || count > MAX_NODES) fail(`--nodes must be between 1 and ${MAX_NODES}, not ${count}`);
  return count;
}

function parseScenario(text: string | undefined): AnyScenarioName | undefined {
  const all = [
    ...SCENARIOS,
    ...GROUP_SCENARIOS,
    ...CLUSTER_SCENARIOS,
    LIMITS_SCENARIO,
    BALANCER_SCENARIO,
    MIRRORING_SCENARIO,
    ...SCENARIOS_WITH_REPLICATION,
  ] as const;
  const canonical = text === 'damage' ? CORRUPTION_SCENARIO : text;
  const scenario = all.find((name) => name === canonical);
  if (text !== undefined && scenario === undefined)
    fail(`unknown scenario "${text}"; expected one of ${all.join(', ')}`);
  return scenario;
}

function fail(message: string): never {
  console.error(`${message}\n\n${HELP}`);
  process.exit(2);
}

function parseShard(text: string): Shard {
  const [index, shardCount] = text.split('/').map((number) => parseNonNegativeInt('part', number));
  if (index === undefined || shardCount === undefined || index < 1 || index > shardCount)
    fail('--part must have the form I/N with 1 <= I <= N, for example 2/4');
  return { index, count: shardCount };
}

function checkNodes(scenario: AnyScenarioName | undefined, nodes: number | undefined): void {
  const isReplicated = SCENARIOS_WITH_REPLICATION.some((name) => name === scenario);
  if (isReplicated && nodes !== undefined && nodes < REPLICATION_FACTOR)
    fail(`--nodes must be at least ${REPLICATION_FACTOR} for ${scenario}, not ${nodes}`);
}

/** Returns the task of a scenario's first seed. */
function firstTask(scenarioText: string | undefined): Task {
  const { 'crash-at': crashAt, 'crash-kind': kind } = values;
  if (kind !== 'kill' && kind !== 'power') fail('--crash-kind must be kill or power');
  const scenario = parseScenario(scenarioText);
  const nodes = values.nodes === undefined ? undefined : parseNodeCount(values.nodes);
  checkNodes(scenario, nodes);
  const events = values.events === undefined ? undefined : parseNonNegativeInt('events', values.events);
  return {
    seed: firstSeed,
    scenario,
    ...(nodes === undefined ? {} : { nodes }),
    events: events ?? (values.exhaustive ? EXHAUSTIVE_EVENTS : undefined),
    checkInternals: !values.outside,
    ...(crashAt === undefined
      ? {}
      : { crashAt: { operation: parseNonNegativeInt('crash-at', crashAt), kind } }),
  };
}

class Totals {
  runs = 0;
  failed = 0;
  events = 0;
  acknowledged = 0;
  observed = 0;
  /** Runs that neither acknowledged nor read anything, and so provide little coverage. */
  idle = 0;
  readonly #coverage = new Map<string, { count: number; runs: number }>();
  readonly #startedMs = performance.now();

  add({ failure, events, acknowledged, observed, coverage }: RunReport): void {
    this.runs++;
    if (failure !== null) this.failed++;
    this.events += events;
    this.acknowledged += acknowledged;
    this.observed += observed;
    if (acknowledged + observed === 0) this.idle++;
    for (const [situation, added] of Object.entries(coverage)) {
      const { count, runs } = this.#coverage.get(situation) ?? { count: 0, runs: 0 };
      this.#coverage.set(situation, { count: count + added, runs: runs + 1 });
    }
  }

  get coverageLines(): string[] {
    return [...this.#coverage]
      .map(([situation, { count, runs }]) => `covered ${situation}: ${count} times in ${runs} runs`)
      .sort();
  }

  toString(): string {
    const seconds = ((performance.now() - this.#startedMs) / 1000).toFixed(1);
    return `${this.runs} runs: ${this.failed} failed; ${this.events} events, ${this.acknowledged} acknowledged, ${this.observed} read, ${this.idle} runs with neither, ${seconds} s`;
  }
}

async function runAll(tasks: Iterable<Task>, totals: Totals): Promise<void> {
  await runTasks(tasks, parseNonNegativeInt('jobs', values.jobs), (report) => {
    totals.add(report);
    if (report.failure !== null || !values.quiet) console.log(formatReport(report));
    const isMatch = values.until !== undefined && report.failure?.includes(values.until) === true;
    return isMatch || (values.bail && report.failure !== null) ? 'stop' : 'continue';
  });
}

async function trace(task: Task): Promise<void> {
  ignoreCrashRejections();
  const report = toReport(task, await simulate({ ...task, print: (line) => console.log(line) }));
  console.log(formatReport({ ...report, lastLines: [] }));
  process.exit(report.failure === null ? 0 : 1);
}

if (values.help) {
  console.log(HELP);
  process.exit(0);
}
const firstSeed = values.fresh ? randomInt(1, 2 ** 31) : parseNonNegativeInt('seed', values.seed);
const firstTasks = (values.scenario?.split(',') ?? [undefined]).map(firstTask);
const count = parseNonNegativeInt('seeds', values.seeds);
if (values.trace) await trace(firstTasks[0] as Task);
const totals = new Totals();
const seeds = firstTasks.flatMap((task) =>
  Array.from({ length: count }, (_, i) => ({ ...task, seed: firstSeed + i })),
);
if (values.exhaustive) {
  const withDefaults = (task: Task): Task[] =>
    task.scenario === undefined ? EXHAUSTIVE_SCENARIOS.map((scenario) => ({ ...task, scenario })) : [task];
  for (const task of seeds.flatMap(withDefaults)) {
    const operations = await countOperations(task);
    const kinds = operations.kinds.map(([kind, occurrences]) => `${occurrences} ${kind}`).join(', ');
    console.log(`seed ${task.seed} ${task.scenario}: ${operations.count} operations: ${kinds}`);
    await runAll(crashTasks(task, operations.count, parseShard(values.part)), totals);
  }
} else {
  await runAll(seeds, totals);
}
for (const line of totals.coverageLines) console.log(line);
if (totals.runs > 1) console.log(`from seed ${firstSeed}: ${String(totals)}`);
process.exit(totals.failed === 0 ? 0 : 1);
