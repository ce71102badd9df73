import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ControllerHarness } from '../testing/controller-harness.ts';
import { ApiKey } from '../../protocol/api-keys.ts';

const HOUR_MS = 3_600_000;
const ANNA = 'User:anna';

/** Builds the context that the server attaches to a token request, using the harness clock. */
function tokenContext(harness: ControllerHarness, overrides: Readonly<Record<string, unknown>> = {}) {
  return {
    isEnabled: true,
    nowMs: harness.nowMs,
    requester: ANNA,
    tokenId: 't',
    maxLifetimeMs: 10 * HOUR_MS,
    renewLifetimeMs: HOUR_MS,
    ...overrides,
  };
}

function create(harness: ControllerHarness, overrides: Readonly<Record<string, unknown>> = {}) {
  const request = {
    ownerPrincipalType: null,
    ownerPrincipalName: null,
    renewers: [{ principalType: 'User', principalName: 'ben' }],
    maxLifetimeMs: -1,
    tokenContext: tokenContext(harness, overrides),
  };
  return harness.send(ApiKey.CREATE_DELEGATION_TOKEN, request).response;
}

const hmac = Buffer.from('h');

function renew(harness: ControllerHarness, renewPeriodMs: number, overrides = {}) {
  const request = { hmac, renewPeriodMs, tokenContext: tokenContext(harness, overrides) };
  const { errorCode, expiryTimestampMs } = harness.send(ApiKey.RENEW_DELEGATION_TOKEN, request).response;
  return [errorCode, expiryTimestampMs];
}

function expire(harness: ControllerHarness, expiryTimePeriodMs: number, overrides = {}) {
  const request = { hmac, expiryTimePeriodMs, tokenContext: tokenContext(harness, overrides) };
  const { errorCode, expiryTimestampMs } = harness.send(ApiKey.EXPIRE_DELEGATION_TOKEN, request).response;
  return [errorCode, expiryTimestampMs];
}

const tokenCount = (harness: ControllerHarness) => harness.controller.image.delegationTokens.records.size;

test("renewal extends a token's expiry up to its maximum lifetime, and an expire request shortens it or removes the token", () => {
  const harness = new ControllerHarness();
  const { nowMs } = harness;
  const created = create(harness);
  assert.deepEqual(
    [created.errorCode, created.principalName, created.expiryTimestampMs, created.maxTimestampMs],
    [ErrorCode.NONE, 'anna', nowMs + HOUR_MS, nowMs + 10 * HOUR_MS],
  );
  assert.deepEqual(renew(harness, -1), [ErrorCode.NONE, nowMs + HOUR_MS]);
  assert.deepEqual(renew(harness, 5000, { requester: 'User:ben' }), [ErrorCode.NONE, nowMs + 5000]);
  const longRenewal = { renewLifetimeMs: 100 * HOUR_MS };
  assert.deepEqual(renew(harness, 50 * HOUR_MS, longRenewal), [ErrorCode.NONE, nowMs + 10 * HOUR_MS]);
  assert.deepEqual(expire(harness, 7), [ErrorCode.NONE, nowMs + 7]);
  assert.deepEqual(expire(harness, -1), [ErrorCode.NONE, nowMs]);
  assert.equal(tokenCount(harness), 0);
});

test('requests are rejected without a secret key, for other principals and for unknown or expired tokens, but an expired token can be removed', () => {
  const harness = new ControllerHarness();
  assert.equal(create(harness, { isEnabled: false }).errorCode, ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED);
  create(harness);
  assert.deepEqual(renew(harness, -1, { tokenId: '' }), [ErrorCode.DELEGATION_TOKEN_NOT_FOUND, 0]);
  const otherUser = { requester: 'User:carla' };
  assert.deepEqual(renew(harness, -1, otherUser), [ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH, 0]);
  assert.deepEqual(expire(harness, -1, otherUser), [ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH, 0]);
  const later = { nowMs: harness.nowMs + 2 * HOUR_MS };
  assert.deepEqual(renew(harness, -1, later), [ErrorCode.DELEGATION_TOKEN_EXPIRED, 0]);
  assert.deepEqual(expire(harness, 1, later), [ErrorCode.DELEGATION_TOKEN_EXPIRED, 0]);
  assert.equal(expire(harness, -1, later)[0], ErrorCode.NONE);
});

test('a token that expires on an idle controller is removed within a minute', () => {
  // The first token expires after the last metadata record has been written.
  const harness = new ControllerHarness();
  create(harness, { tokenId: 'old', nowMs: 30_000 - HOUR_MS });
  create(harness, { tokenId: 'new', nowMs: 0 });
  const records = harness.advance(60_000).filter((record) => record.includes('Token'));
  assert.deepEqual(records.length, 1, records.join());
  assert.deepEqual([...harness.controller.image.delegationTokens.records.keys()], ['new']);
});
