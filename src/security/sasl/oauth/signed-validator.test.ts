// Validates signed tokens against local identity providers that respond correctly, incorrectly or not at all.
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { before, test, type TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import { exportJWK, exportSPKI, generateKeyPair, type JWTPayload, SignJWT } from 'jose';
import { freePort, temporaryDirectory } from '../../../../test/harness/temporary.ts';
import { eventually } from '../../../../test/harness/wait.ts';
import { nodeSecurityPorts } from '../../../io/node/security-ports.ts';
import { MAX_RESOURCE_BYTES, type ResourceRequest } from '../../../io/resources.ts';
import { KeySet, type KeySetHost } from './key-set.ts';
import { createSignedValidator, type TokenRules } from './signed-validator.ts';
import type { TokenRejection, TokenValidator, ValidToken } from './token-validator.ts';

let nowMs = 1_700_000_000_000;
const ports = { ...nodeSecurityPorts, clock: { wallMs: () => nowMs } };

type KeyPair = Awaited<ReturnType<typeof generateKeyPair>>;

const RULES: TokenRules = {
  expectedAudience: ['kafka'],
  expectedIssuer: 'provider',
  clockSkewSeconds: 30,
  scopeClaimName: 'scope',
  subClaimName: 'sub',
};

let first: KeyPair;
let second: KeyPair;
before(async () => {
  first = await generateKeyPair('RS256');
  second = await generateKeyPair('RS256');
});

/** Starts a local identity provider and returns its URL and a request counter. */
async function serve(
  t: TestContext,
  respond: (response: ServerResponse, request: IncomingMessage) => void,
): Promise<{ readonly url: string; readonly count: () => number }> {
  let count = 0;
  const server = createServer((request, response) => {
    count++;
    respond(response, request);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/keys`, count: () => count };
}

async function keySetOf(keys: Readonly<Record<string, KeyPair>>): Promise<string> {
  const all = Object.entries(keys).map(async ([kid, { publicKey }]) => ({
    ...(await exportJWK(publicKey)),
    kid,
  }));
  return JSON.stringify({ keys: await Promise.all(all) });
}

/** Runs a key set's periodic refresh on demand. */
class ManualHost implements KeySetHost {
  readonly problems: string[] = [];
  readonly delaysMs: number[] = [];
  readonly #timers: (() => void)[] = [];
  readonly onProblem = (problem: string) => void this.problems.push(problem);
  readonly schedule = (delayMs: number, callback: () => void) => {
    this.delaysMs.push(delayMs);
    this.#timers.push(callback);
  };

  async settle(): Promise<void> {
    await eventually('the fetch has ended', () => this.#timers.length > 0, { timeoutMs: 10_000 });
  }

  fire(): void {
    this.#timers.pop()?.();
  }
}

function createValidator(
  url: string,
  rules: Partial<TokenRules> = {},
  overrides: Partial<ResourceRequest> = {},
  host?: KeySetHost,
): TokenValidator {
  const request: ResourceRequest = {
    url,
    form: null,
    authorization: null,
    tls: null,
    connectTimeoutMs: 5000,
    readTimeoutMs: 5000,
    retryBackoffMs: 0,
    maxRetryMs: 0,
    ...overrides,
  };
  return createSignedValidator(ports.clock, new KeySet(ports, { request, refreshMs: 60_000, host }), {
    ...RULES,
    ...rules,
  });
}

const validate = (validator: TokenValidator, token: string) =>
  new Promise<ValidToken | TokenRejection>((resolve) => validator(token, resolve));

/** Returns the authenticated subject, or the reason for the rejection. */
async function subjectOrError(validator: TokenValidator, token: string): Promise<string> {
  const result = await validate(validator, token);
  if (!('status' in result)) return result.subject;
  assert.doesNotMatch(result.detail, new RegExp(token.slice(0, 20)), 'the detail must not contain the token');
  return result.detail;
}

const claims = (overrides: Readonly<Record<string, unknown>> = {}): JWTPayload => ({
  sub: 'anna',
  aud: 'kafka',
  iss: 'provider',
  iat: nowMs / 1000,
  exp: nowMs / 1000 + 600,
  ...overrides,
});

const sign = (payload: JWTPayload, { privateKey }: KeyPair = first, kid = 'first') =>
  new SignJWT(payload).setProtectedHeader({ alg: 'RS256', kid }).sign(privateKey);

test('a token signed by the provider yields the subject and the expiration time', async (t) => {
  const keys = await keySetOf({ first, second });
  const { url, count } = await serve(t, (response) => response.end(keys));
  const validator = createValidator(url);
  assert.deepEqual(await validate(validator, await sign(claims())), {
    subject: 'anna',
    expiresAtMs: nowMs + 600_000,
  });
  const withoutId = await new SignJWT(claims({ sub: 'ben' }))
    .setProtectedHeader({ alg: 'RS256' })
    .sign(second.privateKey);
  assert.equal(await subjectOrError(validator, withoutId), 'ben');
  assert.equal(count(), 1, 'the keys are fetched once');
});

test('rejects invalid tokens', async (t) => {
  const keys = await keySetOf({ first });
  const { url, count } = await serve(t, (response) => response.end(keys));
  const validator = createValidator(url);
  const part = (value: object) => Buffer.from(JSON.stringify(value)).toString('base64url');
  const hmac = `${part({ alg: 'HS256', kid: 'first' })}.${part(claims())}`;
  const publicKey = await exportSPKI(first.publicKey);
  const valid = await sign(claims());
  const cases: readonly (readonly [string, string, RegExp])[] = [
    [
      'expired',
      await sign(claims({ exp: nowMs / 1000 - 31 })),
      /"exp" claim timestamp check failed|before it was issued/,
    ],
    ['not yet valid', await sign(claims({ nbf: nowMs / 1000 + 31 })), /"nbf" claim/],
    ['no expiration', await sign(claims({ exp: undefined })), /missing required "exp"/],
    ['wrong audience', await sign(claims({ aud: ['mail', 'web'] })), /"aud" claim/],
    ['wrong issuer', await sign(claims({ iss: 'other' })), /"iss" claim/],
    ['blank subject', await sign(claims({ sub: ' ' })), /sub claim is missing or empty/],
    ['wrong signature', await sign(claims(), second), /signature verification failed/],
    [
      'tampered claims',
      valid.replace(/\.[^.]+\./, `.${part(claims({ sub: 'root' }))}.`),
      /signature verification failed/,
    ],
    ['unsigned', `${part({ alg: 'none' })}.${part(claims())}.`, /"alg"/],
    [
      'public key used as HMAC secret',
      `${hmac}.${createHmac('sha256', publicKey).update(hmac).digest('base64url')}`,
      /"alg"/,
    ],
    ['not a JWT', 'abc', /Invalid Compact JWS/],
    ['500 KB signature', `${valid}${'A'.repeat(500_000)}`, /signature verification failed/],
  ];
  for (const [description, token, reason] of cases)
    assert.match(await subjectOrError(validator, token), reason, description);
  assert.equal(count(), 1);
});

test('accepts any audience only if none is expected', async (t) => {
  const keys = await keySetOf({ first });
  const { url } = await serve(t, (response) => response.end(keys));
  const token = await sign(claims({ aud: 'mail' }));
  assert.equal(await subjectOrError(createValidator(url, { expectedAudience: [] }), token), 'anna');
  assert.match(await subjectOrError(createValidator(url), token), /"aud" claim/);
});

test('fetches a rotated key once the refetch interval has passed, with one request for many unknown key IDs', async (t) => {
  let keys = await keySetOf({ first });
  const { url, count } = await serve(t, (response) => response.end(keys));
  const validator = createValidator(url);
  assert.equal(await subjectOrError(validator, await sign(claims())), 'anna');
  keys = await keySetOf({ first, second });
  const rotated = await sign(claims(), second, 'second');
  assert.match(
    await subjectOrError(validator, rotated),
    /the key "second" that is not in the JWKS/,
    'the keys were fetched too recently',
  );
  nowMs += 5000;
  const madeUp = await sign(claims(), second, 'invented');
  const outcomes = await Promise.all(
    [rotated, ...Array(50).fill(madeUp)].map((token) => subjectOrError(validator, token)),
  );
  assert.equal(outcomes[0], 'anna');
  assert.match(outcomes[1] ?? '', /the key "invented" that is not in the JWKS/);
  assert.equal(count(), 2);
});

test('keeps using cached keys while the provider is down', async (t) => {
  const keys = await keySetOf({ first });
  let isDown = false;
  const { url, count } = await serve(
    t,
    (response) => void response.writeHead(isDown ? 503 : 200).end(isDown ? '' : keys),
  );
  const host = new ManualHost();
  const validator = createValidator(url, {}, {}, host);
  await host.settle();
  isDown = true;
  host.fire();
  await host.settle();
  assert.deepEqual(host.delaysMs, [60_000, 10_000]);
  assert.equal(await subjectOrError(validator, await sign(claims())), 'anna');
  assert.equal(count(), 2);
  assert.deepEqual(
    host.problems,
    ['cannot load the JWKS: the endpoint responded with status 503'],
    'the failure is reported',
  );
  const unknown = await subjectOrError(validator, await sign(claims(), second, 'second'));
  assert.match(unknown, /not in the JWKS; cannot load the JWKS: the endpoint responded with status 503/);
});

test('rejects all tokens, in bounded time and memory, if the provider returns no usable keys', async (t) => {
  const keys = await keySetOf({ first });
  const redirectTarget = await serve(t, (response) => response.end(keys));
  const cases: readonly (readonly [string, (response: ServerResponse) => void, RegExp])[] = [
    ['an HTML page', (response) => response.end('<html>'), /expected a JSON object with a "keys" array/],
    ['unexpected JSON', (response) => response.end('[1]'), /expected a JSON object with a "keys" array/],
    ['no keys', (response) => response.end('{"keys":[]}'), /"keys" array is empty/],
    [
      'a redirect',
      (response) => response.writeHead(302, { location: redirectTarget.url }).end(),
      /status 302/,
    ],
    [
      'an oversized response',
      (response) => response.end(Buffer.alloc(MAX_RESOURCE_BYTES + 1, 32)),
      /is larger than 1048576 bytes/,
    ],
    ['an endless response', (response) => response.write('{'), /did not respond in time/],
    ['no response', () => undefined, /did not respond in time/],
    ['a closed connection', (response) => response.destroy(), /socket hang up/],
  ];
  const token = await sign(claims());
  for (const [description, respond, reason] of cases) {
    const { url } = await serve(t, respond);
    assert.match(
      await subjectOrError(createValidator(url, {}, { readTimeoutMs: 200 }), token),
      reason,
      description,
    );
  }
  assert.equal(redirectTarget.count(), 0, 'redirects are not followed');
  assert.match(
    await subjectOrError(createValidator(`http://127.0.0.1:${await freePort()}/keys`), token),
    /ECONNREFUSED/,
  );
});

test('retries a provider that fails temporarily', async (t) => {
  const keys = await keySetOf({ first });
  let failures = 2;
  const { url } = await serve(t, (response) =>
    failures-- > 0 ? void response.writeHead(503).end() : void response.end(keys),
  );
  assert.equal(
    await subjectOrError(
      createValidator(url, {}, { retryBackoffMs: 1, maxRetryMs: 10_000 }),
      await sign(claims()),
    ),
    'anna',
  );
});

test('reloads a key set file after it changes', async (t) => {
  const directory = temporaryDirectory('key-set');
  t.after(directory.remove);
  const path = join(directory.path, 'keys.json');
  writeFileSync(path, await keySetOf({ first }));
  const validator = createValidator(pathToFileURL(path).href);
  assert.equal(await subjectOrError(validator, await sign(claims())), 'anna');
  writeFileSync(path, await keySetOf({ second }));
  nowMs += 200_000;
  assert.equal(await subjectOrError(validator, await sign(claims(), second, 'second')), 'anna');
  assert.match(await subjectOrError(validator, await sign(claims())), /not in the JWKS/);
});

test('a key is withdrawn without a login, and a silent provider delays none', async (t) => {
  let keys: string | null = await keySetOf({ first, second });
  const { url } = await serve(t, (response) => {
    if (keys !== null) response.end(keys);
  });
  const host = new ManualHost();
  const validator = createValidator(url, {}, {}, host);
  await host.settle();
  keys = await keySetOf({ second });
  host.fire();
  await host.settle();
  assert.match(await subjectOrError(validator, await sign(claims())), /not in the JWKS/);
  keys = null;
  nowMs += 200_000;
  host.fire();
  assert.equal(await subjectOrError(validator, await sign(claims(), second, 'second')), 'anna');
  assert.deepEqual(host.problems, [], 'the fetch has not timed out yet');
});

test('accepts a fractional expiry and a key that may also sign, but not a key for encryption', async (t) => {
  const jwk = await exportJWK(first.publicKey);
  const keys = [
    { ...jwk, kid: 'first', key_ops: ['sign', 'verify'] },
    { ...jwk, kid: 'other', key_ops: ['encrypt'] },
  ];
  const validator = createValidator(
    (await serve(t, (response) => response.end(JSON.stringify({ keys })))).url,
  );
  assert.deepEqual(await validate(validator, await sign(claims({ exp: nowMs / 1000 + 600.123456 }))), {
    subject: 'anna',
    expiresAtMs: nowMs + 600_123,
  });
  assert.match(await subjectOrError(validator, await sign(claims(), first, 'other')), /not in the JWKS/);
});
