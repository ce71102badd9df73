import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { type NodeProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';
import { BackgroundProducer } from './background-producer.ts';

const SETTINGS = {
  'auto.leader.rebalance.enable': 'false',
  'broker.heartbeat.interval.ms': '500',
  'broker.session.timeout.ms': '3000',
  'min.insync.replicas': '2',
};
const WAIT = { timeoutMs: 60_000, intervalMs: 250 };
const PARTITIONS = 4;

interface Partition {
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
}

/** Reassigns a topic between brokers with `topics reassign` while a producer writes to it. */
export async function reassignByCommand(t: TestContext, program: NodeProgram): Promise<void> {
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    settings: SETTINGS,
    nodes: [
      { id: 1, roles: 'controller', program },
      ...[2, 3, 4, 5].map((id) => ({ id, roles: 'broker', program }) as const),
    ],
  });
  const cli = new Cli(cluster.bootstrap);
  const create = ['topics', 'create', 'orders', '-p', String(PARTITIONS), '-r', '3'];
  await eventually('three brokers are registered', () => cli.text(create), WAIT);
  const load = new BackgroundProducer(cluster.bootstrap);
  t.after(() => load.close());

  const dryRun = ['topics', 'reassign', 'orders', '--brokers', '3,4,5', '--dry-run'];
  const planned = (await cli.json(dryRun)) as unknown[];
  await load.waitForRecords(100);
  const table = await cli.text(['topics', 'reassign', 'orders', '--away-from', '2']);
  assert.match(table, /^TOPIC +PARTITION +REPLICAS\norders +\d +\d,\d,\d$/m);
  assert.ok(planned.length > 0 && planned.length <= PARTITIONS);
  await waitForReplicas(cli, [3, 4, 5]);
  // The replicas are deleted asynchronously after the reassignment completes.
  const remainingReplicas = (): readonly string[] =>
    readdirSync(cluster.node(2).dataDirectory).filter((name) => /^orders-\d+$/.test(name));
  await eventually(
    'the drained broker has deleted its replicas',
    () => remainingReplicas().length === 0,
    WAIT,
  );
  assert.equal(await cli.text(['topics', 'reassign', 'orders', '--away-from', '2']), '');

  await load.waitForRecords(200);
  await cli.text(['topics', 'reassign', 'orders:0,1', '--brokers', '2,3', '-r', '2']);
  await waitForReplicas(cli, [2, 3], 2);

  // A reassignment to a dead broker cannot complete, so it can be listed and canceled.
  await cluster.node(5).process.kill();
  await cli.text(['topics', 'reassign', 'orders:0', '--brokers', '2,5', '--no-wait']);
  const status = await cli.text(['topics', 'reassign', '--status']);
  assert.match(status, /^TOPIC +PARTITION +REPLICAS +ADDING +REMOVING\norders +0 +\d,\d +5 +3$/m);
  const again = ['topics', 'reassign', 'orders:0', '--brokers', '2,5', '--dry-run'];
  assert.equal(await cli.text(again), '', 'the same reassignment is already in progress');
  assert.equal(
    await cli.text(['topics', 'reassign', '--cancel']),
    'Canceled the reassignment of orders:0.\n',
  );
  await waitForReplicas(cli, [2, 3], 1);
  const rejected = await cli.failure(['topics', 'reassign', 'orders', '--brokers', '2,9']);
  assert.match(rejected.stderr, /broker 9 not found; registered brokers: 2, 3, 4, 5/);
  await cluster.start([5]);
  await throttleByCommand(cli, program !== ODRADEK_NODE);

  await replicateAllTopics(cli);
  await drainAndRefill(cli);

  const written = await load.finish();
  const read = (await cli.text(['consume', 'orders'])).trimEnd().split('\n');
  assert.equal(read.length, written.length);
  assert.deepEqual(read.sort(), [...written].sort(), 'no records are lost or duplicated');
}

async function replicateAllTopics(cli: Cli): Promise<void> {
  // Consuming with a group creates the offsets topic with a single replica. --all must raise its replication
  // factor too.
  await cli.text(['consume', 'orders', '--group', 'billing', '-n', '10']);
  await cli.text(['topics', 'reassign', '--all', '-r', '3']);
  await retryUntilPasses(async () => {
    const topics = (await cli.json(['topics', 'describe', '--internal'])) as { partitions: Partition[] }[];
    assert.equal(topics.length, 2);
    for (const { replicas, isr } of topics.flatMap((topic) => topic.partitions))
      assert.deepEqual([replicas.length, isr.length], [3, 3]);
  });
  assert.match(await cli.text(['groups', 'describe', 'billing']), / orders /);
}

async function drainAndRefill(cli: Cli): Promise<void> {
  const drained = await cli.call(['cluster', 'decommission', '5', '--yes', '--throttle', '1GB'], {
    expectCodes: [0],
  });
  assert.match(drained.stderr, /^Broker 5 has no replicas/m);
  await waitForReplicas(cli, [2, 3, 4]);
  assert.match(await cli.text(['cluster', 'rebalance', '--yes']), /^ +5 +- +0 -> [1-9]/m);
}

/**
 * Starts a throttled reassignment, raises the throttle, and checks that the throttle configs are removed
 * afterward.
 */
async function throttleByCommand(cli: Cli, isJournaled: boolean): Promise<void> {
  await cli.text(['topics', 'create', 'heavy', '-p', '1', '-r', '1']);
  await cli.text(['topics', 'reassign', 'heavy', '--brokers', '2']);
  const lines = Array.from({ length: 20 }, (_, i) => String(i).padEnd(900_000, 'x'));
  await cli.text(['produce', 'heavy'], { input: `${lines.join('\n')}\n` });
  // The command may reach any broker, including one that has not applied the change yet.
  const throttleConfigs = async (kind: string, name: string): Promise<string> =>
    (await cli.text(['configs', 'describe', kind, name]))
      .split('\n')
      .flatMap((line) => /^ *(\w+)\.replication\.throttled\.\w+ +(\S+)/.exec(line)?.slice(1).join(' ') ?? [])
      .join();

  const reassignArgs = ['topics', 'reassign', 'heavy', '--brokers', '3', '--throttle'];
  const { stderr } = await cli.call([...reassignArgs, '1000', '--no-wait']);
  assert.equal(/^The throttle is still active\. .* --status" .* to remove it/m.test(stderr), isJournaled);
  await retryUntilPasses(async () =>
    assert.equal(await throttleConfigs('topic', 'heavy'), 'follower 0:3,leader 0:2'),
  );
  for (const id of ['2', '3'])
    await retryUntilPasses(async () =>
      assert.equal(await throttleConfigs('broker', id), 'follower 1000,leader 1000'),
    );
  await retryUntilPasses(async () => assert.equal(await throttleConfigs('broker', '4'), ''));
  assert.match(await cli.text(['topics', 'reassign', '--status']), /^heavy +0 +3 +3 +2$/m);

  const faster = await cli.call([...reassignArgs, '500000000', '--no-wait'], { expectCodes: [0] });
  // The reassignment may complete while a command that listed it is still running, so collect the stderr of
  // every call.
  let allStderr = faster.stderr;
  await eventually(
    'the reassignment has completed',
    async () => {
      const status = await cli.call(['topics', 'reassign', '--status']);
      allStderr += status.stderr;
      return status.stdout === '';
    },
    WAIT,
  );
  assert.equal(/^No reassignments in progress; removed the throttle\.$/m.test(allStderr), isJournaled);
  assert.doesNotMatch(allStderr, /did not set/);
  for (const id of ['2', '3'])
    await retryUntilPasses(async () => assert.equal(await throttleConfigs('broker', id), ''));
  await retryUntilPasses(async () => assert.equal(await throttleConfigs('topic', 'heavy'), ''));
  const rejected = await cli.failure([...reassignArgs, '0']);
  assert.match(rejected.stderr, /invalid --throttle "0": expected an integer from 1/);
  await cli.text(['topics', 'delete', 'heavy', '--yes']);
}

/**
 * Waits until the replicas and the ISR of the first `count` partitions of `orders` are exactly `ids`. Retries
 * because the command may reach a broker that has not yet seen the reassignment complete.
 */
async function waitForReplicas(cli: Cli, ids: readonly number[], count = PARTITIONS): Promise<void> {
  await retryUntilPasses(async () => {
    const [topic] = (await cli.json(['topics', 'describe', 'orders'])) as { partitions: Partition[] }[];
    assert.equal(topic?.partitions.length, PARTITIONS);
    for (const { replicas, isr } of topic.partitions.slice(0, count))
      assert.deepEqual([sortedIds(replicas), sortedIds(isr)], [ids, ids]);
  });
}

function sortedIds(ids: readonly number[]): number[] {
  return ids.toSorted((a, b) => a - b);
}
