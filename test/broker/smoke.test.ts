import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { ErrorCode } from '../../src/base/errors.ts';
import { Broker } from '../../src/index.ts';
import { batchOf, BrokerHarness, recordsIn, valuesOf } from './helpers/broker-harness.ts';
import { ALL_ENVS, testInEnvs, type TestEnv } from './helpers/test-env.ts';

testInEnvs('a record is written and read back, before and after a restart', writeAndRead, ALL_ENVS);

async function writeAndRead(env: TestEnv): Promise<void> {
  const harness = await BrokerHarness.open(env);
  const { topics } = await harness.metadata(['greetings'], true);
  assert.equal(topics[0]?.errorCode, ErrorCode.NONE);
  assert.equal(topics[0]?.partitions[0]?.leaderId, 1);
  const produced = await harness.produce('greetings', batchOf(['hello', 'odradek']));
  assert.equal(produced.errorCode, ErrorCode.NONE);
  assert.equal(produced.baseOffset, 0);
  const fetched = await harness.fetch('greetings', 0);
  assert.equal(fetched.highWatermark, 2);
  assert.deepEqual(valuesOf(recordsIn(fetched.records)), ['hello', 'odradek']);
  await harness.restart();
  assert.deepEqual(await harness.readAll('greetings'), ['hello', 'odradek']);
  assert.equal((await harness.produce('greetings', batchOf(['again']))).baseOffset, 2);
  assert.deepEqual(await harness.readAll('greetings'), ['hello', 'odradek', 'again']);
}

testInEnvs(
  'acknowledged records survive a process kill',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    await harness.createTopic('t', 3);
    const written: string[][] = [[], [], []];
    for (let i = 0; i < 60; i++) {
      const partition = i % 3;
      const values = [`${i}a`, `${i}b`];
      assert.equal((await harness.produce('t', batchOf(values), { partition })).errorCode, ErrorCode.NONE);
      written[partition]?.push(...values);
    }
    env.kill?.();
    await harness.startNewBroker();
    for (const partition of [0, 1, 2])
      assert.deepEqual(await harness.readAll('t', partition), written[partition]);
    harness.broker.checkInvariants();
  },
  ['virtual'],
);

testInEnvs(
  'a second broker on the same directory fails to start without affecting the first',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    await assert.rejects(env.start(), { code: 'DIRECTORY_LOCKED' });
    await harness.createTopic('t');
    assert.equal((await harness.produce('t', batchOf(['x']))).errorCode, ErrorCode.NONE);
  },
  ['portable', 'addon'],
);

testInEnvs(
  'two brokers in one process are independent',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    const other = await Broker.start();
    try {
      assert.notEqual(other.port, harness.broker.addresses[0]?.port);
      await harness.createTopic('t');
      assert.equal((await harness.produce('t', batchOf(['x']))).errorCode, ErrorCode.NONE);
      assert.equal(existsSync(other.dataDirectory), true);
    } finally {
      await other.close();
    }
    assert.equal(existsSync(other.dataDirectory), false);
    assert.deepEqual(await harness.readAll('t'), ['x']);
  },
  ['addon'],
);
