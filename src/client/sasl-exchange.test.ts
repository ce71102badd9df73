import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../base/errors.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { ClientError } from './client-error.ts';
import { ApiVersionTable } from './negotiation.ts';
import type { SaslLogin } from '../security/peer-security.ts';
import { type LoggedIn, logIn } from './sasl-exchange.ts';

const VERSIONS = [
  { apiKey: ApiKey.SASL_HANDSHAKE, minVersion: 0, maxVersion: 1 },
  { apiKey: ApiKey.SASL_AUTHENTICATE, minVersion: 0, maxVersion: 2 },
];

/** A SASL client that sends `a`, `aa` and so on until it receives an empty challenge. */
function login(): SaslLogin {
  let sent = 'a';
  return {
    mechanism: 'TEST',
    first: () => Buffer.from(sent),
    next(challenge, done) {
      sent += 'a';
      if (challenge.toString() === 'bad') done(new Error('invalid server proof'));
      else done(challenge.length === 0 ? null : Buffer.from(sent));
    },
  };
}

/** Authenticates against a server that sends these responses and then keeps repeating the last one. */
function outcomeOf(answers: readonly object[], versions = VERSIONS) {
  const sent: unknown[] = [];
  const outcomes: (LoggedIn | ClientError)[] = [];
  const ways = {
    address: 'h:1',
    versions: new ApiVersionTable(versions),
    send<Response>(_call: unknown, request: unknown, _version: number, done: (answer: Response) => void) {
      sent.push(request);
      done((answers[sent.length - 1] ?? answers.at(-1)) as Response);
    },
  };
  logIn(login(), ways, (outcome) => outcomes.push(outcome));
  assert.equal(outcomes.length, 1);
  const [outcome] = outcomes as [LoggedIn | ClientError];
  return { sent, outcome: outcome instanceof ClientError ? outcome.message : outcome.renewAfterMs };
}

const AGREED = { errorCode: ErrorCode.NONE, mechanisms: ['TEST'] };
const answer = (text: string, sessionLifetimeMs = 0) => ({
  errorCode: ErrorCode.NONE,
  errorMessage: null,
  authBytes: Buffer.from(text),
  sessionLifetimeMs,
});

test('exchanges tokens until authentication completes and schedules re-authentication', () => {
  const { sent, outcome } = outcomeOf([AGREED, answer('continue'), answer('', 1000)]);
  assert.deepEqual(sent, [
    { mechanism: 'TEST' },
    { authBytes: Buffer.from('a') },
    { authBytes: Buffer.from('aa') },
  ]);
  assert.equal(outcome, 850);
  assert.equal(outcomeOf([AGREED, answer('')]).outcome, Number.POSITIVE_INFINITY);
});

test("includes the broker's message in an authentication error", () => {
  const other = { errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms: ['PLAIN'] };
  assert.match(
    String(outcomeOf([other]).outcome),
    /TEST authentication with h:1 failed: UNSUPPORTED_SASL_MECHANISM: enabled mechanisms are PLAIN/,
  );
  const refused = { ...answer(''), errorCode: ErrorCode.SASL_AUTHENTICATION_FAILED, errorMessage: 'no' };
  assert.match(String(outcomeOf([AGREED, refused]).outcome), /SASL_AUTHENTICATION_FAILED: no/);
});

test('fails on an invalid server proof, an endless exchange or missing SASL support', () => {
  assert.match(String(outcomeOf([AGREED, answer('bad')]).outcome), /with h:1 failed: invalid server proof/);
  assert.match(String(outcomeOf([AGREED, answer('more')]).outcome), /too many steps/);
  assert.match(String(outcomeOf([AGREED], []).outcome), /does not support SaslAuthenticate/);
});
