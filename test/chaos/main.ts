// Injects faults into a real cluster under load, and checks its availability, its logs and the client
// history.
//
//     npm run chaos -- [--minutes 5] [--nodes 3] [--controllers 0] [--workers 1] [--replicas 3] [--seed N]
//                      [--faults kill,pause,…] [--sasl] [--default-timeouts] [--target odradek|kafka]
//
// --controllers adds dedicated controllers to the --nodes brokers. With --from COMMIT the nodes start on that
// commit and get a rolling upgrade instead of faults; ODRADEK_CHECKOUT can point to an existing build of it.
import { join } from 'node:path';
import process from 'node:process';
import { Random } from '../../src/base/random.ts';
import { buildCommit } from '../../tools/build-commit.ts';
import { ODRADEK_NODE, odradekProgram } from '../harness/cluster/node-program.ts';
import { IN_CI } from '../harness/environment.ts';
import { processTree } from '../harness/gateway/processes.ts';
import { KafkaTools } from '../harness/brokers/kafka-tools.ts';
import { networkThreadCount, THREAD_SETTINGS, THREADS_OFF, THREADS_ON } from '../harness/system/threads.ts';
import { Testbed } from './testbed.ts';
import { NodeLogs } from './checks/node-logs.ts';
import { WriteProbes } from './checks/write-probes.ts';
import { FaultSchedule, type ScheduleContext } from './fault-schedule.ts';
import type { Fault } from './faults/fault.ts';
import { History } from './history.ts';
import { fail, type Options, readOptions } from './options.ts';
import { canIsolate, exitWithParent, runInSandbox, sandboxDirectory } from './sandbox.ts';
import { settingsOf } from './timeouts.ts';
import { rollingUpgrade } from './upgrade.ts';
import { Workloads } from './workloads/workloads.ts';

/** Time allowed for cluster startup and for recovery after the last fault. */
const SETUP_AND_RECOVERY_MS = 8 * 60_000;
/** Time allowed for the final audit, as a fraction of the run's duration. */
const AUDIT_TIME_FRACTION = 0.5;
const IN_SYNC_TIMEOUT_MS = 60_000;
const CHECKOUT_VARIABLE = 'ODRADEK_CHECKOUT';

/** Short intervals, so that compaction and transaction timeouts occur many times in a run. */
const SETTINGS = {
  'log.cleaner.backoff.ms': '1000',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
};

/**
 * Runs outside the sandbox: prepares everything that needs network access, then re-executes in the sandbox.
 */
async function runOutside(options: Options): Promise<number> {
  const { seed, nodes, controllers, target, minutes, from } = options;
  console.log(`seed ${seed}: ${nodes + controllers} nodes of ${target} for ${minutes} minutes`);
  await KafkaTools.provide();
  if (from !== null) process.env[CHECKOUT_VARIABLE] ??= buildCommit(from).directory;
  // Pass the seed explicitly, in case it was chosen at random.
  process.argv.push('--seed', String(seed));
  return await runInSandbox(
    canIsolate(),
    minutes * 60_000 * (1 + AUDIT_TIME_FRACTION) + SETUP_AND_RECOVERY_MS,
  );
}

/** Runs the test inside the sandbox. Returns true if no violation was found. */
async function runInside(options: Options, directory: string): Promise<boolean> {
  const { from } = options;
  const random = new Random(options.seed);
  const history = new History();
  const testbed = await startTestbed(options, directory);
  const workloads = new Workloads(testbed, history);
  const logs = new NodeLogs(testbed, history);
  try {
    // Epoch overflow is tested only when all nodes run the current build.
    const plan = { overflowsEpochs: from === null };
    await workloads.start(plan, random.fork());
    if (from !== null) await rollingUpgrade(testbed, ODRADEK_NODE, history, options.minutes * 60_000);
    else await injectFaults({ testbed, history, logs }, options, random);
    await audit(testbed, workloads, history);
    if (options.target === 'odradek' && history.violations.length === 0) checkThreads(testbed, history);
    logs.check();
    if (history.violations.length === 0) {
      await testbed.stop();
      logs.check();
      workloads.compareReplicas();
    }
  } finally {
    for (const { message } of history.violations) console.error(`VIOLATION  ${message}`);
    await workloads.close();
    await testbed.close();
  }
  console.log(workloads.summary.join('\n'));
  return history.violations.length === 0;
}

function startTestbed(options: Options, directory: string): Promise<Testbed> {
  const { nodes, controllers, target, replicationFactor, sasl, timeouts, from } = options;
  const oldBundle = join(process.env[CHECKOUT_VARIABLE] ?? '', 'dist', 'odradek.mjs');
  return Testbed.start({
    nodes,
    controllers,
    workers: options.workers,
    target,
    sasl,
    replicationFactor,
    minInsyncReplicas: Math.max(1, replicationFactor - 1),
    directory,
    isolated: canIsolate(),
    usesHostNames: from === null,
    settings: { ...SETTINGS, ...settingsOf(timeouts) },
    ...(from === null ? {} : { program: odradekProgram(oldBundle, from) }),
  });
}

async function injectFaults(
  context: Omit<ScheduleContext, 'probes' | 'timeouts'>,
  { faults: requested, minutes, timeouts }: Options,
  random: Random,
): Promise<void> {
  const faults = injectableFaults(requested, context.testbed);
  const probes = await WriteProbes.start(context.testbed);
  const schedule = new FaultSchedule({ ...context, probes, timeouts }, faults, random);
  try {
    await schedule.run(minutes * 60_000);
  } finally {
    await probes.close();
  }
  const counts = [...schedule.counts].map(([kind, count]) => `${count} × ${kind}`);
  console.log(`faults: ${counts.join(', ')}; availability checked in ${schedule.checkedRounds} rounds`);
  console.log(`elections that needed an operator: ${schedule.operatorElections}`);
}

function injectableFaults(faults: readonly Fault[], testbed: Testbed): Fault[] {
  const injectable = faults.filter((fault) => {
    const skipReason = fault.skipReason(testbed);
    if (skipReason !== null && IN_CI) fail(`cannot inject ${fault.kind}: ${skipReason}`);
    if (skipReason !== null) console.log(`skipping ${fault.title}: ${skipReason}`);
    return skipReason === null;
  });
  if (injectable.length === 0) fail('none of the requested faults can be injected in this environment');
  return injectable;
}

/**
 * Runs the final checks. Stops at the first violation, since further steps would only time out on a broken
 * cluster.
 */
async function audit(testbed: Testbed, workloads: Workloads, history: History): Promise<void> {
  const waitUntilInSync = (): Promise<void> => testbed.waitUntilInSync(IN_SYNC_TIMEOUT_MS);
  for (const step of [waitUntilInSync, () => workloads.finish(), waitUntilInSync])
    if (history.violations.length === 0)
      await step().catch((error: Error) => history.report('the final audit succeeds', error.message));
}

/** Network threads start on first use, so their number shows whether large payloads reached them. */
function checkThreads({ cluster }: Testbed, history: History): void {
  const count = cluster.nodes
    .flatMap((node) => processTree(node.process.pid))
    .reduce((sum, pid) => sum + networkThreadCount(pid), 0);
  console.log(`network threads in use: ${count}`);
  if (THREAD_SETTINGS === (count === 0 ? THREADS_ON : THREADS_OFF))
    history.report('ODRADEK_THREADS takes effect', `the nodes have started ${count} network threads`);
}

const options = readOptions();
const directory = sandboxDirectory();
if (directory === null) {
  process.exitCode = await runOutside(options);
} else {
  exitWithParent();
  process.exit((await runInside(options, directory)) ? 0 : 1);
}
