import assert from 'node:assert/strict';
import { ErrorCode } from '../../src/base/errors.ts';
import { IsolationLevel } from '../../src/client/list-offsets.ts';
import { ListOffsets, OffsetForLeaderEpoch } from './helpers/apis.ts';
import { batchOf, BrokerHarness } from './helpers/broker-harness.ts';
import { testInEnvs } from './helpers/test-env.ts';

const LATEST = -1;
const EARLIEST = -2;
const MAX_TIMESTAMP = -3;
const EARLIEST_LOCAL = -4;
const LATEST_TIERED = -5;
const EARLIEST_PENDING_UPLOAD = -6;

/** Sends ListOffsets for one partition and returns the partition response. */
async function listOffset(
  harness: BrokerHarness,
  timestamp: number,
  options: { version?: number; partition?: number; epoch?: number; isolation?: number; topic?: string } = {},
) {
  const { version = 11, partition = 0, epoch = -1, isolation = 0, topic = 't' } = options;
  const response = await harness.env.wait(
    harness.client.call(ListOffsets, version, {
      replicaId: -1,
      ...(version >= 2 ? { isolationLevel: isolation } : {}),
      topics: [
        {
          name: topic,
          partitions: [
            {
              partitionIndex: partition,
              timestamp: BigInt(timestamp),
              ...(version >= 4 ? { currentLeaderEpoch: epoch } : {}),
            },
          ],
        },
      ],
    }),
  );
  const result = response.topics[0]?.partitions[0];
  assert.ok(result);
  return { ...result, timestamp: Number(result.timestamp) };
}

testInEnvs('ListOffsets finds the latest and earliest offsets and offsets by timestamp', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  assert.equal((await listOffset(harness, LATEST)).offset, 0);
  assert.equal((await listOffset(harness, EARLIEST)).offset, 0);
  assert.equal((await listOffset(harness, MAX_TIMESTAMP)).offset, -1);
  assert.equal((await listOffset(harness, 0)).offset, -1);
  for (const timestampMs of [1000, 3000, 2000, 5000]) {
    await harness.produce('t', batchOf(['a', 'b'], {}, timestampMs));
  }
  for (let version = 1; version <= 11; version++) {
    const latest = await listOffset(harness, LATEST, { version });
    assert.deepEqual([latest.errorCode, latest.offset, latest.timestamp], [0, 8, -1], `v${version}`);
    assert.equal((await listOffset(harness, EARLIEST, { version })).offset, 0);
    if (version >= 4) assert.equal(latest.leaderEpoch, 0);
  }
  assert.equal((await listOffset(harness, LATEST, { isolation: IsolationLevel.READ_COMMITTED })).offset, 8);
  const lookUp = async (timestampMs: number) => {
    const { offset, timestamp } = await listOffset(harness, timestampMs);
    return [offset, timestamp];
  };
  assert.deepEqual(await lookUp(0), [0, 1000]);
  assert.deepEqual(await lookUp(1000), [0, 1000]);
  assert.deepEqual(await lookUp(1001), [2, 3000]);
  assert.deepEqual(await lookUp(3001), [6, 5000]);
  assert.deepEqual(await lookUp(5001), [-1, -1]);
  assert.deepEqual(await lookUp(MAX_TIMESTAMP), [6, 5000]);
});

testInEnvs('each special timestamp requires the version that introduced it', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  await harness.produce('t', batchOf(['a']));
  const cases: [timestamp: number, minVersion: number, offset: number][] = [
    [MAX_TIMESTAMP, 7, 0],
    [EARLIEST_LOCAL, 8, 0],
    [LATEST_TIERED, 9, -1],
    [EARLIEST_PENDING_UPLOAD, 11, -1],
  ];
  for (const [timestamp, minVersion, offset] of cases) {
    const before = await listOffset(harness, timestamp, { version: minVersion - 1 });
    assert.equal(before.errorCode, ErrorCode.UNSUPPORTED_VERSION, `${timestamp} before v${minVersion}`);
    const found = await listOffset(harness, timestamp, { version: minVersion });
    assert.deepEqual([found.errorCode, found.offset], [ErrorCode.NONE, offset], `${timestamp}`);
  }
  assert.equal((await listOffset(harness, -7)).errorCode, ErrorCode.UNSUPPORTED_VERSION);
});

testInEnvs('unknown partitions, unknown leader epochs and duplicate partitions are rejected', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const errorCodeOf = async (options: Parameters<typeof listOffset>[2]) =>
    (await listOffset(harness, LATEST, options)).errorCode;
  assert.equal(await errorCodeOf({ topic: 'unknown' }), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assert.equal(await errorCodeOf({ partition: 3 }), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assert.equal(await errorCodeOf({ epoch: 5 }), ErrorCode.UNKNOWN_LEADER_EPOCH);
  const duplicate = await env.wait(
    harness.client.call(ListOffsets, 5, {
      replicaId: -1,
      topics: [
        { name: 't', partitions: [0, 0].map((partitionIndex) => ({ partitionIndex, timestamp: -1n })) },
      ],
    }),
  );
  assert.deepEqual(
    duplicate.topics[0]?.partitions.map(({ errorCode }) => errorCode),
    [ErrorCode.INVALID_REQUEST],
  );
});

testInEnvs('OffsetForLeaderEpoch returns the end offset of each epoch', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const epochs: number[] = [];
  for (let i = 0; i < 3; i++) {
    epochs.push((await harness.metadata(['t'])).topics[0]?.partitions[0]?.leaderEpoch ?? -1);
    await harness.produce('t', batchOf(['a', 'b']));
    if (i < 2) await harness.restart();
  }
  const endOffsetFor = async (leaderEpoch: number, currentLeaderEpoch = -1) => {
    const response = await env.wait(
      harness.client.call(OffsetForLeaderEpoch, 4, {
        topics: [{ topic: 't', partitions: [{ partition: 0, leaderEpoch, currentLeaderEpoch }] }],
      }),
    );
    const result = response.topics[0]?.partitions[0];
    return [result?.errorCode, result?.leaderEpoch, result?.endOffset];
  };
  const [first, second, third] = epochs as [number, number, number];
  assert.deepEqual(await endOffsetFor(first), [ErrorCode.NONE, first, 2]);
  assert.deepEqual(await endOffsetFor(second), [ErrorCode.NONE, second, 4]);
  assert.deepEqual(await endOffsetFor(third), [ErrorCode.NONE, third, 6]);
  assert.deepEqual(await endOffsetFor(third + 1), [ErrorCode.NONE, -1, -1]);
  assert.deepEqual(await endOffsetFor(first, first), [ErrorCode.FENCED_LEADER_EPOCH, -1, -1]);
});
