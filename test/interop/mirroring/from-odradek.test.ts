// Mirrors between Odradek clusters, with librdkafka as the only client.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toolOrSkip } from '../../harness/environment.ts';
import { IS_FULL } from '../../harness/rounds.ts';
import { run } from '../../harness/run.ts';
import { odradek, produce, type Reachable, readTopic, startOdradek, WAIT } from './clusters.ts';
import { Guide } from './guide.ts';
import { assertGroupMoves, assertSameRecords, SourceLoad } from './source-load.ts';

test('a mirror of an Odradek cluster keeps every offset while brokers on both sides are killed', async (t) => {
  if (toolOrSkip(t, 'kcat') === null || toolOrSkip(t, 'python3') === null) return;
  const [source, destination] = await Promise.all([startOdradek(t, [1, 2, 3]), startOdradek(t, [1, 2, 3])]);
  const load = await SourceLoad.start(t, source);
  const guide = new Guide(t, { kafka: source.bootstrap, odradek: destination.bootstrap });
  await guide.follow('Trying it', ['check', 'create', 'status', 'verify']);
  await load.crashBrokers(destination, IS_FULL ? [1, 2, 3] : [1]);
  await load.stopAndCompare(destination);
  await guide.follow('Trying it', ['verify']);
  await assertGroupMoves(source, destination);
});

/** Writes sequence number 0 as the first producer of a cluster, which gets the same ID in every cluster. */
async function produceAsFirstProducer({ bootstrap }: Reachable, value: string): Promise<void> {
  const args = ['-b', bootstrap, '-P', '-t', 'orders', '-Xenable.idempotence=true', '-d', 'eos'];
  const { stderr } = await run('kcat', args, { ...WAIT, input: `${value}\n` });
  assert.match(stderr, /Acquired PID\{Id:0,Epoch:0\}/);
}

test('a producer with the ID of a mirrored one loses nothing, also after a mirror of a mirror', async (t) => {
  if (toolOrSkip(t, 'kcat') === null) return;
  const [first, second, third] = await Promise.all([startOdradek(t), startOdradek(t), startOdradek(t)]);
  await odradek(first, 'topics create orders -p 1');
  await produceAsFirstProducer(first, 'first');
  const toSecond = new Guide(t, { kafka: first.bootstrap, odradek: second.bootstrap });
  const toThird = new Guide(t, { kafka: second.bootstrap, odradek: third.bootstrap, old: second.bootstrap });
  await toSecond.follow('Migrating', 1);
  await toThird.follow('Migrating', 1);
  await assert.rejects(produce(second, 'orders', ['too:early']), /Delivery failed/);

  await toSecond.follow('Migrating', 4);
  await produceAsFirstProducer(second, 'second');
  await toSecond.follow('Migrating', 6);
  await toThird.follow('Migrating', 4);
  await produceAsFirstProducer(third, 'third');
  const records = (await readTopic(third, 'orders')).map(({ offset, payload }) => `${offset} ${payload}`);
  assert.deepEqual(records, ['0 first', '1 second', '2 third']);

  await t.test('and the topic fails back in place', async () => {
    await toThird.follow('The way back', ['create', 'status', 'promote']);
    await assertSameRecords(third, second, ['orders']);
    await produce(second, 'orders', ['back:again']);
    assert.equal((await readTopic(second, 'orders')).at(-1)?.offset, 3);
  });
});
