import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unregisterController } from '../../src/client/admin/quorum-admin.ts';
import { updateFeatures } from '../../src/client/admin/update-features.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import { isCordoned } from '../../src/metadata/cluster/broker-registration.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

test('cordoning and controller unregistration take effect only after the metadata version is upgraded', async () => {
  const cluster = await VirtualBrokers.start({ 'cordoned.log.dirs': LOG_DIR }, { 'metadata.version': 29 });
  const brokers = () => [...cluster.image.cluster.brokers.values()];
  await cluster.createTopic('before', [[1, 2, 3]]);
  assert.deepEqual(
    brokers().map(({ cordonedLogDirs }) => cordonedLogDirs),
    [null, null, null],
  );
  const unregister = () => cluster.wait(unregisterController(cluster.admin, 8));
  await assert.rejects(unregister, { errorCode: ErrorCode.UNSUPPORTED_VERSION });

  const options = { downgrade: false, validateOnly: false };
  await cluster.wait(updateFeatures(cluster.admin, new Map([['metadata.version', 33]]), options));
  await cluster.waitUntil('all brokers are cordoned', () => brokers().every(isCordoned), 500);
  await assert.rejects(unregister, { errorCode: ErrorCode.CONTROLLER_ID_NOT_REGISTERED });
});

test('a broker catches up on the metadata with the smallest quorum fetch sizes', async () => {
  const cluster = await VirtualBrokers.start({
    'controller.quorum.fetch.max.bytes': '1',
    'controller.quorum.fetch.snapshot.max.bytes': '100',
    'metadata.log.max.record.bytes.between.snapshots': '500',
  });
  await cluster.stopNode(3);
  for (let i = 0; i < 5; i++) await cluster.createTopic(`topic-${i}`, [[1, 2, 3]]);
  await cluster.startNode(3);
  await cluster.waitUntil('the broker is in sync', () => cluster.partition('topic-4').isr.length === 3);
});
