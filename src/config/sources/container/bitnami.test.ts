import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseJaasEntry } from '../jaas-parser.ts';
import { bitnamiScramUsers } from './bitnami.ts';
import { imageSettings } from './testing/image-settings.ts';

const SASL = { KAFKA_CFG_LISTENERS: 'SASL_PLAINTEXT://:9092' };
const USERS = { ...SASL, KAFKA_CLIENT_USERS: 'app', KAFKA_CLIENT_PASSWORDS: 'secret' };
const PLAIN = 'listener.name.sasl_plaintext.plain.sasl.jaas.config';
const KEYSTORE = '/bitnami/kafka/config/certs/kafka.keystore.jks';
const STORES = { [KEYSTORE]: '', '/bitnami/kafka/config/certs/kafka.truststore.jks': '' };

test("a node that would need Bitnami's default account asks for a password", () => {
  assert.throws(() => imageSettings(SASL), /KAFKA_CLIENT_PASSWORDS must be set/);
  for (const env of [
    { KAFKA_CFG_LISTENERS: 'CONTROLLER://:9093', KAFKA_CFG_INTER_BROKER_LISTENER_NAME: 'SASL_PLAINTEXT' },
    { KAFKA_LISTENERS: SASL.KAFKA_CFG_LISTENERS },
    { ...SASL, KAFKA_CFG_SASL_ENABLED_MECHANISMS: 'SCRAM-SHA-256' },
    { ...SASL, KAFKA_CFG_LISTENER_NAME_SASL_PLAINTEXT_SASL_ENABLED_MECHANISMS: 'SCRAM-SHA-256' },
    { ...SASL, KAFKA_OPTS: '-Djava.security.auth.login.config=/jaas.conf' },
  ]) {
    const { settings, providers } = imageSettings(env);
    assert.deepEqual([settings.get(PLAIN), bitnamiScramUsers(providers, settings)], [undefined, []]);
  }
});

test('a JAAS file replaces the PLAIN users and the default inter-broker account', () => {
  const env = {
    ...USERS,
    KAFKA_CFG_INTER_BROKER_LISTENER_NAME: 'SASL_PLAINTEXT',
    KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL: 'SCRAM-SHA-256',
  };
  const { settings, providers } = imageSettings(env, { '/bitnami/kafka/config/kafka_jaas.conf': '' });
  assert.equal(settings.get(PLAIN), undefined);
  assert.deepEqual(
    bitnamiScramUsers(providers, settings),
    [256, 512].map((bits) => `SCRAM-SHA-${bits}=[name="app",password="secret"]`),
  );
});

test('passwords can come from a file and contain quotes, and must match the users in number', () => {
  const env = { ...SASL, KAFKA_CLIENT_USERS: 'a@x;b', KAFKA_CLIENT_PASSWORDS_FILE: '/secret' };
  const { settings } = imageSettings(env, { '/secret': 'p"1,p\\2\n' });
  const { options } = parseJaasEntry(settings.get(PLAIN)?.text ?? '');
  assert.deepEqual(Object.fromEntries(options), { 'user_a@x': 'p"1', user_b: 'p\\2' });
  assert.throws(() => imageSettings(env, { '/secret': 'one' }), /same number of entries/);
  assert.throws(() => imageSettings(env), /Cannot read \/secret \(KAFKA_CLIENT_PASSWORDS_FILE\)/);
});

test('there is no default inter-broker password', () => {
  for (const mechanism of ['PLAIN', 'SCRAM-SHA-512']) {
    const env = {
      ...USERS,
      KAFKA_CFG_INTER_BROKER_LISTENER_NAME: 'SASL_PLAINTEXT',
      KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL: mechanism,
    };
    assert.throws(() => imageSettings(env), /KAFKA_INTER_BROKER_PASSWORD must be set/);
    imageSettings({ ...env, KAFKA_INTER_BROKER_PASSWORD: 'own' });
  }
});

test('mounted keystores require client certificates by default, and need a truststore', () => {
  const env = {
    KAFKA_CFG_LISTENERS: 'SSL://:9092',
    KAFKA_CERTIFICATE_PASSWORD: 'secret',
    KAFKA_TLS_SSL_CLIENT_AUTH: 'none',
  };
  assert.partialDeepStrictEqual(Object.fromEntries(imageSettings(env, STORES).settings), {
    'ssl.keystore.location': { text: KEYSTORE },
    'ssl.truststore.password': { text: 'secret' },
    'ssl.client.auth': { text: 'required' },
    'listener.name.ssl.ssl.client.auth': { text: 'none' },
  });
  assert.throws(() => imageSettings(env, { [KEYSTORE]: '' }), /needs kafka\.truststore\.jks/);
});

test('the well-known password is accepted only for the users whose variable has it', () => {
  const accepted = (env: Record<string, string>) =>
    imageSettings(env).settings.get('odradek.accept.bitnami.password')?.text;
  assert.equal(accepted(USERS), undefined);
  assert.equal(accepted({ ...SASL, KAFKA_CLIENT_USERS: 'a,b', KAFKA_CLIENT_PASSWORDS: 'own,bitnami' }), 'b');
});
