// Authenticates every client with every mechanism it supports, with and without TLS. Java takes seconds per
// case, so it runs only one case unless `ODRADEK_LOGINS=all` is set, which also builds the franz-go client if
// necessary.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import { UNSECURED_HANDLER } from '../../../src/config/validation/unsigned-tokens.ts';
import { createDelegationToken } from '../../harness/security/delegation-token.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { isEvent } from '../../harness/logged-events.ts';
import {
  confluentClient,
  franzGoClient,
  javaClient,
  KAFKAJS,
  kcatClient,
  type AuthOptions,
  type AuthClient,
  type AuthMethod,
  PLATFORMATIC,
} from '../../harness/security/auth-clients.ts';
import { ODRADEK_PROGRAM, prepareOdradek } from '../../harness/brokers/odradek-broker.ts';
import { reservePorts } from '../../harness/system/port-reservation.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';

const FULL_MATRIX = process.env['ODRADEK_LOGINS'] === 'all';
const RUN_OPTIONS = { timeoutMs: 30_000 };
const HOST = '127.0.0.1';
const ANNA = { user: 'anna', password: 'anna-secret' } as const;
/** The scope required of OAUTHBEARER tokens. */
const SCOPE = 'lines';
/** Record values from one byte up to a size that exceeds every I/O buffer. */
const LINES = [1, 1_000, 70_000, 900_000].map((size) => 'x'.repeat(size));

/**
 * Expected client errors for mechanisms that do not report a plain authentication failure. The Node.js
 * clients ignore the broker's OAUTHBEARER error and fail on the next request. With a bad certificate the
 * connection just closes, because Node's TLS server sends no reason; the reason appears only in the broker
 * log.
 */
const EXPECTED_ERRORS: Partial<Record<AuthMethod, RegExp>> = {
  OAUTHBEARER: /authentication|scope|SASL state|no brokers/i,
  'client certificate': /alert|closed|reset|eof|disconnected|certificate|handshake|terminated/i,
};

/** A broker with SASL_PLAINTEXT, SASL_SSL and SSL listeners. */
interface AuthBroker {
  readonly directory: string;
  /** Address of the listener that requires a client certificate. */
  readonly mtlsAddress: string;
  /** Returns the broker's log lines. */
  readonly lines: () => readonly string[];
  /** Returns valid or invalid credentials for the user anna. */
  authOptions(method: AuthMethod, useTls: boolean, isValid: boolean): AuthOptions;
}

async function startBroker(t: TestContext): Promise<AuthBroker> {
  const { path: directory, remove } = temporaryDirectory('authentication');
  t.after(remove);
  const pathOf = (name: string) => join(directory, name);
  const odradek = (...args: string[]) => run(process.execPath, [ODRADEK_PROGRAM, ...args], RUN_OPTIONS);
  await odradek('certificates', 'node', 'anna', '--directory', directory);
  await odradek('certificates', 'stranger', '--directory', pathOf('others'));
  const [saslPlaintext = 0, saslSsl = 0, mtlsPort = 0] = await reservePorts(3);
  const addresses = { saslPlaintext: `${HOST}:${saslPlaintext}`, saslSsl: `${HOST}:${saslSsl}` };
  const mtlsAddress = `${HOST}:${mtlsPort}`;
  const plainLoginModule = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
  const plainJaasConfig = `${plainLoginModule} user_${ANNA.user}="${ANNA.password}";`;
  const oauthJaasConfig = `org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredValidatorRequiredScope="${SCOPE}";`;
  const settings = {
    listeners: `SASL_PLAINTEXT://${addresses.saslPlaintext},SASL_SSL://${addresses.saslSsl},SSL://${mtlsAddress}`,
    'inter.broker.listener.name': 'SSL',
    'ssl.keystore.location': pathOf('node.pem'),
    'ssl.truststore.location': pathOf('ca.crt'),
    'ssl.client.auth': 'required',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config': plainJaasConfig,
    'listener.name.sasl_ssl.plain.sasl.jaas.config': plainJaasConfig,
    'listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config': oauthJaasConfig,
    'listener.name.sasl_ssl.oauthbearer.sasl.jaas.config': oauthJaasConfig,
    'listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class': UNSECURED_HANDLER,
    'listener.name.sasl_ssl.oauthbearer.sasl.server.callback.handler.class': UNSECURED_HANDLER,
    'delegation.token.secret.key': 'token-key',
  };
  const { process: broker } = await prepareOdradek(pathOf('data'), settings, saslPlaintext);
  t.after(() => broker.dispose());
  await broker.start();

  const config = pathOf('plain.properties');
  const jaasConfig = `${plainLoginModule} username="${ANNA.user}" password="${ANNA.password}";`;
  const properties = [`bootstrap.servers=${addresses.saslPlaintext}`, 'security.protocol=SASL_PLAINTEXT'];
  writeFileSync(config, [...properties, 'sasl.mechanism=PLAIN', `sasl.jaas.config=${jaasConfig}`].join('\n'));
  writeFileSync(pathOf('password'), ANNA.password);
  const scram = ['--mechanism', 'SCRAM-SHA-256', '--mechanism', 'SCRAM-SHA-512'];
  const file = ['--password-file', pathOf('password'), '--command-config', config];
  await odradek('users', 'add', ANNA.user, ...scram, ...file);
  const token = await createDelegationToken(addresses.saslPlaintext, ANNA);
  return {
    directory,
    mtlsAddress,
    lines: () => broker.lines,
    authOptions(method, useTls, isValid) {
      const caFile = useTls ? pathOf('ca.crt') : null;
      if (method === 'client certificate') {
        const clientPemFile = isValid ? pathOf('anna.pem') : pathOf('others/stranger.pem');
        return { method, bootstrap: mtlsAddress, caFile, user: '', password: '', clientPemFile };
      }
      const validSecret = method === 'OAUTHBEARER' ? SCOPE : ANNA.password;
      const [user, password] =
        method === 'delegation token' ? [token.id, token.hmac] : [ANNA.user, validSecret];
      const bootstrap = useTls ? addresses.saslSsl : addresses.saslPlaintext;
      return { method, bootstrap, caFile, user, password: isValid ? password : 'guess', clientPemFile: null };
    },
  };
}

async function clientsFor(t: TestContext, { directory }: AuthBroker): Promise<AuthClient[]> {
  const clients = [KAFKAJS, PLATFORMATIC];
  const kcat = toolOrSkip(t, 'kcat');
  if (kcat !== null) clients.push(await kcatClient(kcat));
  const confluent = confluentClient();
  if (confluent !== null) clients.push(confluent);
  const tools = await KafkaTools.orSkip(t);
  if (tools !== null) clients.push(javaClient(tools, directory));
  const franzGo = await franzGoClient(FULL_MATRIX);
  if (typeof franzGo === 'string') t.diagnostic(`skipping franz-go: ${franzGo}`);
  else clients.push(franzGo);
  return clients;
}

/**
 * Whether to run a combination. A client certificate requires TLS. By default Java runs only one case,
 * because it is as slow as all other clients combined.
 */
function shouldRun({ name }: AuthClient, method: AuthMethod, useTls: boolean): boolean {
  if (method === 'client certificate' && !useTls) return false;
  return FULL_MATRIX || name !== 'Java' || (method === 'SCRAM-SHA-512' && useTls);
}

test('clients authenticate with every mechanism they support', async (t) => {
  const node = await startBroker(t);
  const clients = await clientsFor(t, node);
  let topics = 0;
  for (const client of clients)
    for (const method of client.methods)
      for (const useTls of [false, true]) {
        if (!shouldRun(client, method, useTls)) continue;
        await t.test(`${client.name} with ${method}${useTls ? ' over TLS' : ''}`, async () => {
          const topic = `lines-${++topics}`;
          const read = await client.roundTrip(node.authOptions(method, useTls, true), topic, LINES);
          assert.deepEqual(read, LINES);
          const failure = await client.rejectionMessage(node.authOptions(method, useTls, false));
          assert.match(failure, EXPECTED_ERRORS[method] ?? /authentication|credentials/i);
        });
      }

  assert.ok(node.lines().some(isEvent('tls.handshake_failed')));
  assert.doesNotMatch(node.lines().join('\n'), /anna-secret|guess|token-key/);

  await t.test('OpenSSL can connect only with TLS 1.2 and 1.3', async (step) => {
    const openssl = toolOrSkip(step, 'openssl');
    if (openssl === null) return;
    const pathOf = (name: string) => join(node.directory, name);
    const identity = ['-CAfile', pathOf('ca.crt'), '-cert', pathOf('anna.pem'), '-key', pathOf('anna.pem')];
    const connect = async (version: string) => {
      const args = ['s_client', '-connect', node.mtlsAddress, '-verify_return_error', `-${version}`];
      const options = { ...RUN_OPTIONS, expectCodes: 'any' } as const;
      return await run(openssl, [...args, ...identity], options);
    };
    for (const [version, name] of [
      ['tls1_2', 'TLSv1.2'],
      ['tls1_3', 'TLSv1.3'],
    ] as const) {
      const { code, stdout, stderr } = await connect(version);
      assert.equal(code, 0, stderr);
      assert.match(stdout, new RegExp(`${name}[^]*Verify return code: 0 \\(ok\\)`));
    }
    for (const version of ['tls1', 'tls1_1']) assert.notEqual((await connect(version)).code, 0, version);
  });
});
