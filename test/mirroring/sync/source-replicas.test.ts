// Tests promotions from a source whose high watermark hides acknowledged records.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterCatalog } from '../../../src/mirroring/catalog/cluster-catalog.ts';
import { consume, produce, startPair } from '../mirror-fixture.ts';
import { codesOf } from './sync-helpers.ts';

async function mirrorReplicatedTopic(minIsr: number) {
  const pair = await startPair({ brokers: [1, 2] });
  await pair.source.createTopic('t', [[1, 2]], { 'min.insync.replicas': String(minIsr) });
  await produce(pair.source, ['a']);
  await pair.create({ 'bootstrap.servers': 'n1:9092' });
  await pair.catchUp();
  return pair;
}

test('a promotion waits for records that were acknowledged with acks=1', async () => {
  const pair = await mirrorReplicatedTopic(2);
  const { source } = pair;
  await source.stopNode(2);
  await produce(source, ['b'], source.producer({ acks: 1, idempotent: false }));
  assert.deepEqual(codesOf(await pair.requestCutover('promote')), ['lag t']);
  await source.startNode(2);
  await source.runFor(5000);
  await pair.cutOver('promote');
  assert.deepEqual(await consume(pair.destination), ['0:a', '1:b']);
});

test('a promotion does not trust a leader that is unaware of its successor', async () => {
  const pair = await mirrorReplicatedTopic(1);
  const { source } = pair;
  for (const host of ['n2', 'n9']) {
    source.internet.block('n1', host);
    source.internet.block(host, 'n1');
  }
  await source.waitUntil('broker 2 leads', () => source.partition('t').leader === 2);
  await produce(source, ['b'], source.producer({ bootstrap: ['n2:9092'] }));
  // A promotion's metadata comes from either broker, whereas a new catalog knows only the stale one.
  const catalog = new ClusterCatalog(source.clientPorts, { bootstrap: ['n1:9092'] });
  const ends = await source.wait(catalog.logEnds(['t']));
  catalog.close();
  assert.deepEqual(ends.map(({ broker, offset }) => `${broker}:${offset}`).sort(), ['1:1', '2:2']);
  assert.equal((await pair.requestCutover('promote')).isStarted, false);
});
