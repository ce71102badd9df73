import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerConfig } from '../broker-config.ts';
import { type RemoteStorageConfig, remoteStorageConfig } from '../remote-storage.ts';
import type { Settings } from '../settings.ts';
import { developmentConfig, withoutSingleNodeDefaults } from '../sources/development-profile.ts';
import { loadSettings } from '../sources/load-settings.ts';
import { developmentClusterSettings } from '../sources/local-cluster.ts';
import type { ProviderSources } from '../sources/providers.ts';
import { workerSettings } from '../sources/workers.ts';
import { cacheDirectoryDefault } from './cache-directory.ts';

type Values = Readonly<Record<string, string>>;

const HOST = { hostName: 'host', workingDirectory: '/srv' };
const SECRET = 'hunter2-secret';
const AIVEN = 'io.aiven.kafka.tieredstorage';
const ENABLED = { 'remote.log.storage.system.enable': 'true' };
const S3 = at('s3://bucket/prefix');
const ENV_PROVIDER = {
  'config.providers': 'env',
  'config.providers.env.class': 'org.apache.kafka.common.config.provider.EnvVarConfigProvider',
};

function at(location: string): Values {
  return { 'odradek.remote.storage': location };
}

function plugin(name: string, value: string, base: Values = S3): Values {
  return { ...base, [`rsm.config.${name}`]: value };
}

function backend(className: string): Values {
  return plugin('storage.backend.class', `${AIVEN}.storage.${className}`, ENABLED);
}

/** A host with only the root directory and the writable ones. */
function sources(environment: Values, writable: readonly string[] = []): ProviderSources {
  return {
    environment,
    readFile: () => Buffer.alloc(0),
    kindOf: (path) => (path === '/' || writable.includes(path) ? 'directory' : 'missing'),
    isWritable: (path) => writable.includes(path),
  };
}

function configOf(values: Values, environment: Values = {}): BrokerConfig {
  return developmentConfig({ 'log.dirs': '/srv/data', ...values }, HOST, sources(environment));
}

function remoteOf(settings: Settings): RemoteStorageConfig | null {
  return remoteStorageConfig(new BrokerConfig(settings, HOST));
}

test('a location is enough to enable tiered storage', () => {
  for (const [location, store, keyPrefix] of [
    ['s3://bucket', { bucket: 'bucket', credentials: null, usesPathStyle: null }, ''],
    ['s3://bucket/a/b', { bucket: 'bucket' }, 'a/b/'],
    ['s3://bucket/a/', { bucket: 'bucket' }, 'a/'],
    ['data-remote', { root: '/srv/data-remote' }, ''],
  ] as const) {
    const config = configOf(at(location));
    assert.partialDeepStrictEqual(remoteStorageConfig(config), { store, keyPrefix, cacheBytes: null });
    assert.equal(config.get('remote.log.storage.system.enable'), true);
    assert.deepEqual(config.warnings, []);
  }
  const environment = { KAFKA_ODRADEK_REMOTE_STORAGE: 's3://b', KAFKA_RSM_CONFIG_STORAGE_S3_REGION: 'r' };
  assert.partialDeepStrictEqual(remoteOf(loadSettings({ file: null, environment, flags: {} }))?.store, {
    bucket: 'b',
    region: 'r',
  });
  assert.equal(remoteStorageConfig(configOf(at(''))), null);
});

test("Aiven's settings work with custom prefixes and config providers, and print no secrets", () => {
  const values = {
    ...ENABLED,
    ...ENV_PROVIDER,
    'remote.log.storage.manager.class.name': `${AIVEN}.RemoteStorageManager`,
    'remote.log.storage.manager.impl.prefix': 's.',
    'remote.log.metadata.manager.impl.prefix': 'm.',
    'remote.log.metadata.manager.listener.name': 'plaintext',
    's.chunk.size': '1024',
    's.key.prefix': 'prod-',
    's.fetch.chunk.cache.path': '/cache',
    's.fetch.chunk.cache.size': '5000',
    's.storage.backend.class': `${AIVEN}.storage.s3.S3Storage`,
    's.storage.s3.bucket.name': 'b',
    's.storage.s3.endpoint.url': 'http://127.0.0.1:1',
    's.storage.s3.path.style.access.enabled': 'false',
    's.storage.aws.access.key.id': '${env:ID}',
    's.storage.aws.secret.access.key': SECRET,
    'm.remote.log.metadata.topic.replication.factor': '4',
    'm.remote.log.metadata.topic.num.partitions': '5',
    'm.remote.log.metadata.common.client.bootstrap.servers': 'localhost:9092',
    'm.remote.log.metadata.common.client.ssl.key.password': SECRET,
  };
  const config = configOf(values, { ID: 'hunter2-id' });
  const credentials = { accessKeyId: 'hunter2-id', secretAccessKey: SECRET };
  assert.partialDeepStrictEqual(remoteStorageConfig(config), {
    store: { bucket: 'b', endpoint: 'http://127.0.0.1:1', usesPathStyle: false, credentials },
    keyPrefix: 'prod-',
    chunkBytes: 1024,
    cacheDir: '/cache/broker1',
    cacheBytes: 5000,
    metadataTopic: { partitionCount: 5, replicationFactor: 4, minIsr: 2, retentionMs: -1 },
    listenerName: 'PLAINTEXT',
  });
  assert.partialDeepStrictEqual(config.explicitSettings, [{ name: 's.key.prefix', text: 'prod-' }]);
  assert.doesNotMatch(JSON.stringify([config.explicitSettings, config.warnings]), /hunter2/);
  const directory = configOf(plugin('storage.root', 'tier', backend('filesystem.FileSystemStorage')));
  assert.deepEqual(remoteStorageConfig(directory)?.store, { kind: 'directory', root: '/srv/tier' });
});

const INVALID: readonly (readonly [Values, RegExp, environment?: Values])[] = [
  [at(`s3://id:a/${SECRET}@bucket`), /must not contain credentials/],
  [at(`s3://bucket?secret=${SECRET}`), /must not contain credentials/],
  [at(`id:${SECRET}@bucket`), /must not contain credentials/],
  [plugin('storage.s3.endpoint.url', `http://id:${SECRET}@host`), /must not contain credentials/],
  [S3, /AWS_ENDPOINT_URL is not valid/, { AWS_ENDPOINT_URL: `http://id:${SECRET}@host` }],
  [plugin('storage.s3.endpoint.url', 'host:9000'), /allowed: an http/],
  [at('s3:/bucket'), /allowed: s3:/],
  [at('s3://host:9000/bucket'), /AWS_ENDPOINT_URL/],
  [at('s3://bucket/a/../b'), /key prefix/],
  [plugin('key.prefix', '/a', at('/store')), /key prefix/],
  [at('gs://bucket'), /S3 interface/],
  [backend('gcs.GcsStorage'), /S3 interface/],
  [backend('azure.AzureBlobStorage'), /Azure Blob Storage is not supported/],
  [backend('s3.S3Storage'), /bucket.name is not set/],
  [backend('filesystem.FileSystemStorage'), /root is not set/],
  [{ ...S3, 'remote.log.storage.manager.class.name': 'X' }, /other plugins/],
  [{ ...S3, 'remote.log.metadata.manager.class.name': 'X' }, /other plugins/],
  [plugin('encryption.enabled', 'true'), /encrypted segments/],
  [plugin('encryption.enabled', 'yes'), /true or false/],
  [plugin('segment.format', 'iceberg'), /Iceberg is not/],
  [plugin('storage.s3.sse.customer.key', SECRET), /server-side encryption/],
  [plugin('storage.s3.storage.class', 'GLACIER'), /archived/],
  [plugin('storage.aws.session.token', SECRET), /source of credentials/],
  [plugin('storage.aws.secret.access.key', SECRET), /access.key.id is not set/],
  [plugin('storage.aws.credentials.provider.class', 'X'), /Java classes/],
  [plugin('key.prefix', '${env:NONE}', { ...at('s3://b'), ...ENV_PROVIDER }), /has no value/],
  [{ ...S3, 'remote.log.storage.system.enable': 'false' }, /contradicts/],
  [plugin('storage.s3.bucket.name', 'other'), /contradicts/],
  [plugin('key.prefix', 'prefix'), /contradicts/],
  [plugin('storage.root', '/store'), /contradicts/],
  [at('data'), /store must be outside the log/],
  [plugin('key.prefix', 'data/', at('/srv')), /store must be outside the log/],
  [{ ...at('/meta/store'), 'metadata.log.dir': '/meta' }, /store must be outside the log/],
  [{ ...S3, 'odradek.remote.cache.dir': 'data/cache' }, /cache .* must be outside the log/],
  [{ ...S3, 'remote.log.metadata.manager.listener.name': 'CONTROLLER' }, /advertised broker listener/],
  [{ ...S3, 'rlmm.config.remote.log.metadata.consumer.bootstrap.servers': 'far:9092' }, /another cluster/],
  [{ ...S3, 'log.local.retention.ms': '-1' }, /log.retention.ms is/],
];

test('unsupported, unsafe and contradictory settings are rejected without revealing secrets', () => {
  for (const [values, expected, environment] of INVALID)
    assert.throws(
      () => configOf(values, environment),
      ({ message }: Error) => expected.test(message) && !message.includes(SECRET),
      JSON.stringify(values),
    );
});

test('ineffective, unknown and risky settings cause warnings', () => {
  for (const [values, expected] of [
    [plugin('compression.enabled', 'true'), /no effect: .*without further compression/],
    [plugin('upload.rate.limit.bytes.per.second', '2000000'), /copy.max.bytes.per.second/],
    [plugin('storage.s3.regoin', 'r'), /did you mean rsm.config.storage.s3.region/],
    [plugin('storage.s3.region', 'r', at('/store')), /the store is a directory/],
    [{ ...S3, 'rlmm.config.remote.log.metadata.topic.retention.ms': '9' }, /must exceed the retention/],
  ] as const)
    assert.match(configOf(values).warnings.join(), expected);
});

test('a dedicated controller needs only the enable flag', () => {
  const role = {
    'process.roles': 'controller',
    listeners: 'CONTROLLER://a:1',
    'controller.quorum.voters': '1@a:1',
  };
  assert.equal(remoteStorageConfig(configOf({ ...role, ...ENABLED })), null);
});

test('the metadata topic is replicated like the other internal topics', () => {
  const { settings } = configOf(S3);
  for (const [topology, replicationFactor, minIsr] of [
    [settings, 1, 1],
    [developmentClusterSettings(settings, 2), 2, 1],
    [developmentClusterSettings(settings, 5), 3, 2],
    [withoutSingleNodeDefaults(settings), 3, 2],
    [configOf({ ...S3, 'default.replication.factor': '5' }).settings, 3, 2],
  ] as const)
    assert.partialDeepStrictEqual(remoteOf(topology)?.metadataTopic, { replicationFactor, minIsr });
});

test("workers split the cache, outside the node's log directory", async () => {
  const config = configOf({ ...S3, 'odradek.remote.cache.bytes': '1000' });
  const workers = await workerSettings({ config, count: 2, memoryBytes: 2 ** 32, freePort: async () => 1 });
  assert.partialDeepStrictEqual(
    workers.map(remoteOf),
    [1, config.workerId(1)].map((id) => ({
      cacheDir: `/srv/data.remote-cache/broker${id}`,
      cacheBytes: 500,
    })),
  );
});

test('the cache defaults to the first writable location outside the log directories', () => {
  const choose = (environment: Values, ...writable: string[]): string | undefined =>
    cacheDirectoryDefault(configOf(S3), sources(environment, writable)).get('odradek.remote.cache.dir')?.text;
  const image = { ODRADEK_PROFILE: 'container' };
  assert.equal(choose({ HOME: '/h' }, '/srv', '/h'), '/srv/data.remote-cache');
  assert.equal(choose({ HOME: '/h' }, '/h'), '/h/.cache/odradek/%2Fsrv%2Fdata');
  assert.equal(choose({ CACHE_DIRECTORY: '/c' }, '/srv', '/c'), '/c/%2Fsrv%2Fdata');
  assert.equal(choose(image, '/srv', '/var/cache/odradek'), '/var/cache/odradek');
  assert.equal(choose(image, '/tmp'), '/tmp/odradek-remote-cache');
  assert.throws(() => choose({ HOME: '/srv/data' }, '/srv/data', '/tmp'), /no default is writable/);
  assert.equal(cacheDirectoryDefault(configOf({}), sources({})).size, 0);
});
