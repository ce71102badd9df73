import assert from 'node:assert/strict';
import { ConfigOperationType } from '../../src/metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import type { Broker } from '../../src/node/broker.ts';
import { ApiVersions, IncrementalAlterConfigs } from './helpers/apis.ts';
import type { TestClient } from './helpers/test-client.ts';
import { advanceUntil, type TestEnv, testInEnvs } from './helpers/test-env.ts';

const API_VERSIONS_REQUEST = { clientSoftwareName: 'test', clientSoftwareVersion: '1' };

function sendRequest(client: TestClient): Promise<unknown> {
  return client.call(ApiVersions, 3, API_VERSIONS_REQUEST);
}

/** Requires the condition within 200 ms, but only in virtual time, because a real machine may stall. */
async function expectPromptly(env: TestEnv, description: string, condition: () => boolean): Promise<void> {
  const startMs = env.nowMs();
  await advanceUntil(env, description, condition);
  const elapsedMs = env.nowMs() - startMs;
  if (env.name === 'virtual') assert.ok(elapsedMs <= 200, `${description} after ${elapsedMs} ms`);
}

/** Whether a request gets a response, as opposed to a closed connection. */
async function isServed(env: TestEnv, client: TestClient): Promise<boolean> {
  let served: boolean | undefined;
  sendRequest(client).then(
    () => (served = true),
    () => (served = false),
  );
  await expectPromptly(env, 'the request completes', () => served !== undefined);
  return served === true;
}

async function setClusterDefault(
  env: TestEnv,
  client: TestClient,
  name: string,
  value: string,
): Promise<void> {
  const resource = {
    resourceType: ConfigResourceType.BROKER,
    resourceName: '',
    configs: [{ name, configOperation: ConfigOperationType.SET, value }],
  };
  const response = await env.wait(
    client.call(IncrementalAlterConfigs, 1, { resources: [resource], validateOnly: false }),
  );
  assert.equal(response.responses[0]?.errorCode, 0, response.responses[0]?.errorMessage ?? '');
}

const connect = (env: TestEnv, broker: Broker, count: number, listenerName?: string) =>
  Promise.all(Array.from({ length: count }, () => env.connect(broker, listenerName)));

testInEnvs(
  'connections over max.connections.per.ip are closed, and the limit can be changed dynamically',
  async (env) => {
    const broker = await env.start({ 'max.connections.per.ip': '2' });
    const [first, second] = (await connect(env, broker, 2)) as [TestClient, TestClient];
    assert.ok((await isServed(env, first)) && (await isServed(env, second)));
    const third = await env.connect(broker);
    await env.wait(third.waitForClose());
    first.close();
    await env.advance(50);
    assert.ok(await isServed(env, await env.connect(broker)), 'closing a connection frees a slot');
    await setClusterDefault(env, second, 'max.connections.per.ip', '3');
    await env.advance(50);
    assert.ok(await isServed(env, await env.connect(broker)), 'the new limit allows three connections');
    await env.wait((await env.connect(broker)).waitForClose());
  },
);

testInEnvs('a per-host override takes precedence over max.connections.per.ip', async (env) => {
  const broker = await env.start({
    'max.connections.per.ip': '1',
    'max.connections.per.ip.overrides': 'client:3, 127.0.0.1:3',
  });
  for (const client of await connect(env, broker, 3)) assert.ok(await isServed(env, client));
  await env.wait((await env.connect(broker)).waitForClose());
});

testInEnvs('connections over max.connections wait for a free slot', async (env) => {
  const broker = await env.start({ 'max.connections': '2' });
  const [first, second] = (await connect(env, broker, 2)) as [TestClient, TestClient];
  assert.ok((await isServed(env, first)) && (await isServed(env, second)));
  const waiting = await connect(env, broker, 3);
  const served = [false, false, false];
  for (const [i, client] of waiting.entries()) {
    sendRequest(client).then(
      () => (served[i] = true),
      () => {},
    );
  }
  await env.advance(200);
  assert.deepEqual(served, [false, false, false]);
  assert.ok(waiting.every((client) => client.closeReason === null));
  first.close();
  await expectPromptly(env, 'the slot is reused', () => served.includes(true));
  await env.advance(200);
  assert.equal(served.filter(Boolean).length, 1);
  await setClusterDefault(env, second, 'max.connections', '5');
  await expectPromptly(env, 'all connections are served', () => served.every(Boolean));
});

testInEnvs(
  'at max.connections, an inter-broker connection evicts the least recently used connection',
  async (env) => {
    const broker = await env.start({
      listeners: 'PUBLIC://127.0.0.1:0,INTERNAL://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
      'controller.listener.names': 'CONTROLLER',
      'inter.broker.listener.name': 'INTERNAL',
      'listener.security.protocol.map': 'PUBLIC:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT',
      'max.connections': '2',
    });
    const idle = await env.connect(broker, 'PUBLIC');
    assert.ok(await isServed(env, idle));
    await env.advance(20);
    const busy = await env.connect(broker, 'PUBLIC');
    assert.ok(await isServed(env, busy));
    assert.ok(await isServed(env, await env.connect(broker, 'INTERNAL')));
    await env.wait(idle.waitForClose());
    assert.ok(await isServed(env, busy));
  },
);

testInEnvs('connections over max.connection.creation.rate are delayed', async (env) => {
  // The rate allows an initial burst of ten seconds' worth of connections; see `SampledRate`.
  const broker = await env.start({ 'max.connection.creation.rate': '2' });
  const startMs = env.nowMs();
  const clients = await connect(env, broker, 22);
  let served = 0;
  for (const client of clients)
    sendRequest(client).then(
      () => served++,
      () => {},
    );
  await expectPromptly(env, 'the burst is served', () => served >= 20);
  await env.advance(200);
  if (env.name === 'virtual') assert.equal(served, 20);
  await advanceUntil(env, 'the rest are served', () => served === 22);
  const totalMs = env.nowMs() - startMs;
  assert.ok(totalMs >= 900, `took ${totalMs} ms`);
  if (env.name === 'virtual') assert.ok(totalMs < 1700, `took ${totalMs} ms`);
});
