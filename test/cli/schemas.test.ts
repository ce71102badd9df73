// Tests `odradek schemas`, and `produce` and `consume` with schemas.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:https';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { after, test } from 'node:test';
import { readStoredSchemas } from '../../src/cli/produce/stored-subjects.ts';
import { connectRegistry } from '../../src/cli/schemas/registry-connection.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { ProduceResponse } from '../../src/gateway/api/records/produce/model.ts';
import { httpRegistryTransport } from '../../src/gateway/http-registry-transport.ts';
import { Broker } from '../../src/index.ts';
import { RegistryClient, type Schema, unlessNotFound } from '../../src/schema/registry-client.ts';
import { withSchemaId } from '../../src/topic-data/codec/framing.ts';
import { describeTopic, TopicReader } from '../../src/topic-data/scan/topic-reader.ts';
import { SchemaCheck } from '../../src/topic-data/write/schema-check.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { ApiCalls } from '../harness/gateway/api-calls.ts';
import { jsonClient, startTestGateway } from '../harness/gateway/in-process.ts';
import { ACL_SETTINGS } from '../harness/gateway/registry-scenarios.ts';
import { run, type RunResult } from '../harness/run.ts';
import { certificateFor, testCa } from '../harness/security/tls.ts';
import { reservePorts } from '../harness/system/port-reservation.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

const [plainPort, saslPort, unusedPort] = await reservePorts(3);
const bootstrap = `127.0.0.1:${plainPort}`;
const broker = await Broker.start({
  topics: ['avro', 'proto', 'json', 'copy', 'mixed', 'prices', 'kept', 'replaced'],
  settings: {
    ...ACL_SETTINGS,
    'super.users': 'User:ANONYMOUS;User:app',
    listeners: `PLAINTEXT://${bootstrap},SASL_PLAINTEXT://127.0.0.1:${saslPort}`,
  },
});
const gateway = await startTestGateway({ bootstrap, schemaRegistry: true });
const directory = temporaryDirectory('schemas');
after(async () => {
  await gateway.close();
  await broker.close();
  directory.remove();
});

/** The words of `line` must not contain spaces. */
function odradek(line: string, input = '', code = 0, url = gateway.registryUrl): Promise<RunResult> {
  const env = {
    XDG_CONFIG_HOME: directory.path,
    ODRADEK_BOOTSTRAP_SERVERS: bootstrap,
    ODRADEK_SCHEMA_REGISTRY_URL: url,
  };
  return run(process.execPath, [ODRADEK_PROGRAM, ...line.split(' ')], {
    timeoutMs: 60_000,
    expectCodes: [code],
    input,
    env,
  });
}

async function output(line: string, input = ''): Promise<string> {
  return (await odradek(line, input)).stdout;
}

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(directory.path, name), content);
  return join(directory.path, name);
}

function order(...fields: string[]): string {
  return JSON.stringify(
    { type: 'record', name: 'Order', fields: fields.map((name) => ({ name, type: 'long' })) },
    null,
    2,
  );
}

test("a value without its topic's schema is produced only by force", async () => {
  await broker.createTopic('typed');
  await output('schemas register typed-value', order('id'));
  const api = new ApiCalls(gateway);
  const records = [{ value: null }, { value: 'text' }];
  assert.match(
    (await odradek('produce typed -Z', '\ntext\n', 2)).stderr,
    /line 2 .*typed has a value schema.*--schema.*--force/,
  );
  await api.fails(/^422 SCHEMA_MISMATCH: records\[1\].value.*force=true/, 'POST /topics/typed/records', {
    records,
  });
  assert.equal((await broker.records('typed')).length, 0);

  await output('produce typed --schema', '{"id":1}\n');
  await output('produce typed --json', await output('consume typed --json'));
  await output('produce typed --force', 'text\n');
  await output(`kafka-console-producer --topic typed --bootstrap-server ${bootstrap}`, 'text\n');
  await odradek('produce typed', 'text\n', 0, 'none');
  await api.ok(ProduceResponse, 'POST /topics/typed/records', { records, force: true });
  assert.equal((await broker.records('typed')).length, 7);
  await output('schemas delete typed-value --yes');
});

test("a value is written only with a version of its topic's subject", async () => {
  let requests = 0;
  const transport = httpRegistryTransport({ url: gateway.registryUrl });
  const registry = new RegistryClient((...request) => (requests++, transport(...request)));
  const register = (subject: string, field: string): Promise<number> =>
    registry.register(subject, { schemaType: 'AVRO', schema: order(field), references: [] }, { force: true });
  const foreign = await register('sales-value', 'foreign');
  const shared = await register('sales-value', 'shared');
  await register('paid-value', 'shared');
  const deleted = await register('paid-value', 'deleted');
  await register('paid-value', 'latest');
  await registry.deleteVersion('paid-value', 2);
  const named = await register('paid-shop.Refund', 'named');
  const byId = (id: number) => ({ value: withSchemaId(id, Buffer.of(2)), headers: [] });
  const byGuid = async (id: number) => {
    const guid = (await registry.schemaInContext(id, '.')).guid?.replaceAll('-', '');
    const headers = [{ key: '__value_schema_id', value: Buffer.from(`01${guid}`, 'hex') }];
    return { value: Buffer.of(2), headers };
  };
  const valid = [byId(shared), byId(deleted), byId(named), await byGuid(shared)];
  const invalid = [byId(foreign), byId(999_999), await byGuid(foreign)];

  const check = new SchemaCheck('paid', () => Promise.resolve(registry), {});
  const outgoing = (record: (typeof invalid)[number]) => ({ topic: 'paid', key: null, ...record });
  assert.equal(await check.findMismatch(valid.map(outgoing)), null);
  requests = 0;
  for (const record of valid) assert.equal(check.check(outgoing(record)), null);
  assert.equal(requests, 0);
  for (const record of invalid)
    assert.match((await check.check(outgoing(record)))?.reason ?? '', /not a version of paid-value/);

  for (const topic of ['sales', 'paid', 'untyped']) await broker.createTopic(topic);
  await broker.produce('sales', [...valid, ...invalid]);
  // Without a URL, the registry's topic decides.
  for (const url of [gateway.registryUrl, '']) {
    const { stderr } = await odradek('replay copy sales --to paid --yes', '', 1, url);
    assert.match(stderr, /offset 4: The value has schema \d+, which is not a version of paid-value.*--force/);
  }
  const records = [{ value: { encoding: 'hex', data: byId(foreign).value.toString('hex') } }];
  await new ApiCalls(gateway).fails(/^422 SCHEMA_MISMATCH/, 'POST /topics/paid/records', { records });
  assert.equal((await broker.records('paid')).length, 0);
  await output('replay copy sales --to untyped --yes');
  await output(`produce paid --schema-id ${foreign}`, '{"foreign":1}\n');
  for (const subject of ['sales-value', 'paid-value', 'paid-shop.Refund'])
    await registry.deleteSubject(subject);
});

test('the default registry is told apart from that of a cluster with the same ID', async (t) => {
  const { env } = process;
  t.after(() => (process.env = env));
  process.env = { ...env, ODRADEK_SCHEMA_REGISTRY_URL: '' };
  const clusterId = '5L6g3nShT-eMCtK--X86sw';
  const settings = {
    'odradek.cluster.id': clusterId,
    'authorizer.class.name': ACL_SETTINGS['authorizer.class.name'],
    'allow.everyone.if.no.acl.found': true,
  };
  await using first = await Broker.start({ settings, schemaRegistry: true });
  await using second = await Broker.start({ settings, topics: ['_schemas'] });
  const subjects = (address: string, url: string): Promise<string[]> =>
    connectRegistry({ bootstrapServer: [address], timeout: '30s' }, { url }).subjects();
  assert.deepEqual(await subjects(first.bootstrapServers, first.schemaRegistryUrl), []);
  await assert.rejects(
    subjects(second.bootstrapServers, first.schemaRegistryUrl),
    /serves another cluster that also has the ID .*--schema-registry-url/,
  );

  // Stands for Confluent's registry, and for a registry whose topic the user may not describe.
  const answers = new Map<string | undefined, object>([['/subjects', []]]);
  const server = createHttpServer(({ url }, response) =>
    response.writeHead(answers.has(url) ? 200 : 404).end(JSON.stringify(answers.get(url) ?? {})),
  ).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const report = (id: string) =>
    answers.set('/v1/metadata/id', { scope: { clusters: { 'kafka-cluster': id } } });
  report(clusterId);
  await assert.rejects(
    subjects(first.bootstrapServers, url),
    /many clusters have; use --schema-registry-url/,
  );
  report(JSON.parse(await output('cluster --json')).clusterId);
  assert.deepEqual(await subjects(bootstrap, url), []);
  answers.set(
    '/v1/metadata/store',
    (await jsonClient(first.schemaRegistryUrl)('GET', '/v1/metadata/store')).body as object,
  );
  await output(`acls add -u someone -o Describe --topic _schemas -b ${first.bootstrapServers}`);
  assert.deepEqual(await subjects(first.bootstrapServers, url), []);
});

test('the default registry is used only if it serves the cluster', async (t) => {
  const { env } = process;
  t.after(() => (process.env = env));
  process.env = { ...env, ODRADEK_SCHEMA_REGISTRY_URL: '' };
  await using other = await Broker.start({ topics: ['t'], schemaRegistry: true });
  const url = other.schemaRegistryUrl;
  const connect = (address: string, defaults = { url }, named = {}): RegistryClient =>
    connectRegistry({ bootstrapServer: [address], timeout: '30s', ...named }, defaults);
  const schema: Schema = { schemaType: 'AVRO', schema: '"int"', references: [] };

  await assert.rejects(
    connect(bootstrap).register('wrong-value', schema),
    /default address .* serves the cluster \S+, but this one is \S+; use --schema-registry-url/,
  );
  await connect(other.bootstrapServers).register('t-value', schema);
  assert.deepEqual(await connect(bootstrap, { url }, { schemaRegistryUrl: url }).subjects(), ['t-value']);
  await assert.rejects(connect(`127.0.0.1:${unusedPort}`).subjects(), /cannot be matched with the cluster/);

  // The embedded `produce` stands for a client, so it ignores the subject.
  await other.produce('t', [{ value: 'poison' }]);

  const silent = createHttpServer((_, response) => response.writeHead(404).end()).listen(0, '127.0.0.1');
  t.after(() => silent.close());
  await once(silent, 'listening');
  const silentUrl = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`;
  await assert.rejects(connect(bootstrap, { url: silentUrl }).subjects(), /does not report which cluster/);
});

test('a frozen broker delays only briefly a command that needs no cluster', {
  timeout: 30_000,
}, async (t) => {
  const { env } = process;
  t.after(() => (process.env = env));
  process.env = { ...env, ODRADEK_SCHEMA_REGISTRY_URL: '' };
  const frozen = createTcpServer((socket) => socket.on('error', () => undefined).resume()).listen(
    0,
    '127.0.0.1',
  );
  t.after(() => frozen.close());
  await once(frozen, 'listening');
  const optionalAddress = `127.0.0.1:${(frozen.address() as AddressInfo).port}`;
  const flags = { bootstrapServer: [optionalAddress], timeout: '60s' };
  const { value } = await connectRegistry(flags, { url: gateway.registryUrl, optionalAddress }).mode(null);
  assert.equal(value, 'READWRITE');
});

test('a named registry that cannot be asked stops produce', async () => {
  assert.match(
    (await odradek(`produce kept --schema-registry-url http://127.0.0.1:${unusedPort}`, 'text\n', 2)).stderr,
    /unknown whether kept needs one\. Cannot reach .*--force/,
  );
});

test("without a named registry, produce and import go by the cluster's registry topic", async () => {
  await broker.createTopic('stored');
  await output('schemas register stored-value', order('id'));
  assert.match((await odradek('produce stored', 'text\n', 2, '')).stderr, /stored has a value schema/);
  const load = `replay import ${file('plain.csv', 'value\ntext\n')} --to stored --dry-run`;
  assert.match((await odradek(load, '', 1, '')).stderr, /Line 2: stored has a value schema.*--force/);

  await using other = await Broker.start();
  const elsewhere = `produce stored -b ${other.bootstrapServers}`;
  assert.doesNotMatch((await odradek(elsewhere, 'text\n', 0, '')).stderr, /schema/);
  await output('schemas delete stored-value --yes');
});

test("a user who may not read the registry's topic can produce", async () => {
  await using secured = await Broker.start({
    topics: ['_schemas', 't'],
    settings: {
      'authorizer.class.name': ACL_SETTINGS['authorizer.class.name'],
      'allow.everyone.if.no.acl.found': true,
    },
  });
  const key = JSON.stringify({ keytype: 'SCHEMA', subject: 't-value', version: 1 });
  await secured.produce('_schemas', [{ key, value: '{}' }]);
  const target = `-b ${secured.bootstrapServers}`;
  await output(`acls add -u ANONYMOUS -o Describe --topic _schemas ${target}`);
  const { stderr } = await odradek(`produce t ${target}`, 'text\n', 0, '');
  assert.match(stderr, /Warning: Cannot check .* without Read on _schemas/);
});

test("the registry's topic shows the same subjects as the registry", async (t) => {
  const { ports, close } = realPorts();
  const cluster = new Cluster(ports, { bootstrap: [bootstrap] });
  t.after(() => (cluster.close(), close()));
  const call = jsonClient(gateway.registryUrl);
  const options = {
    topic: '_schemas',
    isolation: 'read_uncommitted',
    retryMs: 30_000,
    signal: t.signal,
  } as const;
  const steps = [
    ['POST', '/subjects/s/versions', { schema: '"int"' }, true],
    ['POST', '/subjects/s/versions', { schema: '"long"' }, true],
    ['DELETE', '/subjects/s/versions/2', undefined, true],
    ['DELETE', '/subjects/s', undefined, false],
    ['POST', '/subjects/s/versions', { schema: '"double"' }, true],
    ['DELETE', '/subjects/s/versions/3', undefined, false],
    ['DELETE', '/subjects/s?permanent=true', undefined, false],
    ['POST', '/subjects/target/versions', { schema: '"int"', metadata: { properties: { a: 's' } } }, false],
    ['PUT', '/config/s', { alias: 'target' }, true],
    ['DELETE', '/config/s', undefined, false],
    ['DELETE', '/subjects/target', undefined, false],
  ] as const;
  for (const [method, path, body, exists] of steps) {
    assert.equal((await call(method, path, body)).status, 200, path);
    const reader = new TopicReader(cluster, await describeTopic(cluster, '_schemas', 30_000), options);
    const { status } = await call('GET', '/subjects/s/versions/latest');
    const stored = await readStoredSchemas(reader, ['s']);
    assert.deepEqual(
      [stored !== null && (await unlessNotFound(stored.version('s'))) !== null, status === 200],
      [exists, exists],
      `${method} ${path}`,
    );
  }
});

test('schemas are registered, checked, listed and deleted', async () => {
  assert.match(
    await output('schemas register orders', order('id')),
    /^Registered version 1 of orders with ID \d+\.\n$/,
  );
  const windows = file('order.json', Buffer.from(`\ufeff${order('id').replaceAll('\n', '\r\n')}`, 'utf16le'));
  assert.match(await output(`schemas register orders ${windows}`), /^Already registered as version 1 /);
  assert.match((await odradek('schemas check orders', order('id', 'total'), 1)).stdout, /total/);
  assert.equal(
    await output('schemas compatibility orders --set forward'),
    'The compatibility of orders is FORWARD.\n',
  );
  assert.match(await output('schemas check orders', order('id', 'total')), /is compatible/);
  assert.partialDeepStrictEqual(
    JSON.parse(await output('schemas register orders --json', order('id', 'total'))),
    { version: 2, created: true },
  );
  assert.match(
    await output('schemas list --prefix ord'),
    /^SUBJECT +TYPE +VERSION +ID\norders +AVRO +2 +\d+\n$/,
  );
  assert.match(
    await output('schemas describe orders'),
    /versions +1, 2\n +compatibility +FORWARD\n +mode +READWRITE\n\n.*"total"/,
  );
  assert.deepEqual(JSON.parse(await output('schemas get orders 1')), JSON.parse(order('id')));
  assert.match(await output('schemas compatibility orders --reset'), /BACKWARD \(inherited\)/);
  assert.match((await odradek('schemas get ordres', '', 1)).stderr, /did you mean orders\?/);
  assert.match((await odradek('schemas delete orders', '', 2)).stderr, /use --yes/);
  assert.equal(await output('schemas delete orders latest --yes'), 'Soft-deleted version 2 of orders.\n');
  assert.match(await output('schemas versions orders --deleted'), /1 .* active\n +2 .* deleted\n$/);
  assert.equal(
    await output('schemas delete orders --permanent --yes'),
    'Permanently deleted 2 versions of orders.\n',
  );
  await output('schemas register forced', '"int"');
  assert.match(await output('schemas register forced --force', '"string"'), /version 2 of forced/);
  await output('schemas mode imported --set import');
  assert.match(
    await output('schemas register imported --id 500 --schema-version 7', order('x')),
    /version 7 of imported with ID 500/,
  );
});

test('Avro keys and values keep 64-bit integers through a JSON copy, a group and a share group', async () => {
  const schemas = `--schema-file ${file('v.avsc', order('id'))} --key-schema-file ${file('k.avsc', '"string"')}`;
  await output(`produce avro ${schemas} -K | -Z`, '"a"|{"id":9007199254740993}\n"b"|\n');
  const expected = '"a"={"id":9007199254740993}\n"b"=\n';
  const lines = await output('consume avro --decode --json');
  assert.match(lines, /"valueSchemaId":\d+,.*"key":"a","value":\{"id":9007199254740993\}\}\n.*"value":null/);
  await output('produce copy --json --schema-subject avro-value --key-schema-subject avro-key', lines);
  assert.equal(await output('consume copy -f %k=%s\\n'), await output('consume avro -f %k=%s\\n'));
  assert.equal(await output('consume copy --decode -g readers -f %k=%s\\n'), expected);
  await output('groups reset-offsets workers --type share --topic avro --to-earliest --execute');
  assert.equal(await output('consume avro --decode --share-group workers -n 2 -F -f %k=%s\\n'), expected);
});

test('a named Protobuf message with a reference is encoded and decoded', async () => {
  await output('schemas register money', 'syntax = "proto3"; message Money { string currency = 1; }');
  const bill = file(
    'bill.proto',
    'syntax = "proto3";\r\nimport "money.proto";\r\nmessage Other {}\r\nmessage Bill { Money total = 1; }',
  );
  await output(`schemas register proto-value ${bill} -r money.proto=money:1`);
  // The currency's length, 13, is encoded as a carriage return.
  const line = '{"total":{"currency":"thirteen-long"}}\n';
  await output(`produce proto --schema-message Bill -f ${file('bill.jsonl', `${line}\n`)}`);
  const value = { encoding: 'schema', messageName: 'Bill', data: '{"@unknown":"eAE="}' };
  await gateway.api('POST', '/topics/proto/records', { records: [{ value }, { value }] });
  assert.equal(await output('consume proto --decode-only value'), line + `${value.data}\n`.repeat(2));
  const { stdout, stderr } = await odradek('consume proto --decode-only value --no-logical-types');
  assert.equal(stdout, `${line}{}\n{}\n`);
  assert.match(stderr, /^Warning: The JSON omits fields .* offset 1 of proto:0.*\n$/);
});

test('a .json file without keywords is taken for a sample record unless its type is given', async () => {
  const register = `schemas register any ${file('any.json', '{"name":"一二三"}')}`;
  assert.match((await odradek(register, '', 2)).stderr, /would accept any value.*--type json/);
  await output(`${register} --type json`);
});

test('--follow decodes the next record with a schema that has replaced another under its ID', async (t) => {
  const registry = new RegistryClient(httpRegistryTransport({ url: gateway.registryUrl }));
  const avro = (field: string): Schema => ({ schemaType: 'AVRO', schema: order(field), references: [] });
  const id = await registry.register('replaced-value', avro('before'));
  const line = `consume replaced --follow -b ${bootstrap} --schema-registry-url ${gateway.registryUrl}`;
  const child = spawn(process.execPath, [ODRADEK_PROGRAM, ...line.split(' ')]);
  t.after(() => child.kill());
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const expectEcho = async (data: string): Promise<void> => {
    await gateway.api('POST', '/topics/replaced/records', {
      records: [{ value: { encoding: 'schema', data } }],
    });
    assert.equal((await lines.next()).value, data);
  };
  await expectEcho('{"before":1}');
  const replace = (): Promise<number> =>
    registry.register('replaced-value', avro('after'), { id, version: 2 });
  await registry.deleteSubject('replaced-value');
  await assert.rejects(registry.setMode('replaced-value', 'IMPORT'), /would permanently delete.*--force/);
  await registry.setMode('replaced-value', 'IMPORT', { force: true });
  await assert.rejects(replace(), /Overwrite new schema/);
  await registry.deleteSubject('replaced-value', { permanent: true });
  await registry.setMode('replaced-value', 'IMPORT');
  await replace();
  await expectEcho('{"after":1}');
});

test('JSON Schema validates the input before anything is written', async () => {
  const schema = file('s.json', '{"type":"object","properties":{"n":{"type":"integer"}}}');
  await output(`produce json --schema-file ${schema} --whole`, '\ufeff{\r\n  "n":1\r\n}\r\n');
  const { stderr } = await odradek(
    `produce json --schema -f ${file('bad.jsonl', '{"n":2}\n{"n":"x"}\n')}`,
    '',
    2,
  );
  assert.match(
    stderr,
    /line 2 of the input has a value that does not match schema \d+: .*nothing was written/,
  );
  assert.equal(await output('consume json --decode'), '{"n":1}\n');
});

test('data that cannot be decoded is printed unmodified and reported once', async () => {
  await output(
    'produce mixed --json',
    '{"value":"text"}\n{"valueBase64":"AH9/f394"}\n{"valueBase64":"AH9/f394"}\n',
  );
  const { stdout, stderr } = await odradek('consume mixed --decode', '', 1);
  assert.equal(stdout, await output('consume mixed'));
  assert.match(
    stderr,
    /^odradek: Cannot decode the value at offset 1 of mixed:0 with schema 2139062143 .*\n$/,
  );
});

test('a URL that is not a registry stops a group member, which leaves without skipping the record', async () => {
  await output('produce kept --json', '{"valueBase64":"AAAAAAF4"}\n');
  const { stdout } = await odradek(
    'consume kept --decode --group kept',
    '',
    1,
    `${gateway.registryUrl}/typo`,
  );
  assert.equal(stdout, '');
  const { body } = await gateway.api('GET', '/group?groupId=kept');
  assert.partialDeepStrictEqual(body, { state: 'Empty', memberCount: 0 });
  assert.equal(await output('consume kept --group kept --format %o'), '0');
});

test('a secured registry takes credentials from client properties', async (t) => {
  const properties = {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'PLAIN',
    'sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required username="app" password="secret";',
  };
  const secured = await startTestGateway({
    bootstrap: `127.0.0.1:${saslPort}`,
    properties,
    schemaRegistry: true,
  });
  t.after(() => secured.close());
  const url = secured.registryUrl;
  assert.match((await odradek('schemas mode', '', 1, url)).stderr, /requires credentials/);
  assert.match(
    (await odradek('schemas mode -X basic.auth.user.info=app:wrong', '', 1, url)).stderr,
    /rejected the credentials/,
  );
  await odradek('schemas mode -X basic.auth.user.info=app:secret', '', 0, url);
  await odradek(
    'schemas mode -X user=app -X pass=secret -X basic.auth.credentials.source=SASL_INHERIT',
    '',
    0,
    url,
  );
  // The property takes precedence over the environment, which names the registry without authentication.
  await odradek(
    `schemas mode --command-config ${file('client.properties', `schema.registry.url=${url}\n`)}`,
    '',
    1,
  );
});

test('the error for an HTTPS registry names the setting that is missing', async (t) => {
  const { key, certificate } = certificateFor('registry');
  const server = createServer({ key, cert: certificate }, (_, response) =>
    response.end('{"mode":"READONLY"}'),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  assert.match((await odradek('schemas mode', '', 1, `http://${address}`)).stderr, /https:\/\/ address/);
  const { stderr } = await odradek('schemas mode', '', 1, `https://${address}`);
  const [, property] = /set the client property (\S+)/.exec(stderr) ?? [];
  const ca = file('ca.crt', testCa.certificate);
  for (const name of [property, 'ssl.truststore.location'])
    await odradek(`schemas mode -X ${name}=${ca}`, '', 0, `https://${address}`);
});

test('logical types, integer keys and a context apply to produce and consume', async () => {
  const type = { type: 'bytes', logicalType: 'decimal', precision: 18, scale: 2 };
  const schema = JSON.stringify({ type: 'record', name: 'Price', fields: [{ name: 'amount', type }] });
  const options = '--schema-context shop --key-format int64';
  const produce = `produce prices ${options} -K | --schema-file ${file('price.avsc', schema)}`;
  const line = '25199873|{"amount":"12.50"}\n';
  assert.match((await odradek(produce, line, 2)).stderr, /could be a decimal or its bytes/);
  await output(`${produce} --logical-types`, line);
  assert.equal(await output(`consume prices ${options} -f %K|%k|%s`), '8|25199873|{"amount":12.50}');
  assert.equal(await output(`consume prices ${options} --no-logical-types -f %s`), '{"amount":"\\u0004â"}');
  assert.match((await odradek(produce, '1|{"amount":"5"}\n', 2)).stderr, /could be a decimal or its bytes/);
});

test("a registry's response that was saved in Windows-1252 registers the schema inside it", async () => {
  const schema = '{"type":"enum","name":"E","doc":"\x80 \x96 caf\xe9","symbols":["A"]}';
  const saved = file('saved.json', Buffer.from(JSON.stringify({ version: 1, schema }), 'latin1'));
  assert.match(
    (await odradek(`schemas register saved ${saved}`, '', 2)).stderr,
    /not valid UTF-8.*--encoding/,
  );
  await output(`schemas register saved ${saved} --encoding windows-1252`);
  assert.partialDeepStrictEqual(JSON.parse(await output('schemas get saved')), {
    type: 'enum',
    doc: '€ – café',
  });
});
