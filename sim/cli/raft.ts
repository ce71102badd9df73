// Command line for the Raft simulator. `npm run sim:raft -- --seed 7` replays a seed, `--seeds 10000 --jobs
// 2` is a soak run, `--fresh` picks a random first seed, and `--shrink` minimizes a failing run.
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { disableFastApiCalls } from '../../src/io/process/v8-flags.ts';
import { Violation } from '../checkers/checker.ts';
import { isFaultName } from '../raft/faults.ts';
import { describeFailure } from '../raft/report.ts';
import { DEFAULT_EVENTS, type RaftResult, type RaftRun, simulateRaft } from '../raft/run.ts';
import { RAFT_SCENARIOS, type RaftScenarioName } from '../raft/scenario.ts';
import { shrink } from '../raft/shrink.ts';

disableFastApiCalls();

const HELP = `npm run sim:raft -- [options]

  --seed N        seed to run, or the first seed with --seeds (default 1)
  --seeds K       run K consecutive seeds (default 1)
  --fresh         pick the first seed at random
  --jobs J        spread the seeds over J processes (default 1)
  --scenario S    ${RAFT_SCENARIOS.join(', ')} (default: chosen by the seed)
  --nodes K       initial number of voters (default: 3 or 5, chosen by the seed)
  --events N      events to run before healing all faults (default ${DEFAULT_EVENTS})
  --without A,B   disable these faults; "network-noise" disables the background network faults
  --trace         print the full trace
  --bail          stop at the first failing seed
  --until TEXT    stop at the first seed whose failure message contains TEXT
  --shrink        search for a smaller run with the same failure
`;

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '1' },
    fresh: { type: 'boolean', default: false },
    jobs: { type: 'string', default: '1' },
    scenario: { type: 'string' },
    nodes: { type: 'string' },
    events: { type: 'string' },
    without: { type: 'string' },
    trace: { type: 'boolean', default: false },
    bail: { type: 'boolean', default: false },
    until: { type: 'string' },
    shrink: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

/** Totals over a range of seeds. */
interface Totals {
  seeds: number;
  failed: number;
  events: number;
  virtualMs: number;
  committed: number;
  epochs: number;
  lostQuorum: number;
}

function fail(message: string): never {
  console.error(`${message}\n\n${HELP}`);
  process.exit(2);
}

function parseNonNegativeInt(name: string, text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 0)
    fail(`--${name} must be a non-negative integer, not "${text}"`);
  return value;
}

function optionalNumber(name: 'nodes' | 'events'): number | undefined {
  const text = values[name];
  return text === undefined ? undefined : parseNonNegativeInt(name, text);
}

function parseScenario(text: string | undefined): RaftScenarioName | undefined {
  const scenario = RAFT_SCENARIOS.find((name) => name === text);
  if (text !== undefined && scenario === undefined) {
    fail(`unknown scenario "${text}"; expected one of ${RAFT_SCENARIOS.join(', ')}`);
  }
  return scenario;
}

function parseFaults(text: string | undefined): readonly string[] {
  const names = text?.split(',') ?? [];
  const unknown = names.find((name) => name !== 'network-noise' && !isFaultName(name));
  if (unknown !== undefined) fail(`unknown fault "${unknown}"`);
  return names;
}

function report(result: RaftResult, run: RaftRun): void {
  const { seed, scenario, events, virtualMs, committed, epochs, hash, failure } = result;
  const summary = `seed ${seed} ${scenario.name}: ${events} events, ${(virtualMs / 1000).toFixed(1)} virtual s, ${committed} committed, epoch ${epochs}, hash ${hash}`;
  if (failure === null) {
    if (!values.trace && seedCount > 1) return;
    return console.log(`ok     ${summary}`);
  }
  if (!values.trace) for (const line of describeFailure(result)) console.log(line);
  const details = failure instanceof Violation ? failure.message : (failure.stack ?? String(failure));
  const without = run.without?.length ? ` --without ${run.without.join(',')}` : '';
  const replayCommand = `npm run sim:raft -- --seed ${seed} --scenario ${scenario.name}${run.nodes === undefined ? '' : ` --nodes ${run.nodes}`}${run.events === undefined ? '' : ` --events ${run.events}`}${without} --trace`;
  console.log(`FAILED ${summary}\n       ${details}\n       replay: ${replayCommand}`);
}

function runInProcess(): Totals {
  const totals: Totals = {
    seeds: 0,
    failed: 0,
    events: 0,
    virtualMs: 0,
    committed: 0,
    epochs: 0,
    lostQuorum: 0,
  };
  const scenario = parseScenario(values.scenario);
  const print = values.trace ? (line: string): void => console.log(line) : undefined;
  for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
    const run: RaftRun = {
      seed,
      scenario,
      nodes: optionalNumber('nodes'),
      events: optionalNumber('events'),
      without: parseFaults(values.without),
    };
    const result = simulateRaft({ ...run, print });
    totals.seeds++;
    totals.events += result.events;
    totals.virtualMs += result.virtualMs;
    totals.committed += result.committed;
    totals.epochs += result.epochs;
    if (result.hasLostQuorum) totals.lostQuorum++;
    report(result, run);
    if (result.failure === null) continue;
    totals.failed++;
    if (values.shrink) {
      const smaller = shrink(run, result, (line) => console.log(`       ${line}`));
      report(simulateRaft({ ...smaller, print }), smaller);
    }
    // Without `--until`, search for a NUL character, which no message contains.
    if (values.bail || result.failure.message.includes(values.until ?? '\0')) break;
  }
  return totals;
}

/**
 * Splits the seeds across child processes. Each child prints its failures and sends its totals to the parent.
 */
async function runInJobs(jobs: number): Promise<Totals> {
  const seedsPerJob = Math.ceil(seedCount / jobs);
  const results: Promise<Totals>[] = [];
  for (let from = firstSeed; from < firstSeed + seedCount; from += seedsPerJob) {
    results.push(runJob(from, Math.min(seedsPerJob, firstSeed + seedCount - from)));
  }
  const jobTotals = await Promise.all(results);
  return jobTotals.reduce((a, b) => {
    for (const name of Object.keys(a) as (keyof Totals)[]) a[name] += b[name];
    return a;
  });
}

function runJob(from: number, seeds: number): Promise<Totals> {
  const forwardedOptions = (['scenario', 'nodes', 'events', 'without', 'until'] as const).flatMap((name) => {
    const value = values[name];
    return value === undefined ? [] : [`--${name}`, value];
  });
  const flags = (['trace', 'bail', 'shrink'] as const).flatMap((name) => (values[name] ? [`--${name}`] : []));
  const args = [
    import.meta.filename,
    '--seed',
    String(from),
    '--seeds',
    String(seeds),
    ...forwardedOptions,
    ...flags,
  ];
  const child = spawn(process.execPath, args, {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    env: { ...process.env, SIM_RAFT_JOB: '1' },
  });
  return new Promise((resolve, reject) => {
    let totals: Totals | null = null;
    child.on('message', (message) => {
      totals = message as Totals;
    });
    child.on('error', reject);
    child.on('exit', (code) => {
      if (totals === null)
        reject(new Error(`the worker process for the seeds starting at ${from} exited with code ${code}`));
      else resolve(totals);
    });
  });
}

if (values.help) {
  console.log(HELP);
  process.exit(0);
}
const firstSeed = values.fresh ? randomInt(1, 2 ** 31) : parseNonNegativeInt('seed', values.seed);
const seedCount = parseNonNegativeInt('seeds', values.seeds);
const jobs = Math.min(parseNonNegativeInt('jobs', values.jobs), seedCount);
const startedMs = performance.now();
const totals = jobs > 1 ? await runInJobs(jobs) : runInProcess();
// A child process reports its totals to the parent instead of printing them.
if (process.send !== undefined && process.env['SIM_RAFT_JOB'] !== undefined) {
  await new Promise((resolve) => process.send?.(totals, resolve));
} else if (seedCount > 1) {
  const seconds = (performance.now() - startedMs) / 1000;
  const rate = Math.round(totals.events / seconds);
  console.log(
    `${totals.seeds} seeds from ${firstSeed}: ${totals.failed} failed; ${totals.events} events in ` +
      `${seconds.toFixed(1)} s (${rate}/s), ${Math.round(totals.virtualMs / 60_000)} virtual min, ` +
      `${totals.epochs} epochs, ${totals.committed} offsets committed, ${totals.lostQuorum} runs lost a ` +
      'majority of disks',
  );
}
process.exit(totals.failed === 0 ? 0 : 1);
