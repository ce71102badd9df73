import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SSD_LATENCY } from '../../sim/virtual/disk.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import { InitProducerId } from './helpers/apis.ts';
import { batchOf, BrokerHarness, recordsIn, valuesOf } from './helpers/broker-harness.ts';
import { type VirtualTestEnv, createVirtualEnv } from './helpers/test-env.ts';
import { expectErrors } from '../harness/error-guard.ts';

function testInVirtualEnv(title: string, run: (env: VirtualTestEnv) => Promise<void>): void {
  test(title, { timeout: 60_000 }, async () => {
    const env = createVirtualEnv();
    await run(env);
    await env.end();
  });
}

testInVirtualEnv('when the disk is full, writes fail and reads succeed until space is freed', async (env) => {
  expectErrors('log.append_failed');
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  await harness.produce('t', batchOf(['before']));
  const clearFault = env.disk.faults.add({
    operation: 'append',
    pathPrefix: '/data/t-0',
    code: 'ENOSPC',
  });
  for (let i = 0; i < 3; i++) {
    const rejected = await harness.produce('t', batchOf(['full']));
    assert.equal(rejected.errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
    assert.equal(rejected.baseOffset, -1);
  }
  assert.deepEqual(await harness.readAll('t'), ['before']);
  clearFault();
  assert.equal((await harness.produce('t', batchOf(['after']))).baseOffset, 1);
  assert.deepEqual(await harness.readAll('t'), ['before', 'after']);
  harness.broker.checkInvariants();
});

testInVirtualEnv(
  'a failed write neither loses acknowledged records nor reuses their offsets',
  async (env) => {
    expectErrors('log.append_failed');
    const harness = await BrokerHarness.open(env);
    await harness.createTopic('t');
    const acknowledged = new Map<number, string>();
    for (let round = 0; round < 20; round++) {
      const clearFault = env.disk.faults.add({
        operation: 'append',
        pathPrefix: '/data/t-0',
        probability: 0.5,
      });
      const values = Array.from({ length: 10 }, (_, i) => `${round}.${i}`);
      const responses = await env.wait(
        Promise.all(values.map((value) => harness.sendProduce('t', batchOf([value]), { acks: 1 }))),
      );
      clearFault();
      for (const [i, response] of responses.entries()) {
        const result = response.responses[0]?.partitionResponses[0];
        if (result?.errorCode !== ErrorCode.NONE) continue;
        assert.equal(acknowledged.has(result.baseOffset), false, 'each offset is acknowledged only once');
        acknowledged.set(result.baseOffset, values[i] as string);
      }
      harness.broker.checkInvariants();
    }
    assert.ok(acknowledged.size > 20);
    const stored = await harness.readAll('t');
    for (const [offset, value] of acknowledged) assert.equal(stored[offset], value);
  },
);

testInVirtualEnv(
  'a failed flush takes the directory offline, fails pending requests and fails the health check',
  async (env) => {
    expectErrors('log_dir.failed', 'broker.log_dir_offline');
    const harness = await BrokerHarness.open(env, {
      'metadata.log.dir': '/metadata',
      'odradek.admin.port': '0',
    });
    await harness.createTopic('t', 1, { 'flush.messages': '1' });
    await harness.produce('t', batchOf(['before']));
    const reader = await env.connect(harness.broker);
    const waiting = harness.sendFetch('t', 1, { maxWaitMs: 30_000 }, reader);
    env.disk.faults.add({ operation: 'flush', pathPrefix: '/data' });
    const startMs = env.nowMs();
    const rejected = await harness.produce('t', batchOf(['not durable']), { timeoutMs: 30_000 });
    assert.equal(rejected.errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
    const response = await env.wait(waiting);
    assert.equal(response.responses[0]?.partitions[0]?.errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
    assert.ok(env.nowMs() - startMs < 5000, 'requests fail without waiting for their timeout');
    assert.equal(
      (await harness.produce('t', batchOf(['x']), { acks: 1 })).errorCode,
      ErrorCode.KAFKA_STORAGE_ERROR,
    );
    assert.equal((await env.http(harness.broker, '/healthz')).status, 503);
    assert.equal((await env.http(harness.broker, '/livez')).status, 200);
    env.disk.faults.clear();
    env.kill();
    await harness.startNewBroker({ 'metadata.log.dir': '/metadata' });
    assert.equal((await harness.readAll('t'))[0], 'before');
  },
);

testInVirtualEnv(
  "acks=all waits for a local flush even after the Produce request's timeoutMs expires",
  async (env) => {
    const harness = await BrokerHarness.open(env);
    await harness.createTopic('t', 1, { 'flush.messages': '1' });
    for (const timeoutMs of [0, 1, -1, 0x7fffffff]) {
      const result = await harness.produce('t', batchOf([`${timeoutMs}`]), { timeoutMs });
      assert.equal(result.errorCode, ErrorCode.NONE);
    }
    assert.deepEqual(await harness.readAll('t'), ['0', '1', '-1', '2147483647']);
  },
);

test("acks=all times out if the flush exceeds the broker's request.timeout.ms", async () => {
  const env = createVirtualEnv(1, { ...SSD_LATENCY, flushMs: [200, 220] });
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t', 1, { 'flush.messages': '1' });
  await harness.restart({ 'request.timeout.ms': '50' });
  const result = await harness.produce('t', batchOf(['x']), { timeoutMs: 0 });
  assert.equal(result.errorCode, ErrorCode.REQUEST_TIMED_OUT);
  await env.advance(1000);
  assert.deepEqual(await harness.readAll('t'), ['x']);
  await env.end();
});

testInVirtualEnv('records flushed before their acknowledgment survive a power loss', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('durable', 1, { 'flush.messages': '1' });
  const values: string[] = [];
  for (let i = 0; i < 50; i++) {
    assert.equal((await harness.produce('durable', batchOf([`${i}`]))).errorCode, ErrorCode.NONE);
    values.push(`${i}`);
  }
  env.kill();
  env.disk.crash('power');
  await harness.startNewBroker();
  assert.deepEqual(await harness.readAll('durable'), values);
});

testInVirtualEnv('producer state survives a process kill', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const { producerId } = await env.wait(
    harness.client.call(InitProducerId, 4, { transactionalId: null, transactionTimeoutMs: 0 }),
  );
  const send = (baseSequence: number) =>
    harness.produce(
      't',
      batchOf([`${baseSequence}`], { producerId, producerEpoch: 0, baseSequence }, env.wallMs()),
    );
  for (let i = 0; i < 10; i++) assert.equal((await send(i)).baseOffset, i);
  env.kill();
  await harness.startNewBroker();
  assert.equal((await send(9)).baseOffset, 9);
  assert.equal((await send(10)).baseOffset, 10);
  assert.equal((await send(12)).errorCode, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
  const { records } = await harness.fetch('t', 0);
  assert.deepEqual(
    valuesOf(recordsIn(records)),
    Array.from({ length: 11 }, (_, i) => `${i}`),
  );
});

testInVirtualEnv(
  'topic creation fails instead of hanging when the metadata log is unwritable',
  async (env) => {
    expectErrors('log.append_failed');
    const harness = await BrokerHarness.open(env, { 'metadata.log.dir': '/metadata' });
    await harness.createTopic('t');
    const clearFault = env.disk.faults.add({ operation: 'append', pathPrefix: '/metadata' });
    // `true` allows automatic topic creation.
    const rejected = await harness.metadata(['new'], true);
    assert.notEqual(rejected.topics[0]?.errorCode, ErrorCode.NONE);
    assert.equal((await harness.produce('t', batchOf(['data still flows']))).errorCode, ErrorCode.NONE);
    clearFault();
    await env.advance(15_000);
    const created = await harness.metadata(['new'], true);
    assert.equal(created.topics[0]?.errorCode, ErrorCode.NONE);
  },
);
