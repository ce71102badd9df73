// Tests a broker that was offline for so long that the metadata it missed is available only in a snapshot.
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { createTopics, deleteTopic, withClient } from '../harness/brokers/metadata-fixtures.ts';
import type { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { eventually } from '../harness/wait.ts';
import { cliOf, prepareCluster } from './odradek-cluster.ts';

const SMALL_LOG = {
  'internal.metadata.log.segment.bytes': '20000',
  'metadata.log.max.record.bytes.between.snapshots': '20000',
  'metadata.max.retention.bytes': '20000',
};

/** Returns the log start offset of a node's metadata log. */
function metadataLogStartOffset(cluster: NodeCluster, id: number): number {
  const files = readdirSync(join(cluster.node(id).dataDirectory, '__cluster_metadata-0'));
  return Math.min(...files.filter((name) => name.endsWith('.log')).map((name) => Number.parseInt(name, 10)));
}

function partitionDirectoriesOf(cluster: NodeCluster, id: number): string[] {
  return readdirSync(cluster.node(id).dataDirectory).filter((name) =>
    /^(deleted|recreated|kept)-\d+$/.test(name),
  );
}

test('a returning broker handles topics that were deleted or recreated on other brokers while it was offline', async (t) => {
  const cluster = await prepareCluster(t, ['controller', 'broker', 'broker'], SMALL_LOG);
  await cluster.format();
  await cluster.start();
  const cli = cliOf(cluster, 2);
  const oldValues = Array.from({ length: 300 }, (_, i) => `old ${i} ${'x'.repeat(i * 3)}`);
  for (const topic of ['deleted', 'recreated', 'kept']) {
    await cli.text(['topics', 'create', topic, '--partitions', '6']);
    await cli.text(['produce', topic], { input: `${oldValues.join('\n')}\n` });
  }
  // Three topics with six partitions each, spread over two brokers.
  await eventually('node 3 has created its logs', () => partitionDirectoriesOf(cluster, 3).length === 9, {
    timeoutMs: 15_000,
  });
  await cluster.node(3).process.kill();
  const startOffsetBefore = metadataLogStartOffset(cluster, 1);

  await withClient(cluster.node(2).process.port, async (client) => {
    await deleteTopic(client, 'deleted');
    await deleteTopic(client, 'recreated');
    await eventually(
      'the dead broker is fenced',
      async () => (await cli.text(['cluster'])).includes('fenced'),
      { timeoutMs: 15_000, intervalMs: 200 },
    );
    await createTopics(client, ['recreated']);
    // Generate metadata until the controller has deleted the segments that node 3 would fetch next.
    for (let i = 0; metadataLogStartOffset(cluster, 1) <= startOffsetBefore + 100; i++) {
      assert.ok(i < 100, 'the metadata log start offset advances');
      await createTopics(client, [`filler-${i}`], { 'retention.ms': '3600000', 'segment.ms': '3600000' });
      await deleteTopic(client, `filler-${i}`);
    }
  });
  await cli.text(['produce', 'recreated'], { input: 'new\n' });

  await cluster.start([3]);
  const restarted = cliOf(cluster, 3);
  assert.equal(await restarted.text(['consume', 'recreated']), 'new\n');
  assert.deepEqual(
    (await restarted.text(['consume', 'kept'])).trimEnd().split('\n').sort(),
    [...oldValues].sort(),
  );
  assert.match((await restarted.failure(['consume', 'deleted'])).stderr, /deleted/);
  await eventually(
    'the logs of deleted topics are removed',
    () => partitionDirectoriesOf(cluster, 3).length === 3,
    {
      timeoutMs: 10_000,
    },
  );
  assert.ok(partitionDirectoriesOf(cluster, 3).every((name) => name.startsWith('kept-')));
});
