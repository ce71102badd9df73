/** Schema registry scenarios that run against both Odradek and Apache Kafka. */
import assert from 'node:assert/strict';
import { AclPattern, createAcls, deleteAcls } from '../../../src/client/admin/acls.ts';
import { nodeSecurityPorts } from '../../../src/io/node/security-ports.ts';
import { AclOperation, ResourceType } from '../../../src/security/authorizer.ts';
import { saslClientFromProperties } from '../../../src/security/sasl/client-from-properties.ts';
import { eventually } from '../wait.ts';
import { avroRecord, type RegistryApi, type SchemaJson, type TestRegistry } from './registry.ts';

const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const WAIT = { timeoutMs: 10_000 };

/** Broker settings for `checkAuthorization`. Clients of a PLAINTEXT listener are super users. */
export const ACL_SETTINGS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
  'auto.create.topics.enable': 'true',
  'sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config': `${PLAIN_MODULE} user_app="secret";`,
};

/** Registers distinct schemas under one subject through all instances at once, and checks the outcome. */
export async function registerConcurrently(instances: readonly RegistryApi[]): Promise<void> {
  const acknowledged: SchemaJson[] = [];
  const client = async (instance: number, name: string): Promise<void> => {
    for (let round = 0; round < 5; round++) {
      const schema = avroRecord('R', `${name}_${round}?`);
      const { id, version } = await (instances[instance] as RegistryApi).register('shared', schema);
      const other = instances[(instance + 1) % instances.length] as RegistryApi;
      const stored = await other.ok(`GET /subjects/shared/versions/${version}`);
      assert.deepEqual([stored.id, stored.schema], [id, schema]);
      acknowledged.push(stored);
    }
  };
  await Promise.all(instances.flatMap((_, i) => ['a', 'b', 'c'].map((name) => client(i, `${name}${i}`))));
  const expected = acknowledged.map((_, i) => i + 1);
  for (const field of ['id', 'version'] as const)
    assert.deepEqual(
      acknowledged.map((entry) => entry[field]).sort((a, b) => a - b),
      expected,
    );
}

/** Grants the user `app` one ACL at a time, and checks what each allows. No subject's topic exists. */
export async function checkAuthorization(registry: TestRegistry, saslAddress: string): Promise<void> {
  const { api: root, admin } = registry;
  const properties = new Map([
    ['security.protocol', 'SASL_PLAINTEXT'],
    ['sasl.mechanism', 'PLAIN'],
    ['sasl.jaas.config', `${PLAIN_MODULE} username="app" password="secret";`],
  ]);
  const security = { tls: null, createSaslClient: saslClientFromProperties(nodeSecurityPorts, properties) };
  const connect = (): RegistryApi => registry.connect(saslAddress, security);
  const unlock = async (
    operation: Operation,
    resource: string | null,
    request: string,
    body?: object,
  ): Promise<void> => {
    assert.equal(await connect().code(request, body), 40301, request);
    await grant(registry, operation, resource);
    await eventually(
      `${operation} allows ${request}`,
      async () => (await connect().code(request, body)) === 0,
      WAIT,
    );
  };

  const hidden = await root.register('lib/types.avsc', avroRecord('Inner'));
  const visible = await root.register('orders-value', avroRecord('Order'));
  await root.register('orders-key', '"string"');
  await root.register('payments-value', avroRecord('Order'));
  assert.deepEqual(await connect().ok('GET /subjects'), []);
  assert.equal(await connect().code('GET /subjects/missing/versions'), 40301);
  assert.equal(await connect().code('GET /config'), 0);
  await grant(registry, 'CREATE', '*');

  await unlock('READ', 'orders', `GET /schemas/ids/${visible.id}`);
  await root.ok('PUT /config/orders', { alias: 'payments-value' });
  const reader = connect();
  assert.deepEqual(await reader.ok('GET /subjects'), ['orders-key', 'orders-value']);
  assert.deepEqual(await reader.ok(`GET /schemas/ids/${visible.id}/subjects`), ['orders-value']);
  assert.equal((await reader.ok<unknown[]>('GET /schemas')).length, 2);
  for (const path of [
    `/schemas/ids/${hidden.id}`,
    `/schemas/guids/${hidden.guid}`,
    '/subjects/orders/versions/1',
  ])
    assert.equal(await reader.code(`GET ${path}`), 40301, path);
  assert.equal(await reader.code('GET /subjects/:.other:orders-value/versions'), 40301);

  const register = 'POST /subjects/orders-value/versions';
  await unlock('WRITE', 'orders', register, { schema: avroRecord('Order', 'a?') });
  const references = [{ name: 'Inner', subject: 'lib/types.avsc', version: 1 }];
  await unlock('DESCRIBE', 'lib/types.avsc', register, { schema: avroRecord('Order', 'b?'), references });
  await unlock('DELETE', 'orders', 'DELETE /subjects/orders-key');
  assert.equal(await connect().code(`${register}?force=true`, { schema: '"int"' }), 40301);
  await unlock('ALTER_CONFIGS', 'orders', 'PUT /config/orders-value', { compatibility: 'NONE' });
  assert.equal(await connect().code('PUT /mode/orders-key', { mode: 'IMPORT' }), 40301);
  assert.equal(await connect().code(register, { schema: '"int"', id: 99 }), 40301);
  await grant(registry, 'DESCRIBE', null);
  await unlock('ALTER_CONFIGS', null, 'PUT /config', { compatibility: 'FULL' });
  assert.ok(!(await admin.describeTopics(null)).some(({ name }) => name === 'orders'));

  await deleteAcls(admin, { principal: 'User:app' });
  const isDenied = async (): Promise<boolean> =>
    (await reader.code(`GET /schemas/ids/${visible.id}`)) === 40301;
  await eventually('cached permissions expire', isDenied, WAIT);
}

type Operation = keyof typeof AclOperation;

/** @param topic null for the cluster */
async function grant({ admin }: TestRegistry, operation: Operation, topic: string | null): Promise<void> {
  const binding = {
    resourceType: topic === null ? ResourceType.CLUSTER : ResourceType.TOPIC,
    resourceName: topic ?? 'kafka-cluster',
    patternType: AclPattern.LITERAL,
    principal: 'User:app',
    host: '*',
    operation: AclOperation[operation],
    permission: 'allow',
  } as const;
  assert.deepEqual(await createAcls(admin, [binding]), [null]);
}
