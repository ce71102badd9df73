import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseJaasEntry } from '../../../config/sources/jaas-parser.ts';
import { nodeSecurityPorts } from '../../../io/node/security-ports.ts';
import { createSaslClientFactory } from '../client-factory.ts';
import type { ServerStep } from '../server-mechanism.ts';
import { ClientSettings } from './settings-reader.ts';
import { OAuthServer } from './oauth-server.ts';
import { createUnsecuredValidator } from './unsecured-validator.ts';

const NOW_S = 1_700_000_000;
const ports = { ...nodeSecurityPorts, clock: { wallMs: () => NOW_S * 1000 } };

const MODULE = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required';

const clientFactory = (options: string) =>
  createSaslClientFactory(ports, 'OAUTHBEARER', `${MODULE} ${options};`, new ClientSettings(new Map()));

function createServer(options = ''): OAuthServer {
  return new OAuthServer(
    createUnsecuredValidator(ports.clock, parseJaasEntry(`${MODULE} ${options};`).options),
  );
}

function runStep(server: OAuthServer, bytes: Buffer | string): ServerStep {
  let result: ServerStep | null = null;
  server.step(Buffer.from(bytes), (step) => (result = step));
  assert.ok(result !== null, 'the server must respond synchronously');
  return result;
}

const encodePart = (fields: object) => Buffer.from(JSON.stringify(fields)).toString('base64url');
const VALID_CLAIMS = { sub: 'anna', iat: NOW_S, exp: NOW_S + 60 };
const createToken = (claims: object, header: object = { alg: 'none' }) =>
  `${encodePart(header)}.${encodePart(claims)}.`;
const clientMessage = (token: string, header = 'n,,') => `${header}\u0001auth=Bearer ${token}\u0001\u0001`;

test('a client authenticates with a token built from its login module options', () => {
  const client = clientFactory('unsecuredLoginStringClaim_sub="anna"')();
  const step = runStep(createServer(), client.initialResponse());
  assert.equal(step.kind, 'complete');
  assert.deepEqual('identity' in step && step.identity, {
    principal: 'User:anna',
    isTokenAuthenticated: false,
    expiresAtMs: (NOW_S + 3600) * 1000,
  });
});

test('takes claims, lists and extensions from the login module options', () => {
  const options = `unsecuredLoginPrincipalClaimName="user" unsecuredLoginStringClaim_user="anna"
    unsecuredLoginListClaim_scope="|read|write" unsecuredLoginNumberClaim_level="7"
    unsecuredLoginLifetimeSeconds="10" unsecuredLoginExtension_tenant="a b"`;
  const first = clientFactory(options)().initialResponse();
  const [, claims = ''] = first.toString().split('.');
  assert.deepEqual(JSON.parse(Buffer.from(claims, 'base64url').toString()), {
    user: 'anna',
    scope: ['read', 'write'],
    level: 7,
    iat: NOW_S,
    exp: NOW_S + 10,
  });
  assert.ok(first.toString().endsWith('\u0001tenant=a b\u0001\u0001'));
  const rules = 'unsecuredValidatorPrincipalClaimName="user" unsecuredValidatorRequiredScope="read write"';
  assert.equal(runStep(createServer(rules), first).kind, 'complete');
});

test('reports a rejected token in a JSON challenge and fails on the next response, whatever it contains', () => {
  for (const response of ['\u0001', clientMessage(createToken(VALID_CLAIMS))]) {
    const server = createServer();
    const json = '{"status":"invalid_token"}';
    const first = runStep(server, clientMessage(createToken({ ...VALID_CLAIMS, exp: NOW_S })));
    assert.deepEqual(first, {
      kind: 'challenge',
      token: Buffer.from(json),
      failure: 'the token has expired',
    });
    assert.deepEqual(runStep(server, response), {
      kind: 'rejected',
      message: json,
      detail: 'the token has expired',
    });
  }
});

test('rejects invalid tokens with a reason for the log', () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ['abc', /not a JSON Web Token/],
    ['a.b.c', /not a JSON Web Token/],
    [`${createToken(VALID_CLAIMS)}.`, /not a JSON Web Token/],
    [createToken([VALID_CLAIMS]), /not a JSON Web Token/],
    [createToken(VALID_CLAIMS, { alg: 'RS256' }), /is signed/],
    [`${createToken(VALID_CLAIMS)}c2ln`, /is signed/],
    [createToken({ ...VALID_CLAIMS, sub: ' ' }), /sub claim is missing or empty/],
    [createToken({ ...VALID_CLAIMS, sub: 7 }), /sub claim is missing or empty/],
    [createToken({ sub: 'anna' }), /no expiration time/],
    [createToken({ ...VALID_CLAIMS, exp: '1' }), /no expiration time/],
    [createToken({ ...VALID_CLAIMS, iat: 'x' }), /invalid issue time/],
    [createToken({ ...VALID_CLAIMS, exp: NOW_S - 1 }), /has expired/],
    [createToken({ ...VALID_CLAIMS, iat: NOW_S + 1 }), /in the future/],
  ];
  for (const [token, reason] of cases) {
    const server = createServer();
    assert.equal(runStep(server, clientMessage(token)).kind, 'challenge', token);
    const last = runStep(server, '\u0001');
    assert.match(('detail' in last && last.detail) || '', reason);
  }
  const scoped = createServer('unsecuredValidatorRequiredScope="read write"');
  const step = runStep(scoped, clientMessage(createToken({ ...VALID_CLAIMS, scope: ['read'] })));
  const json = '{"status":"insufficient_scope", "scope":"[read, write]"}';
  assert.deepEqual(step, {
    kind: 'challenge',
    token: Buffer.from(json),
    failure: 'the token lacks the scope write',
  });
});

test('immediately rejects a malformed message or a mismatched authorization ID', () => {
  const token = createToken(VALID_CLAIMS);
  const cases = [
    '',
    '\u0001',
    'n,,',
    `n,,\u0001auth=Bearer ${token}\u0001`,
    `y,,\u0001auth=Bearer ${token}\u0001\u0001`,
    `n,,\u0001auth=Basic ${token}\u0001\u0001`,
    `n,,\u0001auth=Bearer ä\u0001\u0001`,
    `n,,\u0001auth=Bearer ${token}\u0001x1=y\u0001\u0001`,
    `n,,\u0001other=Bearer ${token}\u0001\u0001`,
    '\u0001'.repeat(100_000),
  ];
  for (const message of cases) {
    const step = runStep(createServer(), message);
    assert.ok(step.kind === 'rejected' && step.message === null, message);
  }
  assert.equal(runStep(createServer(), clientMessage(token, 'n,a=anna,')).kind, 'complete');
  const other = runStep(createServer(), clientMessage(token, 'n,a=ben,'));
  assert.match(('message' in other && other.message) || '', /authorization id \(ben\) that is different/);
});

test('rejects a missing principal or an invalid option with a clear error', () => {
  const cases: Readonly<Record<string, RegExp>> = {
    '': /unsecuredLoginStringClaim_sub="\.\.\." is required/,
    'unsecuredLoginStringClaim_sub="a" unsecuredLoginStringClaim_exp="1"': /set automatically/,
    'unsecuredLoginStringClaim_sub="a" unsecuredLoginNumberClaim_n="x"': /_n must be a number/,
    'unsecuredLoginStringClaim_sub="a" unsecuredLoginLifetimeSeconds="0"': /LifetimeSeconds/,
    'unsecuredLoginStringClaim_sub="a" unsecuredLoginExtension_auth="x"': /invalid extension "auth"/,
  };
  for (const [options, message] of Object.entries(cases))
    assert.throws(() => clientFactory(options), message);
  assert.throws(
    () => createServer('unsecuredValidatorAllowableClockSkewMs="-1"'),
    /must be a number of milliseconds/,
  );
});
