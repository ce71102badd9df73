import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BrokerConfig } from '../broker-config.ts';
import { developmentConfig } from '../sources/development-profile.ts';
import { parseJaasEntry } from '../sources/jaas-parser.ts';
import { bucketSource } from './bucket-settings.ts';
import { checkSecrets, resolveSecrets } from './mirror-secrets.ts';
import { parseMirrorSettings } from './mirror-settings.ts';

type Settings = Record<string, string>;

const CLUSTER = { 'bootstrap.servers': 'source:9092' };
const JAAS = 'sasl.jaas.config';
const SECRET = 'hunter2';
const ENV_PROVIDER = {
  'config.providers': 'env',
  'config.providers.env.class': 'org.apache.kafka.common.config.provider.EnvVarConfigProvider',
  'config.providers.env.param.allowlist.pattern': 'MIRROR_.*',
};

function broker(settings: Settings): BrokerConfig {
  const providers = {
    environment: { MIRROR_QUOTED: 'a"b\\c\n', MIRROR_BROKEN: `M required ${SECRET}=a b;`, OTHER: SECRET },
    readFile: () => Buffer.from(`password=${SECRET}`),
    kindOf: () => 'file' as const,
  };
  return developmentConfig(settings, { hostName: 'localhost', workingDirectory: '/' }, providers);
}

/** Returns the message, which must not contain the secret. */
function rejection(work: () => unknown): string {
  let message = '';
  assert.throws(work, (error: Error) => {
    ({ message } = error);
    return error.name === 'BrokerError' && !message.includes(SECRET);
  });
  return message;
}

test('by default, all user topics and groups are selected, and no ACLs', () => {
  const settings = parseMirrorSettings({ ...CLUSTER, acks: 'all', 'session.timeout.ms': '45000' });
  const topics = ['a', '_schemas', '__consumer_offsets', '__remote_log_metadata'];
  assert.deepEqual(topics.filter(settings.includesTopic), ['a', '_schemas']);
  assert.ok(settings.includesGroup('g') && !settings.skipsExpired('a'));
  assert.partialDeepStrictEqual(settings, {
    includesAcl: null,
    syncIntervalMs: 5000,
    retention: 'source',
    throttleBytesPerSecond: Infinity,
  });
});

test('patterns match entire names, may contain commas, and exclusions win', () => {
  const { includesGroup } = parseMirrorSettings({
    ...CLUSTER,
    'groups.include': 'a{2,3}, b.*,c\\,d',
    'groups.exclude': 'b[,1]',
  });
  assert.deepEqual(['aa', 'aaaa', 'b1', 'b2', 'xb', 'c,d'].filter(includesGroup), ['aa', 'b2', 'c,d']);
});

test('invalid settings are explained without revealing secrets', () => {
  for (const [name, text, expected] of [
    ['topic.include', 'a', /did you mean topics\.include/],
    ['retention.ms', '1', /did you mean topic\.config\.retention\.ms/],
    ['sasl.password', SECRET, /did you mean sasl\.jaas\.config/],
    ['topics.include', '*', /regular expressions/],
    ['topic.config.retention.ms', 'week', /retention\.ms cannot be "week"/],
    ['topic.config.odradek.mirror', 'x', /reserved/],
    ['throttle.bytes.per.second', '0', /1 or more/],
    ['bootstrap.servers', `me:${SECRET}@source:9092`, /host:port/],
    ['sasl.oauthbearer.token.endpoint.url', `https://me:${SECRET}@localhost`, /credentials/],
    ['remote.storage', '/bucket', /either/],
    ['rsm.config.storage.s3.region', 'x', /does not apply to a source cluster/],
    ['config.providers', 'env', /brokers' configuration/],
  ] as const)
    assert.match(
      rejection(() => parseMirrorSettings({ ...CLUSTER, [name]: text })),
      expected,
    );
  assert.match(
    rejection(() => parseMirrorSettings({ 'remote.storage': 'relative' })),
    /absolute/,
  );
  assert.match(
    rejection(() => parseMirrorSettings({ 'remote.storage': `s3://me:${SECRET}@b` })),
    /credentials/,
  );
});

test('inline secrets, misplaced references and OAuth files are rejected', () => {
  for (const [name, text] of [
    ['ssl.keystore.key', SECRET],
    ['ssl.truststore.password', `${SECRET}\${env:A}`],
    ['sasl.oauthbearer.client.credentials.client.secret', SECRET],
    ['rsm.config.storage.aws.secret.access.key', SECRET],
    [JAAS, `M required clientSecret='${SECRET}';`],
    [JAAS, `M required password="${SECRET}`],
    [JAAS, 'M required ssl.truststore.location="${env:A}";'],
    ['ssl.truststore.location', '${env:A}'],
    ['client.id', '${env:A}'],
    ['sasl.oauthbearer.assertion.file', '/assertion'],
    ['sasl.oauthbearer.token.endpoint.url', ' FILE:///token'],
  ] as const)
    rejection(() => checkSecrets({ [name]: text }));
  checkSecrets({ 'ssl.truststore.certificates': 'PEM', 'ssl.key.password': '', [JAAS]: '${env:A}' });
});

test('the lines suggested for an inline secret work as they are', () => {
  const message = rejection(() => checkSecrets({ [JAAS]: `M required username=me password=${SECRET};` }));
  const lines = [...message.matchAll(/^ {2}(.+?)=(.*)$/gm)].map(
    ([, name = '', text = '']) => [name, text] as const,
  );
  const resolved = resolveSecrets(
    broker(Object.fromEntries(lines.slice(2))),
    Object.fromEntries(lines.slice(0, 1)),
  );
  assert.equal(resolved.get(JAAS)?.text, `M required username="me" password="${SECRET}";`);
});

test("references are resolved only as the broker's providers allow", () => {
  const config = broker(ENV_PROVIDER);
  const resolve = (text: string) => resolveSecrets(config, { [JAAS]: text }).get(JAAS)?.text ?? '';
  assert.equal(
    parseJaasEntry(resolve('M required password="${env:MIRROR_QUOTED}";')).options.get('password'),
    'a"b\\c',
  );
  assert.match(
    rejection(() => resolve('${env:OTHER}')),
    /Broker 1 cannot resolve \$\{env:OTHER\}/,
  );
  assert.match(
    rejection(() => resolve('${file:/a:password}')),
    /no config provider named file/,
  );
  assert.match(
    rejection(() => resolve('${env:MIRROR_BROKEN}')),
    /valid JAAS/,
  );
});

test("a bucket uses the broker's S3 settings only if it has none of its own", () => {
  const endpoint = 'rsm.config.storage.s3.endpoint.url';
  const config = broker({
    'odradek.remote.storage': 's3://own/new',
    [endpoint]: 'http://127.0.0.1:1',
    'rsm.config.storage.aws.access.key.id': 'id',
    'rsm.config.storage.aws.secret.access.key': SECRET,
  });
  const locate = (settings: Settings) =>
    bucketSource(resolveSecrets(config, { 'remote.storage': 's3://b/old', ...settings }), config);
  assert.partialDeepStrictEqual(locate({}), {
    keyPrefix: 'old/',
    store: { bucket: 'b', endpoint: 'http://127.0.0.1:1', credentials: { accessKeyId: 'id' } },
  });
  assert.partialDeepStrictEqual(locate({ [endpoint]: 'http://127.0.0.1:2' }).store, {
    endpoint: 'http://127.0.0.1:2',
    credentials: null,
  });
});

test('the lines of a pasted key are not quoted as setting names', () => {
  const settings = { 'bootstrap.servers': 'h:1', MIIEs3cretA: '', s3cretB: '=' };
  assert.throws(() => parseMirrorSettings(settings), {
    message: /^The settings contain text that is not[^\n]*$/,
  });
});
