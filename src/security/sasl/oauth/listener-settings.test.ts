import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { saslConfig } from '../../../../test/harness/security/sasl-config.ts';
import { pathToFileURL } from 'node:url';
import { temporaryDirectory } from '../../../../test/harness/temporary.ts';
import type { BrokerConfig } from '../../../config/broker-config.ts';
import { nodeSecurityPorts } from '../../../io/node/security-ports.ts';
import { MetadataImage } from '../../../metadata/metadata-image.ts';
import { createListenerSasl } from '../listener-sasl.ts';

const PACKAGE = 'org.apache.kafka.common.security.oauthbearer.';
const PREFIX = 'listener.name.sasl_plaintext.oauthbearer.';
const JWKS_ENDPOINT = 'sasl.oauthbearer.jwks.endpoint.url';
const HANDLER = 'sasl.server.callback.handler.class';
const UNSECURED = `${PACKAGE}internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler`;
const JAAS = { [`${PREFIX}sasl.jaas.config`]: `${PACKAGE}OAuthBearerLoginModule required;` };

const configOf = (settings: Readonly<Record<string, string>>): BrokerConfig =>
  saslConfig({ 'sasl.enabled.mechanisms': 'OAUTHBEARER', ...settings });

function open(config: BrokerConfig): void {
  const [endpoint] = config.listeners.broker;
  assert.ok(endpoint !== undefined);
  assert.equal(
    createListenerSasl(config, endpoint, { ports: nodeSecurityPorts, image: () => MetadataImage.EMPTY })
      ?.mechanisms.size,
    1,
  );
}

const countWarnings = (config: BrokerConfig) =>
  config.warnings.filter((line) => line.includes('any client can authenticate as any user')).length;

test('a listener needs an opt-in for unsigned tokens, and for any issuer or audience', (t) => {
  const directory = temporaryDirectory('listener-tokens');
  t.after(directory.remove);
  const path = join(directory.path, 'keys.json');
  writeFileSync(path, '{"keys":[]}');
  assert.throws(() => open(configOf(JAAS)), {
    message: new RegExp(`set ${PREFIX}${HANDLER}=${UNSECURED} to`),
  });
  const unsecured = configOf({ ...JAAS, [PREFIX + HANDLER]: UNSECURED });
  open(unsecured);
  assert.equal(countWarnings(unsecured), 1);
  for (const prefix of [PREFIX, 'listener.name.sasl_plaintext.', '']) {
    const keys = { [prefix + JWKS_ENDPOINT]: pathToFileURL(path).href };
    assert.throws(
      () => open(configOf(keys)),
      /expected\.audience must be set.*\n.*expected\.issuer must be set/,
    );
    const secured = configOf({
      ...keys,
      [`${prefix}sasl.oauthbearer.expected.issuer`]: 'provider',
      [`${prefix}sasl.oauthbearer.allow.unverified.audience`]: 'true',
    });
    open(secured);
    assert.equal(countWarnings(secured), 0, prefix);
  }
});

test('an invalid OAUTHBEARER listener configuration fails startup with a one-line error', () => {
  const cases: readonly (readonly [Readonly<Record<string, string>>, RegExp])[] = [
    [{}, /^sasl\.oauthbearer\.jwks\.endpoint\.url must be set to verify .*unsigned tokens$/],
    [
      { ...JAAS, [HANDLER]: `${PACKAGE}OAuthBearerValidatorCallbackHandler` },
      /^sasl\.oauthbearer\.jwks\.endpoint\.url must be set because sasl\.server\.callback\.handler\.class verifies/,
    ],
    [
      { [`${PREFIX}${JWKS_ENDPOINT}`]: 'id.example.com/keys' },
      /^listener\.name\.sasl_plaintext\.oauthbearer\.sasl\.oauthbearer\.jwks\.endpoint\.url must be a file, HTTP/,
    ],
    [
      { [JWKS_ENDPOINT]: 'file:///no/such/keys.json' },
      /^sasl\.oauthbearer\.jwks\.endpoint\.url cannot be read: ENOENT/,
    ],
    [{ [JWKS_ENDPOINT]: 'file:///' }, /is not a regular file$/],
    [
      { ...JAAS, [HANDLER]: 'com.example.Mine', 'odradek.ignored.plugins': HANDLER },
      /^sasl\.server\.callback\.handler\.class names an unsupported class/,
    ],
    [{ [JWKS_ENDPOINT]: 'https://h/keys', [HANDLER]: UNSECURED }, /is set; remove one of them$/],
    [
      { [JWKS_ENDPOINT]: 'https://h/keys', 'sasl.oauthbearer.jwt.validator.class': 'com.example.Mine' },
      /^sasl\.oauthbearer\.jwt\.validator\.class names an unsupported class/,
    ],
  ];
  for (const [settings, message] of cases)
    assert.throws(
      () => open(configOf(settings)),
      (error: Error) => {
        assert.match(error.message, message);
        assert.doesNotMatch(error.message, /\n/);
        return true;
      },
    );
});
