/** Measures one workload on each of several running clusters, in alternating rounds. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fetchMetrics } from '../../test/harness/metrics-page.ts';
import type { BenchCluster } from '../cluster-pair.ts';
import { prefaultMemory } from '../harness.ts';
import { recordNative } from '../profiling.ts';
import { startCpuMeter, waitUntilIdle, warmUp } from '../warm-up.ts';
import type { Workload } from './catalog.ts';
import type { JavaClient, Session } from './java-client.ts';

const RECORD_BYTES = 1024;
const WARM_UP_ROUND_SECONDS = 2;

export interface Schedule {
  readonly rounds: number;
  readonly roundSeconds: number;
  /** Limit for each cluster. */
  readonly maxWarmUpSeconds: number;
  /** If set, the metrics of Odradek's nodes are scraped at this interval during its rounds. */
  readonly scrapeSeconds: number | undefined;
}

export interface RoundResult {
  /** CPU time of all nodes per record, in microseconds. */
  readonly cpuUs: number;
  /** The busiest thread's share of that time. */
  readonly busiestThreadPercent: number;
  readonly recordsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** The results of one cluster. */
export interface Measurement {
  readonly isWarm: boolean;
  readonly rounds: readonly RoundResult[];
}

/**
 * Returns a measurement for each cluster. The topic is deleted afterwards, so that it burdens no later one.
 * @param clusters Odradek first
 */
export async function measureWorkload(
  client: JavaClient,
  clusters: readonly BenchCluster[],
  workload: Workload,
  schedule: Schedule,
): Promise<Measurement[]> {
  const sides = [];
  // Odradek's warm-up is the shortest. It comes last, so that Odradek does not sit idle before its rounds.
  for (const cluster of clusters.toReversed()) {
    const load = new Load(client, cluster, workload, await openSession(client, cluster, workload));
    if (cluster === clusters[0]) load.scrapeSeconds = schedule.scrapeSeconds;
    const isWarm = await warmUp({
      name: `${workload.name}, ${cluster.name} × ${cluster.nodes.length}`,
      pids: cluster.pids,
      maxSeconds: schedule.maxWarmUpSeconds,
      round: async () => (await load.run(WARM_UP_ROUND_SECONDS)).cpuUs,
    });
    sides.unshift({ load, isWarm, rounds: [] as RoundResult[] });
  }
  // Write back the data of the warm-up now, not during the measurement.
  execFileSync('sync');
  for (const pid of clusters[0]?.pids ?? []) recordNative(pid);
  for (let round = 0; round < schedule.rounds; round++)
    for (const { load, rounds } of round % 2 === 0 ? sides.toReversed() : sides) {
      await waitUntilIdle(clusters.filter((cluster) => cluster !== load.cluster).flatMap(({ pids }) => pids));
      rounds.push(await load.run(schedule.roundSeconds));
    }
  for (const { load } of sides) await load.session.close();
  if (workload.topicConfigs?.['cleanup.policy'] === 'compact')
    for (const cluster of clusters) checkCleaned(cluster, workload.name);
  await Promise.all(clusters.map((cluster) => cluster.deleteTopic(workload.name)));
  return sides.map(({ isWarm, rounds }) => ({ isWarm, rounds }));
}

async function openSession(client: JavaClient, cluster: BenchCluster, workload: Workload): Promise<Session> {
  const { name: topic, partitions, keys, compression, usesTls, producers = 1, consumers = 1 } = workload;
  await cluster.createTopic({ name: topic, numPartitions: partitions, configs: workload.topicConfigs ?? {} });
  const settings = {
    ...(usesTls ? cluster.tlsClientSettings : { 'bootstrap.servers': cluster.bootstrap.join(',') }),
    ...(compression === undefined ? {} : { 'compression.type': compression }),
  };
  return await client.open({ topic, partitions, keys, producers, consumers, settings });
}

/** A broker whose cleaner is not running would look cheap. */
function checkCleaned({ name, nodes }: BenchCluster, topic: string): void {
  for (const { dataDirectory } of nodes) {
    const path = join(dataDirectory, 'cleaner-offset-checkpoint');
    if (!existsSync(path) || !new RegExp(`^${topic} \\d+ [1-9]`, 'm').test(readFileSync(path, 'utf8')))
      throw new Error(`${name} has not cleaned any partition of ${topic}`);
  }
}

/** A workload running against one cluster. */
class Load {
  readonly cluster: BenchCluster;
  readonly session: Session;
  scrapeSeconds: number | undefined;
  readonly #client: JavaClient;
  readonly #workload: Workload;
  /** Throughput of the previous round. */
  #recordsPerSecond: number;

  constructor(client: JavaClient, cluster: BenchCluster, workload: Workload, session: Session) {
    this.cluster = cluster;
    this.session = session;
    this.#client = client;
    this.#workload = workload;
    this.#recordsPerSecond = workload.recordsPerSecond;
  }

  async run(seconds: number): Promise<RoundResult> {
    await this.#client.collectGarbage();
    // Pre-fault 1.5 times the bytes that the round writes.
    const replicaBytes = Math.max(1, this.#recordsPerSecond) * seconds * RECORD_BYTES;
    prefaultMemory(1.5 * replicaBytes * this.cluster.nodes.length);
    const readCpu = startCpuMeter(this.cluster.pids);
    const [report] = await Promise.all([
      this.session.run(this.#workload.recordsPerSecond, seconds),
      this.#scrapeFor(seconds),
    ]);
    const { totalSeconds, busiestThreadSeconds } = readCpu();
    this.#recordsPerSecond = report.records / report.seconds;
    return {
      cpuUs: (totalSeconds * 1e6) / report.records,
      busiestThreadPercent: (100 * busiestThreadSeconds) / totalSeconds,
      recordsPerSecond: this.#recordsPerSecond,
      p50Ms: report.p50Ms,
      p99Ms: report.p99Ms,
    };
  }

  async #scrapeFor(seconds: number): Promise<void> {
    const { scrapeSeconds } = this;
    if (scrapeSeconds === undefined) return;
    for (let elapsed = 0; elapsed < seconds; elapsed += scrapeSeconds) {
      if (elapsed > 0) await sleep(scrapeSeconds * 1000);
      await Promise.all(this.cluster.nodes.map((node) => fetchMetrics(node.process)));
    }
  }
}
