// What a request may cost, and what a caller of a secured cluster can reach.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type IncomingMessage, request as httpRequest } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { createServer } from 'node:tls';
import { Broker } from '../../src/index.ts';
import { createCa, type KeyPair } from '../../src/io/node/tls/certificate-generator.ts';
import { startWebServer } from '../../src/io/node/web-server.ts';
import { type ApiResponse, basicAuth, jsonClient, startTestGateway } from '../harness/gateway/in-process.ts';
import { getUnread, recordsWithHeaders, wordRecords } from '../harness/gateway/loads.ts';
import { NEEDS_PROC, onlySubprocessOf, subprocessesOf } from '../harness/gateway/processes.ts';
import { certificateFor, keyStoreOf, testCa } from '../harness/security/tls.ts';
import { reservePorts } from '../harness/system/port-reservation.ts';
import { sleep } from '../harness/wait.ts';

const GET = 'GET / HTTP/1.1\r\nHost: localhost\r\n\r\n';
const SCHEMA = { type: 'AVRO', schema: '"string"', references: [], normalize: false };
const NODE_PASSWORD = 'n"o\\de';
const NODE = basicAuth('node', NODE_PASSWORD);
const ALICE = basicAuth('alice', 'alice-secret');

const [saslPort, sslPort] = await reservePorts(2);
const nodeKeys = certificateFor('node');
const MUTUAL_TLS = {
  'security.protocol': 'SSL',
  'ssl.keystore.key': nodeKeys.key,
  'ssl.truststore.type': 'PEM',
  'ssl.truststore.certificates': testCa.certificate,
};
const broker = await Broker.start({
  console: true,
  schemaRegistry: true,
  settings: {
    listeners: `SASL_PLAINTEXT://127.0.0.1:${saslPort},SSL://127.0.0.1:${sslPort}`,
    'inter.broker.listener.name': 'SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required username="node" ' +
      String.raw`password="n\"o\\de" user_node="n\"o\\de" user_alice="alice-secret" user_bob="bob";`,
    'ssl.client.auth': 'requested',
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.key': nodeKeys.key,
    'ssl.keystore.certificate.chain': nodeKeys.certificate,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.certificates': testCa.certificate,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'message.max.bytes': 20_000_000,
    'super.users': 'User:node;User:CN=node;User:ANONYMOUS',
  },
});
after(() => broker.close());
const api = jsonClient(`${broker.consoleUrl}api/v1`);

test("no kind of sign-in yields the node's identity", async () => {
  const statusAfterSignIn = async (credentials: object): Promise<number> => {
    const { status, headers } = await api('POST', '/session', credentials);
    const cookie = headers.get('set-cookie')?.split(';')[0] ?? '';
    return status === 200 ? (await api('GET', '/acls', undefined, { cookie })).status : status;
  };
  const pem = ({ certificate, key }: KeyPair): object => ({ method: 'certificate', pem: certificate + key });
  assert.deepEqual(
    [
      (await api('GET', '/acls')).status,
      await statusAfterSignIn({ method: 'password', username: 'node', password: 'wrong' }),
      await statusAfterSignIn(pem(createCa('node', 1))),
      await statusAfterSignIn(pem({ ...nodeKeys, key: testCa.key })),
      await statusAfterSignIn(pem({ ...nodeKeys, key: '' })),
      await statusAfterSignIn({ method: 'password', username: 'alice', password: 'alice-secret' }),
      await statusAfterSignIn(pem(certificateFor('alice'))),
      await statusAfterSignIn(pem(nodeKeys)),
    ],
    [401, 401, 401, 401, 401, 403, 403, 200],
  );
});

async function createTopic(name: string, records: object): Promise<string> {
  const acl = { principal: 'User:alice', host: '*', permission: 'ALLOW', operation: 'READ' };
  const acls = [{ ...acl, resourceType: 'TOPIC', resourceName: name, patternType: 'LITERAL' }];
  assert.equal((await api('POST', '/acls', { acls }, NODE)).status, 200);
  assert.equal((await api('POST', '/topics', { name }, NODE)).status, 200);
  assert.equal((await api('POST', `/topics/${name}/records`, records, NODE)).status, 200);
  return `/topics/${name}/records`;
}

test('a large request is denied before its body is sent', async () => {
  const readable = await createTopic('readable', wordRecords(1, 1));
  for (const path of [readable, '/topics/hidden/records', '/group/offsets?groupId=hidden', '/acls']) {
    const headers = { ...ALICE, 'content-type': 'application/json', 'content-length': 1_000_000 };
    const request = httpRequest(`${broker.consoleUrl}api/v1${path}`, { method: 'POST', headers });
    request.flushHeaders();
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    assert.equal(response.destroy().statusCode, 403, path);
  }
  assert.equal((await api('GET', '/topics/hidden/records', undefined, ALICE)).status, 403);
});

test('a client that is rejected early can finish a slow upload and keep its connection', async () => {
  const socket = connect(Number(new URL(broker.consoleUrl).port), '127.0.0.1');
  socket.write('POST /api/v1/acls HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\n{');
  await once(socket, 'readable');
  // Longer than Hono's adapter waits for the rest of a body.
  await sleep(700);
  socket.write(`}${GET.replace('\r\n', '\r\nConnection: close\r\n')}`);
  assert.match(await text(socket), /^HTTP\/1.1 401 .*HTTP\/1.1 200 /s);
});

test('a large request passes if its operation is allowed and only Describe is denied', async () => {
  const acl = {
    principal: 'User:bob',
    host: '*',
    patternType: 'LITERAL',
    permission: 'ALLOW',
    operation: 'ALTER',
  };
  const alter = { ...acl, resourceType: 'CLUSTER', resourceName: 'kafka-cluster' };
  const granted = [alter, { ...alter, permission: 'DENY', operation: 'DESCRIBE' }];
  assert.equal((await api('POST', '/acls', { acls: granted }, NODE)).status, 200);
  const acls = Array.from({ length: 60 }, (_, i) => ({
    ...acl,
    resourceType: 'TOPIC',
    resourceName: `${i}`.padEnd(200, 'x'),
  }));
  assert.equal((await api('POST', '/acls', { acls }, basicAuth('bob', 'bob'))).status, 200);
});

test('partitions can be added to a topic on which only Describe is denied', async () => {
  const bob = basicAuth('bob', 'bob');
  const acl = {
    principal: 'User:bob',
    host: '*',
    patternType: 'LITERAL',
    resourceType: 'TOPIC',
    resourceName: 'blind',
  };
  const acls = [
    { ...acl, permission: 'ALLOW', operation: 'ALTER' },
    { ...acl, permission: 'DENY', operation: 'DESCRIBE' },
  ];
  await api('POST', '/topics', { name: 'blind', partitionCount: 1 }, NODE);
  await api('POST', '/acls', { acls }, NODE);
  // The safety checks cannot run without Describe.
  const response = await fetch(`${broker.consoleUrl}api/v1/topics/blind/partitions?force=true`, {
    method: 'POST',
    headers: { ...bob, 'content-type': 'application/json' },
    // Only a large body is authorized early.
    body: '{"partitionCount":2}'.padEnd(20_000),
  });
  assert.equal(response.status, 200, await response.text());
  const path = '/permissions?operation=ALTER&resourceType=TOPIC&resourceName=blind';
  assert.equal((await api('GET', path, undefined, bob)).body.isAllowed, true);
});

test('a malformed body is rejected at its first error, and one with too many values unparsed', async () => {
  const { status, body } = await api(
    'POST',
    '/topics/any/records',
    recordsWithHeaders(500, { name: 'h', value: 1 }),
    NODE,
  );
  assert.equal(status, 400);
  assert.match(body.error.message, /^Invalid records\[0\]\.headers\[0\]\.key: [^:]*$/);
  const values = Array<object>(300_000).fill({});
  assert.equal((await api('POST', '/acls', { acls: values }, NODE)).status, 413);
  const registry = jsonClient(broker.schemaRegistryUrl);
  assert.equal((await registry('POST', '/subjects/a/versions', { references: values }, NODE)).status, 413);
});

test("unread responses hold their user's share of the byte budget, but not that of others", async () => {
  const path = await createTopic('large', wordRecords(1, 16_000_000));
  const open = (user: typeof NODE): Promise<IncomingMessage> =>
    getUnread(`${broker.consoleUrl}api/v1${path}/0/0`, user);
  const unread = [await open(ALICE), await open(ALICE)];
  const waiting = open(ALICE);
  assert.equal((await api('GET', path, undefined, NODE)).status, 200);
  // The third request is admitted only by disconnecting a client that does not read.
  assert.equal((await waiting).destroy().statusCode, 200);
  const outcomes = await Promise.allSettled(unread.map((response) => text(response)));
  assert.equal(outcomes[0]?.status, 'rejected');
});

test(
  'lookups do not wait for a stuck worker, whose death fails its streams but not a page',
  NEEDS_PROC,
  async () => {
    const path = await createTopic('exported', wordRecords(40, 500_000));
    const exported = await getUnread(`${broker.consoleUrl}api/v1${path}/export`, NODE);
    const tail = await getUnread(`${broker.consoleUrl}api/v1${path}/tail`, NODE);
    const workers = subprocessesOf(onlySubprocessOf(process.pid, 'gateway'), 'worker');
    for (const pid of workers) process.kill(pid, 'SIGSTOP');
    const page = api('GET', `${path}?limit=1`, undefined, NODE);
    assert.equal(
      (await jsonClient(broker.schemaRegistryUrl)('GET', '/subjects', undefined, NODE)).status,
      200,
    );
    for (const pid of workers) process.kill(pid, 'SIGKILL');
    assert.equal((await page).body.records.length, 1);
    await assert.rejects(text(tail));
    let end = '';
    await assert.rejects(
      once(
        exported.on('data', (data) => (end = (end + String(data)).slice(-200))),
        'end',
      ),
    );
    assert.match(end, /\n\{"error":\{"code":"WORKER_FAILED",.*\n$/);
  },
);

test("an external registry's shared credentials do not exceed a user's ACLs", async (t) => {
  const gateway = await startTestGateway({
    bootstrap: `127.0.0.1:${saslPort}`,
    properties: { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'PLAIN' },
    overrides: {
      externalRegistry: {
        url: broker.schemaRegistryUrl,
        authorization: `Basic ${btoa(`node:${NODE_PASSWORD}`)}`,
        inheritsCredentials: false,
      },
    },
  });
  t.after(() => gateway.close());
  const asAlice = (method: string, path: string, body?: object): Promise<ApiResponse> =>
    gateway.api(method, path, body, ALICE);
  const acl = { principal: 'User:alice', host: '*', permission: 'ALLOW', resourceType: 'TOPIC' };
  const acls = [{ ...acl, operation: 'WRITE', resourceName: 'mine', patternType: 'LITERAL' }];
  assert.equal((await api('POST', '/acls', { acls }, NODE)).status, 200);
  const hidden = await gateway.api(
    'POST',
    '/schemas',
    { ...SCHEMA, subject: 'a-value', schema: '"int"' },
    NODE,
  );
  const mine = await asAlice('POST', '/schemas', { ...SCHEMA, subject: 'mine-value' });
  assert.deepEqual([hidden.status, mine.status], [200, 200]);
  const references = [{ name: 'a', subject: 'a-value', version: 1 }];
  const registry = jsonClient(broker.schemaRegistryUrl);
  assert.equal((await registry('PUT', '/config/mine', { alias: 'a-value' }, NODE)).status, 200);
  const denied: [string, string, object?][] = [
    ['GET', '/schemas/version?subject=mine&version=1'],
    ['GET', '/schemas/subject?subject=a-value'],
    ['GET', `/schemas/ids/${hidden.body.id}`],
    ['POST', '/schemas', { ...SCHEMA, subject: 'b-value' }],
    ['POST', '/schemas', { ...SCHEMA, subject: 'mine-key', references }],
    ['POST', '/schemas/check', { ...SCHEMA, subject: 'a-value' }],
    ['PATCH', '/schemas/settings', { compatibility: 'NONE' }],
    ['PATCH', '/schemas/settings?subject=mine-value', { mode: 'READONLY' }],
    ['DELETE', '/schemas/version?subject=mine-value&version=1'],
    ['DELETE', '/schemas/subject?subject=a-value'],
  ];
  for (const request of denied) assert.equal((await asAlice(...request)).status, 403, request[1]);
  for (const path of [`/schemas/ids/${mine.body.id}`, '/schemas/version?subject=mine-value&version=1'])
    assert.equal((await asAlice('GET', path)).status, 200, path);
  const { subjects } = (await asAlice('GET', '/schemas/subjects?deleted=true')).body;
  assert.deepEqual(subjects, [
    { subject: 'mine-value', type: 'AVRO', latestVersion: 1, latestId: mine.body.id, isDeleted: false },
  ]);
});

test("a user who has no password to inherit does not get the credentials in the registry's URL", async (t) => {
  const url = broker.schemaRegistryUrl.replace('//', `//node:${encodeURIComponent(NODE_PASSWORD)}@`);
  const gateway = await startTestGateway({
    bootstrap: `127.0.0.1:${sslPort}`,
    properties: MUTUAL_TLS,
    overrides: { externalRegistry: { url, inheritsCredentials: true } },
  });
  t.after(() => gateway.close());
  const { certificate, key } = certificateFor('alice');
  const { headers } = await gateway.api('POST', '/session', {
    method: 'certificate',
    pem: certificate + key,
  });
  const cookie = headers.get('set-cookie')?.split(';')[0] ?? '';
  assert.equal((await gateway.api('GET', '/schemas/subjects', undefined, { cookie })).status, 403);
});

test('a broker that shuts down during a sign-in has not rejected the certificate', async (t) => {
  const dying = createServer({ key: nodeKeys.key, cert: nodeKeys.certificate }, (socket) =>
    socket.once('data', () => {
      dying.close();
      socket.destroy();
    }),
  );
  await once(dying.listen(0, '127.0.0.1'), 'listening');
  const bootstrap = `127.0.0.1:${(dying.address() as AddressInfo).port}`;
  const gateway = await startTestGateway({ bootstrap, properties: MUTUAL_TLS });
  t.after(() => gateway.close());
  const pem = nodeKeys.certificate + nodeKeys.key;
  assert.equal((await gateway.api('POST', '/session', { method: 'certificate', pem })).status, 503);
});

test('closing does not wait for a TLS handshake', { timeout: 8_000 }, async () => {
  const server = await startWebServer({
    host: '127.0.0.1',
    port: 0,
    keyStore: keyStoreOf(nodeKeys),
    report: () => undefined,
    handle: () => new Response(),
  });
  await once(connect(server.port, '127.0.0.1'), 'connect');
  // The server has accepted the first connection once it rejects a second one.
  await once(
    connect(server.port, '127.0.0.1')
      .end(GET)
      .on('error', () => undefined)
      .resume(),
    'end',
  );
  await server.close();
});
