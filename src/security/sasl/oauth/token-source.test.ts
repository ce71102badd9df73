// Tests how a client obtains and refreshes tokens from a local identity provider and from files.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import { exportPKCS8, generateKeyPair, jwtVerify } from 'jose';
import { temporaryDirectory } from '../../../../test/harness/temporary.ts';
import { nodeSecurityPorts } from '../../../io/node/security-ports.ts';
import type { SaslClient } from '../../peer-security.ts';
import { saslClientFromProperties } from '../client-from-properties.ts';
import { AccessTokenCache, refreshTime, type RefreshPolicy } from './access-token-cache.ts';

const NOW_MS = 1_700_000_000_000;
let nowMs = NOW_MS;
const ports = { ...nodeSecurityPorts, clock: { wallMs: () => nowMs } };

const MODULE = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required';
const POLICY: RefreshPolicy = { windowFactor: 0.8, windowJitter: 0, minPeriodMs: 60_000, bufferMs: 300_000 };

const encodePart = (value: object) => Buffer.from(JSON.stringify(value)).toString('base64url');
const createToken = (lifetimeMs: number, id = '') =>
  `${encodePart({ alg: 'x', id })}.${encodePart({ iat: nowMs / 1000, exp: (nowMs + lifetimeMs) / 1000 })}.c2ln`;

interface TokenRequest {
  readonly authorization: string | undefined;
  readonly form: Record<string, string>;
}

/** Starts a token endpoint that always sends the same response. */
async function serve(t: TestContext, status: number, responseBody: string) {
  const requests: TokenRequest[] = [];
  const server = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk: Buffer) => (body += chunk.toString()));
    request.on('end', () => {
      const form = Object.fromEntries(new URLSearchParams(body));
      requests.push({ authorization: request.headers.authorization, form });
      response.writeHead(status).end(responseBody);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/token?key=s3cret`,
    requests,
  };
}

const ENDPOINT = 'sasl.oauthbearer.token.endpoint.url';

const clientFactory = (properties: Readonly<Record<string, string>>, options = '') =>
  saslClientFromProperties(
    ports,
    new Map(
      Object.entries({
        'sasl.mechanism': 'OAUTHBEARER',
        'sasl.jaas.config': `${MODULE} ${options};`,
        'sasl.login.retry.backoff.max.ms': '0',
        ...properties,
      }),
    ),
  );

/** Returns the client's initial response, or the error message if it cannot obtain a token. */
async function initialResponseOf(client: SaslClient): Promise<string> {
  const error = await new Promise<Error | null>((resolve) => client.prepare?.(resolve, 'broker'));
  const message = error?.message ?? client.initialResponse().toString();
  if (error !== null) assert.doesNotMatch(message, /s3cret/);
  return message;
}

test('a client fetches one token with its ID and secret and shares it across connections', async (t) => {
  const token = createToken(600_000);
  const { url, requests } = await serve(t, 200, JSON.stringify({ access_token: token }));
  const fromProperties = clientFactory({
    [ENDPOINT]: url,
    'sasl.oauthbearer.client.credentials.client.id': 'anna',
    'sasl.oauthbearer.client.credentials.client.secret': 's3cret',
    'sasl.oauthbearer.scope': 'read write',
  });
  const message = `n,,\u0001auth=Bearer ${token}\u0001\u0001`;
  assert.deepEqual(
    await Promise.all([initialResponseOf(fromProperties()), initialResponseOf(fromProperties())]),
    [message, message],
  );
  const options = 'clientId="anna" clientSecret="s3cret" scope="read write" extension_tenant="a"';
  const fromJaasOptions = clientFactory({ [ENDPOINT]: url }, options);
  assert.match(await initialResponseOf(fromJaasOptions()), /\btenant=a\b/);
  const expected = {
    authorization: `Basic ${Buffer.from('anna:s3cret').toString('base64')}`,
    form: { grant_type: 'client_credentials', scope: 'read write' },
  };
  assert.deepEqual(requests, [expected, expected]);
});

test('a failed token request is reported without leaking secrets', async (t) => {
  const cases: readonly (readonly [number, string, RegExp])[] = [
    [401, '{"error":"invalid_client"}', /responded with status 401 \(invalid_client\)/],
    [400, '{"error":"the secret s3cret is wrong"}', /responded with status 400$/],
    [302, '', /responded with status 302/],
    [200, 's3cret', /has no access_token/],
    [200, '{"access_token":"s3cret"}', /did not return a JSON Web Token/],
    [200, JSON.stringify({ access_token: createToken(-1) }), /has expired/],
  ];
  for (const [status, responseBody, reason] of cases) {
    const { url } = await serve(t, status, responseBody);
    const createClient = clientFactory({ [ENDPOINT]: url }, 'clientId="anna" clientSecret="s3cret"');
    assert.match(await initialResponseOf(createClient()), reason);
  }
});

test('rereads a token file for each authentication', async (t) => {
  const directory = temporaryDirectory('token');
  t.after(directory.remove);
  const path = join(directory.path, 'token');
  const createClient = clientFactory({ [ENDPOINT]: pathToFileURL(path).href });
  assert.match(await initialResponseOf(createClient()), /ENOENT/);
  for (const token of [createToken(1000, 'a'), createToken(1000, 'b')]) {
    writeFileSync(path, `${token}\n`);
    assert.ok((await initialResponseOf(createClient())).includes(token));
  }
  writeFileSync(path, 's3cret');
  assert.match(await initialResponseOf(createClient()), /does not contain a JSON Web Token/);
});

test('a client sends a signed assertion when the jwt-bearer retriever is configured', async (t) => {
  const directory = temporaryDirectory('assertion');
  t.after(directory.remove);
  const { privateKey, publicKey } = await generateKeyPair('ES256', { extractable: true });
  const path = join(directory.path, 'key.pem');
  writeFileSync(path, await exportPKCS8(privateKey));
  const { url, requests } = await serve(t, 200, JSON.stringify({ access_token: createToken(600_000) }));
  const createClient = clientFactory({
    [ENDPOINT]: url,
    'sasl.oauthbearer.jwt.retriever.class':
      'org.apache.kafka.common.security.oauthbearer.JwtBearerJwtRetriever',
    'sasl.oauthbearer.assertion.algorithm': 'es256',
    'sasl.oauthbearer.assertion.private.key.file': path,
    'sasl.oauthbearer.assertion.claim.sub': 'anna',
    'sasl.oauthbearer.assertion.claim.aud': 'provider',
  });
  assert.match(await initialResponseOf(createClient()), /auth=Bearer /);
  const form = requests[0]?.form ?? {};
  assert.equal(form['grant_type'], 'urn:ietf:params:oauth:grant-type:jwt-bearer');
  const { payload } = await jwtVerify(form['assertion'] ?? '', publicKey, { currentDate: new Date(nowMs) });
  const now = NOW_MS / 1000;
  assert.deepEqual(payload, { sub: 'anna', aud: 'provider', iat: now, exp: now + 300, nbf: now - 60 });
});

test('rejects an invalid token endpoint configuration with a clear error', () => {
  const url = { [ENDPOINT]: 'http://127.0.0.1/token' };
  const cases: readonly (readonly [Readonly<Record<string, string>>, RegExp])[] = [
    [url, /^sasl\.oauthbearer\.client\.credentials\.client\.id must be set/],
    [{ [ENDPOINT]: 'ftp://s3cret' }, /^sasl\.oauthbearer\.token\.endpoint\.url must be a file, HTTP/],
    [{ 'sasl.login.callback.handler.class': 'com.example.Mine' }, /names an unsupported class/],
    [
      {
        'sasl.login.callback.handler.class':
          'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler',
      },
      /^sasl\.oauthbearer\.token\.endpoint\.url must be set/,
    ],
    [
      { ...url, 'sasl.login.connect.timeout.ms': 's3cret' },
      /^sasl\.login\.connect\.timeout\.ms is not valid/,
    ],
  ];
  for (const [properties, message] of cases)
    assert.throws(
      () => clientFactory(properties),
      (error: Error) => message.test(error.message) && !error.message.includes('s3cret'),
    );
});

test('the error for an unsupported retriever class lists every supported class', () => {
  const javaPackage = 'org.apache.kafka.common.security.oauthbearer';
  const supported = ['DefaultJwtRetriever', 'ClientCredentialsJwtRetriever', 'JwtBearerJwtRetriever'];
  // Creating the factory only validates the settings; it reads no file and sends no request.
  const configure = (retrieverClass: string) =>
    clientFactory(
      {
        [ENDPOINT]: 'http://127.0.0.1/token',
        'sasl.oauthbearer.jwt.retriever.class': retrieverClass,
        'sasl.oauthbearer.assertion.file': 'assertion.jwt',
      },
      'clientId="anna" clientSecret="s3cret"',
    );
  for (const name of supported) assert.doesNotThrow(() => configure(`${javaPackage}.${name}`), name);
  assert.throws(() => configure('com.example.Mine'), {
    code: 'CONFIG_INVALID',
    message:
      'sasl.oauthbearer.jwt.retriever.class names an unsupported class; supported classes are ' +
      `${supported.join(', ')} in package ${javaPackage}`,
  });
});

test('refreshes a valid token in the background and never returns an expired one', async () => {
  nowMs = NOW_MS;
  let count = 0;
  let isDown = false;
  const token = new AccessTokenCache(
    ports,
    async () => {
      count++;
      if (isDown) throw new Error('down');
      return createToken(1_000_000, String(count));
    },
    POLICY,
  );
  const first = await token.current();
  nowMs += 600_000;
  assert.equal(await token.current(), first);
  assert.equal(count, 1);
  nowMs += 150_000;
  isDown = true;
  assert.equal(await token.current(), first, 'the refresh runs in the background');
  await Promise.resolve();
  assert.equal(count, 2);
  isDown = false;
  nowMs += 10_000;
  assert.equal(await token.current(), first);
  const second = await token.current();
  assert.notEqual(second, first);
  assert.equal(count, 3);
  nowMs += 2_000_000;
  isDown = true;
  await assert.rejects(token.current(), /down/);
});

test('the refresh time respects the minimum period and the buffer when both fit', () => {
  const refreshAt = (lifetimeMs: number, ageMs = 0) =>
    refreshTime(ports.secrets, { nowMs: ageMs, issuedAtMs: 0, expiresAtMs: lifetimeMs }, POLICY);
  assert.equal(refreshAt(10_000_000), 8_000_000);
  assert.equal(refreshAt(1_000_000), 700_000, 'five minutes before expiration');
  assert.equal(refreshAt(2_000_000, 1_600_000), 1_660_000, 'a minute from now');
  assert.equal(refreshAt(100_000), 80_000, 'the lifetime is too short for both limits');
});

test('sasl.oauthbearer.header.urlencode encodes the client ID and secret', async (t) => {
  const { url, requests } = await serve(t, 200, JSON.stringify({ access_token: createToken(600_000) }));
  for (const value of ['false', 'true']) {
    const properties = { [ENDPOINT]: url, 'sasl.oauthbearer.header.urlencode': value };
    await initialResponseOf(clientFactory(properties, 'clientId="a:b" clientSecret="c d+~"')());
  }
  assert.deepEqual(
    requests.map(({ authorization = '' }) => atob(authorization.slice('Basic '.length))),
    ['a:b:c d+~', 'a%3Ab:c+d%2B%7E'],
  );
});
