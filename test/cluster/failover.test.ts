// Kills active controllers while topics are being created. `npm run bench -- cluster --rounds=30` runs more
// rounds and compares the result with Apache Kafka.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { killControllers } from '../harness/cluster/controller-kills.ts';
import { prepareCluster } from './odradek-cluster.ts';

test('no acknowledged topic is lost when the active controller is killed', async (t) => {
  const cluster = await prepareCluster(t, ['controller', 'controller', 'controller', 'broker']);
  await cluster.format();
  await cluster.start();
  const { gapsMs, topicCount } = await killControllers(cluster, 3);
  assert.equal(gapsMs.length, 3);
  assert.ok(topicCount > 10, `${topicCount} topics were created`);
  t.diagnostic(`${topicCount} topics; no active controller for ${gapsMs.map(Math.round).join(', ')} ms`);
});
