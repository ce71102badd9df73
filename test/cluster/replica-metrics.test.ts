import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogManager } from '../../src/log/log-manager.ts';
import type { PartitionLog } from '../../src/log/partition-log.ts';
import { ReadableLog } from '../../src/log/read/readable-log.ts';
import { ReplicaCounter } from '../../src/node/metrics/replica-counts.ts';
import { Partition } from '../../src/replication/partition.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

const GAUGES = {
  partitions: 'partitions',
  leaders: 'leader_partitions',
  underReplicated: 'under_replicated_partitions',
  atMinIsr: 'at_min_isr_partition_count',
  offline: 'offline_replica_count',
  logBytes: 'log_bytes',
};
const HEALTHY = { partitions: 5, leaders: 4, underReplicated: 0, atMinIsr: 0, offline: 0, logBytes: 0 };
const SETTLE_MS = 5_000;

/** Broker 1 leads the three partitions of `a` and the only one of `b`, and follows that of `c`. */
async function startCluster(): Promise<VirtualBrokers> {
  const cluster = await VirtualBrokers.start({ 'odradek.admin.port': '0' });
  await cluster.createTopic('a', [
    [1, 2],
    [1, 2],
    [1, 3],
  ]);
  await cluster.createTopic('b', [[1, 2]]);
  await cluster.createTopic('c', [[2, 1]]);
  await cluster.runFor(SETTLE_MS);
  return cluster;
}

/** Lets the cluster settle, then returns the gauges of broker 1. */
async function scrape(cluster: VirtualBrokers): Promise<Record<string, number>> {
  await cluster.runFor(SETTLE_MS);
  const page = await cluster.metrics(1);
  const valueOf = (name: string): number => Number(new RegExp(`^odradek_${name} (.+)$`, 'm').exec(page)?.[1]);
  return Object.fromEntries(Object.entries(GAUGES).map(([key, name]) => [key, valueOf(name)]));
}

test('a scrape visits only the topics and logs that have changed', async (t) => {
  const cluster = await startCluster();
  assert.deepEqual(await scrape(cluster), HEALTHY);
  const replicaVisits = t.mock.method(Partition.prototype, 'checkLeader').mock;
  const logVisits = t.mock.getter(ReadableLog.prototype, 'earliestTransactionMs').mock;
  assert.deepEqual(await scrape(cluster), HEALTHY);
  assert.deepEqual([replicaVisits.callCount(), logVisits.callCount()], [0, 0]);

  await cluster.stopNode(3);
  await cluster.runFor(SETTLE_MS);
  replicaVisits.resetCalls();
  assert.deepEqual(await scrape(cluster), { ...HEALTHY, underReplicated: 1, atMinIsr: 1 });
  assert.equal(replicaVisits.callCount(), 3, 'only the replicas of topic a are counted again');
});

test('the gauges follow writes, log failures and deletions', async (t) => {
  expectErrors('log.offline', 'replica.failed');
  const created = t.mock.method(LogManager.prototype, 'create').mock;
  const cluster = await startCluster();
  await cluster.createTopic('single', [[1]]);
  const log = created.calls.at(-1)?.result as PartitionLog;
  const before = { ...HEALTHY, partitions: 6, leaders: 5, atMinIsr: 1 };
  assert.deepEqual(await scrape(cluster), before);

  const producer = cluster.producer();
  await cluster.wait(producer.send({ topic: 'single', value: 'v' }));
  producer.close();
  assert.ok(log.sizeBytes > 0);
  assert.deepEqual(await scrape(cluster), { ...before, logBytes: log.sizeBytes });

  log.takeOffline(new Error('the test took the log offline'));
  assert.equal((await scrape(cluster))['offline'], 1);

  await cluster.wait(cluster.admin.deleteTopics(['single']));
  assert.deepEqual(await scrape(cluster), HEALTHY);
});

test('a follower counts as offline in a scrape that immediately follows the failure of its log', async (t) => {
  expectErrors('log.offline');
  const counted = t.mock.method(ReplicaCounter.prototype, 'count').mock;
  const cluster = await startCluster();
  await scrape(cluster);
  const call = counted.calls.at(-1) ?? assert.fail();
  const [partitions, image, failureCount] = call.arguments;
  partitions.get('c', 0)?.log?.takeOffline(new Error('the test took the log offline'));
  // The result is cached, and the replica itself is marked offline only in the next event loop iteration.
  assert.equal((call.this as ReplicaCounter).count(partitions, image, failureCount + 1).offlineReplicas, 1);
});
