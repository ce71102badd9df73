import assert from 'node:assert/strict';
import { test } from 'node:test';
import { saslConfig } from '../../../test/harness/security/sasl-config.ts';
import { BrokerError } from '../../base/broker-error.ts';
import { nodeSecurityPorts } from '../../io/node/security-ports.ts';
import { MetadataImage } from '../../metadata/metadata-image.ts';
import { saslClientFromProperties } from './client-from-properties.ts';
import { createListenerSasl } from './listener-sasl.ts';
import { peerSaslClientFactory } from './peer-client.ts';

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const USERS = 'listener.name.sasl_plaintext.plain.sasl.jaas.config';

function saslOf(settings: Readonly<Record<string, string>>) {
  const config = saslConfig(settings);
  const [endpoint] = config.listeners.broker;
  assert.ok(endpoint !== undefined);
  return createListenerSasl(config, endpoint, { ports: nodeSecurityPorts, image: () => MetadataImage.EMPTY });
}

/** Returns the message of the config error that `action` throws, checking that it contains no password. */
function configErrorOf(action: () => unknown): string {
  try {
    action();
  } catch (error) {
    assert.ok(error instanceof BrokerError && error.code === 'CONFIG_INVALID', String(error));
    assert.doesNotMatch(error.message, /s3cret/);
    return error.message;
  }
  return 'no problem';
}

test('a listener has the enabled mechanisms, each with its maximum session lifetime', () => {
  const sasl = saslOf({
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512',
    'connections.max.reauth.ms': '5000',
    'listener.name.sasl_plaintext.plain.connections.max.reauth.ms': '7000',
    [USERS]: `${PLAIN} user_anna="s3cret";`,
  });
  assert.deepEqual(
    [...(sasl?.mechanisms ?? [])].map(([name, { maxSessionMs }]) => [name, maxSessionMs]),
    [
      ['PLAIN', 7000],
      ['SCRAM-SHA-512', 5000],
    ],
  );
  assert.equal(
    saslOf({ 'listener.security.protocol.map': 'SASL_PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT' }),
    null,
  );
});

test('an unusable SASL listener configuration fails startup with a one-line error', () => {
  const cases: readonly (readonly [Readonly<Record<string, string>>, RegExp])[] = [
    [
      {},
      /^sasl\.enabled\.mechanisms includes GSSAPI \(the default\), so listener\.name\.sasl_plaintext\.gssapi\.sasl\.jaas\.config/,
    ],
    [{ 'sasl.enabled.mechanisms': 'PLAIM' }, /unsupported mechanism "PLAIM"; enable one or more/],
    [
      {
        'sasl.enabled.mechanisms': 'PLAIN',
        'listener.name.sasl_plaintext.sasl.enabled.mechanisms': 'NTLM',
      },
      /^listener\.name\.sasl_plaintext\.sasl\.enabled\.mechanisms = "NTLM" .*unsupported mechanism/,
    ],
    [
      { 'sasl.enabled.mechanisms': 'PLAIN' },
      /^listener\.name\.sasl_plaintext\.plain\.sasl\.jaas\.config must/,
    ],
    [
      { 'sasl.enabled.mechanisms': 'PLAIN', [USERS]: `${PLAIN} user_anna="s3cret"` },
      /^listener\.name\.sasl_plaintext\.plain\.sasl\.jaas\.config .*semicolon/,
    ],
  ];
  for (const [settings, message] of cases) {
    const problem = configErrorOf(() => saslOf(settings));
    assert.match(problem, message);
    assert.doesNotMatch(problem, /\n/);
  }
});

test("a node authenticates to its peers with the listener's JAAS credentials", () => {
  const plain = { 'sasl.mechanism.inter.broker.protocol': 'PLAIN' };
  const user = `${PLAIN} username="node" password="s3cret" user_anna="x";`;
  const client = peerSaslClientFactory(
    nodeSecurityPorts,
    saslConfig({ ...plain, [USERS]: user }),
    'SASL_PLAINTEXT',
  )();
  assert.equal(client.initialResponse().toString(), '\0node\0s3cret');
  const cases: readonly (readonly [Readonly<Record<string, string>>, RegExp])[] = [
    [{}, /must be set: .* with GSSAPI \(sasl\.mechanism\.inter\.broker\.protocol\)/],
    [plain, /jaas\.config must be set/],
    [{ ...plain, [USERS]: `${PLAIN} username="node";` }, /requires the option password="\.\.\."/],
  ];
  for (const [settings, message] of cases)
    assert.match(
      configErrorOf(() => peerSaslClientFactory(nodeSecurityPorts, saslConfig(settings), 'SASL_PLAINTEXT')),
      message,
    );
});

test('reads the mechanism and credentials from Kafka client properties', () => {
  const jaas = `${PLAIN} username="anna" password="s3cret";`;
  const client = saslClientFromProperties(
    nodeSecurityPorts,
    new Map(Object.entries({ 'sasl.mechanism': 'PLAIN', 'sasl.jaas.config': jaas })),
  );
  assert.equal(client().mechanism, 'PLAIN');
  assert.match(
    configErrorOf(() => saslClientFromProperties(nodeSecurityPorts, new Map())),
    /^sasl\.mechanism is GSSAPI \(the default\)/,
  );
  assert.match(
    configErrorOf(() => saslClientFromProperties(nodeSecurityPorts, new Map([['sasl.mechanism', 'PLAIN']]))),
    /^sasl\.jaas\.config must be set for PLAIN/,
  );
  const broken = new Map(Object.entries({ 'sasl.mechanism': 'PLAIN', 'sasl.jaas.config': 's3cret' }));
  assert.match(
    configErrorOf(() => saslClientFromProperties(nodeSecurityPorts, broken)),
    /^sasl\.jaas\.config or sasl\.mechanism is not valid: .*required/,
  );
});

test('an invalid Kerberos login module is rejected with the option to correct', () => {
  const krb5 = 'com.sun.security.auth.module.Krb5LoginModule required';
  const cases: readonly (readonly [string, RegExp])[] = [
    [`${PLAIN} username="anna" password="s3cret";`, /GSSAPI, the default mechanism, requires .*Krb5/],
    [`${krb5} keyTab="/anna.keytab" principal="anna";`, /useKeyTab=true or useTicketCache=true/],
    [`${krb5} useKeyTab=true keyTab="/anna.keytab";`, /requires the option principal=/],
    [
      `${krb5} useTicketCache=true serviceName=other;`,
      /"other" conflicts with sasl\.kerberos\.service\.name/,
    ],
  ];
  for (const [jaas, message] of cases) {
    const properties = new Map([['sasl.jaas.config', jaas]]).set('sasl.kerberos.service.name', 'kafka');
    assert.match(
      configErrorOf(() => saslClientFromProperties(nodeSecurityPorts, properties)),
      message,
    );
  }
  const listener = { 'listener.name.sasl_plaintext.gssapi.sasl.jaas.config': `${krb5} useTicketCache=true;` };
  assert.match(
    configErrorOf(() => saslOf(listener)),
    /a listener requires the option useKeyTab=true/,
  );
});

test('Kerberos settings are not validated unless GSSAPI is enabled', () => {
  const rules = { 'sasl.kerberos.principal.to.local.rules': 'invalid' };
  const sasl = saslOf({ ...rules, 'sasl.enabled.mechanisms': 'SCRAM-SHA-512' });
  assert.equal(sasl?.mechanisms.size, 1);
});

test('a misspelled mechanism is reported before its missing login module', () => {
  const properties = new Map([['sasl.mechanism', 'gssapi']]);
  assert.match(
    configErrorOf(() => saslClientFromProperties(nodeSecurityPorts, properties)),
    /unsupported SASL mechanism gssapi; allowed: .*GSSAPI/,
  );
});
