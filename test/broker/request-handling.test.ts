import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ErrorCode } from '../../src/base/errors.ts';
import { ConfigSource } from '../../src/config/dynamic/config-synonyms.ts';
import { ConfigOperationType } from '../../src/metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { readCorrelationId } from '../../src/protocol/headers.ts';
import { EndpointType } from '../../src/server/api/admin/describe-cluster.ts';
import {
  ApiVersions,
  DescribeCluster,
  DescribeConfigs,
  IncrementalAlterConfigs,
  Metadata,
  SaslAuthenticate,
  SaslHandshake,
} from './helpers/apis.ts';
import { batchOf, BrokerHarness } from './helpers/broker-harness.ts';
import { testInEnvs } from './helpers/test-env.ts';

const SOFTWARE = { clientSoftwareName: 'test', clientSoftwareVersion: '1.0' };

testInEnvs('ApiVersions lists the supported APIs, versions and features', async (env) => {
  const harness = await BrokerHarness.open(env);
  const response = await env.wait(harness.client.call(ApiVersions, 4, SOFTWARE));
  assert.equal(response.errorCode, ErrorCode.NONE);
  const ranges = new Map(
    response.apiKeys.map(({ apiKey, minVersion, maxVersion }) => [apiKey, [minVersion, maxVersion]]),
  );
  assert.deepEqual(ranges.get(ApiKey.PRODUCE), [0, 13]);
  assert.deepEqual(ranges.get(ApiKey.FETCH), [4, 18]);
  assert.deepEqual(ranges.get(ApiKey.METADATA), [0, 13]);
  assert.deepEqual(ranges.get(ApiKey.API_VERSIONS), [0, 5]);
  assert.deepEqual(ranges.get(ApiKey.OFFSET_FETCH), [1, 10]);
  assert.deepEqual(ranges.get(ApiKey.JOIN_GROUP), [0, 9]);
  assert.deepEqual(ranges.get(ApiKey.INIT_PRODUCER_ID), [0, 5]);
  assert.deepEqual(
    [...ranges.keys()],
    [...ranges.keys()].sort((a, b) => a - b),
  );
  assert.deepEqual(ranges.get(ApiKey.GET_TELEMETRY_SUBSCRIPTIONS), [0, 0]);
  assert.equal(ranges.has(ApiKey.VOTE), false);
  assert.ok(response.finalizedFeaturesEpoch > 0);
  const levels = new Map(
    response.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]),
  );
  assert.equal(levels.get('metadata.version'), 33);
  assert.ok(response.supportedFeatures.some(({ minVersion }) => minVersion === 0));
  const older = await env.wait(harness.client.call(ApiVersions, 3, SOFTWARE));
  assert.ok(older.supportedFeatures.every(({ minVersion }) => minVersion > 0));
  for (const version of [0, 1, 2]) {
    const plain = await env.wait(harness.client.call(ApiVersions, version, {}));
    assert.equal(plain.apiKeys.length, response.apiKeys.length);
  }
});

testInEnvs('SASL requests on a non-SASL listener return ILLEGAL_SASL_STATE', async (env) => {
  const harness = await BrokerHarness.open(env);
  for (const version of [0, 1]) {
    const handshake = await env.wait(harness.client.call(SaslHandshake, version, { mechanism: 'PLAIN' }));
    assert.deepEqual([handshake.errorCode, handshake.mechanisms], [ErrorCode.ILLEGAL_SASL_STATE, []]);
  }
  for (const version of [0, 1, 2]) {
    const authBytes = Buffer.from('\0user\0secret');
    const response = await env.wait(harness.client.call(SaslAuthenticate, version, { authBytes }));
    assert.equal(response.errorCode, ErrorCode.ILLEGAL_SASL_STATE);
  }
});

testInEnvs('ApiVersions validates the client software name and version', async (env) => {
  const harness = await BrokerHarness.open(env);
  const errorCodeOf = async (clientSoftwareName: string, clientSoftwareVersion: string) =>
    (await env.wait(harness.client.call(ApiVersions, 3, { clientSoftwareName, clientSoftwareVersion })))
      .errorCode;
  assert.equal(await errorCodeOf('apache-kafka-java', '4.2.1'), ErrorCode.NONE);
  assert.equal(await errorCodeOf('-x', '1'), ErrorCode.INVALID_REQUEST);
  assert.equal(await errorCodeOf('x', ''), ErrorCode.INVALID_REQUEST);
  assert.equal(await errorCodeOf('x y', '1'), ErrorCode.INVALID_REQUEST);
});

testInEnvs('an unsupported ApiVersions version gets the same response bytes as from Kafka', async (env) => {
  const harness = await BrokerHarness.open(env);
  const path = join(import.meta.dirname, '../../testdata/protocol/frames.jsonl');
  const frames = readFileSync(path, 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { case: string; requestHex: string; responseHex: string });
  const vector = frames.find((frame) => frame.case === 'ApiVersions-unsupported-version');
  assert.ok(vector);
  const expected = Buffer.from(vector.responseHex, 'hex').subarray(4);
  const response = harness.client.expectResponse(readCorrelationId(expected, 0, expected.length));
  harness.client.sendRaw(Buffer.from(vector.requestHex, 'hex'));
  assert.equal((await env.wait(response)).toString('hex'), expected.toString('hex'));
  assert.equal((await env.wait(harness.client.call(ApiVersions, 4, SOFTWARE))).errorCode, ErrorCode.NONE);
});

testInEnvs('a malformed frame closes only its own connection', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const withSizePrefix = (body: Buffer) => {
    const size = Buffer.alloc(4);
    size.writeInt32BE(body.length);
    return Buffer.concat([size, body]);
  };
  const cases: [string, Buffer][] = [
    ['a negative size', Buffer.from('ffffffff00000000', 'hex')],
    ['a size over the limit', Buffer.from('7fffffff00000000', 'hex')],
    ['an empty frame', withSizePrefix(Buffer.alloc(0))],
    ['an unknown API', withSizePrefix(Buffer.from('7fff0000000000010000', 'hex'))],
    ['a removed API', withSizePrefix(Buffer.from('00040001000000010000', 'hex'))],
    [
      'a Produce version that is advertised but not supported',
      withSizePrefix(Buffer.from('00000002000000010000', 'hex')),
    ],
    ['an unreleased version', withSizePrefix(Buffer.from('001600060000000100000000', 'hex'))],
    ['an HTTP request', Buffer.from('GET / HTTP/1.1\r\nHost: x\r\n\r\n')],
    [
      'a body with an array length past the end',
      withSizePrefix(Buffer.from('000300000000000100007fffffff', 'hex')),
    ],
  ];
  for (const [description, bytes] of cases) {
    const badClient = await env.connect(harness.broker);
    const before = env.lines.length;
    badClient.sendRaw(bytes);
    await env.wait(badClient.waitForClose());
    assert.ok(
      badClient.closeReason === 'peer' || badClient.closeReason === 'reset',
      `${description}: ${badClient.closeReason}`,
    );
    await env.advance(5);
    assert.equal(env.lines.slice(before).filter(({ level }) => level !== 'debug').length, 1, description);
  }
  assert.equal((await harness.produce('t', batchOf(['still here']))).errorCode, ErrorCode.NONE);
  assert.equal(harness.broker.counters.handlerFailures, 0);
});

testInEnvs('bytes after the end of a request are ignored and counted', async (env) => {
  const harness = await BrokerHarness.open(env);
  const codec = codecOf(Metadata.request, 0);
  const body = codec.encode({ topics: [] });
  // Metadata v0 with correlation ID 0x63 and an empty client ID.
  const header = Buffer.from('00030000000000630000', 'hex');
  const frame = Buffer.concat([Buffer.alloc(4), header, body, Buffer.from('trailing')]);
  frame.writeInt32BE(frame.length - 4);
  const response = harness.client.expectResponse(0x63);
  harness.client.sendRaw(frame);
  await env.wait(response);
  assert.equal(harness.broker.counters.trailingBytes, 8);
});

testInEnvs('each listener advertises its own address', async (env) => {
  const host = env.name === 'virtual' ? 'broker' : '127.0.0.1';
  const [plaintextPort, internalPort] = env.name === 'virtual' ? [9092, 9093] : [0, 0];
  const harness = await BrokerHarness.open(env, {
    listeners: `PLAINTEXT://${host}:${plaintextPort},INTERNAL://${host}:${internalPort}`,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'advertised.listeners': `PLAINTEXT://outside.example:19092,INTERNAL://${host}:0`,
    'inter.broker.listener.name': 'INTERNAL',
  });
  const ports = new Map(harness.broker.addresses.map(({ listenerName, port }) => [listenerName, port]));
  const advertisedTo = async (client: BrokerHarness['client']) => {
    const { brokers } = await env.wait(client.call(Metadata, 12, { topics: [] }));
    return brokers.map((broker) => `${broker.host}:${broker.port}`);
  };
  assert.deepEqual(await advertisedTo(harness.client), ['outside.example:19092']);
  const internalClient = await env.connect(harness.broker, 'INTERNAL');
  assert.deepEqual(await advertisedTo(internalClient), [`${host}:${ports.get('INTERNAL')}`]);
});

testInEnvs("DescribeCluster returns the brokers on the client's listener", async (env) => {
  const harness = await BrokerHarness.open(env);
  for (let version = 0; version <= 2; version++) {
    const response = await env.wait(
      harness.client.call(DescribeCluster, version, { includeClusterAuthorizedOperations: true }),
    );
    assert.equal(response.clusterId, harness.broker.clusterId);
    assert.deepEqual(
      response.brokers.map(({ brokerId, isFenced }) => [brokerId, isFenced]),
      [[1, false]],
    );
    assert.ok(response.clusterAuthorizedOperations > 0);
  }
  const controllers = await env.wait(
    harness.client.call(DescribeCluster, 1, {
      includeClusterAuthorizedOperations: false,
      endpointType: EndpointType.CONTROLLER,
    }),
  );
  assert.equal(controllers.errorCode, ErrorCode.MISMATCHED_ENDPOINT_TYPE);
  assert.match(controllers.errorMessage ?? '', /endpoint type CONTROLLER, .* of type BROKER/);
  assert.equal(
    controllers.endpointType,
    EndpointType.BROKER,
    'the response has the actual endpoint type, not the requested one',
  );
});

testInEnvs('topic and broker configs can be described and altered, and changes take effect', async (env) => {
  const harness = await BrokerHarness.open(env, { 'log.retention.hours': '5' });
  await harness.createTopic('t', 1, { 'segment.bytes': '2000000' });
  const describe = async (resourceType: number, resourceName: string, keys: string[] | null) => {
    const response = await env.wait(
      harness.client.call(DescribeConfigs, 4, {
        resources: [{ resourceType, resourceName, configurationKeys: keys }],
        includeSynonyms: true,
        includeDocumentation: true,
      }),
    );
    const [result] = response.results;
    assert.ok(result);
    return result;
  };
  const topic = await describe(ConfigResourceType.TOPIC, 't', [
    'segment.bytes',
    'retention.ms',
    'max.message.bytes',
  ]);
  const values = topic.configs
    .map(({ name, value, configSource }) => `${name} ${value} ${configSource}`)
    .sort();
  // As in Kafka, retention.ms takes its value from the static log.retention.hours, but its source is reported
  // as DEFAULT.
  assert.deepEqual(values, [
    `max.message.bytes 1048588 ${ConfigSource.DEFAULT}`,
    `retention.ms 18000000 ${ConfigSource.DEFAULT}`,
    `segment.bytes 2000000 ${ConfigSource.TOPIC}`,
  ]);
  assert.ok(topic.configs.every(({ documentation }) => (documentation?.length ?? 0) > 10));
  assert.ok((await describe(ConfigResourceType.TOPIC, 't', null)).configs.length > 20);
  const broker = await describe(ConfigResourceType.BROKER, '1', ['log.retention.hours', 'num.partitions']);
  assert.deepEqual(
    broker.configs.map(({ name, value, configSource }) => `${name} ${value} ${configSource}`).sort(),
    [`log.retention.hours 5 ${ConfigSource.STATIC_BROKER}`, `num.partitions 1 ${ConfigSource.DEFAULT}`],
  );
  assert.equal(
    (await describe(ConfigResourceType.TOPIC, 'unknown', null)).errorCode,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  );
  assert.equal((await describe(ConfigResourceType.BROKER, '7', null)).errorCode, ErrorCode.INVALID_REQUEST);
  const altered = await env.wait(
    harness.client.call(IncrementalAlterConfigs, 1, {
      resources: [
        {
          resourceType: ConfigResourceType.TOPIC,
          resourceName: 't',
          configs: [{ name: 'max.message.bytes', configOperation: ConfigOperationType.SET, value: '500' }],
        },
      ],
      validateOnly: false,
    }),
  );
  assert.equal(altered.responses[0]?.errorCode, ErrorCode.NONE);
  const tooLarge = await harness.produce('t', batchOf(['x'.repeat(600)]));
  assert.equal(tooLarge.errorCode, ErrorCode.MESSAGE_TOO_LARGE);
  await harness.restart();
  assert.equal(
    (await harness.produce('t', batchOf(['x'.repeat(600)]))).errorCode,
    ErrorCode.MESSAGE_TOO_LARGE,
  );
});

testInEnvs('a dynamic broker config applies to topics that do not override it', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('plain');
  await harness.createTopic('own', 1, { 'max.message.bytes': '1000' });
  const alter = (resourceName: string, value: string) =>
    env.wait(
      harness.client.call(IncrementalAlterConfigs, 1, {
        resources: [
          {
            resourceType: ConfigResourceType.BROKER,
            resourceName,
            configs: [{ name: 'message.max.bytes', configOperation: ConfigOperationType.SET, value }],
          },
        ],
        validateOnly: false,
      }),
    );
  const accepts = async (topic: string, length: number) =>
    (await harness.produce(topic, batchOf(['x'.repeat(length)]))).errorCode === ErrorCode.NONE;
  assert.equal((await alter('', '500')).responses[0]?.errorCode, ErrorCode.NONE);
  assert.deepEqual([await accepts('plain', 600), await accepts('own', 600)], [false, true]);
  const described = await env.wait(
    harness.client.call(DescribeConfigs, 4, {
      resources: ['plain', 'own'].map((resourceName) => ({
        resourceType: ConfigResourceType.TOPIC,
        resourceName,
        configurationKeys: ['max.message.bytes'],
      })),
      includeSynonyms: true,
    }),
  );
  assert.deepEqual(
    // The value, source and number of synonyms for each topic.
    described.results.map(({ configs }) =>
      configs.map(({ value, configSource, synonyms }) => [value, configSource, synonyms.length]),
    ),
    [[['500', ConfigSource.DYNAMIC_DEFAULT_BROKER, 2]], [['1000', ConfigSource.TOPIC, 3]]],
  );
  assert.equal((await alter('1', '2000')).responses[0]?.errorCode, ErrorCode.NONE);
  assert.deepEqual([await accepts('plain', 600), await accepts('own', 1100)], [true, false]);
});

testInEnvs('the admin port serves health checks and metrics', async (env) => {
  const harness = await BrokerHarness.open(env, { 'odradek.admin.port': '0' });
  await harness.createTopic('t');
  await harness.produce('t', batchOf(['a', 'b']));
  const health = await env.http(harness.broker, '/healthz');
  assert.deepEqual([health.status, health.body], [200, 'ok\n']);
  const metrics = await env.http(harness.broker, '/metrics');
  assert.equal(metrics.status, 200);
  assert.match(metrics.contentType, /^text\/plain/);
  assert.match(metrics.body, /^odradek_appended_records_total 2$/m);
  assert.match(metrics.body, /^odradek_requests_total\{api="Produce"\} 1$/m);
  assert.match(metrics.body, /^odradek_leader_partitions 1$/m);
  assert.match((await env.http(harness.broker, '/metrics')).body, /^odradek_appended_records_total 2$/m);
  assert.equal((await env.http(harness.broker, '/other')).status, 404);
});

testInEnvs('startup fails if the directory belongs to another node or cluster', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  await env.wait(harness.broker.close());
  await assert.rejects(env.start({ 'node.id': '2' }), { code: 'DIRECTORY_MISMATCH' });
  await assert.rejects(env.start({ 'odradek.cluster.id': 'other' }), { code: 'DIRECTORY_MISMATCH' });
  await harness.startNewBroker({ 'odradek.auto.format': 'false' });
  assert.equal((await harness.metadata(['t'])).topics[0]?.errorCode, ErrorCode.NONE);
});
