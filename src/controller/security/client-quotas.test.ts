import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ControllerHarness } from '../testing/controller-harness.ts';
import { ApiKey } from '../../protocol/api-keys.ts';

type EntityNames = Readonly<Record<string, string | null>>;

const { NONE, INVALID_REQUEST } = ErrorCode;

function alter(
  harness: ControllerHarness,
  names: EntityNames,
  quotas: Readonly<Record<string, number | null>>,
  validateOnly = false,
) {
  const { records, response } = harness.send(ApiKey.ALTER_CLIENT_QUOTAS, {
    entries: [entryOf(names, quotas)],
    validateOnly,
  });
  const [entry] = response.entries;
  return { records, code: entry?.errorCode, message: entry?.errorMessage };
}

/** Builds a request entry. A null quota value removes the quota. */
function entryOf(names: EntityNames, quotas: Readonly<Record<string, number | null>>) {
  const entity = Object.entries(names).map(([entityType, entityName]) => ({ entityType, entityName }));
  const ops = Object.entries(quotas).map(([key, value]) => ({
    key,
    value: value ?? 0,
    remove: value === null,
  }));
  return { entity, ops };
}

test('quotas are set, changed and removed, and a no-op writes no record', () => {
  const harness = new ControllerHarness();
  const alice = { user: 'alice', 'client-id': null };
  const { entity } = entryOf(alice, {});
  const record = (end: string) =>
    `ClientQuotaRecord v0 entity=${JSON.stringify(entity)} key="producer_byte_rate"${end}`;
  assert.deepEqual(
    alter(harness, alice, { producer_byte_rate: 1000 }, true).records,
    [],
    'validateOnly writes no record',
  );
  assert.deepEqual(alter(harness, alice, { producer_byte_rate: 1000 }).records, [record(' value=1000')]);
  assert.deepEqual(alter(harness, alice, { producer_byte_rate: 1000 }).records, []);
  assert.deepEqual(
    alter(harness, { 'client-id': null, user: 'alice' }, { producer_byte_rate: 1000 }).records,
    [],
  );
  assert.deepEqual(alter(harness, alice, { producer_byte_rate: 2000 }).records, [record(' value=2000')]);
  assert.deepEqual(alter(harness, alice, { producer_byte_rate: null }).records, [record(' remove=true')]);
  assert.deepEqual(alter(harness, alice, { producer_byte_rate: null }).records, []);
  assert.equal(harness.controller.image.clientQuotas.records.size, 0);
});

test('invalid entities and quotas are rejected with an error message', () => {
  const harness = new ControllerHarness();
  const rejectionMessage = (names: EntityNames, quotas: Readonly<Record<string, number>>): string => {
    const { records, code, message } = alter(harness, names, quotas);
    assert.deepEqual([records, code], [[], INVALID_REQUEST], JSON.stringify([names, quotas]));
    return message ?? '';
  };
  const rate = { producer_byte_rate: 1 };
  assert.match(rejectionMessage({}, rate), /empty client quota entity/);
  assert.match(rejectionMessage({ group: 'a' }, rate), /Unhandled client quota entity type: group/);
  assert.match(rejectionMessage({ user: '' }, rate), /Empty user not supported/);
  assert.match(
    rejectionMessage({ user: 'a', ip: '127.0.0.1' }, { connection_creation_rate: 1 }),
    /should not be combined/,
  );
  for (const ip of ['999.1.1.1', '1::2::3', 'a b', 'http://a', '[::1]'])
    assert.match(
      rejectionMessage({ ip }, { connection_creation_rate: 1 }),
      /is not a valid IP or resolvable host/,
    );
  assert.match(rejectionMessage({ ip: '::1' }, rate), /Invalid configuration key producer_byte_rate/);
  assert.match(rejectionMessage({ user: 'a' }, { toString: 1 }), /Invalid configuration key toString/);
  assert.match(rejectionMessage({ user: 'a' }, { producer_byte_rate: 0 }), /must be greater than 0/);
  assert.match(rejectionMessage({ user: 'a' }, { request_percentage: Number.NaN }), /must be greater than 0/);
  assert.match(rejectionMessage({ user: 'a' }, { producer_byte_rate: 1.5 }), /cannot be a fractional value/);
  assert.match(rejectionMessage({ user: 'a' }, { producer_byte_rate: 1e30 }), /too large for a LONG/);
  assert.match(rejectionMessage({ ip: null }, { connection_creation_rate: 2 ** 31 }), /too large for an INT/);
  assert.equal(alter(harness, { user: 'a' }, { request_percentage: 12.5 }).code, NONE);
  for (const ip of ['127.0.0.1', '::1', 'localhost', null])
    assert.equal(alter(harness, { ip }, { connection_creation_rate: 5 }).code, NONE);
});

test('a rejected entity does not affect the others, and a duplicate entity is not changed', () => {
  const harness = new ControllerHarness();
  const rate = { consumer_byte_rate: 5 };
  const { records, response } = harness.send(ApiKey.ALTER_CLIENT_QUOTAS, {
    entries: [
      entryOf({ user: 'a' }, rate),
      entryOf({ user: 'b' }, { consumer_byte_rate: -1 }),
      entryOf({ user: 'c' }, rate),
      entryOf({ user: 'c' }, { producer_byte_rate: 5 }),
    ],
    validateOnly: false,
  });
  assert.equal(records.length, 1);
  const outcomes = response.entries.map(({ entity, errorCode }) => [entity[0]?.entityName, errorCode]);
  assert.deepEqual(outcomes, [
    ['a', NONE],
    ['b', INVALID_REQUEST],
    ['c', INVALID_REQUEST],
  ]);
  const entry = entryOf({ user: 'd' }, rate);
  const ops = [...entry.ops, ...entry.ops];
  const result = harness.send(ApiKey.ALTER_CLIENT_QUOTAS, {
    entries: [{ ...entry, ops }],
    validateOnly: false,
  });
  assert.equal(result.response.entries[0]?.errorMessage, 'Duplicate quota key consumer_byte_rate');
});
