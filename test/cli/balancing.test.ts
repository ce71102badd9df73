// Tests `cluster rebalance`, `cluster decommission` and Kafka's reassignment files.
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Broker } from '../../src/index.ts';
import { REPLICATED } from '../cluster/odradek-cluster.ts';
import { Cli } from '../harness/clients/cli.ts';
import { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { retryUntilPasses } from '../harness/wait.ts';
import { BackgroundProducer } from './scenarios/background-producer.ts';

const UNSET_MIN_ISR = { 'min.insync.replicas': null };

interface Topic {
  readonly partitions: readonly { readonly leader: number; readonly replicas: readonly number[] }[];
}

/** Asserts that all replicas are on `ids`, and that each topic's replicas and leaders are balanced. */
async function assertBalanced(cli: Cli, ids: readonly number[]): Promise<void> {
  // The command may reach a broker that has not applied the last change yet.
  await retryUntilPasses(async () => {
    const topics = (await cli.json(['topics', 'describe', '--internal'])) as Topic[];
    assert.equal(topics.length, 3);
    for (const { partitions } of topics)
      for (const used of [
        partitions.flatMap(({ replicas }) => replicas),
        partitions.map(({ leader }) => leader),
      ]) {
        const counts = ids.map((id) => used.filter((other) => other === id).length);
        assert.ok(
          used.every((id) => ids.includes(id)) && Math.max(...counts) - Math.min(...counts) <= 1,
          used.join(),
        );
      }
  });
}

async function assertRaisedMinIsr(cli: Cli, topic: string): Promise<void> {
  await retryUntilPasses(async () =>
    assert.match(await cli.text(['topics', 'describe', topic]), /min\.insync\.replicas\W+2/),
  );
}

test('a cluster grows from one node to four and shrinks to three under load', async (t) => {
  const cluster = await NodeCluster.prepare(t, {
    voters: 'standalone',
    settings: { 'auto.leader.rebalance.enable': 'false' },
    nodes: [1, 2, 3, 4].map((id) => ({
      id,
      roles: id < 4 ? 'broker,controller' : 'broker',
      program: ODRADEK_NODE,
    })),
  });
  // The steps follow "From one node to three" and "Adding and removing brokers" in docs/guides/operations.md.
  const first = cluster.node(1);
  first.configure({
    listeners: `PLAINTEXT://${first.process.bootstrap}`,
    'controller.quorum.bootstrap.servers': null,
    'odradek.auto.format': 'true',
    'odradek.cluster.id': cluster.clusterId,
  });
  await cluster.start([1]);
  const cli = new Cli(first.process.bootstrap);
  const restart = async (id: number, settings: Record<string, string | null>): Promise<void> => {
    await cluster.node(id).process.stop();
    cluster.node(id).configure(settings);
    await cluster.start([id]);
  };
  await cli.text(['topics', 'create', 'orders', '-p', '12']);
  await cli.text(['topics', 'create', 'payments', '-p', '5']);
  const load = new BackgroundProducer(cli.bootstrap);
  t.after(() => load.close());
  await load.waitForRecords(100);
  await cli.text(['consume', 'orders', '--group', 'billing', '-n', '10']);

  await restart(1, UNSET_MIN_ISR);
  for (const id of [2, 3]) cluster.node(id).configure(UNSET_MIN_ISR);
  await cli.text(['cluster', 'upgrade', 'kraft.version=1']);
  await cluster.format([2, 3, 4]);
  await cluster.start([2, 3]);
  await cli.text(['cluster', 'add-controller', '2', '3']);
  await cli.text(['topics', 'reassign', '--all', '-r', '3']);
  for (const topic of ['orders', '__consumer_offsets']) await assertRaisedMinIsr(cli, topic);
  await assertBalanced(cli, [1, 2, 3]);
  for (const id of [1, 2, 3]) {
    await restart(id, REPLICATED);
    await retryUntilPasses(async () =>
      assert.deepEqual(await cli.json(['topics', 'describe', '--under-replicated']), []),
    );
  }

  await cluster.start([4]);
  const plan = await cli.text(['cluster', 'rebalance', '--dry-run']);
  assert.match(plan, /^orders +\d+ +[\d.]+ \w*B +\d,\d,\d +\d,\d,\d +evens out /m);
  assert.match(plan, /^ +4 +- +0 -> 15 +0 -> 5 /m);
  assert.match((await cli.failure(['cluster', 'rebalance'])).stderr, /copy 15 replicas .* use --yes/);
  await cli.text(['cluster', 'rebalance', '--yes', '--throttle', '100MB']);
  await assertBalanced(cli, [1, 2, 3, 4]);

  const drained = await cli.call(['cluster', 'decommission', '4', '--yes'], { expectCodes: [0] });
  assert.match(drained.stderr, /^Broker 4 has no replicas\. Stop it/m);
  await assertBalanced(cli, [1, 2, 3]);
  await cluster.node(4).process.stop();
  const finished = await cli.call(['cluster', 'decommission', '4'], { expectCodes: [0] });
  assert.match(finished.stderr, /^Unregistered broker 4\.$/m);
  assert.match((await cli.failure(['cluster', 'decommission', '3'])).stderr, /only 2 brokers would remain/);

  const written = await load.finish();
  const read = (await cli.text(['consume', 'orders'])).trimEnd().split('\n');
  assert.deepEqual(read.sort(), written.toSorted(), 'no records are lost or duplicated');
});

test('a rebalance reports progress, and a second run resumes it and removes the throttle', async (t) => {
  const cluster = await Broker.startCluster({ settings: { 'min.insync.replicas': 1 } });
  t.after(() => cluster.close());
  const cli = new Cli(cluster.nodes[0]?.bootstrapServers ?? '');
  await cli.text(['topics', 'create', 'orders', '-p', '2', '-r', '1']);
  await cli.text(['topics', 'reassign', 'orders', '--brokers', '1']);
  const input = `${'x'.repeat(900_000)}\n`.repeat(6);
  for (const partition of ['0', '1']) await cli.text(['produce', 'orders', '-p', partition], { input });

  const started = await cli.json(['cluster', 'rebalance', '--yes', '--throttle', '1', '--no-wait']);
  assert.equal((started as { partitions: unknown[] }).partitions.length, 1);
  let stderr = '';
  const resumed = cli.call(['cluster', 'rebalance'], {
    expectCodes: [0],
    onStderr: (text) => void (stderr += text),
  });
  await retryUntilPasses(async () =>
    assert.match(stderr, /^Copied .* of 5\.\d MiB; 1 partition remaining\.$/m),
  );
  await cli.text(['cluster', 'rebalance', '--throttle', '1GB', '--no-wait']);
  assert.match(
    (await resumed).stderr,
    /^Already in progress: 1 partition\.\n(.*\n)*The rebalance is complete\.$/m,
  );
  await retryUntilPasses(async () =>
    assert.doesNotMatch(await cli.text(['configs', 'describe', 'broker', '1']), /throttled/),
  );

  await cluster.nodes[0]?.stop();
  const survivor = new Cli(cluster.nodes[1]?.bootstrapServers ?? '');
  await retryUntilPasses(async () =>
    assert.match(
      (await survivor.failure(['cluster', 'rebalance'])).stderr,
      /broker 1 hosts replicas but is not running/,
    ),
  );
  const leaderless = await survivor.failure(['cluster', 'decommission', '1', '--yes']);
  assert.match(leaderless.stderr, /cannot copy orders:\d without a leader/);
});

test('decommission refuses if the principal cannot see all topics', async (t) => {
  const settings = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  };
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    settings,
    nodes: [1, 2].map((id) => ({
      id,
      roles: id === 1 ? 'broker,controller' : 'broker',
      program: ODRADEK_NODE,
    })),
  });
  const cli = new Cli(cluster.bootstrap);
  await cli.text(['topics', 'create', 'secret', '-p', '3', '-r', '1']);
  await cli.text(['acls', 'add', 'topic', 'secret', '--user', 'anna', '--operation', 'read']);
  await retryUntilPasses(async () =>
    assert.match(
      (await cli.failure(['cluster', 'decommission', '2'])).stderr,
      /1 topic that cannot be described/,
    ),
  );
});

test("topics reassign executes Kafka's reassignment file, including its log directories", async (t) => {
  const directory = temporaryDirectory('reassignment');
  const paths = (id: number) => ['a', 'b'].map((name) => join(directory.path, `${id}${name}`));
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    nodes: [1, 2].map((id) => ({
      id,
      roles: id === 1 ? 'broker,controller' : 'broker',
      program: ODRADEK_NODE,
      settings: { 'log.dirs': paths(id).join() },
    })),
  });
  t.after(directory.remove);
  const cli = new Cli(cluster.node(1).process.bootstrap);
  await cli.text(['topics', 'create', 'orders', '-p', '1', '-r', '1']);
  await cli.text(['topics', 'reassign', 'orders', '--brokers', '1']);
  const file = join(directory.path, 'plan.json');
  const logDirs = [paths(2)[1] ?? '', paths(1)[1] ?? ''];
  const partitions = [{ topic: 'orders', partition: 0, replicas: [2, 1], log_dirs: logDirs }];
  // PowerShell saves redirected output as UTF-16.
  writeFileSync(file, `\uFEFF${JSON.stringify({ version: 1, partitions })}\r\n`, 'utf16le');
  assert.match(await cli.text(['topics', 'reassign', '--from-file', file]), /^orders +0 +2,1$/m);
  await retryUntilPasses(async () => {
    const [topic] = (await cli.json(['topics', 'describe', 'orders'])) as Topic[];
    assert.deepEqual([topic?.partitions[0]?.leader, topic?.partitions[0]?.replicas], [2, [2, 1]]);
    for (const path of logDirs) assert.ok(existsSync(join(path, 'orders-0')), path);
  });
  const conflict = await cli.failure(['topics', 'reassign', '--from-file', file, '--brokers', '1']);
  assert.match(conflict.stderr, /lists the replicas, so it cannot be combined/);

  writeFileSync(file, JSON.stringify({ version: 1, topics: [{ topic: 'orders' }] }));
  const lowered = await cli.text(['topics', 'reassign', '--from-file', file, '--brokers', '1', '-r', '1']);
  assert.match(lowered, /^orders +0 +1$/m);
});
