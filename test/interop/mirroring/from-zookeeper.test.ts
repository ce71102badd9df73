// Mirrors ZooKeeper clusters: Kafka 2.8.2, and 2.1.1, which is the oldest source and has no topic IDs.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { startZooKeeperCluster } from '../../harness/cluster/zookeeper-cluster.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';
import {
  catchUp,
  clusterSettings,
  odradek,
  produce,
  type Reachable,
  readTopic,
  startOdradek,
  WAIT,
} from './clusters.ts';
import { Guide } from './guide.ts';
import { assertGroupMoves, assertSameRecords, SourceLoad } from './source-load.ts';

async function awaitStop({ bootstrap }: Reachable, message: RegExp): Promise<void> {
  await retryUntilPasses(
    async () => {
      const { code, stdout, stderr } = await new Cli(bootstrap).call(['mirror', 'status', 'prod']);
      assert.match(stdout + stderr, message);
      assert.equal(code, 1);
    },
    { timeoutMs: 10_000, intervalMs: 1000 },
  );
}

/** Replaces a mirrored topic of three records while the mirror is paused, so that it misses the deletion. */
async function assertRecreationStops(
  source: Reachable,
  destination: Reachable,
  recordCount: number,
): Promise<void> {
  const topic = `replaced-by-${recordCount}`;
  const create = () => odradek(source, `topics create ${topic} -p 1 -r 1`);
  await create();
  await produce(source, topic, ['a:old', 'b:old', 'c:old']);
  await catchUp(destination);
  const original = await readTopic(source, topic);
  await odradek(destination, 'mirror pause prod');
  await odradek(source, `topics delete ${topic} --yes`);
  await eventually('the deleted topic can be created', create, WAIT);
  await produce(
    source,
    topic,
    Array.from({ length: recordCount }, (_, i) => `${i}:new`),
  );
  await odradek(destination, 'mirror resume prod');
  await awaitStop(destination, /recreated/);
  assert.deepEqual(await readTopic(destination, topic), original);

  await odradek(destination, `topics delete ${topic} --yes`);
  await catchUp(destination);
  await assertSameRecords(source, destination, [topic]);
}

async function assertOldFormatStops(source: Reachable, destination: Reachable): Promise<void> {
  for (const [topic, version] of [
    ['format-0', '0.9.0'],
    ['format-1', '0.10.2'],
  ] as const) {
    await odradek(source, `topics create ${topic} -p 1 -r 1 -c message.format.version=${version}`);
    await produce(source, topic, ['a:old']);
    await assert.rejects(odradek(source, `mirror check --topic ${topic}`), /message format/);
    await awaitStop(destination, new RegExp(`${topic}.*message format`));
    assert.deepEqual(await readTopic(destination, topic), []);
  }
}

for (const version of ['2.8.2', '2.1.1'] as const) {
  test(`a mirror of Kafka ${version} keeps every offset while brokers on both sides are killed`, async (t) => {
    const tools = await KafkaTools.orSkip(t, 'zookeeper.xml', version);
    if (tools === null || toolOrSkip(t, 'kcat') === null || toolOrSkip(t, 'python3') === null) return;
    const source = await startZooKeeperCluster(t, tools, [1, 2], clusterSettings(2));
    const destination = await startOdradek(t, [1, 2, 3]);
    const load = await SourceLoad.start(t, source);
    const guide = new Guide(t, { kafka: source.bootstrap, odradek: destination.bootstrap });
    await guide.follow('Trying it', ['check', 'create', 'status', 'verify']);
    await load.crashBrokers(destination, [1, 2, 3]);
    await load.stopAndCompare(destination);
    await guide.follow('Trying it', ['verify']);
    assert.doesNotMatch(await odradek(destination, 'mirror status prod'), /tombstones-unchecked/);
    await assertGroupMoves(source, destination);
  });

  test(`a mirror of Kafka ${version} stops a partition that it cannot copy`, async (t) => {
    const tools = await KafkaTools.orSkip(t, 'zookeeper.xml', version);
    if (tools === null || toolOrSkip(t, 'kcat') === null) return;
    const source = await startZooKeeperCluster(t, tools, [1], clusterSettings(1));
    const destination = await startOdradek(t);
    await odradek(destination, `mirror create prod --source ${source.bootstrap} --sync-interval 1s`);
    await t.test('a recreated topic that is shorter', () => assertRecreationStops(source, destination, 1));
    await t.test('a recreated topic that is longer', () => assertRecreationStops(source, destination, 5));
    await t.test('an old message format', () => assertOldFormatStops(source, destination));
  });
}
