// The ACL, user and quota APIs, as a super user and as a SCRAM user without ACLs.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { type Acl, AclList } from '../../src/gateway/api/acls/model.ts';
import { Empty } from '../../src/gateway/api/common.ts';
import { QuotaList } from '../../src/gateway/api/quotas/model.ts';
import { User, UserList } from '../../src/gateway/api/users/model.ts';
import { Broker } from '../../src/index.ts';
import { ApiCalls } from '../harness/gateway/api-calls.ts';
import { basicAuth, startTestGateway } from '../harness/gateway/in-process.ts';
import { reservePorts } from '../harness/system/port-reservation.ts';

const [plainPort, saslPort] = await reservePorts(2);
const broker = await Broker.start({
  topics: ['orders'],
  settings: {
    listeners: `PLAINTEXT://127.0.0.1:${plainPort},SASL_PLAINTEXT://127.0.0.1:${saslPort}`,
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
    'listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config':
      'org.apache.kafka.common.security.scram.ScramLoginModule required;',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  },
});
const gateway = await startTestGateway({ bootstrap: `127.0.0.1:${plainPort}` });
const secured = await startTestGateway({
  bootstrap: `127.0.0.1:${saslPort}`,
  properties: { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'SCRAM-SHA-512' },
});
const api = new ApiCalls(gateway);
after(async () => {
  await secured.close();
  await gateway.close();
  await broker.close();
});

const READ: Acl = {
  principal: 'User:a/b%',
  host: '*',
  permission: 'ALLOW',
  operation: 'READ',
  resourceType: 'TOPIC',
  resourceName: 'app',
  patternType: 'LITERAL',
};
const query = (acl: Partial<Acl>): string => new URLSearchParams(acl).toString();

test('ACLs are filtered, and deleting one leaves those that differ in a single field', async () => {
  const prefixed: Acl = { ...READ, patternType: 'PREFIXED' };
  const similar: Acl[] = [
    prefixed,
    { ...READ, principal: 'User:other' },
    { ...READ, host: '127.0.0.1' },
    { ...READ, permission: 'DENY' },
    { ...READ, operation: 'ALL' },
    { ...READ, resourceType: 'GROUP' },
    { ...READ, resourceName: '*' },
  ];
  const list = async (filter: string): Promise<unknown[]> =>
    (await api.ok(AclList, `GET /acls?${filter}`)).acls;
  await api.ok(Empty, 'POST /acls', { acls: [READ, ...similar] });
  assert.deepEqual(await list('search=OTHER'), [similar[1]]);
  assert.deepEqual(await list('permission=DENY'), [similar[3]]);
  assert.deepEqual(await list('resourceType=TOPIC&resourceName=app-1&patternType=MATCH'), [
    similar[6],
    prefixed,
  ]);
  await api.fails(/^400/, `DELETE /acls?${query({ principal: READ.principal })}`);
  await api.ok(Empty, `DELETE /acls?${query(READ)}`);
  assert.deepEqual(new Set(await list('')), new Set(similar));
  await api.fails(/^404 ACL_NOT_FOUND/, `DELETE /acls?${query(READ)}`);
  await api.fails(/^400 .*acls\[1\].*1 of 2 ACLs were created/, 'POST /acls', {
    acls: [READ, { ...READ, resourceType: 'CLUSTER' }],
  });
});

test("a user's ACLs include those of User:*", async () => {
  const everyone: Acl = { ...READ, principal: 'User:*', resourceName: 'public' };
  await api.ok(Empty, 'POST /acls', { acls: [everyone] });
  await api.fails(/^400 .*User:alice/, 'GET /acls?principal=nobody');
  assert.deepEqual((await api.ok(AclList, 'GET /acls?principal=User:nobody&effective=true')).acls, [
    everyone,
  ]);
  await api.ok(Empty, `DELETE /acls?${query(everyone)}`);
});

test('names that can never match are refused unless forced, but can be removed', async () => {
  const refused = /^409 UNSAFE_CHANGE/;
  await api.fails(refused, 'POST /acls', { acls: [{ ...READ, resourceName: 'orders,secret' }] });
  await api.fails(refused, 'POST /users', { name: 'alice ', password: 'secret' });
  const quota = (rate: number | null) => ({
    entity: { user: 'User:alice' },
    quotas: { producer_byte_rate: rate },
  });
  await api.fails(refused, 'PATCH /quotas', quota(1));
  await api.ok(Empty, 'PATCH /quotas?force=true', quota(1));
  await api.ok(Empty, 'PATCH /quotas', quota(null));
});

test('a cluster without an authorizer reports SECURITY_DISABLED', async (t) => {
  const open = await Broker.start();
  const other = await startTestGateway({ bootstrap: open.bootstrapServers });
  t.after(async () => {
    await other.close();
    await open.close();
  });
  await new ApiCalls(other).fails(/^501 SECURITY_DISABLED/, 'GET /acls');
});

test('a changed password replaces the old one, and no response contains either', async () => {
  const name = 'CN=a/b,..';
  const users = async (): Promise<User[]> =>
    (await api.ok(UserList, 'GET /users')).users.filter((user) => user.name === name);
  const signIn = async (password: string): Promise<number> =>
    (await secured.api('GET', '/topics', undefined, basicAuth(name, password))).status;
  const request = {
    name,
    password: 'first-secret',
    mechanisms: ['SCRAM-SHA-256', 'SCRAM-SHA-512'],
    iterations: 5000,
  };
  const responses = [
    await gateway.api('POST', '/users', request),
    await gateway.api('POST', '/users', request),
    await gateway.api('POST', '/users', { ...request, iterations: 1 }),
    await gateway.api('PUT', '/users/password', { name, password: 'second-secret' }),
    await gateway.api('PUT', '/users/password', { name: 'none', password: 'second-secret' }),
  ];
  assert.deepEqual(
    responses.map(({ status }) => status),
    [200, 409, 400, 200, 404],
  );
  assert.doesNotMatch(JSON.stringify(responses), /secret/);
  const unusable = /^400 UNACCEPTABLE_CREDENTIAL.*Choose another password/;
  await api.fails(unusable, 'POST /users', { name: 'bit', password: 'bitnami' });
  await api.fails(unusable, 'PUT /users/password', { name, password: 'bitnami' });
  assert.deepEqual([await signIn('first-secret'), await signIn('second-secret')], [401, 200]);
  const credentials = request.mechanisms.map((mechanism) => ({ mechanism, iterations: 5000 }));
  assert.deepEqual(await users(), [{ name, credentials }]);
  await api.ok(User, 'PUT /users/password', { name, password: 'third', mechanisms: ['SCRAM-SHA-256'] });
  assert.deepEqual(await users(), [{ name, credentials: credentials.slice(0, 1) }]);
  const remove = `DELETE /users?name=${encodeURIComponent(name)}`;
  await api.fails(/^404/, `${remove}&mechanism=SCRAM-SHA-512`);
  await api.ok(Empty, remove);
  assert.deepEqual(await users(), []);
});

test('quotas are set and removed for every kind of entity', async () => {
  const entities = [
    { entity: { user: 'q', clientId: 'app' }, quotas: { producer_byte_rate: 1e9, request_percentage: 12.5 } },
    { entity: { user: 'q' }, quotas: { consumer_byte_rate: 2e9 } },
    { entity: { user: null, clientId: null }, quotas: { controller_mutation_rate: 100 } },
    { entity: { clientId: 'app' }, quotas: { producer_byte_rate: 3e9 } },
    { entity: { ip: '127.0.0.1' }, quotas: { connection_creation_rate: 1000 } },
    { entity: { ip: null }, quotas: { connection_creation_rate: 2000 } },
  ];
  for (const each of entities.toReversed()) await api.ok(Empty, 'PATCH /quotas', each);
  assert.deepEqual(await api.ok(QuotaList, 'GET /quotas'), { entities });
  for (const entity of [{}, { user: 'q', ip: null }, { ip: null }])
    await api.fails(/^400/, 'PATCH /quotas', { entity, quotas: { producer_byte_rate: 1 } });
  for (const { entity, quotas } of entities)
    await api.ok(Empty, 'PATCH /quotas', {
      entity,
      quotas: Object.fromEntries(Object.keys(quotas).map((key) => [key, null])),
    });
  assert.deepEqual(await api.ok(QuotaList, 'GET /quotas'), { entities: [] });
});

test('a user is denied until an ACL allows the operation', async () => {
  await api.ok(User, 'POST /users', { name: 'guest', password: 'guest-password' });
  const guest = new ApiCalls(secured, basicAuth('guest', 'guest-password'));
  const changes: [string, unknown?][] = [
    ['POST /acls', { acls: [READ] }],
    [`DELETE /acls?${query(READ)}`],
    ['POST /users', { name: 'new', password: 'p' }],
    ['PUT /users/password', { name: 'guest', password: 'p' }],
    ['DELETE /users?name=guest'],
    ['PATCH /quotas', { entity: { user: 'guest' }, quotas: { producer_byte_rate: 1 } }],
    ['POST /transactions/abort', { transactionalId: 't' }],
  ];
  for (const path of ['/acls', '/users', '/quotas', '/transactions/hanging?topic=orders'])
    await guest.fails(/^403 \w+_AUTHORIZATION_FAILED/, `GET ${path}`);
  const describe = {
    ...READ,
    principal: 'User:guest',
    operation: 'DESCRIBE',
    resourceType: 'CLUSTER',
    resourceName: 'kafka-cluster',
  };
  await api.ok(Empty, 'POST /acls', { acls: [describe] });
  await guest.ok(AclList, 'GET /acls');
  await guest.ok(UserList, 'GET /users');
  for (const [request, body] of changes) await guest.fails(/^403 \w+_AUTHORIZATION_FAILED/, request, body);
});
