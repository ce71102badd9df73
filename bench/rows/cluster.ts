/** Compares a three-node cluster with Apache Kafka, including controller failover. */
import { readdirSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import type { TestContext } from 'node:test';
import { MetadataRequest, MetadataResponse } from '../../src/protocol/messages/metadata.ts';
import { killControllers } from '../../test/harness/cluster/controller-kills.ts';
import type { Roles } from '../../test/harness/cluster/cluster-node.ts';
import { NodeCluster } from '../../test/harness/cluster/node-cluster.ts';
import { kafkaProgram, type NodeProgram, ODRADEK_NODE } from '../../test/harness/cluster/node-program.ts';
import { createTopics, callLatest, withClient } from '../../test/harness/brokers/metadata-fixtures.ts';
import { eventually } from '../../test/harness/wait.ts';
import { median, type Row } from '../harness.ts';
import { provideKafka } from '../kafka-peer.ts';

const TOPICS = 100;
const PARTITIONS = 100;
const DEFAULT_KILLS = 10;
const WAIT_OPTIONS = { timeoutMs: 300_000, intervalMs: 20 };

interface Timings {
  readonly creationMs: number;
  readonly restartMs: number;
  readonly failoverMs: number;
  readonly kills: number;
}

/** Measures partition creation, node restart, and the time without an active controller after a kill. */
export async function clusterRows(): Promise<Row[]> {
  const odradek = await measureTimings(ODRADEK_NODE);
  const kafka = await measureTimings(kafkaProgram(await provideKafka()));
  const row = (label: string, read: (timings: Timings) => number): Row => ({
    label,
    measured: `${(read(odradek) / 1000).toFixed(2)} s`,
    reference: `Apache Kafka ${(read(kafka) / 1000).toFixed(2)} s`,
    ratio: `${(read(odradek) / read(kafka)).toFixed(2)}×`,
  });
  const partitions = (TOPICS * PARTITIONS).toLocaleString('en');
  return [
    row(`${partitions} partitions created over three nodes`, ({ creationMs }) => creationMs),
    row('restart of one node, until it serves clients', ({ restartMs }) => restartMs),
    row(
      `no active controller after a kill, median of ${odradek.kills}, all acknowledged topics kept`,
      ({ failoverMs }) => failoverMs,
    ),
  ];
}

async function measureTimings(program: NodeProgram): Promise<Timings> {
  const createAndRestartTimings = await withCluster(
    program,
    Array(3).fill('broker,controller'),
    timeCreateAndRestart,
  );
  const kills = Number(process.env['ODRADEK_BENCH_TURNS'] ?? DEFAULT_KILLS);
  const roles: readonly Roles[] = ['controller', 'controller', 'controller', 'broker'];
  const { gapsMs } = await withCluster(program, roles, (cluster) => killControllers(cluster, kills));
  return { ...createAndRestartTimings, failoverMs: median(gapsMs), kills };
}

async function timeCreateAndRestart(cluster: NodeCluster) {
  const [first, , last] = cluster.nodes;
  if (first === undefined || last === undefined) throw new Error('expected a cluster of three nodes');
  return await withClient(first.spec.port ?? 0, async (client) => {
    const startedMs = performance.now();
    const names = Array.from({ length: TOPICS }, (_, i) => `topic-${i}`);
    for (const name of names) await createTopics(client, [name], {}, PARTITIONS);
    const partitionDirectoryCount = () =>
      cluster.nodes
        .map(({ dataDirectory }) => readdirSync(dataDirectory).filter((name) => /^topic-\d+-\d+$/.test(name)))
        .reduce((count, found) => count + found.length, 0);
    await eventually(
      'all partition directories exist',
      () => partitionDirectoryCount() === TOPICS * PARTITIONS,
      WAIT_OPTIONS,
    );
    const creationMs = performance.now() - startedMs;

    await last.process.stop(60_000);
    const restartStartMs = performance.now();
    await last.process.start();
    const hasRejoined = async (): Promise<boolean> => {
      const request = { topics: [], allowAutoTopicCreation: false };
      const { brokers } = await callLatest(client, MetadataRequest, MetadataResponse, request);
      return brokers.some(({ nodeId }) => nodeId === last.id);
    };
    await eventually('the node serves clients again', hasRejoined, WAIT_OPTIONS);
    return { creationMs, restartMs: performance.now() - restartStartMs };
  });
}

async function withCluster<T>(
  program: NodeProgram,
  roles: readonly Roles[],
  use: (cluster: NodeCluster) => Promise<T>,
): Promise<T> {
  const cleanups: (() => unknown)[] = [];
  const context = { after: (cleanup: () => unknown) => void cleanups.push(cleanup) } as TestContext;
  try {
    const nodes = roles.map((role, i) => ({ id: i + 1, roles: role, program }));
    return await use(await NodeCluster.start(context, { voters: 'configured', nodes }));
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
}
