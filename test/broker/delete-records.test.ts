import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SSD_LATENCY } from '../../sim/virtual/disk.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import { DeleteRecords, ListOffsets } from './helpers/apis.ts';
import { batchOf, BrokerHarness } from './helpers/broker-harness.ts';
import { testInEnvs, createVirtualEnv } from './helpers/test-env.ts';

/**
 * Sends DeleteRecords for one partition and returns its error code and low watermark. An `offset` of -1
 * stands for the high watermark.
 */
async function deleteBelow(
  harness: BrokerHarness,
  offset: number,
  options: { topic?: string; partition?: number; version?: number; timeoutMs?: number } = {},
): Promise<[number, number]> {
  const { topic = 't', partition = 0, version = 2, timeoutMs = 10_000 } = options;
  const response = await harness.env.wait(
    harness.client.call(DeleteRecords, version, {
      topics: [{ name: topic, partitions: [{ partitionIndex: partition, offset }] }],
      timeoutMs,
    }),
  );
  const result = response.topics[0]?.partitions[0];
  assert.ok(result);
  return [result.errorCode, result.lowWatermark];
}

async function earliestOffset(harness: BrokerHarness): Promise<number> {
  const response = await harness.env.wait(
    harness.client.call(ListOffsets, 7, {
      replicaId: -1,
      topics: [{ name: 't', partitions: [{ partitionIndex: 0, timestamp: -2n, currentLeaderEpoch: -1 }] }],
    }),
  );
  return response.topics[0]?.partitions[0]?.offset ?? -1;
}

testInEnvs('DeleteRecords advances the log start offset, which survives a restart', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  for (let i = 0; i < 5; i++) await harness.produce('t', batchOf(['a', 'b']));
  for (const version of [0, 1, 2]) {
    assert.deepEqual(
      await deleteBelow(harness, 3, { version }),
      [ErrorCode.NONE, 3],
      'the request is idempotent',
    );
  }
  assert.equal(await earliestOffset(harness), 3);
  assert.deepEqual(
    await deleteBelow(harness, 1),
    [ErrorCode.NONE, 3],
    'the log start offset never decreases',
  );
  assert.equal((await harness.fetch('t', 2)).errorCode, ErrorCode.OFFSET_OUT_OF_RANGE);
  assert.equal((await harness.fetch('t', 3)).errorCode, ErrorCode.NONE);
  await harness.restart();
  assert.equal(await earliestOffset(harness), 3);
  assert.deepEqual(await deleteBelow(harness, -1), [ErrorCode.NONE, 10]);
  assert.equal(await earliestOffset(harness), 10);
  await harness.produce('t', batchOf(['c']));
  assert.equal((await harness.fetch('t', 10)).errorCode, ErrorCode.NONE);
});

testInEnvs("invalid DeleteRecords requests fail with Kafka's error codes and delete nothing", async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  await harness.createTopic('compacted', 1, { 'cleanup.policy': 'compact' });
  await harness.createTopic('kept', 1, { 'cleanup.policy': '' });
  await harness.produce('kept', batchOf(['a', 'b']));
  assert.deepEqual(
    await deleteBelow(harness, 1, { topic: 'kept' }),
    [ErrorCode.NONE, 1],
    'an empty cleanup policy allows deletion',
  );
  await harness.produce('t', batchOf(['a', 'b']));
  assert.deepEqual(await deleteBelow(harness, 3), [ErrorCode.OFFSET_OUT_OF_RANGE, -1]);
  assert.deepEqual(await deleteBelow(harness, -2), [ErrorCode.OFFSET_OUT_OF_RANGE, -1]);
  assert.deepEqual(await deleteBelow(harness, 0, { partition: 7 }), [
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    -1,
  ]);
  assert.deepEqual(await deleteBelow(harness, 0, { topic: 'x' }), [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, -1]);
  assert.deepEqual(await deleteBelow(harness, 0, { topic: 'compacted' }), [ErrorCode.POLICY_VIOLATION, -1]);
  assert.deepEqual(await deleteBelow(harness, 0, { topic: '__consumer_offsets' }), [
    ErrorCode.INVALID_TOPIC_EXCEPTION,
    -1,
  ]);
  assert.equal(await earliestOffset(harness), 0);
});

test('DeleteRecords succeeds with any timeout when there are no followers to wait for', async () => {
  const env = createVirtualEnv(1, { ...SSD_LATENCY, flushMs: [100, 120] });
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  await harness.produce('t', batchOf(['a', 'b', 'c', 'd', 'e']));
  for (const [i, timeoutMs] of [0, 1, -1, -0x80000000, 0x7fffffff].entries()) {
    assert.deepEqual(
      await deleteBelow(harness, i + 1, { timeoutMs }),
      [ErrorCode.NONE, i + 1],
      `${timeoutMs}`,
    );
  }
  await env.end();
});

test("DeleteRecords times out if the flush exceeds the broker's request.timeout.ms, but still deletes the records", async () => {
  const env = createVirtualEnv(1, { ...SSD_LATENCY, flushMs: [100, 120] });
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  await harness.produce('t', batchOf(['a', 'b', 'c']));
  await harness.restart({ 'request.timeout.ms': '50' });
  assert.deepEqual(await deleteBelow(harness, 2, { timeoutMs: 20 }), [ErrorCode.REQUEST_TIMED_OUT, -1]);
  assert.equal(await earliestOffset(harness), 2);
  assert.deepEqual(await deleteBelow(harness, 2, { timeoutMs: 1000 }), [ErrorCode.NONE, 2]);
  await env.end();
});

test('DeleteRecords fails if the log start offset cannot be checkpointed', { timeout: 60_000 }, async () => {
  const env = createVirtualEnv();
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  for (let i = 0; i < 3; i++) await harness.produce('t', batchOf(['a']));
  const clearFault = env.disk.faults.add({
    operation: 'open',
    pathPrefix: '/data/log-start-offset-checkpoint',
    code: 'ENOSPC',
  });
  assert.deepEqual(await deleteBelow(harness, 2), [ErrorCode.KAFKA_STORAGE_ERROR, -1]);
  clearFault();
  assert.deepEqual(await deleteBelow(harness, 2), [ErrorCode.NONE, 2]);
  await env.end();
});
