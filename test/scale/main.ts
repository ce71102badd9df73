// Checks that three nodes with default timeouts host many partitions with replication factor 3, and survive a
// rolling restart and the kill of the active controller under load.
//
//     npm run scale -- [--partitions 100000] [--active 2000]
//
// The load writes to --active partitions. The run fails if an acknowledged record is lost, a node logs an
// error, or there is a controller election or broker fencing that the restarts and the kill do not require.
//
//     npm run scale -- --workers 4 [--partitions 1000000] [--active 10000] [--clean-restart]
//
// With --workers, a single node hosts the partitions with one replica each. A random --active of them are
// written, and read back after all processes were killed and restarted. --clean-restart repeats the checks
// after a shutdown.
import process from 'node:process';
import { parseArgs } from 'node:util';
import type { ClusterNode } from '../harness/cluster/cluster-node.ts';
import { ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { ClusterEvents, type ExpectedEvents } from './cluster-events.ts';
import { LargeCluster } from './large-cluster.ts';
import { SpreadLoad } from './spread-load.ts';
import { peakMegabytes, seconds } from './figures.ts';
import { runSingleNode } from './single-node.ts';

const USAGE =
  'Usage: npm run scale -- [--partitions COUNT] [--active COUNT] [--workers COUNT [--clean-restart]]';

/** Runs the steps of the test and counts the violations. */
class ScaleTest {
  readonly #cluster: LargeCluster;
  readonly #events: ClusterEvents;

  constructor(cluster: LargeCluster) {
    this.#cluster = cluster;
    this.#events = new ClusterEvents(cluster.nodes);
  }

  async run(activeCount: number): Promise<number> {
    const cluster = this.#cluster;
    // The one election is that of the first controller.
    await this.#step('create the topics', { elections: 1 }, () => cluster.createTopics());
    const load = new SpreadLoad(cluster, cluster.sample(activeCount));
    try {
      await this.#step('start the load', { elections: 0 }, () => load.waitForProgress());
      for (const node of cluster.nodes) {
        const elections = (await cluster.controller()) === node ? 1 : 0;
        await this.#step(`stop node ${node.id}`, { elections }, () => cluster.stop(node));
        await this.#rejoin(node, load);
      }
      const victim = await cluster.controller();
      await this.#step(`kill node ${victim.id}`, { elections: 1, fencedBrokerId: victim.id }, async () => {
        await victim.process.kill();
        await cluster.waitUntilOutOfIsrs(victim);
        await load.waitForProgress();
      });
      await this.#rejoin(victim, load);
      await this.#step('read the records back', { elections: 0 }, async () => {
        await cluster.waitUntilServed(cluster.nodes);
        const count = await load.verify();
        console.log(`${count} records are intact; the slowest write took ${seconds(load.longestWaitMs)}`);
      });
    } finally {
      load.close();
    }
    return this.#events.printVerdict();
  }

  async #rejoin(node: ClusterNode, load: SpreadLoad): Promise<void> {
    await this.#step(`start node ${node.id}`, { elections: 0 }, () => this.#cluster.rejoin(node));
    await load.waitForProgress();
  }

  async #step(title: string, expected: ExpectedEvents, action: () => Promise<void>): Promise<void> {
    const startedMs = performance.now();
    try {
      await action();
      const running = this.#cluster.nodes.filter((node) => node.process.running);
      const megabytes = Math.max(...running.map((node) => peakMegabytes(node.process.pid)));
      console.log(`${title}: ${seconds(performance.now() - startedMs)}, peak RSS ${megabytes} MB`);
    } finally {
      this.#events.report(expected);
    }
  }
}

function readOptions(): {
  readonly partitions: number;
  readonly active: number;
  readonly workers: number | null;
  readonly restartsCleanly: boolean;
} {
  try {
    const { values } = parseArgs({
      options: {
        partitions: { type: 'string' },
        active: { type: 'string' },
        workers: { type: 'string' },
        'clean-restart': { type: 'boolean', default: false },
      },
    });
    const { 'clean-restart': restartsCleanly, ...counts } = values;
    for (const [name, text] of Object.entries(counts))
      if (!/^[1-9]\d*$/.test(text)) throw new Error(`--${name} must be a positive integer`);
    const workers = values.workers === undefined ? null : Number(values.workers);
    const partitions = Number(values.partitions ?? (workers === null ? 100_000 : 1_000_000));
    const active = Number(values.active ?? (workers === null ? 2_000 : 10_000));
    return { partitions, active: Math.min(active, partitions), workers, restartsCleanly };
  } catch (error) {
    console.error(`${(error as Error).message}\n${USAGE}`);
    return process.exit(2);
  }
}

const { partitions, active, workers, restartsCleanly } = readOptions();
const topology = workers === null ? 'three nodes' : `one node with ${workers} workers`;
console.log(`${partitions} partitions on ${topology}, ${active} of them written`);
const violationCount = await (workers === null
  ? LargeCluster.run(ODRADEK_NODE, partitions, (cluster) => new ScaleTest(cluster).run(active))
  : runSingleNode(partitions, active, workers, restartsCleanly));
process.exitCode = violationCount === 0 ? 0 : 1;
