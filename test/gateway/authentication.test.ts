// The node has an internal plaintext listener on which the anonymous principal is a super user, so any
// request that used the node's identity would succeed.
import assert from 'node:assert/strict';
import { after, before, test, type TestContext } from 'node:test';
import { UNSECURED_HANDLER } from '../../src/config/validation/unsigned-tokens.ts';
import { nullLogger } from '../../src/base/logger.ts';
import { AccessControl } from '../../src/gateway/auth/access-control.ts';
import { Authenticator } from '../../src/gateway/auth/authenticator.ts';
import { MAX_IDLE_MS, REVERIFY_INTERVAL_MS } from '../../src/gateway/auth/caller-pool.ts';
import { accessFromProperties } from '../../src/gateway/host/cluster-access.ts';
import { Broker } from '../../src/index.ts';
import { createWorkerPorts } from '../../src/io/node/ports.ts';
import { createCa } from '../../src/io/node/tls/certificate-generator.ts';
import { unsecuredTokenFactory } from '../../src/security/sasl/oauth/unsecured-token.ts';
import { type ApiCall, basicAuth, jsonClient, startTestGateway } from '../harness/gateway/in-process.ts';
import { certificateFor, testCa } from '../harness/security/tls.ts';
import { eventually } from '../harness/wait.ts';

const ROOT = basicAuth('root', 'root:"secret');
const node = certificateFor('node');
let broker: Broker;
let api: ApiCall;

before(async () => {
  broker = await Broker.start({
    console: true,
    schemaRegistry: true,
    topics: ['orders', 'salaries'],
    settings: {
      listeners: 'INTERNAL://127.0.0.1:0,SASL://127.0.0.1:0,MTLS://127.0.0.1:0',
      'listener.security.protocol.map':
        'INTERNAL:PLAINTEXT,SASL:SASL_PLAINTEXT,MTLS:SSL,CONTROLLER:PLAINTEXT',
      'inter.broker.listener.name': 'INTERNAL',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
      'listener.name.sasl.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_root="root:\\"secret" user_anna="a";',
      'listener.name.sasl.scram-sha-256.sasl.jaas.config':
        'org.apache.kafka.common.security.scram.ScramLoginModule required;',
      'listener.name.sasl.scram-sha-512.sasl.jaas.config':
        'org.apache.kafka.common.security.scram.ScramLoginModule required;',
      'listener.name.sasl.oauthbearer.sasl.jaas.config':
        'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;',
      'listener.name.sasl.oauthbearer.sasl.server.callback.handler.class': UNSECURED_HANDLER,
      'connection.failed.authentication.delay.ms': 0,
      'ssl.client.auth': 'required',
      'ssl.principal.mapping.rules': 'RULE:^CN=([^,]+)$/$1/',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.key': node.key,
      'ssl.keystore.certificate.chain': node.certificate,
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.certificates': testCa.certificate,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS;User:node;User:root',
    },
  });
  api = jsonClient(`${broker.consoleUrl}api/v1`);
  const acl = { resourceType: 'TOPIC', resourceName: 'orders', patternType: 'LITERAL', host: '*' };
  const acls = [{ ...acl, principal: 'User:anna', operation: 'READ', permission: 'ALLOW' }];
  const created = await api('POST', '/acls', { acls }, ROOT);
  assert.equal(created.status, 200, JSON.stringify(created.body));
});
after(() => broker.close());

async function topicsVisibleWith(headers: Readonly<Record<string, string>>): Promise<string[]> {
  const { status, body } = await api('GET', '/topics', undefined, headers);
  assert.equal(status, 200, JSON.stringify(body));
  return body.topics
    .map(({ name }: { name: string }) => name)
    .filter((name: string) => !name.startsWith('_'));
}

async function signIn(credentials: object): Promise<{ cookie: string }> {
  const { status, body, headers } = await api('POST', '/session', credentials);
  assert.equal(status, 200, JSON.stringify(body));
  const cookie = headers.get('set-cookie') ?? '';
  assert.match(cookie, /; HttpOnly; SameSite=Strict$/);
  return { cookie: cookie.split(';')[0] ?? '' };
}

test('without credentials, every route except the session and the description is a 401', async () => {
  const { body: description } = await api('GET', '/openapi.json');
  for (const [path, operations] of Object.entries<object>(description.paths))
    for (const method of path === '/session' ? [] : Object.keys(operations))
      assert.equal((await api(method.toUpperCase(), path.replace(/\{\w+\}/g, '0'))).status, 401, path);
  assert.equal((await fetch(`${broker.schemaRegistryUrl}/subjects`)).status, 401);
  assert.equal((await fetch(`${broker.consoleUrl}/api/v1/topics`)).status, 401);
  const { body } = await api('GET', '/session');
  assert.deepEqual([body.signedIn, body.signInMethods], [false, ['password', 'token', 'certificate']]);
});

test('a password, a token and a certificate each get exactly the ACLs of their principal', async () => {
  const token = unsecuredTokenFactory(
    { wallMs: Date.now },
    new Map([['unsecuredLoginStringClaim_sub', 'anna']]),
  )();
  const { key, certificate } = certificateFor('anna');
  assert.deepEqual(await topicsVisibleWith(ROOT), ['orders', 'salaries']);
  for (const headers of [
    basicAuth('anna', 'a'),
    { authorization: `Bearer ${token}` },
    await signIn({ method: 'password', username: 'anna', password: 'a' }),
    await signIn({ method: 'token', token }),
    await signIn({ method: 'certificate', pem: key + certificate }),
  ]) {
    assert.deepEqual(await topicsVisibleWith(headers), ['orders']);
    assert.equal((await api('DELETE', '/topics/orders', undefined, headers)).status, 403);
  }
});

test('invalid credentials are a 401, even while the same user is signed in', async () => {
  await topicsVisibleWith(basicAuth('anna', 'a'));
  const stranger = createCa('anna', 1);
  for (const credentials of [
    { method: 'password', username: 'anna', password: 'wrong' },
    { method: 'password', username: 'root\0anna', password: 'a' },
    { method: 'token', token: 'e30.e30.' },
    { method: 'token', token: 'a\x01b=c' },
    { method: 'certificate', pem: stranger.key + stranger.certificate },
    { method: 'certificate', pem: node.certificate },
    { method: 'certificate', pem: stranger.key + node.certificate },
  ]) {
    const { status, body, headers } = await api('POST', '/session', credentials);
    assert.equal(status, 401, JSON.stringify(body));
    assert.equal(headers.get('set-cookie'), null);
  }
  for (const authorization of [basicAuth('anna', 'wrong').authorization, 'Basic', 'Basic !', 'Digest x'])
    assert.equal((await api('GET', '/topics', undefined, { authorization })).status, 401);
});

test('signing out ends the session and its streams, but not the other sessions of the user', async () => {
  const credentials = { method: 'password', username: 'anna', password: 'a' };
  const [first, second] = [await signIn(credentials), await signIn(credentials)];
  const tail = await fetch(`${broker.consoleUrl}api/v1/topics/orders/records/tail`, { headers: first });
  assert.equal(tail.status, 200);
  await api('DELETE', '/session', undefined, first);
  await assert.rejects(tail.text());
  assert.equal((await api('GET', '/topics', undefined, first)).status, 401);
  assert.deepEqual(await topicsVisibleWith(second), ['orders']);
});

test('credentials in the client properties are not shared with users', async (t) => {
  const gateway = await startTestGateway({
    bootstrap: broker.bootstrapServers.split(',')[2] ?? '',
    properties: {
      'security.protocol': 'SSL',
      'ssl.keystore.key': node.key,
      'ssl.keystore.certificate.chain': node.certificate,
      'ssl.truststore.certificates': testCa.certificate,
    },
  });
  t.after(() => gateway.close());
  assert.equal((await gateway.api('GET', '/topics')).status, 401);
  assert.deepEqual((await gateway.api('GET', '/session')).body.signInMethods, ['certificate']);
});

test('a deleted user loses access although the connection is still open', async (t) => {
  const user = { name: 'ben', password: 'b', mechanisms: ['SCRAM-SHA-256'] };
  assert.equal((await api('POST', '/users', user, ROOT)).status, 200);
  const { access, sweepAfter } = startAccessControl(t);
  const { authorization } = basicAuth('ben', 'b');
  const { caller } = await access.identify(authorization);
  assert.equal((await api('DELETE', '/users?name=ben', undefined, ROOT)).status, 200);
  await caller.admin.probe();
  await sweepAfter(0);
  await eventually('the caller is closed', () => caller.signal.aborted, { timeoutMs: 5_000 });
  await assert.rejects(access.identify(authorization), { status: 401 });
});

test('a caller that is kept alive outlasts the idle timeout until its user signs out', async (t) => {
  const { access, sweepAfter } = startAccessControl(t);
  const { token } = await access.signIn({ method: 'password', username: 'anna', password: 'a' });
  const kept = await access.identify(null, token);
  const idle = await access.identify(ROOT.authorization);
  kept.caller.keepAlive(10 * MAX_IDLE_MS);
  for (const identity of [kept, idle]) identity.release();
  await sweepAfter(MAX_IDLE_MS);
  await eventually('the idle caller is closed', () => idle.caller.signal.aborted, { timeoutMs: 5_000 });
  assert.equal(kept.caller.signal.aborted, false);
  access.signOut(token);
  await sweepAfter(0);
  assert.equal(kept.caller.signal.aborted, true);
});

/** `sweepAfter` advances the clock and starts the pool's periodic check. */
function startAccessControl(t: TestContext): {
  access: AccessControl;
  sweepAfter: (elapsedMs: number) => Promise<void>;
} {
  const real = createWorkerPorts();
  let sweep: (() => void) | null = null;
  let skippedMs = 0;
  const clock = Object.assign(Object.create(null), {
    wallMs: () => real.clock.wallMs(),
    monotonicMs: () => real.clock.monotonicMs() + skippedMs,
    defer: (callback: () => void) => real.clock.defer(callback),
    cancel: (handle: object) => real.clock.cancel(handle),
    schedule(deadlineMs: number, callback: () => void) {
      const timer = real.clock.schedule(deadlineMs - skippedMs, callback);
      if (Math.abs(deadlineMs - skippedMs - real.clock.monotonicMs() - REVERIFY_INTERVAL_MS) < 1_000)
        sweep = () => {
          real.clock.cancel(timer);
          callback();
        };
      return timer;
    },
  });
  const ports = { ...real, clock };
  const listener = {
    bootstrap: broker.bootstrapServers.split(',').slice(1, 2),
    properties: new Map([['security.protocol', 'SASL_PLAINTEXT']]),
  };
  const access = new AccessControl(
    new Authenticator(accessFromProperties(listener), ports, () => {}),
    ports,
    nullLogger,
  );
  t.after(() => access.close());
  const sweepAfter = async (elapsedMs: number): Promise<void> => {
    const start = await eventually('a sweep is scheduled', () => sweep, { timeoutMs: 5_000 });
    sweep = null;
    skippedMs += elapsedMs;
    start();
  };
  return { access, sweepAfter };
}
