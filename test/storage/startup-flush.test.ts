// The flush of recovered logs at startup. Runs in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FileNode } from '../../sim/virtual/disk-tree.ts';
import { PartitionLog } from '../../src/log/partition-log.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { LOG_DIR } from '../harness/cluster/virtual-node.ts';

test('a log that recovery emptied is flushed, unlike one that was never written', async (t) => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [1] });
  await cluster.createTopic('t', [[1], [1], [1]]);
  const producer = cluster.producer();
  for (const partition of [0, 1]) await cluster.wait(producer.send({ topic: 't', partition, value: 'v' }));
  cluster.node(1).kill();
  // Partition 0 has a torn batch. Partition 1 was truncated by a startup that then crashed.
  const contents = [30, 0].map((sizeBytes, partition) => {
    const path = `${LOG_DIR}/t-${partition}/00000000000000000000.log`;
    const { content } = cluster.disk(1).tree.find(path) as FileNode;
    content.truncate(sizeBytes, cluster.clock.wallMs());
    return content;
  });
  const { mock } = t.mock.method(PartitionLog.prototype, 'flush');
  await cluster.startNode(1);
  await cluster.runFor(1000);
  for (const { sizeBytes, unsynced } of contents)
    assert.deepEqual({ sizeBytes, unsynced }, { sizeBytes: 0, unsynced: false });
  assert.ok(!mock.calls.some((call) => (call.this as PartitionLog).path === `${LOG_DIR}/t-2`));
});
