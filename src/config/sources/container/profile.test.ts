import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { BrokerConfig } from '../../broker-config.ts';
import { mountedConfigFile } from './image.ts';
import { formatEndpoint } from '../../endpoints.ts';
import { loadSettings } from '../load-settings.ts';

const DOCKERFILE = readFileSync(new URL('../../../../Dockerfile', import.meta.url), 'utf8');
const IMAGE_ENVIRONMENT = Object.fromEntries(
  [...DOCKERFILE.matchAll(/^ENV (\w+)=(.*)$/gm)].map(([, k, v]) => [k, v]),
);
const NODE_PROPERTIES = 'process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n';
const SECRETS: Readonly<Record<string, string>> = { '/etc/kafka/secrets/store_creds': 'abcdefgh\n' };

/** @param formatted the directories that have a `meta.properties` */
function imageConfig(
  variables: Record<string, string>,
  file?: string,
  formatted: readonly string[] = [],
): BrokerConfig {
  const environment = { ...IMAGE_ENVIRONMENT, ...variables };
  const settings = loadSettings({
    file: file === undefined ? null : { name: 'server.properties', content: Buffer.from(file) },
    environment,
    flags: {},
    providers: {
      environment,
      readFile: (path) => Buffer.from(SECRETS[path] ?? assert.fail('no such file')),
      kindOf: (path) => (formatted.some((dir) => path === `${dir}/meta.properties`) ? 'file' : 'missing'),
    },
  });
  return new BrokerConfig(settings, { hostName: 'container-1', workingDirectory: '/' });
}

function describeEndpoints({ listeners }: BrokerConfig): string {
  return [listeners.broker, listeners.advertised]
    .map((endpoints) => endpoints.map(formatEndpoint).join())
    .join(' as ');
}

test('the image works on a published port without any settings', () => {
  const config = imageConfig({});
  assert.equal(describeEndpoints(config), 'PLAINTEXT://0.0.0.0:9092 as PLAINTEXT://localhost:9092');
  assert.deepEqual(config.logDirs, ['/var/lib/odradek']);
  assert.equal(config.admin?.port, 9644);
  assert.deepEqual(config.warnings, []);
});

test('a mounted file overrides every default of the image', () => {
  const config = imageConfig(
    {},
    `${NODE_PROPERTIES}listeners=SASL_SSL://:9092\nlog.dir=/data\nodradek.admin.port=-1`,
  );
  assert.equal(describeEndpoints(config), 'SASL_SSL://:9092 as SASL_SSL://container-1:9092');
  assert.deepEqual(config.logDirs, ['/data']);
  assert.equal(config.admin, null);
});

test('listeners and advertised.listeners each default to match the other', () => {
  for (const [variables, expected] of [
    [{ KAFKA_ADVERTISED_LISTENERS: '' }, 'PLAINTEXT://0.0.0.0:9092 as PLAINTEXT://localhost:9092'],
    [
      { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://a:29092,PLAINTEXT_HOST://b:1' },
      'PLAINTEXT://0.0.0.0:29092,PLAINTEXT_HOST://0.0.0.0:9092 as PLAINTEXT://a:29092,PLAINTEXT_HOST://b:1',
    ],
    [
      { KAFKA_CFG_LISTENERS: 'PLAINTEXT://:9092', KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: '1@kafka:9093' },
      'PLAINTEXT://:9092 as PLAINTEXT://container-1:9092',
    ],
    [
      { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://localhost:29092' },
      'PLAINTEXT://0.0.0.0:9092 as PLAINTEXT://localhost:29092',
    ],
    [{ KAFKA_ADVERTISED_LISTENERS: 'SSL://kafka:9094' }, 'SSL://0.0.0.0:9094 as SSL://kafka:9094'],
    [
      { KAFKA_LISTENERS: 'PLAINTEXT://:9092,CONTROLLER://:9093' },
      'PLAINTEXT://:9092 as PLAINTEXT://localhost:9092',
    ],
    [
      { KAFKA_LISTENERS: 'PLAINTEXT://0.0.0.0:9092,SSL://0.0.0.0:9094' },
      'PLAINTEXT://0.0.0.0:9092,SSL://0.0.0.0:9094 as PLAINTEXT://localhost:9092,SSL://localhost:9094',
    ],
    [
      { KAFKA_PROCESS_ROLES: 'broker', KAFKA_CONTROLLER_QUORUM_VOTERS: '2@controller:9093' },
      'PLAINTEXT://0.0.0.0:9092 as PLAINTEXT://container-1:9092',
    ],
  ] as const)
    assert.equal(describeEndpoints(imageConfig(variables)), expected);
});

test('a dedicated controller gets no broker listener from the image', () => {
  const config = imageConfig({ KAFKA_PROCESS_ROLES: 'controller', KAFKA_LISTENERS: 'CONTROLLER://:9093' });
  assert.deepEqual([config.listeners.broker, config.listeners.advertised], [[], []]);
});

test('with --config, the image formats storage only if a cluster id is set', () => {
  assert.equal(imageConfig({}, NODE_PROPERTIES).get('odradek.auto.format'), false);
  assert.equal(imageConfig({ CLUSTER_ID: 'c' }, NODE_PROPERTIES).get('odradek.auto.format'), true);
});

test("the FILENAME and CREDENTIALS variables of Kafka's image name files in /etc/kafka/secrets", () => {
  const config = imageConfig({
    KAFKA_SSL_KEYSTORE_FILENAME: 'node.jks',
    KAFKA_SSL_KEYSTORE_CREDENTIALS: 'store_creds',
    KAFKA_SSL_KEY_CREDENTIALS: 'missing',
    KAFKA_SSL_KEY_PASSWORD: 'explicit',
  });
  assert.equal(config.get('ssl.keystore.location'), '/etc/kafka/secrets/node.jks');
  assert.equal(config.get('ssl.keystore.password')?.reveal(), 'abcdefgh');
  assert.equal(config.get('ssl.key.password')?.reveal(), 'explicit');
  assert.deepEqual(config.warnings, []);
  const unreadable = { KAFKA_SSL_KEY_CREDENTIALS: 'missing' };
  assert.equal(imageConfig(unreadable).get('ssl.key.password'), null);
  assert.throws(() => imageConfig({ ...unreadable, KAFKA_LISTENERS: 'SSL://:9094' }), {
    message: /^Cannot read \/etc\/kafka\/secrets\/missing \(KAFKA_SSL_KEY_CREDENTIALS\)/,
  });
});

test('a formatted volume stays in use if the directories named by a file, KAFKA_LOG_DIR or KAFKA_CFG_LOG_DIRS are unformatted', () => {
  const volume = '/var/lib/odradek';
  const file = `${NODE_PROPERTIES}log.dirs=/data`;
  for (const config of [
    imageConfig({}, file, [volume]),
    imageConfig({ KAFKA_LOG_DIR: '/data' }, undefined, [volume]),
    imageConfig({ KAFKA_CFG_LOG_DIRS: '/data' }, undefined, [volume]),
  ]) {
    assert.deepEqual(config.logDirs, [volume]);
    assert.match(config.warnings.join(), /is ignored: \/var\/lib\/odradek contains data/);
  }
  assert.deepEqual(imageConfig({ KAFKA_LOG_DIRS: '/data' }, file, [volume]).logDirs, ['/data']);
  assert.deepEqual(imageConfig({}, file, [volume, '/data']).logDirs, ['/data']);
  assert.deepEqual(imageConfig({}, file).logDirs, ['/data']);
});

test("a file mounted at the path used by Kafka's image is read only inside the image", () => {
  const sources = { readFile: () => Buffer.alloc(0), kindOf: () => 'file' as const };
  assert.equal(
    mountedConfigFile({ ...sources, environment: IMAGE_ENVIRONMENT }),
    '/mnt/shared/config/server.properties',
  );
  assert.equal(mountedConfigFile({ ...sources, environment: {} }), undefined);
});
