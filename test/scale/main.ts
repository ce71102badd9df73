// Checks that three nodes with default timeouts host many partitions with replication factor 3, and survive a
// rolling restart and the kill of the active controller under load.
//
//     npm run scale -- [--partitions 100000] [--active 2000]
//
// The load writes to --active partitions. The run fails if an acknowledged record is lost, a node logs an
// error, or there is a controller election or broker fencing that the restarts and the kill do not require.
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { parseArgs } from 'node:util';
import type { ClusterNode } from '../harness/cluster/cluster-node.ts';
import { ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { ClusterEvents, type ExpectedEvents } from './cluster-events.ts';
import { LargeCluster } from './large-cluster.ts';
import { SpreadLoad } from './spread-load.ts';

const USAGE = 'Usage: npm run scale -- [--partitions 100000] [--active 2000]';
/** Violations printed per step. */
const MAX_PRINTED = 10;

/** Runs the steps of the test and counts the violations. */
class ScaleTest {
  violationCount = 0;
  readonly #cluster: LargeCluster;
  readonly #events: ClusterEvents;

  constructor(cluster: LargeCluster) {
    this.#cluster = cluster;
    this.#events = new ClusterEvents(cluster.nodes);
  }

  async run(activeCount: number): Promise<void> {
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
      const megabytes = Math.max(...running.map(peakMegabytes));
      console.log(`${title}: ${seconds(performance.now() - startedMs)}, peak RSS ${megabytes} MB`);
    } finally {
      const violations = this.#events.check(expected);
      this.violationCount += violations.length;
      for (const violation of violations.slice(0, MAX_PRINTED)) console.error(`VIOLATION  ${violation}`);
    }
  }
}

function peakMegabytes(node: ClusterNode): number {
  const status = readFileSync(`/proc/${node.process.pid}/status`, 'utf8');
  return Math.round((Number(/VmHWM:\s+(\d+) kB/.exec(status)?.[1]) * 1024) / 1e6);
}

function seconds(durationMs: number): string {
  return `${(durationMs / 1000).toFixed(1)} s`;
}

function readOptions(): { readonly partitions: number; readonly active: number } {
  try {
    const { values } = parseArgs({
      options: {
        partitions: { type: 'string', default: '100000' },
        active: { type: 'string', default: '2000' },
      },
    });
    for (const [name, text] of Object.entries(values))
      if (!/^[1-9]\d*$/.test(text)) throw new Error(`--${name} must be a positive integer`);
    return { partitions: Number(values.partitions), active: Number(values.active) };
  } catch (error) {
    console.error(`${(error as Error).message}\n${USAGE}`);
    return process.exit(2);
  }
}

const { partitions, active } = readOptions();
console.log(`${partitions} partitions on three nodes, ${Math.min(active, partitions)} of them under load`);
const violationCount = await LargeCluster.run(ODRADEK_NODE, partitions, async (cluster) => {
  const test = new ScaleTest(cluster);
  await test.run(active);
  // Printed before the cleanup, because deleting the files can take longer than the test.
  console.log(test.violationCount === 0 ? 'passed' : `failed with ${test.violationCount} violations`);
  return test.violationCount;
});
process.exitCode = violationCount === 0 ? 0 : 1;
