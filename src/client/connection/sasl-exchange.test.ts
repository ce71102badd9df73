import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { ClientError } from '../client-error.ts';
import { ApiVersionTable } from './api-version-table.ts';
import type { SaslClient } from '../../security/peer-security.ts';
import { type SaslSession, authenticateWithSasl } from './sasl-exchange.ts';

const VERSIONS = [
  { apiKey: ApiKey.SASL_HANDSHAKE, minVersion: 0, maxVersion: 1 },
  { apiKey: ApiKey.SASL_AUTHENTICATE, minVersion: 0, maxVersion: 2 },
];

/** A SASL client that sends `a`, `aa` and so on until it receives an empty challenge. */
function testSaslClient(): SaslClient {
  let sent = 'a';
  return {
    mechanism: 'TEST',
    initialResponse: () => Buffer.from(sent),
    evaluateChallenge(challenge, done) {
      sent += 'a';
      if (challenge.toString() === 'bad') done(new Error('invalid server proof'));
      else done(challenge.length === 0 ? null : Buffer.from(sent));
    },
  };
}

/** Authenticates against a server that sends these responses and then keeps repeating the last one. */
function runExchange(responses: readonly object[], versions = VERSIONS) {
  const sent: unknown[] = [];
  const results: (SaslSession | ClientError)[] = [];
  const channel = {
    address: 'h:1',
    host: 'h',
    versions: new ApiVersionTable(versions),
    send<Response>(_call: unknown, request: unknown, _version: number, done: (response: Response) => void) {
      sent.push(request);
      done((responses[sent.length - 1] ?? responses.at(-1)) as Response);
    },
  };
  authenticateWithSasl(testSaslClient(), channel, (result) => results.push(result));
  assert.equal(results.length, 1);
  const [result] = results as [SaslSession | ClientError];
  return { sent, result: result instanceof ClientError ? result.message : result.reauthenticateAfterMs };
}

const HANDSHAKE_OK = { errorCode: ErrorCode.NONE, mechanisms: ['TEST'] };
const authResponse = (text: string, sessionLifetimeMs = 0) => ({
  errorCode: ErrorCode.NONE,
  errorMessage: null,
  authBytes: Buffer.from(text),
  sessionLifetimeMs,
});

test('exchanges tokens until authentication completes and returns the re-authentication delay', () => {
  const { sent, result } = runExchange([HANDSHAKE_OK, authResponse('continue'), authResponse('', 1000)]);
  assert.deepEqual(sent, [
    { mechanism: 'TEST' },
    { authBytes: Buffer.from('a') },
    { authBytes: Buffer.from('aa') },
  ]);
  assert.equal(result, 850);
  assert.equal(runExchange([HANDSHAKE_OK, authResponse('')]).result, Number.POSITIVE_INFINITY);
});

test("includes the broker's message in an authentication error", () => {
  const unsupported = { errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms: ['PLAIN'] };
  assert.match(
    String(runExchange([unsupported]).result),
    /TEST authentication with h:1 failed: UNSUPPORTED_SASL_MECHANISM: enabled mechanisms are PLAIN/,
  );
  const rejected = {
    ...authResponse(''),
    errorCode: ErrorCode.SASL_AUTHENTICATION_FAILED,
    errorMessage: 'no',
  };
  assert.match(String(runExchange([HANDSHAKE_OK, rejected]).result), /SASL_AUTHENTICATION_FAILED: no/);
});

test('fails on an invalid server proof, an endless exchange or missing SASL support', () => {
  assert.match(
    String(runExchange([HANDSHAKE_OK, authResponse('bad')]).result),
    /with h:1 failed: invalid server proof/,
  );
  assert.match(String(runExchange([HANDSHAKE_OK, authResponse('more')]).result), /too many steps/);
  assert.match(String(runExchange([HANDSHAKE_OK], []).result), /does not support SaslAuthenticate/);
});
