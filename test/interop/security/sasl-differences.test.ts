// Sends the same SASL exchanges to Apache Kafka and Odradek and checks that both respond and close
// connections identically. Also authenticates the built-in client to both.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import { exportJWK, generateKeyPair, type JWTPayload, SignJWT } from 'jose';
import { UNSECURED_HANDLER } from '../../../src/config/validation/unsigned-tokens.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { API_VERSIONS, defineCall, METADATA } from '../../../src/client/apis.ts';
import type { Call } from '../../../src/client/call.ts';
import {
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
} from '../../../src/protocol/messages/sasl-authenticate.ts';
import { nodeSecurityPorts } from '../../../src/io/node/security-ports.ts';
import {
  SaslHandshakeRequest,
  SaslHandshakeResponse,
} from '../../../src/protocol/messages/sasl-handshake.ts';
import { saslClientFromProperties } from '../../../src/security/sasl/client-from-properties.ts';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { KAFKA_CLUSTER_ID, prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { freePort, temporaryDirectory } from '../../harness/temporary.ts';
import { RawConnection } from '../../harness/clients/raw-connection.ts';
import { run } from '../../harness/run.ts';

const TIMEOUT_MS = 30_000;
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required';
const OAUTH = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required';
const SETTINGS = {
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512,OAUTHBEARER',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config': `${PLAIN} user_anna="anna-secret";`,
  'listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config': `${SCRAM};`,
  'listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config': `${OAUTH} unsecuredLoginStringClaim_sub="node" unsecuredValidatorRequiredScope="read";`,
  'listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class': UNSECURED_HANDLER,
};
const USER = 'SCRAM-SHA-512=[name=ben,password=ben-secret]';

const HANDSHAKE = defineCall(SaslHandshakeRequest, SaslHandshakeResponse);
const AUTHENTICATE = defineCall(SaslAuthenticateRequest, SaslAuthenticateResponse);

/** An API, a request body and the version to send. */
type Step = readonly [Call<object, object>, object, number];

const step = <Q, A>(call: Call<Q, A>, request: Q, version = call.maxVersion): Step => [
  call as Call<object, object>,
  request as object,
  version,
];
const authenticate = (text: string) => step(AUTHENTICATE, { authBytes: Buffer.from(text) });
const apiVersions = step(API_VERSIONS, { clientSoftwareName: 'c', clientSoftwareVersion: '1' });
const apiVersionsV0 = step(API_VERSIONS, { clientSoftwareName: 'c', clientSoftwareVersion: '1' }, 0);
const plainHandshake = step(HANDSHAKE, { mechanism: 'PLAIN' });
const metadata = step(METADATA, { topics: [] }, 1);
const validPlainAuth = authenticate('\0anna\0anna-secret');

/** Request sequences, each sent on a new connection. */
const EXCHANGES: Readonly<Record<string, readonly Step[]>> = {
  'authentication followed by a request': [apiVersions, plainHandshake, validPlainAuth, metadata],
  'authentication without ApiVersions': [plainHandshake, validPlainAuth, metadata],
  'a mechanism that is not enabled': [apiVersions, step(HANDSHAKE, { mechanism: 'GSSAPI' })],
  'a wrong password': [plainHandshake, authenticate('\0anna\0x')],
  'an unknown user': [plainHandshake, authenticate('\0x\0x')],
  'a different authorization ID': [plainHandshake, authenticate('ben\0anna\0anna-secret')],
  'no password': [plainHandshake, authenticate('\0anna\0')],
  'a PLAIN message with only one field': [plainHandshake, authenticate('anna')],
  'SCRAM with an unsupported channel binding flag': [
    step(HANDSHAKE, { mechanism: 'SCRAM-SHA-512' }),
    authenticate('y,,n=ben,r=abc'),
  ],
  'SCRAM with a different authorization ID': [
    step(HANDSHAKE, { mechanism: 'SCRAM-SHA-512' }),
    authenticate('n,a=anna,n=ben,r=abc'),
  ],
  'Metadata before the handshake': [metadata],
  'SaslAuthenticate before the handshake': [validPlainAuth],
  'ApiVersions twice': [apiVersions, apiVersions],
  'ApiVersions during authentication': [plainHandshake, apiVersionsV0],
  'Metadata during authentication': [plainHandshake, metadata],
  'SaslHandshake during authentication': [plainHandshake, plainHandshake],
  'SaslHandshake after authentication': [plainHandshake, validPlainAuth, plainHandshake, metadata],
  'SaslAuthenticate after authentication': [plainHandshake, validPlainAuth, validPlainAuth, metadata],
};

const oauthHandshake = step(HANDSHAKE, { mechanism: 'OAUTHBEARER' });
const encoded = (fields: object) => Buffer.from(JSON.stringify(fields)).toString('base64url');
const now = Math.floor(Date.now() / 1000);
const claims = { sub: 'anna', scope: ['read'], iat: now - 5, exp: now + 3600 };
/**
 * Builds the initial client message with an unsigned token. `suffix` follows the token's final dot and holds
 * a signature or extensions. `header` is the GS2 header.
 */
const bearerMessage = (overrides: object, suffix = '', header = 'n,,') =>
  authenticate(
    `${header}\u0001auth=Bearer ${encoded({ alg: 'none' })}.${encoded({ ...claims, ...overrides })}.${suffix}\u0001\u0001`,
  );
/**
 * The client's acknowledgment of an OAUTHBEARER error, after which the broker fails the authentication (RFC
 * 7628).
 */
const errorAck = authenticate('\u0001');

/** Request sequences for OAUTHBEARER. */
const OAUTH_EXCHANGES: Readonly<Record<string, readonly Step[]>> = {
  'a valid token': [oauthHandshake, bearerMessage({}), metadata],
  'a token with extensions': [oauthHandshake, bearerMessage({}, '\u0001tenant=a b'), metadata],
  'a token with a matching authorization ID': [oauthHandshake, bearerMessage({}, '', 'n,a=anna,')],
  'a token with a different authorization ID': [oauthHandshake, bearerMessage({}, '', 'n,a=ben,')],
  'a token without a subject': [oauthHandshake, bearerMessage({ sub: '' }), errorAck],
  'an expired token': [oauthHandshake, bearerMessage({ iat: now - 9, exp: now - 5 }), errorAck],
  'a token issued in the future': [oauthHandshake, bearerMessage({ iat: now + 600 }), errorAck],
  'a token without an expiration time': [oauthHandshake, bearerMessage({ exp: null }), errorAck],
  'a token without the required scope': [oauthHandshake, bearerMessage({ scope: 'write' }), errorAck],
  'a token with a signature': [oauthHandshake, bearerMessage({}, 'c2ln'), errorAck],
  'a malformed token': [oauthHandshake, authenticate('n,,\u0001auth=Bearer abc\u0001\u0001'), errorAck],
  'an invalid extension name': [oauthHandshake, bearerMessage({}, '\u0001a1=b')],
  'an empty message': [oauthHandshake, authenticate('')],
  'an error acknowledgment without a preceding error': [oauthHandshake, errorAck],
};

/** Returns the SASL fields of each response, followed by the final state of the connection. */
async function outcomesOf(port: number, steps: readonly Step[]): Promise<unknown[]> {
  const connection = await RawConnection.open(port);
  const outcomes: unknown[] = [];
  for (const [i, [call, request, version]] of steps.entries()) {
    connection.write(Buffer.concat(call.encode(version, i, 'c', request) as Buffer[]));
    const frame = await connection.readFrame(TIMEOUT_MS).catch(() => null);
    if (frame === null) {
      outcomes.push('closed');
      break;
    }
    const response = call.decode(version, frame, 0, frame.length) as SaslHandshakeResponse &
      SaslAuthenticateResponse;
    const { errorCode, errorMessage, mechanisms, authBytes } = response;
    const json = authBytes?.toString().startsWith('{') ? authBytes.toString() : '';
    outcomes.push([call.name, errorCode, errorMessage, mechanisms?.toSorted(), json]);
  }
  const isClosed = outcomes.at(-1) === 'closed' || (await connection.waitForClose(500));
  connection.close();
  return [...outcomes, isClosed ? 'finally closed' : 'still open'];
}

/** Starts Apache Kafka, or Odradek with the same configuration, and returns the SASL port. */
async function startBroker(
  t: TestContext,
  tools: KafkaTools,
  isKafka: boolean,
  settings: Readonly<Record<string, string>> = SETTINGS,
  flags?: readonly string[],
): Promise<number> {
  const directory = temporaryDirectory('sasl-on-kafka');
  t.after(directory.remove);
  const saslPort = await freePort();
  const format = async (file: string) => {
    const args = ['format', '-t', KAFKA_CLUSTER_ID, '-c', file, '--add-scram', USER];
    await run(process.execPath, [ODRADEK_PROGRAM, ...args], { timeoutMs: TIMEOUT_MS });
  };
  const kafka = await prepareKafka(tools, directory.path, settings, {
    saslPort,
    format,
    ...(flags !== undefined && { flags }),
  });
  const odradek = {
    name: 'Odradek',
    command: process.execPath,
    args: [ODRADEK_PROGRAM, 'start', '--config', kafka.propertiesFile],
    port: kafka.process.port,
    startTimeoutMs: TIMEOUT_MS,
  };
  const broker = isKafka ? kafka.process : new BrokerProcess(odradek);
  t.after(() => broker.dispose());
  await broker.start();
  return saslPort;
}

/** Authenticates the built-in client with each mechanism. */
async function checkBuiltInClient(port: number): Promise<void> {
  const { ports, close } = realPorts();
  const credentials = [
    ['PLAIN', `${PLAIN} username="anna" password="anna-secret";`],
    ['SCRAM-SHA-512', `${SCRAM} username="ben" password="ben-secret";`],
    ['OAUTHBEARER', `${OAUTH} unsecuredLoginStringClaim_sub="anna" unsecuredLoginStringClaim_scope="read";`],
  ] as const;
  for (const [mechanism, jaas] of credentials) {
    const properties = new Map(Object.entries({ 'sasl.mechanism': mechanism, 'sasl.jaas.config': jaas }));
    const security = { tls: null, createSaslClient: saslClientFromProperties(nodeSecurityPorts, properties) };
    const admin = new Admin(ports, { bootstrap: [`127.0.0.1:${port}`], security, timeoutMs: TIMEOUT_MS });
    await admin.probe();
    admin.close();
  }
  await close();
}

test('SASL exchanges have the same outcome as on Apache Kafka', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const [kafka, odradek] = await Promise.all([startBroker(t, tools, true), startBroker(t, tools, false)]);
  for (const port of [kafka, odradek]) await checkBuiltInClient(port);
  for (const [name, steps] of Object.entries({ ...EXCHANGES, ...OAUTH_EXCHANGES })) {
    const [expected, actual] = await Promise.all([outcomesOf(kafka, steps), outcomesOf(odradek, steps)]);
    await t.test(name, () => assert.deepEqual(actual, expected));
  }
});

/** Builds exchanges with valid and invalid signed tokens, and writes the provider's JWKS to `keyFile`. */
async function signedTokenExchanges(keyFile: string): Promise<Record<string, readonly Step[]>> {
  const [known, unknown] = [await generateKeyPair('RS256'), await generateKeyPair('RS256')];
  writeFileSync(keyFile, JSON.stringify({ keys: [{ ...(await exportJWK(known.publicKey)), kid: 'known' }] }));
  const validClaims = { sub: 'anna', aud: 'kafka', iss: 'provider', iat: now - 5, exp: now + 3600 };
  const signed = async (
    overrides: Readonly<Record<string, unknown>>,
    { privateKey } = known,
    kid = 'known',
  ): Promise<readonly Step[]> => {
    const text = await new SignJWT({ ...validClaims, ...overrides } as JWTPayload)
      .setProtectedHeader({ alg: 'RS256', kid })
      .sign(privateKey);
    return [oauthHandshake, authenticate(`n,,\u0001auth=Bearer ${text}\u0001\u0001`), errorAck];
  };
  return {
    'a valid signed token': await signed({}),
    'multiple audiences': await signed({ aud: ['mail', 'kafka'] }),
    'a different audience': await signed({ aud: 'mail' }),
    'no audience': await signed({ aud: undefined }),
    'a different issuer': await signed({ iss: 'other' }),
    'an expired token': await signed({ iat: now - 100, exp: now - 60 }),
    'a token that expired within the allowed clock skew': await signed({ exp: now - 1 }),
    'a token that is not yet valid': await signed({ nbf: now + 60 }),
    'no issue time': await signed({ iat: undefined }),
    'an issue time in the future': await signed({ iat: now + 600 }),
    'a blank subject': await signed({ sub: ' ' }),
    'an empty scope': await signed({ scope: '' }),
    'multiple scopes': await signed({ scope: ['a', 'b'] }),
    'a duplicate scope': await signed({ scope: ['a', 'a'] }),
    'a signature from a different key': await signed({}, unknown),
    'an unknown key ID': await signed({}, unknown, 'unknown'),
    'an unsigned token': [oauthHandshake, bearerMessage(validClaims), errorAck],
  };
}

test('signed tokens are validated the same way as on Apache Kafka', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const directory = temporaryDirectory('signed-on-kafka');
  t.after(directory.remove);
  const keyFile = join(directory.path, 'keys.json');
  const exchanges = await signedTokenExchanges(keyFile);
  const url = pathToFileURL(keyFile).href;
  const prefix = 'listener.name.sasl_plaintext.oauthbearer';
  const settings = {
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    [`${prefix}.sasl.jaas.config`]: `${OAUTH};`,
    [`${prefix}.sasl.server.callback.handler.class`]:
      'org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler',
    [`${prefix}.sasl.oauthbearer.jwks.endpoint.url`]: url,
    [`${prefix}.sasl.oauthbearer.expected.audience`]: 'kafka',
    [`${prefix}.sasl.oauthbearer.expected.issuer`]: 'provider',
  };
  const flags = ['-Xmx512m', '-XX:+UseSerialGC', `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${url}`];
  const [kafka, odradek] = await Promise.all([
    startBroker(t, tools, true, settings, flags),
    startBroker(t, tools, false, settings),
  ]);
  for (const [name, steps] of Object.entries(exchanges)) {
    const [expected, actual] = await Promise.all([outcomesOf(kafka, steps), outcomesOf(odradek, steps)]);
    await t.test(name, () => assert.deepEqual(actual, expected));
  }
});
