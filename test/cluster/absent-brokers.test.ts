// Tests commands and consumer groups while some brokers have not started yet or are down.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cli } from '../harness/clients/cli.ts';
import { MemberProcess } from '../harness/clients/member-process.ts';
import { eventually } from '../harness/wait.ts';
import { cliOf, partitionsOf, prepareCluster, REPLICATED, CLUSTER_WAIT } from './odradek-cluster.ts';

/** The default --timeout of the commands. */
const TIMEOUT_MS = 30_000;

test('the offsets topic is not created until there are enough brokers for its replication factor', async (t) => {
  const cluster = await prepareCluster(t, ['broker,controller', 'broker', 'broker'], REPLICATED);
  await cluster.format();
  await cluster.start([1]);
  const cli = cliOf(cluster, 1);
  await cli.text([
    'topics',
    'create',
    'early',
    '--replication-factor',
    '1',
    '--config',
    'min.insync.replicas=1',
  ]);
  await cli.text(['produce', 'early'], { input: '7\n' });
  const rejected = await cli.failure(['consume', 'early', '--group', 'g', '--timeout', '5s']);
  assert.match(rejected.stderr, /COORDINATOR_NOT_AVAILABLE/);
  assert.notEqual(rejected.code, 0);
  const member = MemberProcess.odradek(t, cli.bootstrap, ['consume', 'early', '--group', 'g', '--follow']);
  await cluster.start([2]);
  assert.deepEqual(await cli.json(['topics', 'list', '--internal']).then(namesOf), ['early']);
  await cluster.start([3]);
  await eventually('the member has consumed the record', () => member.numbers().includes(7), CLUSTER_WAIT);
  const partitions = await partitionsOf(cluster, 1, '__consumer_offsets');
  assert.ok(partitions.length > 0);
  for (const { replicas } of partitions)
    assert.deepEqual(
      [...replicas].sort((a, b) => a - b),
      [1, 2, 3],
    );
});

test('commands report a leaderless partition and still process the other partitions', async (t) => {
  const cluster = await prepareCluster(t, ['broker,controller', 'broker', 'broker'], REPLICATED);
  await cluster.format();
  await cluster.start();
  const cli = cliOf(cluster, 1);
  const singleReplica = ['--replication-factor', '1', '--config', 'min.insync.replicas=1'];
  await cli.text(['topics', 'create', 'spread', '--partitions', '3', ...singleReplica]);
  const partitions = await partitionsOf(cluster, 1, 'spread');
  const offlinePartition = partitions.find(({ leader }) => leader === 3)?.partition;
  assert.ok(offlinePartition !== undefined, 'each broker leads one partition');
  const lines = Array.from({ length: 300 }, (_, i) => `${i}:${i}`);
  await cli.text(['produce', 'spread', '--key-separator', ':'], { input: `${lines.join('\n')}\n` });
  const readAll = ['consume', 'spread', '--group', 'g', '--format', '%p %s\\n'];
  const before = (await cli.text(readAll)).trimEnd().split('\n');
  assert.equal(before.length, 300);

  await cluster.node(3).process.kill();
  const isOffline = async () => (await partitionsOf(cluster, 1, 'spread'))[offlinePartition]?.leader === null;
  await eventually('a partition has no leader', isOffline, CLUSTER_WAIT);
  const offsets = await cli.call(['topics', 'offsets', 'spread', '--json']);
  assert.equal(offsets.code, 1);
  assert.match(offsets.stderr, new RegExp(`spread-${offlinePartition}.*LEADER_NOT_AVAILABLE`));
  const reported = JSON.parse(offsets.stdout) as {
    readonly partition: number;
    readonly latest: number | null;
  }[];
  for (const { partition, latest } of reported) assert.equal(latest === null, partition === offlinePartition);

  const read = await cli.call(['consume', 'spread', '--format', '%p %s\\n']);
  assert.equal(read.code, 1);
  assert.match(
    read.stderr,
    new RegExp(`skipping partition spread-${offlinePartition}: LEADER_NOT_AVAILABLE`),
  );
  const others = before.filter((line) => !line.startsWith(`${offlinePartition} `));
  assert.deepEqual(read.stdout.trimEnd().split('\n').sort(), others.sort());

  const described = await cli.call(['groups', 'describe', 'g', '--json']);
  const [group] = JSON.parse(described.stdout) as {
    readonly offsets: readonly { readonly partition: number; readonly lag: number | null }[];
  }[];
  assert.deepEqual(
    group?.offsets.map(({ lag }) => lag),
    [0, 1, 2].map((partition) => (partition === offlinePartition ? null : 0)),
  );
  for (const { elapsedMs } of [offsets, read, described])
    assert.ok(elapsedMs < TIMEOUT_MS, `a command took ${elapsedMs} ms`);
});

test('an unresponsive bootstrap server is skipped', async (t) => {
  const cluster = await prepareCluster(t, ['broker,controller', 'broker', 'broker'], REPLICATED);
  await cluster.format();
  await cluster.start();
  const { process: unresponsive } = cluster.node(2);
  const cli = new Cli([unresponsive, cluster.node(3).process].map(({ bootstrap }) => bootstrap).join(','));
  unresponsive.signal('SIGSTOP');
  try {
    const startedMs = performance.now();
    await cli.text(['topics', 'list']);
    assert.ok(performance.now() - startedMs < TIMEOUT_MS / 2);
  } finally {
    unresponsive.signal('SIGCONT');
  }
});

function namesOf(topics: unknown): string[] {
  return (topics as { readonly name: string }[]).map(({ name }) => name);
}
