// The memory that connections and their requests hold.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createConnection } from 'node:net';
import { test } from 'node:test';
import { connect } from 'node:tls';
import { SSD_LATENCY } from '../../sim/virtual/disk.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import type { Broker } from '../../src/node/broker.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import { ApiVersions, CreateTopics, Produce } from '../broker/helpers/apis.ts';
import { batchOf } from '../broker/helpers/broker-harness.ts';
import { createVirtualEnv, type TestEnv, testInEnvs } from '../broker/helpers/test-env.ts';
import { parseMetrics } from '../harness/metrics-page.ts';
import { certificateFor, testCa } from '../harness/security/tls.ts';
import { eventually } from '../harness/wait.ts';
import { append, produceRequest, TOPIC } from './requests.ts';

async function usedBytes(env: TestEnv, broker: Broker, component: string): Promise<number> {
  const metrics = parseMetrics(String((await env.http(broker, '/metrics')).body));
  return metrics.get(`odradek_memory_used_bytes{component="${component}"}`) ?? assert.fail();
}

async function createTopic(env: TestEnv, broker: Broker) {
  const admin = await env.connect(broker);
  const topic = { name: TOPIC, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  await env.wait(admin.call(CreateTopics, 7, { topics: [topic], timeoutMs: 30_000 }));
  return admin;
}

for (const [batchBytes, inFlight] of [
  [1_000_000, 1],
  [60_000, 16],
] as const)
  test(`batches of ${batchBytes} bytes do not pile up in front of a slow disk`, async (t) => {
    const latency = { ...SSD_LATENCY };
    const env = createVirtualEnv(1, latency);
    t.after(() => env.end());
    const broker = await env.start({
      'odradek.admin.port': '0',
      'odradek.memory.limit.bytes': String(64 << 20),
    });
    const admin = await createTopic(env, broker);
    const batch = batchOf(['x'.repeat(batchBytes)], {}, env.wallMs());
    assert.equal(await env.wait(append(admin, batch)), ErrorCode.NONE);

    Object.assign(latency, { appendMs: [5000, 5000], inlineAppends: 0 });
    const responses = [];
    for (let i = 0; i < 30; i++) {
      const client = await env.connect(broker);
      for (let j = 0; j < inFlight; j++) responses.push(append(client, batch));
    }
    await env.advance(3000);
    await env.wait(admin.call(ApiVersions, 0, {}));
    const heldBytes = await usedBytes(env, broker, 'requests');
    // The share is 4 MiB, and each connection may hold up to 128 KiB more.
    assert.ok(heldBytes > 2 << 20 && heldBytes < 8 << 20, `${heldBytes} bytes are held`);

    Object.assign(latency, SSD_LATENCY);
    assert.deepEqual(new Set(await env.wait(Promise.all(responses))), new Set([ErrorCode.NONE]));
  });

testInEnvs(
  'a request that is cancelled during an injected delay releases its frame',
  async (env) => {
    const broker = await env.start({ 'odradek.admin.port': '0' });
    const fault = { errorCode: ErrorCode.NONE, disconnect: null, delayMs: 60_000, times: 1 };
    broker.faults.add(ApiKey.PRODUCE, { ...fault, matches: () => true });
    const socket = createConnection(broker.addresses[0]?.port ?? 0, '127.0.0.1');
    const request = produceRequest(batchOf(['v']));
    socket.write(Buffer.concat(encodeRequest(Produce, 11, 1, 'test', request) as Buffer[]));
    const isHeld = async () => (await usedBytes(env, broker, 'requests')) > 0;
    await eventually('the frame is held', isHeld, { timeoutMs: 10_000 });
    socket.resetAndDestroy();
    await eventually('the frame is released', async () => !(await isHeld()), { timeoutMs: 10_000 });
  },
  ['addon'],
);

testInEnvs(
  'queued acks=0 batches are appended after their producer has closed its connection',
  async (env) => {
    const broker = await env.start();
    await append(await createTopic(env, broker), batchOf(['v']));
    const fault = { errorCode: ErrorCode.NONE, disconnect: null, delayMs: 200, times: 1 };
    broker.faults.add(ApiKey.PRODUCE, { ...fault, matches: () => true });
    const values = ['delayed', 'queued'];
    const frames = values.flatMap((value, i) =>
      encodeRequest(Produce, 11, i, 'test', { ...produceRequest(batchOf([value])), acks: 0 }),
    );
    createConnection(broker.addresses[0]?.port ?? 0, '127.0.0.1').end(Buffer.concat(frames as Buffer[]));
    const areAppended = () => values.every((value) => env.segmentBytes(`${TOPIC}-0`).includes(value));
    await eventually('both batches are appended', areAppended, { timeoutMs: 10_000 });
  },
  ['addon', 'portable'],
);

testInEnvs(
  'a TLS connection is charged for the buffers of its transport',
  async (env) => {
    const { key, certificate } = certificateFor('node');
    const broker = await env.start({
      listeners: 'PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.key': key,
      'ssl.keystore.certificate.chain': certificate,
      'odradek.admin.port': '0',
    });
    const port = broker.addresses.find(({ listenerName }) => listenerName === 'SSL')?.port ?? 0;
    const socket = connect({ host: '127.0.0.1', port, ca: testCa.certificate });
    await once(socket, 'secureConnect');
    const chargedBytes = await usedBytes(env, broker, 'connections');
    socket.destroy();
    assert.equal(chargedBytes / 1024, env.name === 'addon' ? 32 : 323);
  },
  ['addon', 'portable'],
);
