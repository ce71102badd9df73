// Tests lazy module evaluation, which exists only in the bundled broker (tools/bundle.mjs).
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { createPorts } from '../../src/io/node/ports.ts';
import { ConsumerGroupHeartbeat, FindCoordinator } from '../broker/helpers/apis.ts';
import { TestClient } from '../broker/helpers/test-client.ts';
import { prepareOdradek } from '../harness/brokers/odradek-broker.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

const KEY_TYPE_GROUP = 0;

test('the regex engine is loaded on demand when a member subscribes to a pattern', async (t) => {
  const directory = temporaryDirectory('bundle');
  t.after(directory.remove);
  const { process: broker } = await prepareOdradek(directory.path);
  await broker.start();
  t.after(() => broker.stop());
  const { network, disk } = createPorts();
  t.after(() => new Promise<void>((done) => disk.close(done)));
  t.after(() => new Promise<void>((done) => network.shutdown(done)));
  const client = new TestClient(network, { host: '127.0.0.1', port: broker.port });
  await client.open();
  const join = async (subscribedTopicRegex: string): Promise<number> => {
    const request = { groupId: 'g', memberId: 'a', memberEpoch: 0, rebalanceTimeoutMs: 60_000 };
    for (;;) {
      await client.call(FindCoordinator, 4, { keyType: KEY_TYPE_GROUP, coordinatorKeys: ['g'] });
      const { errorCode } = await client.call(ConsumerGroupHeartbeat, 1, {
        ...request,
        subscribedTopicRegex,
        topicPartitions: [],
      });
      const isLoading =
        errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS || errorCode === ErrorCode.NOT_COORDINATOR;
      if (!isLoading) return errorCode;
    }
  };
  assert.equal(await join('('), ErrorCode.INVALID_REGULAR_EXPRESSION);
  assert.equal(await join('t.*'), ErrorCode.NONE);
});
